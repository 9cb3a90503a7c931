/** Turns the names of the source, and those that XState generates, into words for the page. */

/** `inTime` → `in time`, `entries.committed` → `entries committed`. Acronyms keep their capitals. */
export function wordsOf(name: string): string {
  return name
    .replace(/([a-z\d])([A-Z])/g, '$1 $2')
    .replace(/([A-Z]{2})([A-Z][a-z])/g, '$1 $2')
    .split(/[^\p{L}\d]+/u)
    .filter((word) => word !== '')
    .map((word) => (/^[A-Z\d]{2,}$/.test(word) ? word : word.toLowerCase()))
    .join(' ')
    .replace(/\bpre /g, 'pre-');
}

/** `serving.leader | inTime` → `serving › leader, in time`. */
export function stateWords(text: string): string {
  const paths = text.split(' | ').map((path) => path.split('.').map(wordsOf).join(' › '));
  return paths.join(', ');
}

/** A state value, with the name of each parallel region: `serving › role: follower, disk: ready`. */
export function valueWords(value: unknown): string {
  const { path, regions } = valueParts(value);
  const named = regions.map(([name, inner]) => {
    if (inner === '') return name;
    return inner.includes(', ') ? `${name}: (${inner})` : `${name}: ${inner}`;
  });
  return [...path, named.join(', ')].filter((part) => part !== '').join(' › ');
}

/** The states of a value down to its first parallel regions, and the name and state of each region. */
export function valueParts(value: unknown): {
  readonly path: readonly string[];
  readonly regions: readonly (readonly [name: string, state: string])[];
} {
  if (typeof value === 'string') return { path: [wordsOf(value)], regions: [] };
  const entries = Object.entries(value ?? {});
  const [only] = entries;
  if (only === undefined || entries.length > 1) {
    return { path: [], regions: entries.map(([key, inner]) => [wordsOf(key), valueWords(inner)]) };
  }
  const { path, regions } = valueParts(only[1]);
  return { path: [wordsOf(only[0]), ...path], regions };
}

/** What has happened, from the type of an event. */
export function eventWords(type: string): string {
  if (type === '*') return 'any other event';
  if (type.includes(' ')) return type;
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
