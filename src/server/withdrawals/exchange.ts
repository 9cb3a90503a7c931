/**
 * Makes the ledgers of two datacenters equal. The caller sends its digest, then its latest entries, and
 * only then all, and stops as soon as the digests agree. So neither end remembers anything of the other.
 */

import { SECOND_MS } from '../../base/time.ts';
import { digestOfLedger, isInForce, readLedger } from '../../federation/withdrawals/ledger.ts';
import type {
  LedgerExcerpt,
  LedgerExchange,
  Withdrawal,
} from '../../model/withdrawals/withdrawal.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { WITHDRAWAL_EXCHANGE } from '../../rpc/methods/withdrawals.ts';
import { within } from '../../world/within.ts';
import type { Needs } from '../endpoints/deps.ts';
import { type Enforcer, learnWithdrawals } from './grants/enforcing.ts';
import type { HolderDeps } from './holders.ts';
import { storesOwnRows } from './support.ts';

/** How many entries each call of one exchange carries. */
const EXCERPT_SIZES = [0, 32, Number.MAX_SAFE_INTEGER];
const ANSWER_LIMIT_MS = 30 * SECOND_MS;

export type LedgerDeps = HolderDeps &
  Needs<'lanMembers' | 'connect' | 'endShare' | 'log'> &
  Pick<Enforcer, 'store'>;

export interface ExchangeDeps extends LedgerDeps {
  readonly rpc: RpcCaller;
  /** The secret of the replication token. */
  readonly token: () => string;
}

export async function exchangeLedger(deps: ExchangeDeps, Datacenter: string): Promise<void> {
  for (const Wanted of EXCERPT_SIZES) {
    const request = { Datacenter, ...readExcerpt(deps, Wanted), Wanted, Token: deps.token() };
    const theirs = await within(deps.clock, ANSWER_LIMIT_MS, (signal) =>
      deps.rpc.call(WITHDRAWAL_EXCHANGE, request, signal),
    );
    await take(deps, theirs.Latest);
    if (theirs.Digest === readExcerpt(deps, 0).Digest) return;
  }
}

export async function answerLedgerExchange(
  deps: LedgerDeps,
  { Digest, Latest, Wanted }: LedgerExchange,
): Promise<LedgerExcerpt> {
  // Read first, since the caller's own entries are the latest ones afterwards.
  const before = readExcerpt(deps, Wanted).Latest;
  await take(deps, Latest);
  const own = readExcerpt(deps, 0).Digest;
  return { Digest: own, Latest: own === Digest ? [] : before };
}

function readExcerpt({ store, clock }: LedgerDeps, size: number): LedgerExcerpt {
  const entries = readLedger(store.view()).result.filter((one) => isInForce(one, clock.now()));
  return { Digest: digestOfLedger(entries), Latest: size === 0 ? [] : entries.slice(-size) };
}

async function take(deps: LedgerDeps, offered: readonly Withdrawal[]): Promise<void> {
  const entries = offered.filter((one) => isInForce(one, deps.clock.now()));
  if (entries.length === 0) return;
  if (!storesOwnRows(deps)) {
    throw new Error(
      `${deps.datacenter} cannot store withdrawals while it has servers of Consul 1.8`,
    );
  }
  await learnWithdrawals({ ...deps, isPrimary: () => deps.connect.primary }, entries);
}
