/**
 * Spreads the ledger of withdrawals. The primary exchanges it with all other datacenters, and they with
 * the primary, or with each other while that does not answer.
 */

import type { ExchangeTimes, Partners } from '../../machines/leader/record-exchange.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { Role } from '../../src/federation/charter/role.ts';
import { readGapIndex } from '../../src/federation/lineage/records.ts';
import { readLedgerIndex } from '../../src/federation/withdrawals/ledger.ts';
import { type ExchangeDeps, exchangeLedger } from '../../src/server/withdrawals/exchange.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import type { Log } from '../../src/world/log/log.ts';
import { within } from '../../src/world/within.ts';
import { child } from '../assembly/child.ts';
import { followStore } from '../federation/store-watch.ts';
import { createRecordExchangeActor } from './record-exchange.ts';

const EXCHANGE_TIMES: ExchangeTimes = { intervalMs: 2 * SECOND_MS, pauseMostMs: 4 * SECOND_MS };
/** A slower exchange goes on, but counts as failed, so that it delays no withdrawal for the others. */
const PATIENCE_MS = 2 * SECOND_MS;

export interface LedgerExchangeDeps extends ExchangeDeps {
  readonly log: Log;
  readonly role: Pick<Role, 'isPrimary' | 'primaryDatacenter'>;
  /** The other datacenters, without those that have servers of Consul. */
  readonly others: () => readonly string[];
  /** Under `start` the primary has a token with which to call. Otherwise the secondaries keep asking. */
  readonly primaryCalls: boolean;
}

/** A duty of the leader. */
export function ledgerExchangeDuty(deps: LedgerExchangeDeps): ChildSpec {
  const logic = createRecordExchangeActor(deps, {
    name: 'withdrawals',
    partners: () => choosePartners(deps),
    exchangeWith: (datacenter) =>
      within(deps.clock, PATIENCE_MS, () => exchangeLedger(deps, datacenter)),
    watch: (changed) => followStore(deps.store, readVersion, changed),
  });
  return child('ledger-exchange', logic, { input: EXCHANGE_TIMES });
}

/** A datacenter that has gone back in time has lost what it has confirmed. */
function readVersion(reader: StoreReader): number {
  return Math.max(readLedgerIndex(reader), readGapIndex(reader));
}

function choosePartners({ role, store, others, primaryCalls }: LedgerExchangeDeps): Partners {
  const version = readVersion(store.view());
  if (role.isPrimary) return { version, partners: primaryCalls ? others() : [], substitutes: [] };
  const isPrimary = (name: string): boolean => name === role.primaryDatacenter;
  return {
    version: primaryCalls ? version : null,
    partners: others().filter(isPrimary),
    substitutes: others().filter((name) => !isPrimary(name)),
  };
}
