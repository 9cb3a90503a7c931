import { expect, it } from 'vitest';
import { parseAst } from 'vitest/node';
import { type AnyStateMachine, type AnyStateNode, createMachine, StateMachine } from 'xstate';
import { ALL_MACHINES } from '../../machines/all.ts';
import { chartOf } from '../../src/api/inspector/chart.ts';
import { statesBelow } from '../../src/api/inspector/drawing/states.ts';
import { sourcesIn } from './sources.ts';

interface Found {
  readonly name: string;
  readonly path: string;
  readonly machine: { readonly id: string; readonly config: { options?: unknown } };
}

/** Every machine that a file in `machines/` exports. Unknown targets fail at import. */
async function machines(): Promise<readonly Found[]> {
  const found: Found[] = [];
  for (const { path } of sourcesIn('machines')) {
    const loaded = (await import(/* @vite-ignore */ `../../${path}`)) as Record<string, unknown>;
    for (const [name, value] of Object.entries(loaded)) {
      if (value instanceof StateMachine) found.push({ name, path, machine: value as never });
    }
  }
  return found;
}

it('every machine loads, has a unique ID and cannot loop for ever', async () => {
  const all = await machines();
  expect(all.length).toBeGreaterThan(0);
  const ids = all.map(({ machine }) => machine.id);
  expect(ids.filter((id, place) => ids.indexOf(id) !== place || id === '(machine)')).toEqual([]);
  const unlimited = all.filter(
    ({ machine }) => (machine.config.options as { maxIterations?: number })?.maxIterations !== 1000,
  );
  expect(unlimited.map(({ path, name }) => `${path} ${name}`)).toEqual([]);
});

it('every machine is in the list of all machines', async () => {
  const listed = new Set(ALL_MACHINES.map(({ id }) => id));
  const missing = (await machines()).filter(({ machine }) => !listed.has(machine.id));
  expect(missing.map(({ path, name }) => `${path} ${name}`)).toEqual([]);
});

/** Whether the chart decides anything: it has a change of state, a guard, or child machines. */
function decides(machine: AnyStateMachine): boolean {
  const children = Object.values(machine.implementations.actors);
  if (children.some((child) => child instanceof StateMachine)) return true;
  return chartOf(machine).transitions.some(
    ({ source, target, guard }) => guard !== null || (target !== null && target !== source),
  );
}

it('every machine has states or decisions: what has neither is a function', () => {
  const stateless = ALL_MACHINES.filter((machine) => !decides(machine));
  expect(stateless.map(({ id }) => id)).toEqual([]);
});

it('a chart of one state is found', () => {
  const open = { on: { tick: 'open', note: {} } };
  expect(decides(createMachine({ initial: 'open', states: { open } }))).toBe(false);
});

it('every machine has a model test', async () => {
  const tests = sourcesIn('test').filter(({ text }) => /[mM]odelTest\(/.test(text));
  const untested = (await machines()).filter(
    ({ name }) => !tests.some(({ text }) => new RegExp(`\\b${name}\\b`).test(text)),
  );
  expect(untested.map(({ path, name }) => `${path} ${name}`)).toEqual([]);
});

/** The IDs of this state and of those within it whose description is not one whole sentence. */
function undescribed(state: AnyStateNode): readonly string[] {
  const own = /^[A-Z]\S*( \S+){2,}\.$/.test(state.description ?? '') ? [] : [state.id];
  return [...own, ...Object.values(state.states).flatMap(undescribed)];
}

it('every machine and every state has a description', () => {
  expect(
    ALL_MACHINES.flatMap(({ root }) => undescribed(root)),
    'Give each a `description`: one whole sentence for a newcomer, which the inspector shows',
  ).toEqual([]);
});

it('a state without a sentence is found', () => {
  const states = { open: { description: 'The door is open.' }, shut: { description: 'shut' } };
  const { root } = createMachine({ id: 'door', initial: 'open', states });
  expect(undescribed(root)).toEqual(['door', 'door.shut']);
});

/** Names that say that an actor cannot do its job. */
const BAD_NAME =
  /^(failed|failing|backingOff|down|blocked|stalled|hung|frozen|broken|lost|unreadable|expelled)$/;

/** States with such a name in which nothing is wrong any more, each with the reason. */
const NO_TROUBLE: Readonly<Record<string, string>> = {
  'federation-change.failed': 'it is the outcome of the last change, and lasts until the next one',
  'expulsion.failed': 'it is the outcome of the last expulsion, and lasts until the next one',
};

it('a state whose name says that something is wrong is tagged as trouble', () => {
  const untagged = ALL_MACHINES.flatMap((machine) => statesBelow(chartOf(machine).root)).filter(
    ({ key, isTrouble }) => BAD_NAME.test(key) && !isTrouble,
  );
  expect(
    untagged.map(({ id }) => id),
    "Give it `tags: 'trouble'`, so that the inspector shows it in red, or list it in NO_TROUBLE",
  ).toEqual(Object.keys(NO_TROUBLE));
});

/** The machines that guard neither data nor access, each with the reason. */
const WITHOUT_INVARIANT: Readonly<Record<string, string>> = {
  coordinateSenderMachine:
    'it only paces estimates of round-trip times, which the next round replaces',
  demoMachine: 'it only starts and stops the processes of the demo',
  floodJoinerMachine: 'it only decides when a join is tried; the pool decides who is admitted',
  linksMachine: 'it only starts and stops the links, whose reports have an invariant',
  listenersMachine: 'it only closes listeners at the end; rights are checked for each request',
};

/**
 * The names in the first argument of each model test that has an invariant, and in the values of
 * those names. `helpers` are functions that run such a test for their first argument.
 */
function withInvariant(text: string, helpers: readonly string[] = []): readonly string[] {
  const names: string[] = [];
  const values: (readonly [string, readonly string[]])[] = [];
  const wordsOf = ({ start, end }: { start: number; end: number }) =>
    text.slice(start, end).match(/\w+/g) ?? [];
  JSON.stringify(parseAst(text, { lang: 'ts' }), (_, node) => {
    if (node?.type === 'VariableDeclarator' && node.init)
      values.push([node.id.name, wordsOf(node.init)]);
    if (node?.type === 'CallExpression' && node.arguments.length > 0) {
      const [machine, options] = node.arguments;
      const keys = (options?.properties ?? []).map(
        (one: { key?: { name?: string } }) => one.key?.name,
      );
      const isChecked = node.callee.name === 'modelTest' && keys.includes('invariant');
      if (isChecked || helpers.includes(node.callee.name)) names.push(...wordsOf(machine));
    }
    return typeof node === 'bigint' ? undefined : node;
  });
  return [...names, ...values.flatMap(([name, words]) => (names.includes(name) ? words : []))];
}

it('every model test has an invariant, unless its machine guards neither data nor access', async () => {
  const helpers = sourcesIn('test/support')
    .filter(({ text }) => text.includes('modelTest(') && withInvariant(text).length > 0)
    .flatMap(({ text }) => text.match(/(?<=^export function )\w+ModelTest/gm) ?? []);
  const calls = ['modelTest', ...helpers].map((name) => `${name}(`);
  const tests = sourcesIn('test').filter(({ text }) => calls.some((call) => text.includes(call)));
  const checked = new Set(tests.flatMap(({ text }) => withInvariant(text, helpers)));
  expect(
    (await machines())
      .map(({ name }) => name)
      .filter((name) => !checked.has(name) && !(name in WITHOUT_INVARIANT)),
    'Give its model test an `invariant` that says what must never happen, or list the machine in WITHOUT_INVARIANT with the reason',
  ).toEqual([]);
});

it('a model test without an invariant is found', () => {
  const text = 'modelTest(a, { events }); modelTest(b, { events, invariant() {} });';
  expect(withInvariant(text)).toEqual(['b']);
});
