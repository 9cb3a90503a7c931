/** Where this host finds the addresses of names. `../names.ts` decides which source is asked when. */

import type { Resolver } from 'node:dns/promises';
import { readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { codeOf } from '../errors.ts';
import {
  parseHosts,
  parseNameSources,
  parseResolvConf,
  type ResolverSettings,
  searchedNames,
} from '../name-files.ts';
import type { NameSources } from '../names.ts';

/** A larger file would stop the process noticeably while it is parsed, and is left to the system. */
const FILE_BYTES_MAX = 1024 * 1024;
const DNS_OPTIONS = { timeout: 2_000, tries: 2 } as const;
/** With these codes, a DNS server has said that the name has no such address. */
const NO_ADDRESS: ReadonlySet<string | undefined> = new Set(['ENOTFOUND', 'ENODATA']);
/** The sources of `nsswitch.conf` that ask DNS: the C library, and systemd-resolved. */
const DNS_SOURCES = ['dns', 'resolve'];

// Loaded only when needed: most commands dial an IP address.
const dns = () => process.getBuiltinModule('node:dns/promises');

export function createNameSources(): NameSources {
  const hosts = parsedFile('/etc/hosts', parseHosts);
  const order = parsedFile('/etc/nsswitch.conf', parseNameSources);
  const resolvConf = parsedFile('/etc/resolv.conf', (text) => {
    const { LOCALDOMAIN: localDomain, RES_OPTIONS: options } = process.env;
    return new DirectDns(parseResolvConf(text, { hostname: hostname(), localDomain, options }));
  });
  return {
    // libuv runs look-ups on at most half of the threads of its pool. Those that
    // `process-start.ts` adds are meant for files, and do not count.
    threads: Math.ceil((Number(process.env['UV_THREADPOOL_SIZE']) || 4) / 2),
    system: async (name) => (await dns().lookup(name, { all: true })).map(({ address }) => address),
    servers: () => resolvConf()?.settings.servers ?? [],
    direct: async (name) => {
      const [sources = [], known] = [order(), hosts()];
      const listed = sources.includes('files') ? known?.get(name) : undefined;
      if (listed !== undefined) return listed;
      // RFC 6761, section 6.3, and RFC 6762, section 3: DNS is not the source of these names.
      if (name === 'localhost') return ['127.0.0.1', '::1'];
      const isMulticast = /\.local\.?$/.test(name) && sources.some((one) => one.startsWith('mdns'));
      if (known === undefined || isMulticast) return undefined;
      if (!sources.some((one) => DNS_SOURCES.includes(one))) return undefined;
      const found = await resolvConf()?.search(name);
      // Other systems have sources that no file lists.
      const hasAskedAll = process.platform === 'linux' && sources.join(' ') === 'files dns';
      return found?.length === 0 && !hasAskedAll ? undefined : found;
    },
  };
}

/** Asks the servers of `resolv.conf` through c-ares, which needs no thread. */
class DirectDns {
  readonly settings: ResolverSettings;
  /** One for all names, so that they share its sockets. It reads the file when it is created. */
  #resolver: Resolver | undefined;

  constructor(settings: ResolverSettings) {
    this.settings = settings;
  }

  /** A failure ends the search: a later search domain may have another host of that name. */
  async search(name: string): Promise<readonly string[] | undefined> {
    for (const full of searchedNames(name, this.settings)) {
      const found = await this.#addressesOf(full).catch(() => undefined);
      if (found?.length !== 0) return found;
    }
    return [];
  }

  async #addressesOf(name: string): Promise<readonly string[] | undefined> {
    this.#resolver ??= new (dns().Resolver)(DNS_OPTIONS);
    const families = await Promise.all(
      [this.#resolver.resolve4(name), this.#resolver.resolve6(name)].map((asked) =>
        asked.catch((error: unknown) => (NO_ADDRESS.has(codeOf(error)) ? [] : undefined)),
      ),
    );
    const found = families.flatMap((addresses) => addresses ?? []);
    return found.length === 0 && families.includes(undefined) ? undefined : found;
  }
}

/**
 * Returns a function that gives the parsed file, and parses it again after a change. A missing file
 * counts as empty; one that cannot be read gives `undefined`.
 */
function parsedFile<Parsed>(path: string, parse: (text: string) => Parsed) {
  let known: { readonly version: string; readonly parsed: Parsed } | undefined;
  return (): Parsed | undefined => {
    try {
      const status = statSync(path, { throwIfNoEntry: false });
      if (status !== undefined && status.size > FILE_BYTES_MAX) return undefined;
      const version = `${status?.ino} ${status?.mtimeMs} ${status?.size}`;
      if (known?.version !== version) {
        known = { version, parsed: parse(status?.isFile() ? readFileSync(path, 'utf8') : '') };
      }
      return known.parsed;
    } catch {
      // Without a free descriptor, the last content is the best that is known.
      return known?.parsed;
    }
  };
}
