/** What an operator allows over HTTP, besides ACLs: `http_config` and related settings. */

import { type PageTest, pageTest } from '../../model/foreign-pages.ts';
import { addressTest } from '../../world/filtered-network.ts';

export interface HttpGuards {
  /** Whether `http_config.block_endpoints` blocks a path. */
  blocks(path: string): boolean;
  /** Whether `http_config.allow_write_http_from` allows writes from an address. */
  mayWrite(address: string): boolean;
  readonly refusesPage: PageTest;
  /** `http_config.response_headers`. */
  readonly responseHeaders?: Readonly<Record<string, string>>;
  /** Paths with unprintable characters: `disable_http_unprintable_char_filter`. */
  readonly unprintable: 'refused' | 'taken';
}

export interface GuardSettings {
  /** Prefixes of paths. */
  readonly blockEndpoints: readonly string[];
  /** CIDRs; empty = any address. */
  readonly allowWriteFrom: readonly string[];
  /** Host names under which browsers may use the API, besides addresses and `localhost`. */
  readonly hosts?: readonly string[];
  /** More such names, which the operator has not listed. */
  readonly ownHosts?: readonly string[];
  readonly responseHeaders: Readonly<Record<string, string>>;
  readonly unprintable: HttpGuards['unprintable'];
}

/** Throws a RangeError for an invalid CIDR. */
export function httpGuards(settings: GuardSettings): HttpGuards {
  const { blockEndpoints, allowWriteFrom, responseHeaders, unprintable } = settings;
  const isWriter = addressTest(allowWriteFrom);
  const [, corsOrigin = ''] =
    Object.entries(responseHeaders).find(([name]) => /^access-control-allow-origin$/i.test(name)) ??
    [];
  return {
    refusesPage: pageTest({
      hosts: settings.hosts ?? [],
      ownHosts: settings.ownHosts ?? [],
      corsOrigin,
    }),
    blocks: (path) => blockEndpoints.some((beginning) => path.startsWith(beginning)),
    // Clients of a unix socket have no address, and match no CIDR. An IPv6 zone (`%eth0`) is
    // dropped.
    mayWrite: (address) =>
      allowWriteFrom.length === 0 || (address !== '' && isWriter(address.replace(/%.*/s, ''))),
    ...(Object.keys(responseHeaders).length > 0 && { responseHeaders }),
    unprintable,
  };
}
