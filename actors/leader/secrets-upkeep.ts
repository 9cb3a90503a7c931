/**
 * The two duties with which a leader keeps the secrets of its datacenter current. One carries out
 * what the shared record of secrets orders. The other exchanges that record with other datacenters.
 */

import { fromPromise } from 'xstate';
import type { ExchangeTimes } from '../../machines/leader/record-exchange.ts';
import { secretsUpkeepMachine, type UpkeepInput } from '../../machines/leader/secrets-upkeep.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { readNeighbour } from '../../src/federation/lineage/records.ts';
import { SETTLING_MS } from '../../src/federation/paths/resting.ts';
import { onlyDialsOut } from '../../src/federation/sites/places.ts';
import type { ChangesCa } from '../../src/server/ca/changes.ts';
import { exchangePartners, exchangeWith } from '../../src/server/secrets/exchange.ts';
import type { SecretsCaller } from '../../src/server/secrets/keeping.ts';
import { keepSecrets, type UpkeepDeps } from '../../src/server/secrets/upkeep.ts';
import { blockingQuery } from '../../src/state/store/blocking-query.ts';
import { caRoots, systemMetadataEntries } from '../../src/state/store/read/small-tables.ts';
import { aclTokensTable } from '../../src/state/store/tables.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { child } from '../assembly/child.ts';
import { createRecordExchangeActor } from './record-exchange.ts';

/** The key ring is not in the store, and is read again after this time. */
const LOOK_MS = 3 * SECOND_MS;
const EXCHANGE_TIMES: ExchangeTimes = { intervalMs: 5 * SECOND_MS, pauseMostMs: 0 };
/** How often a spoke asks its primary although it has no sign of a change. */
const SPOKE_EXCHANGE_MS = 10 * MINUTE_MS;

export function secretsUpkeepDuty(deps: UpkeepDeps & ChangesCa): ChildSpec {
  const logic = secretsUpkeepMachine.provide({
    actors: {
      news: fromPromise<number, { readonly seenIndex: number }>(async ({ input, signal }) => {
        const options = { minQueryIndex: input.seenIndex, maxQueryTimeMs: LOOK_MS, signal };
        return (await blockingQuery(deps, options, watched)).index;
      }),
      work: fromPromise<void, UpkeepInput>(({ input }) => keepSecrets(deps, input.nodes)),
    },
    actions: {
      announceFailure: (_, { error }) =>
        deps.log.error('cannot update the secrets of this datacenter, will retry', { error }),
    },
  });
  return child('secrets-upkeep', logic);
}

function watched(reader: StoreReader) {
  const tokens = reader.indexRow(aclTokensTable.name) ?? 0;
  const index = Math.max(tokens, systemMetadataEntries(reader).index, caRoots(reader).index);
  return { index, result: null };
}

/**
 * A spoke spares its line, and asks only after a change in its own store. A change of the primary's secrets
 * causes one, because the primary then sends its new stamp. `null` makes a leader ask in every round.
 */
function readVersion({ store, datacenter, role, views, clock }: SecretsCaller): number | null {
  const view = store.view();
  const link = views.links.get(role.primaryDatacenter);
  const isSettled = link?.state === 'up' && clock.now() - link.sinceMs >= SETTLING_MS;
  const hasStamp = readNeighbour(view, role.primaryDatacenter).seen !== undefined;
  if (!isSettled || !hasStamp || !onlyDialsOut(view, datacenter)) return null;
  return watched(view).index + Math.floor(clock.monotonic() / SPOKE_EXCHANGE_MS);
}

export function secretsExchangeDuty(deps: SecretsCaller): ChildSpec {
  const logic = createRecordExchangeActor(deps, {
    name: 'secrets',
    partners: () => ({ version: readVersion(deps), ...exchangePartners(deps) }),
    exchangeWith: (datacenter, signal) => exchangeWith(deps, datacenter, 'facts', signal),
  });
  return child('secrets-exchange', logic, { input: EXCHANGE_TIMES });
}
