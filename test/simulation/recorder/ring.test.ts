// Goal: the recorder keeps its limit, loses under a second at a kill, and marks what a disk has lost.

import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { createBus } from '../../../actors/bus.ts';
import { openFlightRecorder, recordedLog } from '../../../actors/flight-recorder.ts';
import { startRoot } from '../../../actors/supervisor.ts';
import type { FlightRecorder } from '../../../src/agent/recording/flight-recorder.ts';
import type { Entry } from '../../../src/agent/recording/format.ts';
import { onOneClock } from '../../../src/api/inspector/recorded/clocks.ts';
import { Replay } from '../../../src/api/inspector/recorded/replay.ts';
import { flightOf } from '../../../src/cli/debug/flight.ts';
import { openRecorded } from '../../../src/cli/debug/opened.ts';
import { entriesOfFile } from '../../../src/cli/debug/ring-text.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { Disk } from '../../../src/world/world.ts';
import { seeds } from '../../support/seeds.ts';
import { useSynchronousZlib } from '../../support/world/repeatable.ts';

useSynchronousZlib();

const lamp = createMachine({
  id: 'lamp',
  initial: 'off',
  states: { off: { on: { switched: 'on' } }, on: { on: { switched: 'off' } } },
});

class Process {
  readonly simulation;
  readonly host;
  readonly lines = createMemoryLog();
  /** While it is set, writes wait for it. */
  hang: Promise<void> | undefined;
  #running: ReturnType<Process['start']>;

  constructor(seed: number) {
    this.simulation = createSimulation({ seed });
    this.host = this.simulation.host({ name: 'a', addresses: [] });
    this.#running = this.start();
  }

  get recorder(): FlightRecorder {
    return this.#running.recorder;
  }

  start() {
    const { clock, disk: plain } = this.host.world;
    const open: Disk['open'] = async (...given) => {
      const file = await plain.open(...given);
      const write: typeof file.write = async (...what) => {
        await this.hang;
        return file.write(...what);
      };
      return {
        path: file.path,
        size: () => file.size(),
        close: () => file.close(),
        write,
      } as typeof file;
    };
    const settings = { node: 'a', datacenter: 'east', dataDir: '/data', mebibytesMax: 1 };
    const world = { clock, disk: { ...plain, open } };
    const recorder = openFlightRecorder({ world, log: this.lines }, settings) as FlightRecorder;
    const { capture } = recorder;
    const log = recordedLog(this.lines, capture);
    const bus = createBus({ clock, log });
    const { actor } = startRoot({ logic: lamp, name: 'lamp', clock, bus, capture });
    recorder.start();
    const running = { recorder, log, actor };
    this.#running = running;
    return running;
  }

  note(count: number, reason = ''): void {
    this.#running.log.info('noted', { count, reason });
  }

  switch(): void {
    this.#running.actor.send({ type: 'switched' });
  }

  /** Switches the lamp and logs the next number, every 100 ms. */
  async work(from: number, to: number, reason = (): string => ''): Promise<void> {
    for (let count = from; count < to; count += 1) {
      this.switch();
      this.note(count, reason());
      await this.simulation.run(100);
    }
  }

  opened() {
    return this.simulation.settle(openRecorded(this.host.world.disk, '/data'));
  }

  async entries(): Promise<readonly Entry[]> {
    const files = (await this.opened()).files.get('') ?? [];
    return files.flatMap(({ content }) => entriesOfFile(content).entries);
  }

  async replay(): Promise<Replay> {
    return new Replay({ ...flightOf([await this.opened()], undefined), charts: [], routes: [] });
  }
}

const countsIn = (entries: readonly Entry[]): readonly number[] =>
  entries.flatMap((entry) => (entry.kind === 'log' ? [Number(entry.fields['count'])] : []));
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at);
const lampIn = ({ nodes }: Replay) => nodes[0]?.model.byName('lamp')?.snapshot.value;

describe.each(seeds([1]))('seed %i', (seed) => {
  test('a killed process loses less than its last second, and the next goes on in its file', async () => {
    const process = new Process(seed);
    const last = 20 + Math.floor(process.simulation.random.between(0, 60));
    await process.work(0, last);
    process.host.kill();
    expect(countsIn(await process.entries())).toEqual(expect.arrayContaining(range(0, last - 9)));
    await process.simulation.run(60_000);
    const downAtMs = process.host.world.clock.now() - 30_000;
    process.start();
    await process.work(100, 103);
    await process.simulation.settle(process.recorder.close());
    expect(countsIn(await process.entries()).slice(-3)).toEqual([100, 101, 102]);
    expect(process.host.disk.files).toHaveLength(1);
    const replay = await process.replay();
    expect([replay.nodes[0]?.status, lampIn(replay)]).toEqual(['recorded', 'on']);
    expect(replay.steps.filter(({ entry }) => entry.kind === 'stop')).toHaveLength(1);
    replay.goToTime(downAtMs);
    expect(replay.nodes[0]?.status).toBe('unrecorded');
  });

  test('the ring keeps its limit, and drops only the oldest entries', async () => {
    const process = new Process(seed);
    const { random } = process.simulation;
    const words = () =>
      range(0, 140)
        .map(() => random.float().toString(36).slice(2, 8))
        .join(' ');
    for (let count = 0; count < 2000; count += 20) {
      await process.work(count, count + 20, words);
      expect(process.host.disk.usedBytes).toBeLessThanOrEqual(1024 * 1024);
    }
    await process.simulation.run(1_000);
    const counts = countsIn(await process.entries());
    expect(counts[0]).toBeGreaterThan(0);
    expect(counts.length).toBeGreaterThan(700);
    expect(counts).toEqual(range(counts[0] ?? 0, 2000));
    // The actor has started in a file that is gone.
    expect(lampIn(await process.replay())).toBe('off');
  });

  test.each(['full', 'hung'] as const)('a %s disk makes a marked gap', async (fault) => {
    const process = new Process(seed);
    await process.work(0, 30);
    let release = (): void => {};
    if (fault === 'full')
      process.host.disk.fault = ({ bytes }) => (bytes > 0 ? 'ENOSPC' : undefined);
    else
      process.hang = new Promise((resolve) => {
        release = resolve;
      });
    await process.work(30, 200);
    const withinMs = process.host.world.clock.now();
    const { files, problem } = await process.simulation.settle(process.recorder.index());
    expect(problem).toMatch(fault === 'full' ? /space|ENOSPC/ : /has not answered/);
    const present = await process.simulation.settle(
      process.recorder.read(files.at(-1)?.number ?? 0),
    );
    expect(entriesOfFile(present ?? Buffer.of()).entries).toMatchObject([
      { kind: 'begin', actors: [{ name: 'lamp', value: 'off' }] },
      { kind: 'gap' },
    ]);
    await process.work(200, 301);
    process.host.disk.fault = undefined;
    process.hang = undefined;
    release();
    await process.simulation.run(12_000);
    expect(lampIn(await process.replay())).toBe('on');
    await process.work(400, 403);
    await process.simulation.run(1_000);

    const entries = await process.entries();
    const counts = countsIn(entries);
    expect(counts).toEqual(expect.arrayContaining([...range(0, 25), 400, 401, 402]));
    const gaps = entries.filter((entry) => entry.kind === 'gap');
    expect(gaps).toMatchObject([{ reason: problem }]);
    // Each round of work makes two entries.
    expect(gaps[0]?.count).toBeGreaterThanOrEqual(2 * (304 - counts.length));
    const replay = await process.replay();
    replay.goToTime(withinMs);
    expect(replay.nodes[0]?.status).toBe('unrecorded');
    expect(process.lines.lines.filter(({ level }) => level === 'warn')).toHaveLength(1);
  });
});

test('a stop does not wait for a hung disk', async () => {
  const process = new Process(1);
  process.hang = new Promise(() => {});
  await process.work(0, 10);
  await process.simulation.settle(process.recorder.close(), 2_100);
});

test('a flood is cut to its rate and counted, and the last state is recorded all the same', async () => {
  const process = new Process(1);
  for (let count = 0; count < 5_001; count += 1) process.switch();
  process.note(1);
  await process.simulation.run(6_000);
  const entries = await process.entries();
  expect(entries.length).toBeLessThan(1_100);
  expect(countsIn(entries)).toEqual([1]);
  expect(entries.filter(({ kind }) => kind === 'skipped')).toMatchObject([
    { subject: 'the states of lamp', count: 4_002 },
  ]);
  expect(lampIn(await process.replay())).toBe('on');
});

test.each([3_600_000, -3_600_000])('a step of the clock by %i ms is undone', async (stepMs) => {
  const process = new Process(1);
  await process.work(0, 20);
  process.host.clockSkewMs = stepMs;
  await process.work(20, 40);
  await process.simulation.run(1_000);
  const times = onOneClock(await process.entries(), 0).flatMap(({ kind, at }) =>
    kind === 'log' ? [at] : [],
  );
  expect(times.map((at) => at - (times[0] ?? 0))).toEqual(range(0, 40).map((count) => count * 100));
});

test('a process that fails to start leaves a directory without a ring as it is', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { world, disk } = simulation.host({ name: 'a', addresses: [] });
  const settings = { node: 'a', datacenter: 'east', dataDir: '/data', mebibytesMax: 1 };
  const recorder = openFlightRecorder({ world, log: createMemoryLog() }, settings);
  recordedLog(createMemoryLog(), recorder?.capture).error('the agent ends');
  await simulation.settle(recorder?.close() ?? Promise.resolve());
  expect(disk.files).toEqual([]);
});

test('routine rounds reach the disk only before news, and leave the actor in its last state', async () => {
  const process = new Process(1);
  const { capture } = process.recorder;
  const blinker = createMachine({
    id: 'blinker',
    initial: 'dark',
    states: { dark: { after: { 1000: 'lit' } }, lit: { after: { 1000: 'dark' } } },
  });
  const { clock } = process.host.world;
  const bus = createBus({ clock, log: process.lines });
  startRoot({ logic: blinker, name: 'blinker', clock, bus, capture });
  await process.simulation.run(5_500);
  const operations: string[] = [];
  process.host.disk.tap = ({ kind }) => void operations.push(kind);
  await process.simulation.run(10 * 60_000 + 30_000);
  expect(operations.length).toBeLessThanOrEqual(3);

  const incidentMs = clock.now();
  process.note(1);
  await process.simulation.run(450);
  process.host.kill();
  const entries = await process.entries();
  const states = entries.filter(({ kind }) => kind === 'state');
  expect(countsIn(entries)).toEqual([1]);
  expect(states.length).toBeLessThan(40);
  expect(states.filter(({ at }) => at > incidentMs - 5_000)).toHaveLength(5);
  expect((await process.replay()).nodes[0]?.model.byName('blinker')?.snapshot.value).toBe('lit');
});
