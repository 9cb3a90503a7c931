/** Lists many names in a sentence. The page loads this file, so it imports nothing. */

const SHOWN_MAX = 5;

/** Such as `shop-1, shop-2 and shop-10`, or `a, b, c, d, e and 7 more`. Numbers are sorted by value. */
export function listNames(names: Iterable<string>): string {
  const sorted = Array.from(names, (name) => ({
    name,
    key: name.replace(/\d+/g, (digits) => digits.padStart(10, '0')),
  })).sort((a, b) => (a.key < b.key ? -1 : 1));
  const shown = sorted.slice(0, SHOWN_MAX).map(({ name }) => name);
  if (sorted.length > SHOWN_MAX) shown.push(`${sorted.length - SHOWN_MAX} more`);
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
}
