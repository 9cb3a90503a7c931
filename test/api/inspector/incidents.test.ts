import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import type { Entry, RecordedActor } from '../../../src/agent/recording/format.ts';
import { chartOf } from '../../../src/api/inspector/chart.ts';
import { incidentsOf, lengthWords } from '../../../src/api/inspector/recorded/incidents.ts';
import { Replay } from '../../../src/api/inspector/recorded/replay.ts';

const down = {
  tags: 'trouble',
  description: 'It is dark.',
  initial: 'a',
  states: { a: {}, b: {} },
};
const LAMP = chartOf(createMachine({ id: 'lamp', initial: 'on', states: { on: {}, down } }));
const ORIGIN = { node: 'a', datacenter: 'east', release: '', commit: '', format: 1 };

const lamp = (value: string): RecordedActor => ({ id: 1, name: 'lamp', machine: 'lamp', value });
const begins = (s: number, run: number, ...actors: RecordedActor[]): Entry => ({
  ...{ at: s * 1000, kind: 'begin', run, actors },
  ...ORIGIN,
});
const starts = (s: number, value: string): Entry => ({
  at: s * 1000,
  kind: 'actor',
  ...lamp(value),
});
const enters = (s: number, value: string | { down: string }, error?: string): Entry => ({
  ...{ at: s * 1000, kind: 'state', id: 1, value, cause: '' },
  ...(error && { context: { error } }),
});

function listed(...entries: Entry[]): readonly string[] {
  const nodes = [{ name: 'a', datacenter: 'east', clock: null, entries }];
  const flight = { nodes, charts: [LAMP], routes: [], history: [], notes: [], openAt: null };
  return incidentsOf(flight).map((one) =>
    [one.from / 1000, one.what, lengthWords(one), one.cause].filter(Boolean).join(', '),
  );
}

it('lists a time of trouble once, through its inner states, attempts and files', () => {
  const outage = [enters(100, { down: 'a' }, 'no power'), enters(101, { down: 'b' })];
  const attempt = [enters(110, 'on'), enters(112, 'down'), begins(120, 1, lamp('down'))];
  const later = [enters(140, 'on'), enters(200, 'down', 'no bulb'), enters(205, 'on')];
  expect(listed(begins(0, 1), starts(0, 'on'), ...outage, ...attempt, ...later)).toEqual([
    '100, lamp: down, for 40 s, no power',
    '200, lamp: down, for 5 s, no bulb',
  ]);
});

it('takes brief trouble at the start of an actor for no incident, but trouble that lasts', () => {
  const start = [begins(0, 1), starts(1, 'down')];
  expect(listed(...start, enters(3, 'on'))).toEqual([]);
  expect(listed(...start, enters(3, 'on'), enters(20, 'down'), enters(22, 'on'))).toEqual([
    '20, lamp: down, for 2 s, It is dark.',
  ]);
  expect(listed(...start, enters(31, 'on'))).toEqual(['1, lamp: down, for 30 s, It is dark.']);
});

it('claims no recovery for trouble that lasts until the process ends', () => {
  const firstRun = [begins(5, 1, lamp('down')), enters(9, { down: 'b' })];
  expect(listed(...firstRun, begins(60, 2), starts(60, 'on'))).toEqual([
    '5, lamp: down, for at least 4 s, It is dark.',
    expect.stringContaining('the process ends abruptly'),
  ]);
});

it('lists the crash of an actor', () => {
  const crash: Entry = { at: 7000, kind: 'end', id: 1, error: 'it has burst' };
  expect(listed(begins(0, 1), starts(0, 'on'), crash)).toEqual(['7, lamp fails, it has burst']);
});

it('lists a process that ends without stopping, and says that the time is not known', () => {
  const stop: Entry = { at: 20_000, kind: 'stop' };
  const run = [begins(0, 1), starts(10, 'on')];
  expect(listed(...run, stop, begins(50, 2))).toEqual([]);
  expect(listed(...run, begins(50, 2))).toEqual([
    expect.stringMatching(
      /^10, the process ends abruptly, .*unknown time within the 40 s until its next start/,
    ),
  ]);
});

it('finds the arrow of a recorded change, and the cause that the chart gives it', () => {
  const arrow = (cause: string) => ({ target: 'off', guard: () => false, meta: { cause } });
  const on = { always: [arrow('no power'), arrow('no bulb')] };
  const charts = [chartOf(createMachine({ id: 'lamp', initial: 'on', states: { on, off: {} } }))];
  const entries = [begins(0, 1), starts(1, 'on'), enters(2, 'off', 'no bulb')];
  const nodes = [{ name: 'a', datacenter: 'east', clock: null, entries }];
  const replay = new Replay({ nodes, charts, routes: [], history: [], notes: [], openAt: 2000 });
  expect(replay.steps.at(-1)?.entry).toMatchObject({ cause: 'no bulb' });
  expect(replay.nodes[0]?.model.byName('lamp')?.trail).toMatchObject([
    { taken: ['lamp.on', 'lamp.off'] },
  ]);
});

it('leads from a step or an incident to its own actor among several of one name', () => {
  const second = { ...lamp('on'), id: 2 };
  const firstEnds: Entry = { at: 1000, kind: 'end', id: 1 };
  const fails: Entry = { at: 60_000, kind: 'state', id: 2, value: 'down', cause: '' };
  const entries = [begins(0, 1, lamp('on'), second), firstEnds, begins(2, 1, second), fails];
  const nodes = [{ name: 'a', datacenter: 'east', clock: null, entries }];
  const flight = { nodes, charts: [LAMP], routes: [], history: [], notes: [], openAt: 60_000 };
  const replay = new Replay(flight);
  expect(replay.steps.at(-1)?.actor?.key).toBe('lamp (2)');
  expect(replay.incidents.map(({ actor }) => actor)).toEqual(['lamp (2)']);
  expect(replay.nodes[0]?.model.byName('lamp (2)')?.snapshot.value).toBe('down');
});
