import { expect, test } from 'vitest';
import { limitOf } from '../../src/server/quota/limit.ts';
import {
  hasRoomForWorker,
  limitsBesideChildren,
  mustGiveWay,
} from '../../src/world/memory-budget.ts';
import { memoryUse } from '../../src/world/node/memory-use.ts';

const MIB = 2 ** 20;
const use = (own: number, ...children: readonly number[]) => ({
  limitBytes: 1_000 * MIB,
  ownBytes: own * MIB,
  children: children.map((size, at) => ({ pid: at + 1, bytes: size * MIB })),
});

test.each([
  ['nothing within the budget', use(300, 300, 300), []],
  ['the largest child, though each is below its own limit', use(300, 300, 310), [2]],
  ['one of two equal children', use(300, 310, 310), [1]],
  ['no idle child for a large agent', use(880, 30, 40), []],
  ['nothing without a container', undefined, []],
])('the budget replaces %s', (_, measured, replaced) => {
  expect([1, 2].filter((pid) => mustGiveWay(measured, pid))).toEqual(replaced);
});

test('a worker needs room beside the store and all children', () => {
  const cases = [use(600, 100, 100), use(600, 100, 101), undefined];
  expect(cases.map(hasRoomForWorker)).toEqual([true, false, true]);
});

test('the store leaves memory to each child', () => {
  const limits = { heapBytes: 256 * MIB, totalBytes: 512 * MIB };
  const quota = (children: number) => limitOf(limitsBesideChildren(limits, children), 0).totalBytes;
  expect([0, 1, 3].map((children) => quota(children) / MIB)).toEqual([96, 88, 72]);
});

test('an agent and its children measure the same processes: workers, but no programs', () => {
  const processes: Readonly<Record<string, readonly [line: string, started: string]>> = {
    1: ['node\0main.js\0start\0', '2 3 4 9 '],
    2: ['mobius-gateway\0\0\0', '5 '],
    3: ['mobius-programs\0\0', '6 '],
    4: ['/bin/sh\0-c\0read\0', ''],
    5: ['node\0-\0child-process\0forwarding-worker\0', ''],
    6: ['python3\0check.py\0', ''],
  };
  const read = (path: string): string | undefined => {
    const [, , pid = '', file] = path.split('/');
    if (processes[pid] === undefined) return undefined;
    if (file === 'status') return `VmRSS:\t  999999 kB\nRssAnon:\t  ${Number(pid) * 1024} kB\n`;
    return processes[pid][file === 'cmdline' ? 0 : 1];
  };
  const children = [
    { pid: 2, bytes: (2 + 5) * MIB },
    { pid: 3, bytes: 3 * MIB },
  ];
  for (const own of [
    { pid: 1, ppid: 0 },
    { pid: 2, ppid: 1 },
  ]) {
    expect(memoryUse(read, own, 7)).toEqual({ limitBytes: 7, ownBytes: MIB, children });
  }
});
