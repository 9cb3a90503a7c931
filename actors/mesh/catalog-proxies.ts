/**
 * The proxies that have no agent, as on Kubernetes: they are registered only in the catalog, and name
 * their node. Their watches are those of an agent's proxies, with the rights of the stream's token.
 */

import type { Authorizer } from '../../src/acl/authorizer.ts';
import { unservedSettings } from '../../src/agent/local/unserved-settings.ts';
import { rightsOf, type TokenResolver } from '../../src/mesh/dataplane/rights.ts';
import { type CommonReads, FilteredReads } from '../../src/mesh/watch/filtered-reads.ts';
import { sharedCertificates } from '../../src/mesh/watch/shared-certificates.ts';
import { SharedReads } from '../../src/mesh/watch/shared-reads.ts';
import type { NodeService } from '../../src/model/catalog/catalog.ts';
import { callerWithToken } from '../../src/rpc/caller-with-token.ts';
import { RightsWatch } from '../../src/rpc/changed-rights.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import type { WholeReads } from '../../src/server/endpoints/whole-reads.ts';
import { serviceOn } from '../../src/state/store/read/on-node.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { aclTokensTable } from '../../src/state/store/tables.ts';
import { WatchingReader } from '../../src/state/store/view.ts';
import { WatchSet } from '../../src/state/store/watch.ts';
import { isServedKind, Proxies, type ProxiesDeps } from './proxies.ts';
import {
  findProxyRefusal,
  identityName,
  type StreamRefusal,
  unresolvedRefusal,
} from './proxy-rights.ts';
import type { ProxySource } from './streams.ts';

export interface CatalogProxiesDeps
  extends Omit<ProxiesDeps, 'callsOf' | 'registered' | 'checkPathsOf' | 'ended'> {
  readonly store: StoreSource;
  readonly whole: WholeReads;
  readonly rpc: RpcCaller;
  readonly acls?: TokenResolver;
}

type Changed = Parameters<ProxySource['follow']>[0];
type Doubted = Parameters<ProxySource['follow']>[1];

interface Asking {
  readonly node: string;
  readonly id: string;
  readonly token: string;
}

/** A proxy with one token. It lasts as long as its watch. */
interface Followed extends Asking {
  /** Of its watch; never contains the token. */
  readonly name: string;
  /** Each has a stream check its rights. */
  readonly doubters: Set<Doubted>;
  /** Absent while the token is not known to be valid. */
  may: Authorizer | undefined;
  stored: NodeService | undefined;
  /** The registration, if the token may have the configuration. */
  served: NodeService | undefined;
  unwatchRights: () => void;
  unwatchStore: () => void;
}

export class CatalogProxies {
  readonly #deps: CatalogProxiesDeps;
  readonly #proxies: Proxies;
  readonly #rights: RightsWatch;
  readonly #byKey = new Map<string, Followed>();
  readonly #byName = new Map<string, Followed>();

  constructor(deps: CatalogProxiesDeps) {
    const { store, clock, log, rpc, whole, acls } = deps;
    this.#deps = deps;
    this.#rights = new RightsWatch({ store, clock, resolve: (token) => rightsOf(acls, token) });
    const common: CommonReads = {
      ...deps,
      serves: whole.serves,
      whole: new SharedReads(whole, clock, log),
      anonymous: new SharedReads(rpc, clock, log),
    };
    const certificatesFor = sharedCertificates({ ...deps, reads: common.anonymous });
    this.#proxies = new Proxies({
      ...deps,
      registered: (name) => this.#byName.get(name)?.served,
      // Only agents run checks.
      checkPathsOf: () => [],
      callsOf: (proxy) => {
        const { token = '', may } = this.#byName.get(proxy) ?? {};
        if (may === undefined) throw new Error(`the rights of the proxy ${proxy} are not known`);
        const own = callerWithToken(rpc, () => token);
        const isLocal = acls === undefined || !!store.view().first(aclTokensTable, token)?.Local;
        const reads = new FilteredReads(common, { rpc: own, may, isLocal, proxy });
        return { rpc: own, reads, certificates: certificatesFor(token, may) };
      },
      ended: (name) => this.#forget(name),
    });
  }

  source(asking: Asking): ProxySource {
    const { node, id } = asking;
    return {
      name: `${node}/${id}`,
      mayMove: true,
      isRegistered: () => serviceOn(this.#deps.store.view(), node, id) !== undefined,
      isMeshGateway: () => serviceOn(this.#deps.store.view(), node, id)?.Kind === 'mesh-gateway',
      refusal: () => this.#refusal(asking),
      follow: (changed, doubted) => {
        const followed = this.#byKey.get(keyOf(asking)) ?? this.#start(asking);
        const unfollow = this.#proxies.follow(followed.name, this.#ifCurrent(followed, changed));
        followed.doubters.add(doubted);
        void this.#readRights(followed);
        return () => {
          followed.doubters.delete(doubted);
          unfollow();
        };
      },
    };
  }

  close(): void {
    this.#proxies.close();
  }

  /** A valid token may wait for a registration. */
  async #refusal({ node, id, token }: Asking): Promise<StreamRefusal | null> {
    const { store, acls } = this.#deps;
    const service = serviceOn(store.view(), node, id);
    const refusal = acls && (await findProxyRefusal(acls, token, service && identityName(service)));
    if (refusal || service === undefined) return refusal ?? null;
    const reason = whyUnserved(service);
    return reason === '' ? null : { code: 'Internal', text: `${JSON.stringify(id)}: ${reason}` };
  }

  #start(asking: Asking): Followed {
    const plain = `${asking.node}/${asking.id}`;
    let name = plain;
    // A restarted dataplane has a new token, while the watch of its last one is kept.
    for (let count = 2; this.#byName.has(name); count += 1) name = `${plain} (${count})`;
    const followed: Followed = {
      ...asking,
      name,
      doubters: new Set(),
      may: undefined,
      stored: undefined,
      served: undefined,
      unwatchRights: () => {},
      unwatchStore: () => {},
    };
    this.#byKey.set(keyOf(asking), followed);
    this.#byName.set(name, followed);
    this.#readRegistration(followed);
    return followed;
  }

  #readRegistration(followed: Followed): void {
    if (!this.#lasts(followed)) return;
    const { store } = this.#deps;
    const watches = new WatchSet();
    const stored = serviceOn(new WatchingReader(store.view(), watches), followed.node, followed.id);
    // The store calls back while it publishes.
    const wake = (): void => queueMicrotask(() => this.#readRegistration(followed));
    followed.unwatchStore = store.watch(watches, wake);
    if (stored === followed.stored) return;
    followed.stored = stored;
    this.#serve(followed);
  }

  /**
   * Drops a configuration that was filtered with earlier rights, and has a new one made. The watch of
   * rights looks only after a pause, and misses tokens that are stored in another datacenter.
   */
  #ifCurrent(followed: Followed, changed: Changed): Changed {
    const { acls } = this.#deps;
    if (acls === undefined) return changed;
    // In sequence, so that an older configuration never follows a newer one.
    let passed = Promise.resolve();
    return (resources) => {
      const { may } = followed;
      passed = passed.then(async () => {
        const now = await this.#resolved(followed);
        if (now === undefined) return;
        if (now === may) changed(resources);
        else this.#takeRights(followed, now);
      });
    };
  }

  async #readRights(followed: Followed): Promise<void> {
    const may = await this.#resolved(followed);
    if (may !== undefined) this.#takeRights(followed, may);
  }

  /**
   * Ends the streams if the token cannot be resolved. A second try of theirs might succeed, and they
   * would then go on with a configuration that was filtered with rights which nothing has confirmed.
   */
  async #resolved(followed: Followed): Promise<Authorizer | undefined> {
    try {
      return await rightsOf(this.#deps.acls, followed.token);
    } catch (error) {
      for (const doubted of [...followed.doubters]) doubted(unresolvedRefusal(error));
      this.#takeRights(followed, undefined);
      return undefined;
    }
  }

  #takeRights(followed: Followed, may: Authorizer | undefined): void {
    const { acls } = this.#deps;
    if (!this.#lasts(followed)) return;
    followed.unwatchRights();
    if (may !== undefined && acls !== undefined) {
      const changed = (): void => void this.#readRights(followed);
      followed.unwatchRights = this.#rights.watch(followed.token, may, changed);
    }
    if (may === followed.may) {
      for (const doubted of [...followed.doubters]) doubted();
      return;
    }
    followed.may = may;
    this.#serve(followed);
  }

  #serve(followed: Followed): void {
    const { stored, may } = followed;
    const isAllowed = stored !== undefined && may?.allows('service:write', identityName(stored));
    // A new object starts the reads again, which is also needed for new rights.
    followed.served = isAllowed && whyUnserved(stored) === '' ? { ...stored } : undefined;
    this.#proxies.registrationChanged(followed.name);
    for (const doubted of [...followed.doubters]) doubted();
  }

  #lasts(followed: Followed): boolean {
    return this.#byName.get(followed.name) === followed;
  }

  #forget(name: string): void {
    const followed = this.#byName.get(name);
    if (followed === undefined) return;
    this.#byName.delete(name);
    this.#byKey.delete(keyOf(followed));
    followed.unwatchRights();
    followed.unwatchStore();
  }
}

/** The catalog takes settings that only Consul's agents can serve; '' if there is none. */
function whyUnserved(service: NodeService): string {
  const lacked = unservedSettings(service).join('; ');
  return lacked || (isServedKind(service.Kind) ? '' : 'this service is no proxy or gateway');
}

function keyOf({ node, id, token }: Asking): string {
  return JSON.stringify([node, id, token]);
}
