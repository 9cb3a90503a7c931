/** Goal: a ledger that bundles entries reads like one that stores each by itself, and needs few rows. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import {
  countEntries,
  digestOfLedger,
  entryFinder,
  pruneLedger,
  readLedger,
  recordWithdrawals,
} from '../../../src/federation/withdrawals/ledger.ts';
import type { Withdrawal, WithdrawalKind } from '../../../src/model/withdrawals/withdrawal.ts';
import type { CommandResult } from '../../../src/state/fsm/commands.ts';
import type { RaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

const UntilMs = 10 * DAY_MS;

function createLedger() {
  const harness = new StoreHarness();
  const write: RaftApply = async (...command) => harness.apply(...command) as CommandResult;
  const view = () => harness.store.view();
  return {
    view,
    record: (entries: readonly Withdrawal[]) => recordWithdrawals(write, view(), entries),
    prune: (nowMs: number, seen = view()) => pruneLedger(write, seen, nowMs),
    digest: () => digestOfLedger(readLedger(view()).result),
    countRows: (kind: WithdrawalKind) => countEntries(view(), kind),
  };
}

const NUMEROUS = ['intention', 'export', 'device'] as const;

function entriesOf(
  first: number,
  count: number,
  AtMs: number,
  IsRevived: boolean,
  Kind: WithdrawalKind = 'intention',
) {
  const shared = { Kind, Origin: 'east', AtMs, UntilMs, IsRevived, Detail: '' };
  return Array.from({ length: count }, (_, at) => ({ ...shared, Name: `caller-${first + at}` }));
}

const anyWrite = fc
  .tuple(
    fc.nat(100),
    fc.constantFrom(1, 3, 70, 300),
    fc.nat(5),
    fc.boolean(),
    fc.constantFrom('intention', 'export', 'token'),
  )
  .map((choices) => entriesOf(...choices));

test('writes of any size and order give what single entries give', async () => {
  const property = fc.property(fc.array(anyWrite, { maxLength: 6 }), async (writes) => {
    const [bundled, single] = [createLedger(), createLedger()];
    for (const entries of writes) {
      const later: Withdrawal[] = [];
      for (const one of entries) later.push(...(await single.record([one])));
      expect(await bundled.record(entries)).toEqual(later);
    }
    expect(bundled.digest()).toBe(single.digest());
    await bundled.prune(0);
    expect(bundled.digest()).toBe(single.digest());
    const holding = readLedger(single.view()).result;
    expect(holding.map(entryFinder(bundled.view()))).toEqual(holding);
  });
  await fc.assert(property, { numRuns: 25 });
});

test.each(NUMEROUS)(
  'ten thousand %ss take 40 rows, until they are overruled or over',
  async (kind) => {
    const ledger = createLedger();
    await ledger.record(entriesOf(0, 10_240, 1, false, kind));
    expect(ledger.countRows(kind)).toBe(40);
    await ledger.record(entriesOf(0, 10_240, 2, true, kind));
    await ledger.prune(0);
    expect(ledger.countRows(kind)).toBe(40);
    await ledger.prune(UntilMs);
    expect(ledger.countRows(kind)).toBe(0);
  },
);

test('entries of two kinds with the same names and times stay apart', async () => {
  const ledger = createLedger();
  const both = [...entriesOf(0, 100, 1, false), ...entriesOf(0, 100, 1, false, 'export')];
  await ledger.record(both);
  const granted = entriesOf(0, 100, 2, true, 'export');
  await ledger.record(granted);
  await ledger.prune(0);
  expect(readLedger(ledger.view()).result).toEqual([...both.slice(0, 100), ...granted]);
});

test('a withdrawal that is stored while the ledger is pruned stays', async () => {
  const ledger = createLedger();
  await ledger.record(entriesOf(0, 1, 1, false));
  await ledger.record(entriesOf(0, 100, 2, true));
  const seen = ledger.view();
  const latest = entriesOf(0, 1, 3, false);
  await ledger.record(latest);
  await ledger.prune(0, seen);
  expect(latest.map(entryFinder(ledger.view()))).toEqual(latest);
});
