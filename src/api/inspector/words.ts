/** Turns the names of the source, and those that XState generates, into words for the page. */

/** `inTime` → `in time`, `entries.committed` → `entries committed`. Acronyms keep their capitals. */
export function wordsOf(name: string): string {
  return name
    .replace(/([a-z\d])([A-Z])/g, '$1 $2')
    .replace(/([A-Z]{2})([A-Z][a-z])/g, '$1 $2')
    .split(/[^\p{L}\d]+/u)
    .filter((word) => word !== '')
    .map((word) => (/^[A-Z\d]{2,}$/.test(word) ? word : word.toLowerCase()))
    .join(' ');
}

/** `serving.leader | inTime` → `serving › leader, in time`. */
export function stateWords(text: string): string {
  const paths = text.split(' | ').map((path) => path.split('.').map(wordsOf).join(' › '));
  return paths.join(', ');
}

/** A state value in short: of parallel regions, it names only the innermost states. */
export function valueWords(value: unknown): string {
  const leaves = (part: unknown): string[] =>
    Object.entries(part ?? {}).flatMap(([key, inner]) => {
      const below = typeof inner === 'string' ? [inner] : leaves(inner);
      return below.length === 0 ? [key] : below;
    });
  if (typeof value === 'string') return wordsOf(value);
  const [only, ...others] = Object.entries(value ?? {});
  if (only === undefined || others.length > 0) return leaves(value).map(wordsOf).join(', ');
  return [wordsOf(only[0]), valueWords(only[1])].filter((part) => part !== '').join(' › ');
}

/** What has happened, from the type of an event. */
export function eventWords(type: string): string {
  if (type === '*') return 'any other event';
  const [maker, kind, name = ''] = type.split('.');
  if (maker !== 'xstate') return wordsOf(type) + (type.endsWith('.*') ? ' (any)' : '');
  switch (kind) {
    case 'after':
      return /^\d+$/.test(name) ? `after ${durationWords(Number(name))}` : delayWords(name);
    case 'error':
      return 'failed';
    case 'done':
      return 'done';
    case 'init':
      return 'started';
    case 'stop':
      return 'stopped';
    case 'promise':
      return name === 'reject' ? 'failed' : 'done';
    case 'snapshot':
      return 'changed';
    default:
      return wordsOf(kind ?? '');
  }
}

/** A delay whose length is computed has only a name. */
function delayWords(name: string): string {
  const words = wordsOf(name);
  if (words.startsWith('until ')) return words.replace('until', 'when');
  const namesTime = /(pause|backoff|delay|limit|interval|period|wait|time|timeout|lease)$/;
  return `after the ${words.replace(/^after /, '')}${namesTime.test(words) ? '' : ' delay'}`;
}

/** The name of a guard as what follows "if": `isAlone` → `alone`, `mustStop` → `it must stop`. */
export function conditionWords(name: string): string {
  const words = wordsOf(name);
  const beginsWithVerb =
    /^(has|was|must|may|can|needs|knows|lacks|loses|keeps|takes|owes|begins|becomes|changes|leaves|says|waits|wants|holds|leads|awaits)\b/;
  return beginsWithVerb.test(words) ? `it ${words}` : words.replace(/^(is|are|have) /, '');
}

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

/** `5000` → `5 s`, in the largest unit that fits and with one decimal at most. */
export function durationWords(ms: number): string {
  const [unit, size] = UNITS.find(([, one]) => Math.abs(ms) >= one) ?? ['ms', 1];
  return `${Number((ms / size).toFixed(1))} ${unit}`;
}
