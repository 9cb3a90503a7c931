/**
 * Goal: events are data, and charts are pure. All inputs and events of a simulated run are written
 * to a file, read again, and given to the bare machines, which must then do exactly the same.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { afterAll, describe, expect, test, vi } from 'vitest';
import { type AnyEventObject, type AnyStateMachine, createActor, setup } from 'xstate';
import { ALL_MACHINES } from '../../../machines/all.ts';
import { withFastPath } from '../../../machines/fast-path.ts';
import { record } from '../../support/events/recorder.ts';
import { replay } from '../../support/events/replay.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { playEnvoy, playFederation, playLaptop, playLossyLine, playPeering } from './story.ts';

const recorder = await vi.hoisted(() => import('../../support/events/recorder.ts'));
vi.mock('../../../machines/fast-path.ts', async (original) =>
  recorder.recordingFastPath(await original()),
);

useRepeatableSignatures();
useSynchronousZlib();

/** The machines that the story does not make run. A new machine belongs in the story if it can. */
const NOT_RUN: Readonly<Record<string, string>> = {
  lane: 'only the real world reports an overloaded core; simulation/tunnels/lanes.test.ts plays that',
  'auto-config': 'needs agents that are set up with signed tokens instead of invitations',
  demo: 'starts real processes',
  'gossip-member': 'it is never an actor: a pool looks up its arrows for the rows of its table',
  'group-restart': 'needs a service manager that starts the agents again',
  'proxy-login': 'runs only behind an HTTP proxy; federation/paths/far-dial.test.ts plays that',
  'rolling-restart': 'needs a service manager that starts the agents again',
};

const directory = mkdtempSync(join(tmpdir(), 'mobius-events-'));
afterAll(() => rmSync(directory, { recursive: true }));
const FILE = join(directory, 'events.jsonl');

test('a run is replayed from a file', { timeout: 600_000 }, async () => {
  const seed = 1;
  const warnings = new Set<string>();
  const warn = (text: unknown): void => void warnings.add(new Error(String(text)).stack ?? '');
  const spies = [vi.spyOn(console, 'warn'), vi.spyOn(process, 'emitWarning')];
  for (const spy of spies) spy.mockImplementation(warn);
  const refusals = await record(FILE, async () => {
    await playFederation(seed);
    await playPeering(seed);
    await playEnvoy(seed);
    await playLaptop(seed);
    await playLossyLine(seed);
  }).finally(() => {
    for (const spy of spies) spy.mockRestore();
  });
  const { events, differences } = await replay(FILE, ALL_MACHINES);

  expect.soft(refusals).toEqual([]);
  expect.soft(differences).toEqual([]);
  expect.soft([...warnings].slice(0, 3)).toEqual([]);
  const idle = ALL_MACHINES.map(({ id }) => id).filter((id) => !events.has(id));
  expect.soft(idle.filter((id) => !(id in NOT_RUN))).toEqual([]);
});

describe('the replay notices', () => {
  const door = (mayOpen: () => boolean) =>
    setup({ guards: { mayOpen } }).createMachine({
      id: 'door',
      initial: 'closed',
      states: { closed: { on: { push: { guard: 'mayOpen', target: 'open' } } }, open: {} },
    });
  const bare = door(() => true);
  const staying = withFastPath(bare, ({ context }) => ({ context, orders: [] }));
  const played = (logic: AnyStateMachine, event: AnyEventObject = { type: 'push' }) =>
    record(FILE, async () => createActor(logic).start().send(event));
  const differences = async (machine = bare) => (await replay(FILE, [machine])).differences;

  test.each([
    ['a function', () => {}],
    ['an instance of PassThrough', new PassThrough()],
    ['an instance of Promise', Promise.resolve()],
    ['an instance of Key', new (class Key {})()],
  ])('%s in an event, on the fast path too', async (what, live) => {
    for (const logic of [bare, staying]) {
      expect(await played(logic, { type: 'push', with: [{ live }] })).toEqual([
        `door: push.with.*.live is ${what}`,
      ]);
    }
  });

  test('nothing in a pure chart', async () => {
    expect([await played(bare), await differences()]).toEqual([[], []]);
  });

  test('a guard that a binding supplies', async () => {
    await played(bare.provide({ guards: { mayOpen: () => false } }));
    expect(await differences()).toEqual([
      'door: push in "closed" led to "closed" active [], but in the replay to "open" active []',
    ]);
  });

  test('a guard that reads a variable', async () => {
    let pushes = 0;
    const impure = door(() => ++pushes === 1);
    await played(impure);
    expect(await differences(impure)).toHaveLength(1);
  });

  test('a fast path that differs from its chart', async () => {
    await played(staying);
    expect(await differences()).toHaveLength(1);
  });
});
