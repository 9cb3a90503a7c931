/** Converts a state machine to data: in words for our drawings, and as JSON for other tools. */

import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { crowdOf } from '../../agent/recording/crowd.ts';
import type { Chart, ChartState, ChartTransition } from './stream.ts';
import { conditionWords, durationWords, eventWords, wordsOf } from './words.ts';

/** The parts of a machine that our drawings need. */
export function chartOf(machine: AnyStateMachine): Chart {
  const transitions: ChartTransition[] = [];
  const root = stateOf(machine.root, transitions);
  const crowd = crowdOf(machine);
  const focus: string | undefined = machine.root.meta?.focus;
  return {
    id: machine.id,
    root,
    transitions,
    ...(focus !== undefined && { focus: `${machine.id}.${focus}` }),
    ...(crowd && {
      crowd: { machine: crowd.machine, title: crowd.title, isTable: crowd.count !== undefined },
    }),
  };
}

/** The cause that the chart names in `meta.cause`. It labels the arrow in place of event and guard. */
export function namedCause({ meta }: AnyTransitionDefinition): string | undefined {
  return meta?.cause;
}

/** A state may have an ID of its own, but snapshots name it by its path. */
export function pathOf(node: AnyStateNode): string {
  return [node.machine.id, ...node.path].join('.');
}

function stateOf(node: AnyStateNode, transitions: ChartTransition[]): ChartState {
  for (const list of [...node.transitions.values(), node.always ?? []]) {
    for (const transition of list) transitions.push(...transitionsOf(node, transition));
  }
  const initial = node.type === 'compound' ? node.initial?.target?.[0] : undefined;
  return {
    id: pathOf(node),
    key: node.key,
    kind: node.type,
    description: node.description ?? '',
    isTrouble: node.tags.includes('trouble'),
    initial: initial === undefined ? null : pathOf(initial),
    invokes: node.invoke.map(invokedName),
    entry: node.entry.map(nameOf).filter((name) => name !== ''),
    exit: node.exit.map(nameOf).filter((name) => name !== ''),
    states: Object.values(node.states as Record<string, AnyStateNode>).map((child) =>
      stateOf(child, transitions),
    ),
  };
}

function invokedName({ src }: { readonly src: unknown }): string {
  return typeof src === 'string' && !src.startsWith('xstate.') ? src : 'task';
}

function transitionsOf(
  node: AnyStateNode,
  transition: AnyTransitionDefinition,
): readonly ChartTransition[] {
  const cause = namedCause(transition);
  const line = {
    source: pathOf(node),
    event: cause ?? transition.eventType,
    trigger: cause ?? triggerOf(node, transition),
    guard: cause === undefined ? conditionOf(transition) : null,
    ...(transition.meta?.isBug === true && { isBug: true as const }),
    description: transition.description ?? '',
    actions: transition.actions.map(nameOf).filter((name) => name !== ''),
  };
  const targets = transition.target ?? [];
  if (targets.length === 0) return [{ ...line, target: null }];
  return targets.map((target) => ({ ...line, target: pathOf(target) }));
}

/** Where several arrows share one guard, the chart says in `meta.condition` what tells them apart. */
function conditionOf({ guard, meta, target }: AnyTransitionDefinition): string | null {
  if (guard === undefined) return null;
  const condition: unknown = meta?.condition;
  return typeof condition === 'string' ? condition : `if ${guardWords(guard, target?.[0]?.key)}`;
}

function triggerOf(node: AnyStateNode, { eventType }: AnyTransitionDefinition): string {
  const delay = node.after.find((one) => one.eventType === eventType)?.delay;
  if (delay !== undefined) {
    const ms = typeof delay === 'string' ? node.machine.implementations.delays[delay] : delay;
    return typeof ms === 'number' ? `after ${durationWords(ms)}` : eventWords(eventType);
  }
  // Of several invoked actors, the label must say which one has ended.
  const ended = node.invoke.find(({ id }) => eventType.endsWith(`.actor.${id}`));
  const subject = ended && node.invoke.length > 1 ? `${wordsOf(invokedName(ended))} ` : '';
  return subject + eventWords(eventType);
}

/** The forms of a guard that is not just a name: with parameters, or made by `not`, `and`, `or`. */
interface GuardParts {
  readonly type?: string;
  readonly params?: unknown;
  readonly name?: string;
  readonly guards?: readonly unknown[];
  readonly stateValue?: unknown;
}

/** A parameter that only repeats the name of the arrow's `target` is left out. */
function guardWords(guard: unknown, target: string | undefined): string {
  if (typeof guard === 'string') return conditionWords(guard);
  const { type, params, name = type ?? '', guards, stateValue } = guard as GuardParts;
  if (stateValue !== undefined) return `in ${wordsOf(JSON.stringify(stateValue))}`;
  if (guards !== undefined) {
    const parts = guards.map((part) => guardWords(part, target));
    // A bundler may add a number to the name of a function.
    const operator = name.replace(/(?<!\d)\d+$/, '');
    return operator === 'not' ? `not (${parts.join()})` : parts.join(` ${operator} `);
  }
  // JavaScript names an inline function after its key.
  if (name === '' || name === 'guard') return 'its condition holds';
  // In a machine's JSON, computed parameters are an object with nothing but a type.
  const values = typeof params === 'object' ? Object.values({ ...params, type: null }) : [params];
  const repeats = (value: unknown): boolean => value === target && wordsOf(name).includes(' ');
  const fixed = values.filter(
    (value) => ['string', 'number'].includes(typeof value) && !repeats(value),
  );
  const given = fixed.map((value) => wordsOf(String(value))).join(' / ');
  return `${conditionWords(name)} ${fixed.length > 1 ? `(${given})` : given}`.trim();
}

/** The name of an action; '' for built-in ones, which only change the context. */
function nameOf(value: unknown): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'function') return isBuiltIn(value) ? '' : value.name;
  const type = (value as { readonly type?: unknown }).type;
  return typeof type === 'string' && !type.startsWith('xstate.') ? type : '';
}

function isBuiltIn(value: object): boolean {
  return 'type' in value && String(value.type).startsWith('xstate.');
}

/**
 * The machine's configuration as JSON that `createMachine` accepts, which is the input of
 * visualizers. Functions are replaced by their names.
 */
export function configJson(machine: AnyStateMachine, indent?: number): string {
  return JSON.stringify(machine.config, namedFunctions, indent);
}

function namedFunctions(_key: string, value: unknown): unknown {
  if (typeof value !== 'function') return value;
  const builtIn = 'type' in value ? String(value.type).replace(/^xstate\./, '') : '';
  return { type: builtIn || value.name || 'computed' };
}
