/**
 * Access control for proxies. The configuration of a proxy contains the private key of its service,
 * so a stream needs write access to that service. The data for the configuration is read with the
 * token that the proxy was registered with.
 */

import type { AgentTokens } from '../../src/acl/agent-tokens.ts';
import { namesUnknownToken, PERMISSION_DENIED } from '../../src/acl/errors.ts';
import type { HttpAcls } from '../../src/api/http/acls.ts';
import type { LocalServices } from '../../src/api/http/local-services.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { SharedReads } from '../../src/mesh/watch/shared-reads.ts';
import type { WatchDeps } from '../../src/mesh/watch/watch.ts';
import type { NodeService } from '../../src/model/catalog/catalog.ts';
import { callerWithToken } from '../../src/rpc/caller-with-token.ts';
import type { FetchLimit } from '../../src/rpc/fetch-limit.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { Cache } from '../../src/world/cache.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock } from '../../src/world/world.ts';

/** What the calls of a token take while no proxy reads through them. */
const CALLS_BYTES = 1_024;

/** Why a stream is ended; the codes are those of gRPC. */
export interface StreamRefusal {
  readonly code: 'PermissionDenied' | 'Unauthenticated' | 'Unavailable' | 'Internal';
  readonly text: string;
  /** Set if the servers have said so, and absent if they have only not answered. */
  readonly isDefinite?: true;
}

/** `null`: the token allows access to the configuration of the proxy. */
export type StreamRights = (token: string, proxy: string) => Promise<StreamRefusal | null>;

export function streamRights(
  acls: Pick<HttpAcls, 'resolve'>,
  services: Pick<LocalServices, 'view'>,
): StreamRights {
  return (token, proxy) => {
    const service = services.view().services.get(proxy)?.service;
    return findProxyRefusal(acls, token, service === undefined ? proxy : identityName(service));
  };
}

/** The service that a proxy acts as. */
export function identityName({ Kind, Service, Proxy: proxy }: NodeService): string {
  return Kind === 'connect-proxy' ? proxy.DestinationServiceName : Service;
}

/** Without a `name`, any valid token passes. */
export async function findProxyRefusal(
  acls: Pick<HttpAcls, 'resolve'>,
  token: string,
  name: string | undefined,
): Promise<StreamRefusal | null> {
  try {
    const may = await acls.resolve(token);
    if (name === undefined || may.allows('service:write', name)) return null;
    const lacks = `token lacks permission 'service:write' on ${JSON.stringify(name)}`;
    return { code: 'PermissionDenied', text: `permission denied: ${lacks}`, isDefinite: true };
  } catch (error) {
    return unresolvedRefusal(error);
  }
}

/** For a token whose resolution has failed with this error. */
export function unresolvedRefusal(error: unknown): StreamRefusal {
  const text = textOf(error);
  if (namesUnknownToken(text)) {
    return { code: 'Unauthenticated', text: `unauthenticated: ${text}`, isDefinite: true };
  }
  return text.includes(PERMISSION_DENIED)
    ? { code: 'PermissionDenied', text: `permission denied: ${text}` }
    : { code: 'Unavailable', text };
}

type Calls = Pick<WatchDeps, 'reads' | 'rpc'>;

export interface ProxyCallsDeps {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Log;
  readonly tokens: AgentTokens;
  readonly services: Pick<LocalServices, 'view'>;
  /** Applies to each distinct read; absent: no limit. */
  readonly fetches?: FetchLimit;
}

/**
 * Proxies with the same token share their reads, so that no proxy gets data that only another token
 * may read.
 */
export function proxyCalls(deps: ProxyCallsDeps): (proxy: string) => Calls {
  const { clock, log, tokens, services } = deps;
  const known = new Cache<string, Calls>('notes');
  return (proxy) => {
    const { token = '', origin = 'client' } = services.view().services.get(proxy) ?? {};
    const key = `${token === '' ? origin : ''} ${token}`;
    const before = known.get(key);
    if (before !== undefined) return before;
    const rpc = callerWithToken(deps.rpc, () => token || tokens.forDefinition(origin));
    const calls = { rpc, reads: new SharedReads(rpc, clock, log, deps.fetches) };
    known.set(key, calls, CALLS_BYTES);
    return calls;
  };
}
