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

/** More elements than this make a program far beyond its limit. */
const ELEMENTS_MAX = 30_000;
/** Ignoring case, each character of a range is looked up by itself: this many take about 50 ms. */
const FOLDED_CHARACTERS_MAX = 300_000;
/** No later character has another case. */
const LAST_FOLDED_CHARACTER = 0x1e943;

/**
 * Whether compiling could take seconds, although the expression matches few characters: groups and
 * assertions are repeated too, and wide ranges are slow if case is ignored.
 */
export function isSlowToCompile(expression: string): boolean {
  return (
    countElements(expression) > ELEMENTS_MAX ||
    countFoldedCharacters(expression) > FOLDED_CHARACTERS_MAX
  );
}

/** A class such as `\pL` has a table of ranges, which takes about as long as so many elements. */
const ELEMENTS_PER_CLASS = 100;

/** Estimates the work of compiling, in elements. */
export function estimateCompileWork(expression: string): number {
  const folded = (countFoldedCharacters(expression) * ELEMENTS_MAX) / FOLDED_CHARACTERS_MAX;
  const classes = (expression.match(/\\p/gi)?.length ?? 0) * ELEMENTS_PER_CLASS;
  return Math.max(expression.length, countElements(expression)) + folded + classes;
}

function countElements(expression: string): number {
  // A group that captures has an instruction at each end.
  const marked = expression.replace(/\((?!\?)|\(\?P?<\w{1,1024}>/g, '(..');
  return expandedSize(marked, (element) => (element === ')' ? 0 : 1));
}

function countFoldedCharacters(expression: string): number {
  if (!/\(\?[msU]*i/.test(expression)) return 0;
  let characters = 0;
  for (const [, hex, plain] of expression.matchAll(/-(?:\\x\{([\da-f]+)|([^-]))/giu)) {
    const last = hex === undefined ? (plain?.codePointAt(0) ?? 0) : Number.parseInt(hex, 16);
    characters += Math.min(last, LAST_FOLDED_CHARACTER);
  }
  return characters;
}
