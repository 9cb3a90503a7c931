/**
 * Finds the regular expressions of the program that can take more than linear time. One such pattern
 * on a caller's text can stop every server. `npm run check` runs `check-patterns.ts`, which uses this.
 *
 * A pattern that `scslre` reports must be rewritten, or have a comment `Short input: WHY` just above.
 * A pattern that is built at run time is checked too if its parts are constants of the same file.
 * Otherwise it needs that comment, or `Linear: WHY`.
 */

import { analyse } from 'scslre';
import { parseAst } from 'vitest/node';
import type { Source } from './sources.ts';

/** A reason stands on the line of its pattern, or at most this many lines above. */
const REASON_LINES_MAX = 3;

/** The fields of the syntax tree that are read here. */
interface Syntax {
  readonly type?: string;
  readonly start: number;
  readonly name?: string;
  readonly value?: unknown;
  readonly regex?: { readonly pattern: string; readonly flags: string };
  readonly callee?: Syntax;
  readonly arguments?: readonly Syntax[];
  readonly id?: Syntax;
  readonly init?: Syntax | null;
  readonly object?: Syntax;
  readonly property?: Syntax;
  readonly quasis?: readonly { readonly value: { readonly cooked: string } }[];
  readonly expressions?: readonly Syntax[];
}

function visit(value: unknown, see: (node: Syntax) => void): void {
  if (typeof value !== 'object' || value === null) return;
  if ('type' in value) see(value as Syntax);
  for (const part of Object.values(value)) visit(part, see);
}

/** The text of an expression; `undefined` if it is known only at run time. */
function textOf(node: Syntax | undefined, constants: Constants): string | undefined {
  if (node === undefined) return undefined;
  if (node.regex) return node.regex.pattern;
  if (typeof node.value === 'string') return node.value;
  if (node.type === 'Identifier') return textOf(constants.get(node.name ?? ''), constants);
  if (node.property?.name === 'source') return textOf(node.object, constants);
  if (node.type !== 'TemplateLiteral') return undefined;
  const holes = (node.expressions ?? []).map((one) => textOf(one, constants));
  if (holes.includes(undefined)) return undefined;
  return node.quasis?.map(({ value }, at) => value.cooked + (holes[at] ?? '')).join('');
}

type Constants = ReadonlyMap<string, Syntax>;

/** One line for each pattern of the file that needs a rewrite or a reason. */
export function slowPatternsIn({ path, text }: Source): readonly string[] {
  const constants = new Map<string, Syntax>();
  const patterns: Syntax[] = [];
  visit(parseAst(text, { lang: path.endsWith('.tsx') ? 'tsx' : 'ts' }), (node) => {
    const name = node.type === 'VariableDeclarator' ? (node.id?.name ?? '') : '';
    if (node.init && /^[A-Z_\d]+$/.test(name)) constants.set(name, node.init);
    if (node.regex || node.callee?.name === 'RegExp') patterns.push(node);
  });
  return patterns.flatMap((node) => {
    const [given, givenFlags] = node.arguments ?? [node];
    const source = textOf(given, constants);
    const own = constants.get(given?.name ?? '') ?? given;
    const flags = textOf(givenFlags, constants) ?? own?.regex?.flags ?? '';
    if (source !== undefined && analyse({ source, flags }).reports.length === 0) return [];
    const line = text.slice(0, node.start).split('\n').length;
    const near = text.split('\n').slice(Math.max(0, line - 1 - REASON_LINES_MAX), line);
    const reason = source === undefined ? /\b(?:Short input|Linear): \w/ : /\bShort input: \w/;
    if (near.some((one) => reason.test(one))) return [];
    return source === undefined
      ? `${path}:${line}: this pattern is built at run time. Say in a comment "Linear: WHY" or "Short input: WHY".`
      : `${path}:${line}: /${source}/ can take more than linear time. Rewrite it, or say in a comment "Short input: WHY".`;
  });
}
