/** Evaluates parsed address templates: blocks, variables and pipelines. */

import type { HostAddress } from '../world.ts';
import { fault, type Node, type Operand, type Pipeline, TemplateError } from './parse.ts';

export type HostInterface = HostAddress;

export type Value =
  string | number | boolean | HostInterface | readonly HostInterface[] | readonly string[];

/** Receives its arguments; the piped value, if any, comes last. */
export type TemplateFunction = (...values: readonly (Value | undefined)[]) => Value;

export interface Scope {
  readonly functions: ReadonlyMap<string, TemplateFunction>;
  readonly dot: Value;
  readonly variables: ReadonlyMap<string, Value>;
}

/** Returns the text that `nodes` produce. Throws a TemplateError. */
export function evaluateNodes(nodes: readonly Node[], scope: Scope): string {
  let text = '';
  const variables = new Map(scope.variables);
  for (const node of nodes) {
    const inside = { ...scope, variables };
    if (node.kind === 'text') text += node.text;
    else if (node.kind === 'assignment') {
      variables.set(node.name, evaluatePipeline(node.pipeline, inside));
    } else if (node.kind === 'output') text += printed(evaluatePipeline(node.pipeline, inside));
    else text += evaluateBlock(node, inside);
  }
  return text;
}

type Block = Extract<Node, { readonly body: readonly Node[] }>;

function evaluateBlock(block: Block, scope: Scope): string {
  const value = evaluatePipeline(block.pipeline, scope);
  if (!isTrue(value)) return evaluateNodes(block.otherwise, scope);
  if (block.kind !== 'range') {
    const dot = block.kind === 'with' ? value : scope.dot;
    return evaluateNodes(block.body, named(scope, dot, block.names, [value]));
  }
  if (!isList(value)) throw new TemplateError(`range can't iterate over ${printed(value)}`);
  return value
    .map((item, index) => {
      const values = block.names.length > 1 ? [index, item] : [item];
      return evaluateNodes(block.body, named(scope, item, block.names, values));
    })
    .join('');
}

function named(
  scope: Scope,
  dot: Value,
  names: readonly string[],
  values: readonly Value[],
): Scope {
  const variables = new Map(scope.variables);
  names.forEach((name, place) => {
    const value = values[place];
    if (value !== undefined) variables.set(name, value);
  });
  return { ...scope, dot, variables };
}

function evaluatePipeline(pipeline: Pipeline, scope: Scope): Value {
  let piped: Value | undefined;
  for (const [head, ...rest] of pipeline) {
    if (head === undefined) throw fault('missing value for command');
    const args = rest.map((operand) => evaluateOperand(operand, scope));
    const given = piped === undefined ? args : [...args, piped];
    if (head.kind === 'function') piped = functionOf(head.name, scope)(...given);
    else if (given.length > 0) throw fault("can't give argument to non-function");
    else piped = evaluateOperand(head, scope);
  }
  return piped as Value;
}

function evaluateOperand(operand: Operand, scope: Scope): Value {
  switch (operand.kind) {
    case 'literal':
      return operand.value;
    case 'dot':
      return scope.dot;
    case 'pipeline':
      return evaluatePipeline(operand.pipeline, scope);
    case 'function':
      return functionOf(operand.name, scope)();
    case 'variable': {
      const value = scope.variables.get(operand.name);
      if (value === undefined) throw fault(`undefined variable "${operand.name}"`);
      return value;
    }
  }
}

function functionOf(name: string, { functions }: Scope): TemplateFunction {
  const found = functions.get(name);
  if (found === undefined) throw fault(`function "${name}" not defined`);
  return found;
}

/** Truth as Go's templates define it: empty strings and lists, zero and false are false. */
export function isTrue(value: Value | undefined): boolean {
  return isList(value) ? value.length > 0 : Boolean(value);
}

export function isList(value: Value | undefined): value is readonly HostInterface[] {
  return Array.isArray(value);
}

export function printed(value: Value | undefined): string {
  if (typeof value !== 'object') return String(value ?? '');
  throw new TemplateError('the result is a list of interfaces: end with attr or join');
}
