/** The resources of a gateway in a form in which those of mobius and of Consul 1.16 are equal. */

import { X509Certificate } from 'node:crypto';
import type { SimulatedEnvoy } from './simulated-envoy.ts';

type Json = Readonly<Record<string, unknown>>;

/** Consul's resources for each setup, as `withoutChance` returns them. */
export const RECORDED = new URL('../../vectors/xds/gateways.json', import.meta.url);

/** Without what differs between two runs: a certificate is replaced with its names. */
export function withoutChance({ has }: SimulatedEnvoy): Json {
  const sorted = Array.from(has, ([type, all]) => [
    type.replace(/.*\./, ''),
    [...all.keys()].sort().map((name) => all.get(name)),
  ]);
  const text = JSON.stringify(Object.fromEntries(sorted), (key, value) => {
    const pem = value?.inlineString;
    if (typeof pem !== 'string' || !pem.startsWith('-----BEGIN')) return value;
    if (key !== 'certificateChain') return 'PEM';
    return new X509Certificate(pem).subjectAltName?.split(', ').sort();
  });
  return JSON.parse(text.replace(/[0-9a-f-]{36}\.consul/g, 'cluster.consul'));
}

function rewritten(resources: unknown, change: (message: Json) => Json): unknown {
  return JSON.parse(JSON.stringify(resources), (_, value) =>
    typeof value === 'object' && value !== null && !Array.isArray(value) ? change(value) : value,
  );
}

/** Consul's resources, with the differences that docs/reference/differences-from-consul.md lists. */
export function asMobius(resources: unknown): unknown {
  return rewritten(resources, (message) =>
    atAnyPort(saferThanConsul(withoutSlips(inNewerFields(message)))),
  );
}

/** The routes of an ingress gateway are named after their port, and take any port in `Host`. */
function atAnyPort(message: Json): Json {
  const { name, virtualHosts } = message;
  if (!Array.isArray(virtualHosts) || !/^\d+(_|$)/.test(String(name))) return message;
  const all: string[] = virtualHosts.flatMap(({ domains }) => domains);
  // Consul adds each host with the listener's port. Any other port was written by the user.
  const isWritten = (one: string) => /:\d+$/.test(one) && !all.includes(one.replace(/:\d+$/, ''));
  if (!all.some(isWritten)) return { ...message, ignorePortInHostMatching: true };
  const isAdded = (one: string) => /^[^*]+:\d+$/.test(one) && !isWritten(one);
  const hosts = virtualHosts.map((host) => {
    const wildcards = host.domains.filter(isAdded).map((one: string) => one.replace(/\d+$/, '*'));
    return { ...host, domains: [...host.domains, ...wildcards] };
  });
  return { ...message, virtualHosts: hosts };
}

/** Envoy has deprecated these fields. */
function inNewerFields(message: Json): Json {
  const {
    googleRe2,
    dnsRefreshRate,
    safeRegexMatch,
    matchSubjectAltNames,
    append,
    totalWeight,
    ...rest
  } = message;
  const typed = (matcher: Json) => ({
    sanType: String(matcher['exact']).startsWith('spiffe:') ? 'URI' : 'DNS',
    matcher,
  });
  return {
    ...rest,
    ...(safeRegexMatch !== undefined && { stringMatch: { safeRegex: safeRegexMatch } }),
    ...(Array.isArray(matchSubjectAltNames) && {
      matchTypedSubjectAltNames: matchSubjectAltNames.map(typed),
    }),
    ...(append === false && { appendAction: 'OVERWRITE_IF_EXISTS_OR_ADD' }),
  };
}

/** Consul sends 0 for two limits that are not set, and ends names in certificates with a dot. */
function withoutSlips(message: Json): Json {
  const { certificateChain: names, clusterType } = message;
  const isIdle = ([key, value]: readonly [string, unknown]): boolean =>
    (key === 'maxEjectionPercent' && value === 0) ||
    (key === 'maximumRingSize' && JSON.stringify(value).includes('"low":0')) ||
    // A cluster of clusters has no endpoints to eject.
    (key === 'outlierDetection' && clusterType !== undefined);
  return {
    ...Object.fromEntries(Object.entries(message).filter((field) => !isIdle(field))),
    ...(Array.isArray(names) && { certificateChain: names.map((name) => name.replace(/\.$/, '')) }),
  };
}

/** What mobius adds to an HTTP filter whose intentions deny a path. Each set-up that names a path denies one. */
export function strictSlashesOf({ httpFilters }: Json): Json {
  const namesPath = JSON.stringify(httpFilters ?? []).includes('"urlPath"');
  return namesPath ? { mergeSlashes: true, pathWithEscapedSlashesAction: 'REJECT_REQUEST' } : {};
}

function saferThanConsul(message: Json): Json {
  const { '@type': type, filters, httpFilters, domains, statPrefix } = message;
  if (String(statPrefix).startsWith('ingress_upstream_')) {
    return { ...message, useRemoteAddress: true, preserveExternalRequestId: true };
  }
  if (Array.isArray(domains))
    return { ...message, domains: domains.filter((one) => !/^\*:/.test(one)) };
  if (String(type).endsWith('.TcpProxy')) return { ...message, maxConnectAttempts: 3 };
  if (JSON.stringify(httpFilters ?? []).includes('http.rbac')) {
    return { ...message, normalizePath: true, ...strictSlashesOf(message) };
  }
  if (!Array.isArray(filters)) return message;
  return { ...message, filters: filters.filter(({ name }) => !name.endsWith('.sni_cluster')) };
}
