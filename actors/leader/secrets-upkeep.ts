/** Binds the upkeep of secrets to the store, and repeats the exchange with other datacenters. */

import { fromPromise } from 'xstate';
import { periodicDutyMachine } from '../../machines/leader/periodic-duty.ts';
import { secretsUpkeepMachine, type UpkeepInput } from '../../machines/leader/secrets-upkeep.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { keepInTouch } from '../../src/server/secrets/exchange.ts';
import type { SecretsDeps } from '../../src/server/secrets/keeping.ts';
import { keepSecrets } from '../../src/server/secrets/upkeep.ts';
import { blockingQuery } from '../../src/state/store/blocking-query.ts';
import { caRoots, systemMetadataEntries } from '../../src/state/store/read/small-tables.ts';
import { aclTokensTable } from '../../src/state/store/tables.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { child } from '../assembly/child.ts';

/** The key ring is not in the store, and is read again after this time. */
const LOOK_MS = 3 * SECOND_MS;
const EXCHANGE_MS = 5 * SECOND_MS;

export function secretsUpkeepDuty(deps: SecretsDeps): ChildSpec {
  let [seen, lastFailure] = [0, ''];
  const logic = secretsUpkeepMachine.provide({
    actors: {
      news: fromPromise(async ({ signal }) => {
        const options = { minQueryIndex: seen, maxQueryTimeMs: LOOK_MS, signal };
        ({ index: seen } = await blockingQuery(deps, options, watched));
      }),
      work: fromPromise<void, UpkeepInput>(({ input }) => keepSecrets(deps, input.nodes)),
    },
    actions: {
      announceFailure: (_, { error }) => {
        if (textOf(error) !== lastFailure)
          deps.log.error('cannot update the secrets of this datacenter, will retry', { error });
        lastFailure = textOf(error);
      },
    },
  });
  return child('secrets-upkeep', logic);
}

function watched(reader: StoreReader) {
  const tokens = reader.indexRow(aclTokensTable.name) ?? 0;
  const index = Math.max(tokens, systemMetadataEntries(reader).index, caRoots(reader).index);
  return { index, result: null };
}

export function secretsExchangeDuty(deps: SecretsDeps): ChildSpec {
  const logic = periodicDutyMachine.provide({
    actors: { run: fromPromise(({ signal }) => keepInTouch(deps, signal)) },
  });
  return child('secrets-exchange', logic, { input: { intervalMs: EXCHANGE_MS } });
}
