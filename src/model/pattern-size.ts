/**
 * Estimates how large a regular expression becomes when it is compiled, where `(ab){1000}` stands
 * for 2,000 characters. Compiling it to find out would take too long.
 */

/**
 * One element of an expression.
 * Linear: what is not closed extends to the end of the text, so no search begins again.
 */
const ELEMENT = new RegExp(
  [
    /\\Q.*?(?:\\E|$)/, // Quoted text: counts as one, which is enough for an estimate.
    /\\(?:[pPx]\{[^}]*\}?|[pP].|x..|.)/,
    /\[\^?\]?(?:\\.|\[:\^?\w*:\]|[^\\\]])*\]?/,
    /\((?:\?(?:P?<\w+>|[imsU-]*:?))?/,
    /\{(?<least>\d+)(?:,(?<most>\d*))?\}/,
    /./,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gsu',
);
/** Operators that change only how often the element before them matches. */
const SUFFIX = /^[*+?]$/;
/** Elements that match no character. */
const WITHOUT_SIZE = /^(?:[\^$|)*+?]|\\[AbBz])$/;

function charactersOf(element: string): number {
  return WITHOUT_SIZE.test(element) ? 0 : 1;
}

/** The number of characters and classes, each as often as the expression repeats it. */
export function expandedSize(expression: string, sizeOf = charactersOf): number {
  /** Sizes of what stands before each open group. */
  const outside: number[] = [];
  let before = 0;
  let last = 0;
  for (const { 0: element, groups } of expression.matchAll(ELEMENT)) {
    if (groups?.['least'] !== undefined) {
      const most = groups['most'] === '' ? 1 : Number(groups['most'] ?? 0);
      last *= Math.max(Number(groups['least']), most);
    } else if (element.startsWith('(')) {
      outside.push(before + last);
      before = 0;
      last = 0;
    } else if (element === ')') {
      last += before + sizeOf(element);
      before = outside.pop() ?? 0;
    } else if (SUFFIX.test(element)) {
      last += sizeOf(element);
    } else {
      before += last;
      last = sizeOf(element);
    }
  }
  return before + last;
}
