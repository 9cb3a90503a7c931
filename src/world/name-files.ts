/**
 * Reads the three files by which a host resolves names: `hosts`, `resolv.conf` and `nsswitch.conf`.
 * They serve the direct look-ups of `names.ts`, which must agree with those of the system.
 */

import { isIP } from 'node:net';

/** The largest `ndots` that the C library accepts. */
const NDOTS_MAX = 15;

/** The words of each line, without comments. */
function rowsOf(text: string, comment: RegExp): readonly (readonly string[])[] {
  return text.split('\n').map((line) => line.replace(comment, '').trim().split(/\s+/));
}

/** The addresses of each name in a hosts file, by the name in lower case. */
export function parseHosts(text: string): ReadonlyMap<string, readonly string[]> {
  const hosts = new Map<string, string[]>();
  for (const [address = '', ...names] of rowsOf(text.toLowerCase(), /#.*/)) {
    if (isIP(address) === 0) continue;
    for (const name of names) {
      const known = hosts.get(name) ?? [];
      if (!known.includes(address)) known.push(address);
      hosts.set(name, known);
    }
  }
  return hosts;
}

export interface ResolverSettings {
  readonly servers: readonly string[];
  readonly search: readonly string[];
  /** A name with at least this many dots is tried as it is before the search domains. */
  readonly ndots: number;
}

export interface ResolverHost {
  readonly hostname: string;
  /** The variables `LOCALDOMAIN` and `RES_OPTIONS`, which override the file. */
  readonly localDomain?: string | undefined;
  readonly options?: string | undefined;
}

/** Of `search` and `domain`, the last line counts. Without either, the host's own domain does. */
export function parseResolvConf(text: string, host: ResolverHost): ResolverSettings {
  const variables = [
    host.localDomain === undefined ? '' : `search ${host.localDomain}`,
    `options ${host.options ?? ''}`,
  ];
  const servers: string[] = [];
  let search = /\.(.+)/.exec(host.hostname)?.slice(1) ?? [];
  let ndots = 1;
  for (const [key, ...values] of rowsOf([text, ...variables].join('\n'), /[#;].*/)) {
    if (key === 'nameserver') servers.push(...values.slice(0, 1));
    if (key === 'domain') search = values.slice(0, 1);
    if (key === 'search') search = values;
    const option = key === 'options' ? values.findLast((one) => /^ndots:\d+$/.test(one)) : '';
    if (option) ndots = Math.min(Number(option.slice('ndots:'.length)), NDOTS_MAX);
  }
  return { servers, search, ndots };
}

/** The full names that DNS is asked for, in order. */
export function searchedNames(name: string, { search, ndots }: ResolverSettings): string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)];
  const longer = search.map((domain) => `${name}.${domain}`.replace(/(?<!\.)\.+$/, ''));
  const isFullFirst = name.split('.').length > ndots;
  return [...new Set(isFullFirst ? [name, ...longer] : [...longer, name])];
}

/** The words of the line `hosts:`, such as `files` and `dns`. An action in brackets is one word. */
export function parseNameSources(nsswitch: string): readonly string[] {
  const line = /^[ \t]*hosts[ \t]*:([^#\n]*)/m.exec(nsswitch)?.[1];
  // Short input: one line of the file nsswitch.conf of this host.
  return line?.match(/\[[^\]]*\]|[^\s[]+/g) ?? ['files', 'dns'];
}
