/**
 * Protocols of services. All services in a chain must have the same one, and only HTTP can be
 * routed and split.
 */

import type { OpaqueMap } from '../opaque.ts';
import { ChainError } from './chain-error.ts';
import type { ChainDraft } from './draft.ts';
import type { ChainEntries } from './entries.ts';

const DEFAULT_PROTOCOL = 'tcp';
const HTTP_LIKE: readonly string[] = ['http', 'http2', 'grpc'];

export function isHttpLike(protocol: string): boolean {
  return HTTP_LIKE.includes(protocol);
}

/**
 * A service with `service-defaults` has the protocol that is set there, or TCP if none is set;
 * `proxy-defaults` are ignored then.
 */
export function protocolOf(entries: ChainEntries, service: string): string {
  const own = entries.serviceDefaults(service);
  const spoken = own === null ? protocolIn(entries.proxyDefaults()?.Config ?? {}) : own.Protocol;
  return typeof spoken === 'string' && spoken !== '' ? spoken.toLowerCase() : DEFAULT_PROTOCOL;
}

/** Proxy settings are free-form, and this one is often written with a capital letter. */
function protocolIn(config: OpaqueMap): OpaqueMap[string] | undefined {
  if (config['protocol'] !== undefined) return config['protocol'];
  return Object.entries(config).find(([key]) => key.toLowerCase() === 'protocol')?.[1];
}

/** Adds the protocol of a service to the chain. Throws if the other services have another one. */
export function requireSameProtocol(draft: ChainDraft, service: string): void {
  const protocol = protocolOf(draft.entries, service);
  if (draft.protocol === '') draft.protocol = protocol;
  if (draft.protocol === protocol) return;
  throw new ChainError(
    `discovery chain ${JSON.stringify(draft.request.service)} uses inconsistent protocols; ` +
      `service ${JSON.stringify(service)} has ${JSON.stringify(protocol)} ` +
      `which is not ${JSON.stringify(draft.protocol)}`,
  );
}

/** Throws if requests are routed or split, but their protocol is not based on HTTP. */
export function requireReadableRequests(draft: ChainDraft): void {
  if (!draft.readsRequests || isHttpLike(draft.protocol)) return;
  throw new ChainError(
    `discovery chain ${JSON.stringify(draft.request.service)} ` +
      `uses a protocol ${JSON.stringify(draft.protocol)} ` +
      'that does not permit advanced routing or splitting behavior',
  );
}

/**
 * The entry, or `null` if the caller overrides the protocol with one that is not based on HTTP: the
 * chain is then compiled without routers and splitters.
 */
export function unlessOverridden<Entry>(draft: ChainDraft, entry: Entry | null): Entry | null {
  const { protocol } = draft.request.overrides;
  if (entry === null || protocol === '' || isHttpLike(protocol)) return entry;
  draft.customizedBy.add('protocol');
  return null;
}
