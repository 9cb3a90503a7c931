/**
 * Routes the calls that name a site, or at a site its hub, as their datacenter.
 *
 * For a site, the first server takes the caller's token out of the request, and sends both to the
 * leader of the hub. That checks the token, and sends only the request through the link. The reply is a
 * stranger's input. From a site, only the servers themselves may call, and only methods for sites.
 */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { listExpectedSites } from '../../federation/sites/expected.ts';
import { LINK_LIMITS } from '../../federation/sites/limits.ts';
import { AnsweredError } from '../../federation/sites/link.ts';
import { hubIn, type Site, siteNamed } from '../../federation/sites/records.ts';
import type { SiteLinksView } from '../../federation/sites/view.ts';
import { OWN_PROTOCOL } from '../../model/cluster/protocol.ts';
import { SiteRequest } from '../../model/federation/site.ts';
import type { RpcPool } from '../../rpc/client/pool.ts';
import {
  isAboutSite,
  isUnknownMethod,
  NO_LEADER,
  NO_PATH_TO_DATACENTER,
  NO_REMOTE_SERVER,
  NOT_FOR_SITES,
} from '../../rpc/errors.ts';
import type { ForwarderOptions } from '../../rpc/forwarder.ts';
import {
  type RpcCaller,
  RpcError,
  type RpcMethod,
  type RpcOrigin,
  routeOf,
} from '../../rpc/method.ts';
import { SITE_CALL } from '../../rpc/methods/sites.ts';
import type { RouterView } from '../../rpc/router-view.ts';
import type { RpcRegistry } from '../../rpc/server/registry.ts';
import { decode, encode } from '../../wire/msgpack/schema.ts';
import type { TlsHandshake } from '../../world/world.ts';
import type { Needs } from '../endpoints/deps.ts';
import { quoted } from '../peering/faults.ts';
import { replyOfSite } from './replies.ts';

const CALL_MS = 50 * SECOND_MS;
/** A server adds up to a sixteenth to the time of a blocking query. */
const JITTER = 17 / 16;

/**
 * The methods that operators can call at a site. Those that servers call among themselves are left
 * out, because their requests may hold secrets of this federation.
 */
const FOR_OPERATORS =
  /^(ACL|Backup|Catalog|ConfigEntry|ConnectCA|Coordinate|DiscoveryChain|Health|History|HostAccess|Intention|Internal|Invitation|KVS|Operator|Peering|PreparedQuery|Session|Site|Status|Txn)\.|^KeyShare\.(List|Delete)$|^Call(er)?s\.List$/;
const AMONG_SERVERS = ['PreparedQuery.ExecuteRemote', 'Invitation.Redeem', SITE_CALL.name];

export interface SiteCallDeps extends Needs<'store' | 'clock'> {
  readonly links: () => SiteLinksView;
  readonly registry: RpcRegistry;
  readonly rpc: () => RpcCaller;
  readonly pool: Pick<RpcPool, 'call'>;
  readonly router: () => RouterView;
  readonly isOwnServer: (peer: TlsHandshake) => boolean;
}

type AnyMethod = RpcMethod<unknown, unknown>;

export function siteRouting(deps: SiteCallDeps): NonNullable<ForwarderOptions['beyond']> {
  return (datacenter, { name }, request, origin) => {
    const view = deps.store.view();
    const site = siteNamed(view, datacenter.toLowerCase());
    const hub = hubIn(view);
    if (site === undefined && hub === null) return refuseExpected(deps, datacenter.toLowerCase());
    const found = deps.registry.lookup(name);
    if (!found.found) return Promise.reject(new RpcError(found.error));
    const { method } = found.served;
    if (hub !== null && hub.name !== datacenter.toLowerCase()) {
      if (routeOf(method, request).to !== 'primary') return undefined;
      // A site is its own primary, and would carry out a write that is meant for another datacenter.
      const why = `this is an untrusted site, which reaches no other one. Run this in ${hub.name}`;
      return Promise.reject(new RpcError(`${NO_PATH_TO_DATACENTER}: ${why}`));
    }
    if (site === undefined) return toHub(deps, datacenter.toLowerCase(), method, request, origin);
    return toSite(deps, site, method, request as object, origin);
  };
}

/** A site that has not joined has no servers yet that could store anything. */
function refuseExpected({ router, store, clock }: SiteCallDeps, name: string) {
  if (router().datacenters.some((one) => one.name === name)) return undefined;
  if (!listExpectedSites(store.view(), clock.now()).includes(name)) return undefined;
  const why = `the site ${name} has not joined yet. Repeat this when it has`;
  return Promise.reject(new RpcError(`${NO_PATH_TO_DATACENTER}: ${why}`));
}

async function toSite(
  deps: SiteCallDeps,
  site: Site,
  method: AnyMethod,
  request: object,
  origin: RpcOrigin,
) {
  const { name, hub } = site;
  if (site.removed) throw new RpcError(`${NO_PATH_TO_DATACENTER}: the site ${name} was removed`);
  if (!FOR_OPERATORS.test(method.name) || AMONG_SERVERS.includes(method.name)) {
    throw new RpcError(`${method.name} ${NOT_FOR_SITES}: run this on a host of ${name}`);
  }
  const { Token = '', MinQueryIndex = 0, MaxQueryTime = 0 } = request as Partial<SiteRequest>;
  const Body = Buffer.from(encode(method.request, { ...request, Datacenter: name, Token: '' }));
  if (Token !== '' && Body.includes(Token)) {
    throw new RpcError(
      `Permission denied: this request contains your token, which is never sent to the untrusted site ${name}`,
    );
  }
  const waits = { MinQueryIndex, MaxQueryTime };
  const call = SiteRequest.of({
    Datacenter: hub,
    Site: name,
    Method: method.name,
    Body,
    Token,
    ...waits,
  });
  const answer = await deps
    .rpc()
    .call(SITE_CALL, call, origin.signal)
    .catch((cause: unknown) => {
      const text = textOf(cause);
      if (!text.includes(' lacks permission ') || isAboutSite(text)) throw cause;
      const needs = `A call into the untrusted site ${name} needs "write" for operator and acl`;
      throw new RpcError(`${text.replace(/\.$/, '')}. ${needs}`, { cause });
    });
  try {
    return replyOfSite(name, method, answer.Body ?? new Uint8Array(0));
  } catch (cause) {
    throw new RpcError(`the reply of the site ${name} is refused: ${quoted(textOf(cause))}`, {
      cause,
    });
  }
}

/** Answers `Site.Call` on the leader of the hub, after the caller's rights were checked. */
export async function callSite(links: SiteLinksView, call: SiteRequest, signal: AbortSignal) {
  const { Site: name, Method, Body } = call;
  const waitMs = routeOf(SITE_CALL, call).blockingMs ?? 0;
  const far = `the site ${name}`;
  // An error may advise a command, so the operator must see whose words it has.
  const to = { name, far, says: `${far} answers: `, waitMs, signal };
  return {
    Body: await through(links, to, Method, Body ?? new Uint8Array(0)),
  };
}

async function toHub(
  deps: SiteCallDeps,
  hub: string,
  method: AnyMethod,
  request: unknown,
  origin: RpcOrigin,
) {
  const { remote, tls, signal } = origin;
  if (!method.forSites || !(remote === null || (tls !== undefined && deps.isOwnServer(tls)))) {
    throw new RpcError(
      `Permission denied: this is an untrusted site, which cannot read or write in its hub ${hub}. It gets the services and keys that ${hub} shares with it`,
    );
  }
  const { leading, leader } = deps.router();
  if (!leading) {
    if (leader === null || remote !== null) throw new RpcError(NO_LEADER);
    return deps.pool.call(leader, method, request, { signal, hops: 1 });
  }
  const body = encode(method.request, { ...(request as object), Token: '' });
  if (body.length > LINK_LIMITS.requestBytes) {
    throw new RpcError(`a site may send its hub ${LINK_LIMITS.requestBytes} bytes in one request`);
  }
  const to = {
    name: hub,
    far: `the hub ${hub}`,
    waitMs: routeOf(method, request).blockingMs ?? 0,
    signal,
  };
  return decode(method.reply, await through(deps.links(), to, method.name, body));
}

interface Destination {
  readonly name: string;
  /** The other end, as the subject of a sentence. */
  readonly far: string;
  /** Precedes the text of an error that the other end answers with. */
  readonly says?: string;
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

async function through(links: SiteLinksView, to: Destination, method: string, body: Uint8Array) {
  const { name, far, says = '', waitMs, signal } = to;
  const link = links.get(name)?.link;
  if (link === undefined || link.isSilent)
    throw new RpcError(`${NO_REMOTE_SERVER}: ${far} is offline`);
  try {
    return await link.call(method, body, {
      signal,
      timeoutMs: CALL_MS + Math.ceil(waitMs * JITTER),
    });
  } catch (cause) {
    const text = quoted(textOf(cause));
    if (cause instanceof AnsweredError) {
      const isTooNew = isUnknownMethod(text) || text.includes('invalid config key');
      const isOlder = isTooNew && link.protocol < OWN_PROTOCOL;
      const next = isOlder ? `. For this, upgrade ${far}, which runs an earlier release` : '';
      throw new RpcError(says + text + next, { cause });
    }
    throw new RpcError(`${NO_REMOTE_SERVER}: ${far} has not answered (${text})`, { cause });
  }
}
