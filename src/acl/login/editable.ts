/** Finds out whether a binding rule depends on a claim that its user can edit, or that is not known. */

import { parseTemplate, type Tree } from '../../base/hil/parse.ts';
import type { ACLBindingRule } from '../../model/acl/acl.ts';
import { type FilterTree, parseFilter } from '../../model/filter/parse.ts';

/** The first of the variables that the rule reads. The rule must be valid. */
export function editableReadBy(
  rule: ACLBindingRule,
  editable: readonly string[],
): string | undefined {
  if (editable.length === 0) return undefined;
  const read = listRead(rule);
  // A selector such as `value is empty` depends on all of them.
  const asksForKeys = (name: string): boolean => read.includes(name.split('.')[0] ?? '');
  return editable.find((name) => read.includes(name) || asksForKeys(name));
}

/** Whether the rule reads a variable that is not among the known ones. */
export function readsUnknown(rule: ACLBindingRule, known: readonly string[]): boolean {
  return listRead(rule).some((name) => name.includes('.') && !known.includes(name));
}

function listRead({ Selector, BindName, BindVars }: ACLBindingRule): readonly string[] {
  const templates = [BindName, BindVars?.Name ?? ''].filter((text) => text.includes('${'));
  return [
    ...(Selector === '' ? [] : selectedBy(parseFilter(Selector))),
    ...templates.flatMap((text) => filledIn(parseTemplate(text))),
  ];
}

function selectedBy(tree: FilterTree): readonly string[] {
  if (tree.kind === 'not') return selectedBy(tree.of);
  if (tree.kind !== 'match') return tree.terms.flatMap(selectedBy);
  const isKeyTest = tree.selector.length === 1 && ['In', 'Not In'].includes(tree.operator);
  return [[...tree.selector, ...(isKeyTest ? [tree.value] : [])].join('.')];
}

function filledIn(tree: Tree): readonly string[] {
  if (tree.kind === 'literal') return [];
  if (tree.kind === 'variable') return [tree.name];
  return tree.kind === 'index' ? [tree.name, ...filledIn(tree.key)] : tree.parts.flatMap(filledIn);
}
