/** The DNS settings of the configuration, in the form that answers are made with. */

import { joinHostPort, splitHostPort } from '../../base/text/host-port.ts';
import type { AgentPlan } from '../../config/plan.ts';
import { type DnsName, nameOf } from '../../wire/dns/name.ts';
import type { Sharing } from '../../wire/dns/write.ts';
import type { Endpoint } from '../../world/world.ts';
import { addressBytes, addressText } from './addresses.ts';

const DNS_PORT = 53;

export interface DnsSettings {
  readonly datacenter: string;
  /** Lower case, with the final dot: `consul.` */
  readonly domain: string;
  readonly domainName: DnsName;
  /** A second domain that this agent answers for; `null` = none. */
  readonly altDomain: string | null;
  readonly recursors: readonly Endpoint[];
  readonly recursorOrder: 'given' | 'random';
  readonly recursorTimeoutMs: number;
  readonly allowStale: boolean;
  readonly maxStaleMs: number;
  /** Whether reads use the agent's cache, and the largest age of a cached response; 0 = any. */
  readonly useCache: boolean;
  readonly cacheMaxAgeMs: number;
  readonly onlyPassing: boolean;
  readonly translateWan: boolean;
  /** Seconds, as all TTLs here. */
  readonly nodeTtl: number;
  readonly serviceTtl: (service: string) => number;
  readonly udpAnswerLimit: number;
  /** 0 = no limit. */
  readonly aRecordLimit: number;
  /** Whether truncated answers have the TC flag. */
  readonly enableTruncate: boolean;
  readonly sharing: Sharing;
  readonly nodeMetaTxt: boolean;
  readonly soa: {
    readonly refresh: number;
    readonly retry: number;
    readonly expire: number;
    readonly minimum: number;
  };
}

/** Throws when a recursor is not an IP address. */
export function dnsSettings({
  datacenter,
  domain,
  altDomain,
  dns,
  translateWanAddresses,
}: AgentPlan): DnsSettings {
  const domainName = nameOf(domain.toLowerCase());
  if (domainName === null) throw new Error(`not a domain: ${JSON.stringify(domain)}`);
  return {
    datacenter,
    domain: domainName.text,
    domainName,
    altDomain: altDomain === undefined ? null : (nameOf(altDomain)?.text ?? null),
    recursors: dns.recursors.map(recursorOf),
    recursorOrder: dns.recursorStrategy === 'random' ? 'random' : 'given',
    recursorTimeoutMs: dns.recursorTimeoutMs,
    allowStale: dns.allowStale,
    maxStaleMs: dns.maxStaleMs,
    useCache: dns.useCache,
    cacheMaxAgeMs: dns.cacheMaxAgeMs,
    onlyPassing: dns.onlyPassing,
    translateWan: translateWanAddresses,
    nodeTtl: secondsOf(dns.nodeTtlMs),
    serviceTtl: serviceTtlOf(dns.serviceTtlMs),
    udpAnswerLimit: dns.udpAnswerLimit,
    aRecordLimit: dns.aRecordLimit,
    enableTruncate: dns.enableTruncate,
    sharing: dns.disableCompression ? 'whole names' : 'shared names',
    nodeMetaTxt: dns.nodeMetaTxt,
    soa: {
      refresh: dns.soaRefresh,
      retry: dns.soaRetry,
      expire: dns.soaExpire,
      minimum: dns.soaMinTtl,
    },
  };
}

function secondsOf(ms: number): number {
  return Math.trunc(ms / 1000);
}

/** The exact name takes precedence, then the longest matching prefix (`web*`). */
function serviceTtlOf(ttls: Readonly<Record<string, number>>): (service: string) => number {
  const exact = new Map(Object.entries(ttls));
  const beginnings = [...exact]
    .filter(([name]) => name.endsWith('*'))
    .map(([name, ttl]) => ({ beginning: name.slice(0, -1), ttl }))
    .sort((a, b) => b.beginning.length - a.beginning.length);
  return (service) => {
    const found =
      exact.get(service) ?? beginnings.find(({ beginning }) => service.startsWith(beginning))?.ttl;
    return secondsOf(found ?? 0);
  };
}

/** `10.0.0.53`, `10.0.0.53:5353`, `2001:db8::53`, `[2001:db8::53]:5353`. */
function recursorOf(text: string): Endpoint {
  const alone = addressBytes(text);
  if (alone !== null) return { address: addressText(alone), port: DNS_PORT };
  const bare = /^\[([^\]]*)\]$/.exec(text)?.[1];
  try {
    const { host, port } = splitHostPort(bare === undefined ? text : joinHostPort(bare, DNS_PORT));
    const address = addressBytes(host);
    if (address !== null) return { address: addressText(address), port };
  } catch (cause) {
    throw new Error(`Invalid recursor address: ${text}`, { cause });
  }
  throw new Error(`Invalid recursor address: ${text} is no IP address`);
}
