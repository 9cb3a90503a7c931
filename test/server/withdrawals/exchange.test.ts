/** Goal: one exchange makes any two ledgers equal, and equal ones cost a digest. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import {
  digestOfLedger,
  readLedger,
  recordWithdrawals,
} from '../../../src/federation/withdrawals/ledger.ts';
import type { LedgerExchange, Withdrawal } from '../../../src/model/withdrawals/withdrawal.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { answerLedgerExchange, exchangeLedger } from '../../../src/server/withdrawals/exchange.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { committingTo } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const entry = (name: number, AtMs: number, IsRevived: boolean): Withdrawal => ({
  ...{ Kind: 'certificates', Name: `${name}`, Origin: 'east', Detail: '' },
  ...{ AtMs, IsRevived, UntilMs: DAY_MS },
});

async function leader(datacenter: string, entries: readonly Withdrawal[]) {
  const harness = new StoreHarness();
  const [{ store }, raftApply] = [harness, committingTo(harness)];
  for (const one of entries) await recordWithdrawals(raftApply, store.view(), [one]);
  const connect = { enabled: true, primary: datacenter === 'east' };
  return { datacenter, store, raftApply, connect, clock: new ManualClock(), log: silentLog };
}

/** Resolves with both ledgers, and with the number of entries that each call has carried. */
async function exchange(ofEast: readonly Withdrawal[], ofWest: readonly Withdrawal[]) {
  const [east, west] = [await leader('east', ofEast), await leader('west', ofWest)];
  const carried: number[] = [];
  const call = async (_: unknown, request: LedgerExchange) => {
    const answer = await answerLedgerExchange(west, request);
    carried.push(request.Latest.length + answer.Latest.length);
    return answer;
  };
  await exchangeLedger({ ...east, rpc: { call } as RpcCaller, token: () => '' }, 'west');
  return { carried, ledgers: [east, west].map(({ store }) => readLedger(store.view()).result) };
}

const ledger = fc.array(fc.tuple(fc.nat(90), fc.nat(3), fc.boolean()), {
  maxLength: 80,
  size: 'max',
});

test('both end with the latest entry of each name, and a withdrawal wins a tie', async () => {
  const holds = fc.property(ledger, ledger, async (one, other) => {
    const sides = [one, other].map((all) => all.map((fields) => entry(...fields)));
    const rank = ({ AtMs, IsRevived }: Withdrawal): number => 2 * AtMs + Number(!IsRevived);
    const sorted = sides.flat().sort((a, b) => rank(a) - rank(b));
    const latest = [...new Map(sorted.map((each) => [each.Name, each])).values()];
    const { ledgers } = await exchange(sides[0] ?? [], sides[1] ?? []);
    expect(ledgers.map(digestOfLedger)).toEqual([latest, latest].map(digestOfLedger));
  });
  await fc.assert(holds, { seed: 1, numRuns: 30 });
});

test('equal ledgers cost no entry, and one new entry costs only the latest ones', async () => {
  const common = Array.from({ length: 200 }, (_, at) => entry(at, 1, false));
  expect((await exchange(common, common)).carried).toEqual([0]);
  expect((await exchange([...common, entry(200, 2, false)], common)).carried).toEqual([0, 32]);
});
