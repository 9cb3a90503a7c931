/**
 * Estimates how large a regular expression becomes when it is compiled, where `(ab){1000}` stands
 * for 2,000 characters. Compiling it to find out would take too long.
 */

const UNICODE_CLASS = /\\[pP](?:\{[^}]*\}?|.)/.source;
const CHARACTER = /(?:\\(?:x\{[^}]*\}?|x..|[0-7]{1,3}|.)|.)/.source;
/** What a class lists. A range may end at `[`, which then begins no named class. */
const MEMBER = String.raw`(?:\[:\^?\w*:\]|\\[dDsSwW]|${UNICODE_CLASS}|${CHARACTER}(?:-(?!\])${CHARACTER})?)`;

/**
 * One element of an expression. It must end where the library's parser ends it: otherwise a large
 * expression can pass for a small one.
 * Linear: what is not closed extends to the end of the text, so no search begins again.
 */
const ELEMENT = new RegExp(
  [
    /\\Q(?<quoted>.*?)(?:\\E|$)/.source,
    /(?<flags>\(\?[imsU-]*\))/.source,
    UNICODE_CLASS,
    // Only the first member of a class can be `]`.
    String.raw`\[\^?${MEMBER}?(?:(?!\])${MEMBER})*\]?`,
    /\((?:\?(?:P?<\w+>|[imsU-]*:))?/.source,
    // A number with a leading zero makes the braces plain text.
    /\{(?<least>0|[1-9]\d*)(?:,(?<most>0|[1-9]\d*|))?\}/.source,
    CHARACTER,
  ].join('|'),
  'gsu',
);
/** Operators that change only how often the element before them matches. */
const SUFFIX = /^[*+?]$/;
/** Elements that match no character. */
const WITHOUT_SIZE = /^(?:[\^$|)*+?]|\\[AbBz])$/;

interface Element {
  readonly text: string;
  /** For a count in `{}`, how many copies it makes of the element before it. */
  readonly copies?: number;
}

/** Flags such as `(?i)` and empty quotes are no elements: a count after them repeats what precedes them. */
function* elementsOf(expression: string): Iterable<Element> {
  for (const { 0: text, groups = {} } of expression.matchAll(ELEMENT)) {
    const { quoted, flags, least, most = '0' } = groups;
    if (quoted !== undefined) {
      // A letter stands for each quoted character, since none of them is an operator.
      yield* Array.from(quoted, () => ({ text: 'x' }));
    } else if (least !== undefined) {
      yield { text, copies: Math.max(Number(least), Number(most || 1)) };
    } else if (flags === undefined) {
      yield { text };
    }
  }
}

/** Whether the expression ends in text that `\Q` quotes, without a `\E`. */
export function endsInQuote(expression: string): boolean {
  const last = [...expression.matchAll(ELEMENT)].at(-1)?.[0] ?? '';
  return last.startsWith('\\Q') && !last.endsWith('\\E');
}

/** Whether an element opens a group, or is a count in `{}`. */
export function isStructure(element: string): boolean {
  return /^(?:\(|\{\d)/.test(element);
}

function charactersOf(element: string): number {
  return isStructure(element) || WITHOUT_SIZE.test(element) ? 0 : 1;
}

/** The number of characters and classes, each as often as the expression repeats it. */
export function expandedSize(expression: string, sizeOf = charactersOf): number {
  /** Sizes of what stands before each open group. */
  const outside: number[] = [];
  let before = 0;
  let last = 0;
  for (const { text, copies } of elementsOf(expression)) {
    if (copies !== undefined) {
      last = last * copies + sizeOf(text);
    } else if (text.startsWith('(')) {
      outside.push(before + last);
      before = sizeOf(text);
      last = 0;
    } else if (text === ')') {
      // An empty group is an instruction that matches no character, as `^` is.
      last = Math.max(before + last + sizeOf(text), sizeOf('^'));
      before = outside.pop() ?? 0;
    } else if (SUFFIX.test(text)) {
      last += sizeOf(text);
    } else {
      before += last;
      last = sizeOf(text);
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
  return expandedSize(expression, (element) => {
    // A group that captures has an instruction at each end.
    if (element.startsWith('(')) return element.endsWith(':') ? 0 : 2;
    return element === ')' ? 0 : 1;
  });
}

/** A member of a class, with the ends of a range. Linear: as `ELEMENT`. */
const MEMBER_WITH_ENDS = new RegExp(
  String.raw`\[:\^?\w*:\]|\\[dDsSwW]|${UNICODE_CLASS}|(${CHARACTER})(?:-(?!\])(${CHARACTER}))?`,
  'gsu',
);
/** No escape without braces stands for a later character: `\777` is the last. */
const LAST_SHORT_ESCAPE = 0o777;

/** A hyphen makes a range only within a class. */
function countFoldedCharacters(expression: string): number {
  if (!/\(\?[msU]*i/.test(expression)) return 0;
  let characters = 0;
  for (const { text } of elementsOf(expression)) {
    if (!text.startsWith('[')) continue;
    const members = text.slice(text.startsWith('[^') ? 2 : 1);
    for (const [, from, to] of members.matchAll(MEMBER_WITH_ENDS)) {
      if (from === undefined || to === undefined) continue;
      const last = Math.min(codePointOf(to) ?? LAST_SHORT_ESCAPE, LAST_FOLDED_CHARACTER);
      characters += Math.max(last + 1 - (codePointOf(from) ?? 0), 0);
    }
  }
  return characters;
}

/** `undefined` for an escape without braces, and for one that is malformed. */
function codePointOf(character: string): number | undefined {
  if (!character.startsWith('\\')) return character.codePointAt(0);
  const hex = /^\\x\{([\da-f]+)/i.exec(character)?.[1];
  return hex === undefined ? undefined : Number.parseInt(hex, 16);
}
