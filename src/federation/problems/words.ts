/** The small parts from which the sentences of problems are built. */

/** Names in one sentence. */
const LISTED_MAX = 5;

/** The names that `listed` shows. */
export function firstFew(names: readonly string[]): readonly string[] {
  return names.slice(0, LISTED_MAX);
}

/** `a`, `a and b`, or `a, b, c, d, e and 7 more`. */
export function listed(names: readonly string[], total = names.length): string {
  const shown = firstFew(names);
  const all = total > shown.length ? [...shown, `${total - shown.length} more`] : shown;
  return all.length < 2 ? all.join('') : `${all.slice(0, -1).join(', ')} and ${all.at(-1)}`;
}

/** Ends a text with a full stop. */
export function sentence(text: string): string {
  return text.endsWith('.') ? text : `${text}.`;
}

export function apartText(from: string, to: string): string {
  return `The shape of the federation keeps ${from} and ${to} apart`;
}

/** A sentence as a part of a longer one, or for a receiver that ends it itself. */
export function withoutFullStop(text: string): string {
  return text.replace(/\.$/, '');
}
