/** For the property tests of shares: random commands, and a model that knows only what they print. */

export const PREFIXES = ['cfg/', 'cfg/vat/', 'cfg/vat/eu/', 'cfg/zones/'];
export const PLACES = ['shop-1', 'shop-2', 'west'];
const TARGETS = [...PLACES, 'shop-*', '*', 'shop-1 west', 'shop-2 shop-*'];
const VERBS = [
  ...['share', 'share', 'share -yes', 'share -allow-empty', 'share -yes -allow-empty'],
  ...['unshare', 'unshare', 'unshare'],
];

/** `line` is the command after `mobius kv`. */
export function drawCommand(pick: <T>(all: readonly T[]) => T) {
  const [verb, prefix] = [pick(VERBS), pick(PREFIXES)];
  const isForAll = verb === 'unshare' && pick([true, false, false]);
  const to = isForAll ? [] : pick(TARGETS).split(' ');
  return { verb, prefix, to, line: [verb, prefix, ...to].join(' ') };
}

const pairsOf = (prefix = '', places = ''): string[] =>
  places === '' ? [] : places.split(', ').map((place) => `${prefix} ${place}`);

/** Pairs `PREFIX PLACE`: what the commands have said to be replicated, and to wait for a yes. */
export class Reported {
  readonly going = new Set<string>();
  readonly waiting = new Set<string>();

  /** Takes the output of a command about the prefix `named`. */
  read(text: string, named: string): void {
    const said = /^(\S+) \(\d+ keys?[^)]*\) (now goes|already went|does not go yet) to (.*)\.$/gm;
    for (const [, prefix, verb, places] of text.matchAll(said)) {
      for (const pair of pairsOf(prefix, places)) {
        if (verb !== 'does not go yet') this.waiting.delete(pair);
        (verb === 'does not go yet' ? this.waiting : this.going).add(pair);
      }
    }
    if (!/^\S+ \(\d+ keys?\) is no longer shared|^The share of /m.test(text)) return;
    // The end of a share lists all that is left of the shares which overlap it.
    for (const pairs of [this.going, this.waiting]) {
      for (const pair of pairs) {
        const [prefix = ''] = pair.split(' ');
        if (prefix.startsWith(named) || named.startsWith(prefix)) pairs.delete(pair);
      }
    }
    const rows = /^ {2}(\S+) \(\d+ keys?\) (?:with ([^;\n]*))?(?:; )?(?:not yet taken by (.*))?$/gm;
    for (const [, prefix, going, waiting] of text.matchAll(rows)) {
      for (const pair of pairsOf(prefix, going)) this.going.add(pair);
      for (const pair of pairsOf(prefix, waiting)) this.waiting.add(pair);
    }
  }

  gets(place: string, key: string): boolean {
    return PREFIXES.some(
      (prefix) => key.startsWith(prefix) && this.going.has(`${prefix} ${place}`),
    );
  }
}
