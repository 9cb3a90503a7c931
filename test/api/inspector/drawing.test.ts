/** The page's drawings and its model are pure: they are tested without a browser. */

import { expect, it } from 'vitest';
import { and, createMachine, not, setup } from 'xstate';
import { ALL_MACHINES } from '../../../machines/all.ts';
import { ROUTES } from '../../../machines/routes.ts';
import { chartOf, configJson } from '../../../src/api/inspector/chart.ts';
import { fieldsOf, noticesOf } from '../../../src/api/inspector/drawing/context.ts';
import { drawRoutes } from '../../../src/api/inspector/drawing/route-map.ts';
import type { DrawingTools } from '../../../src/api/inspector/drawing/scene.ts';
import { drawChart } from '../../../src/api/inspector/drawing/statechart.ts';
import {
  activeStates,
  arrowLabelOf,
  labelOf,
  statesBelow,
} from '../../../src/api/inspector/drawing/states.ts';
import { valueWords } from '../../../src/api/inspector/words.ts';

/** Places nothing: `test/interop/page/inspector.test.ts` measures the places in a browser. */
const TOOLS: DrawingTools = { widthOf: (text) => text.length * 7, layOut: async (graph) => graph };
const ROOM = { width: 1000, height: 800 };

it.each(ALL_MACHINES.map((machine) => [machine.id, machine] as const))(
  'draws %s with each state once, and every change of state in words',
  async (_, machine) => {
    const chart = chartOf(machine);
    const { boxes, arrows } = await drawChart(chart, { room: ROOM, show: 'everything' }, TOOLS);
    const states = statesBelow(chart.root).map(({ id }) => id);
    const drawn = boxes.filter(({ shape }) => shape !== 'any').map(({ id }) => id);
    expect(drawn).toEqual(states.length === 1 ? states : states.slice(1));
    const texts = [...boxes, ...arrows].flatMap(({ lines }) => lines.map(({ text }) => text));
    for (const transition of chart.transitions) {
      const label = labelOf(transition, chart);
      expect(label).not.toMatch(/xstate|undefined|[a-z][A-Z]|[a-z]\.[a-z]/);
      if (transition.target !== null && !transition.isBug)
        expect(texts.join(' ')).toContain(arrowLabelOf(transition, chart));
    }
  },
);

it('names failures, results, delays and guards in words', () => {
  const yes = () => true;
  const work = createMachine({});
  const machine = setup({
    actors: { fetchRoots: work, watch: work },
    guards: { isAlone: yes, hasGateways: yes, at: (_, _params: { phase: string }) => true },
    delays: { grace: 90_000, backoff: () => 1 },
  }).createMachine({
    id: 'm',
    initial: 'a',
    states: {
      a: {
        invoke: {
          src: 'watch',
          onDone: [{ guard: 'hasGateways', target: 'b' }, 'b'],
          onError: 'b',
        },
        after: { 5000: 'b', grace: 'b', backoff: 'b' },
      },
      b: {
        invoke: [{ src: 'fetchRoots', onError: 'a' }, { src: 'watch' }],
        on: { 'lan-members.changed': { guard: and(['hasGateways', not('isAlone')]), target: 'a' } },
        always: { guard: { type: 'at', params: { phase: 'inTime' } }, target: 'a' },
      },
    },
  });
  const chart = chartOf(machine);
  expect(chart.transitions.map((transition) => labelOf(transition, chart))).toEqual([
    'done, if it has gateways',
    'done, otherwise',
    'failed',
    'after 5 s',
    'after 1.5 min',
    'after the backoff',
    'lan members changed, if it has gateways and not (alone)',
    'fetch roots failed',
    'if at in time',
  ]);
});

it.each(ALL_MACHINES.map((machine) => [machine.id, machine] as const))(
  'writes %s as JSON that createMachine reads as the same chart',
  (_, machine) => {
    const read = chartOf(createMachine(JSON.parse(configJson(machine))));
    const chart = chartOf(machine);
    expect(read.root.states.map(({ id }) => id)).toEqual(chart.root.states.map(({ id }) => id));
    const shape = (of: typeof chart) =>
      of.transitions.map(({ source, target, event, guard }) => [source, target, event, guard]);
    expect(shape(read)).toEqual(shape(chart));
  },
);

it('marks the states of a value, including nested and parallel ones', () => {
  expect([...activeStates('m', 'a')]).toEqual(['m', 'm.a']);
  expect([...activeStates('m', { a: { b: 'c' }, d: {} })].sort()).toEqual([
    'm',
    'm.a',
    'm.a.b',
    'm.a.b.c',
    'm.d',
  ]);
});

it('names only the innermost states of parallel regions', () => {
  expect(valueWords({ serving: { leader: 'inTime' } })).toBe('serving › leader › in time');
  expect(valueWords({ up: { a: 'resting', b: { c: 'fine' }, d: {} } })).toBe(
    'up › a: resting, b: c › fine, d',
  );
});

it('draws all routes of an actor, and no others', async () => {
  const { arrows } = await drawRoutes('raft', ROUTES, TOOLS);
  const own = ROUTES.filter(({ from, to }) => from === 'raft' || to === 'raft');
  expect(arrows.flatMap(({ lines }) => lines)).toHaveLength(own.length);
  expect(arrows.every(({ from, to }) => from === 'raft' || to === 'raft')).toBe(true);
});

it('shows times, lengths of time and empty values of a context in words', () => {
  const now = 1_800_000_000_000;
  const context = { savedAtMs: now - 120_000, pauseMs: 5000, isLeader: true, error: '', n: 2e12 };
  expect(fieldsOf(context, now).map(({ name, value }) => `${name}: ${value}`)).toEqual([
    'saved at: 2 min ago',
    'pause: 5 s',
    'is leader: yes',
    'error: none',
    'n: 2000000000000',
  ]);
});

it('says what an actor waits for and what has failed, but not an error that is over', () => {
  const stores = { local: { lastFailure: '' }, s3: { lastFailure: 'access denied' } };
  const context = { waitsFor: 'the upload', stores, error: 'no path' };
  const states = { working: {}, backingOff: { tags: 'trouble' } };
  const chart = chartOf(createMachine({ initial: 'working', states }));
  const notices = (value: string) =>
    noticesOf({ status: 'active', value, context }, chart).map(
      ({ where, text }) => `${where}: ${text}`,
    );
  expect(notices('working')).toEqual([
    'stores › s3 › last failure: access denied',
    'waits for: the upload',
  ]);
  expect(notices('backingOff')).toContain('error: no path');
});
