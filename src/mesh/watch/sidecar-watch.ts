/**
 * Keeps the state of a sidecar: the certificate and intentions of its service, and for each
 * upstream the targets of its discovery chain with their instances.
 */

import { centralRequest, withCentralSettings } from '../../agent/local/central-settings.ts';
import type { AccessLogs } from '../../model/access-logs.ts';
import type { DCSpecificRequest, QueryMeta, QueryOptions } from '../../model/blocks.ts';
import type { NodeService } from '../../model/catalog.ts';
import type { MeshEntry } from '../../model/config-entry-mesh.ts';
import type { IssuedCert } from '../../model/connect-ca.ts';
import { type Intention, IntentionQueryRequest } from '../../model/intention.ts';
import { unknownConditions } from '../../model/intention-enforced.ts';
import type { ExposePath } from '../../model/service-parts.ts';
import type { RpcMethod } from '../../rpc/method.ts';
import { CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG } from '../../rpc/methods/config-entry.ts';
import { CONNECT_CA_ROOTS } from '../../rpc/methods/connect-ca.ts';
import { INTENTION_MATCH } from '../../rpc/methods/intention.ts';
import {
  type LastingResources,
  lastingResources,
  sidecarResources,
} from '../xds/sidecar/resources.ts';
import type { ExposedPath, SidecarState } from '../xds/sidecar/state.ts';
import { keepCertificate } from './certificate.ts';
import { GatheredReads, type Watch, type WatchListener } from './gathered-reads.ts';
import { meshEntry } from './mesh-entry.ts';
import { upstreamReads } from './upstream-reads.ts';
import { changesOnlyEndpoints, UpstreamsWatch, waitsForUpstreams } from './upstreams-watch.ts';
import { localRead, type MakeResources, type ProxyWatch, type WatchDeps } from './watch.ts';

const NAMESPACE = 'default';
const EXPOSED_PROTOCOL = 'http';

export const watchSidecar: ProxyWatch = (sidecar, deps, listener) =>
  new SidecarWatch(sidecar, deps, listener).start();

class SidecarWatch {
  readonly #sidecar: NodeService;
  readonly #deps: WatchDeps;
  readonly #listener: WatchListener<MakeResources>;
  readonly #read: DCSpecificRequest;
  readonly #reads: GatheredReads;
  readonly #upstreams: UpstreamsWatch;

  /**
   * The resources that do not depend on instances and gateways. Any other answer replaces the
   * holder, so that a configuration which is still due from an older state does not fill it.
   */
  #lasting: { resources?: LastingResources } = {};
  #trustDomain = '';
  #rootsPem = '';
  #certificate: IssuedCert | undefined;
  #intentions: readonly Intention[] = [];
  /** The unknown fields of intentions that were logged last. */
  #unknown = '';
  #mesh: MeshEntry | undefined;
  /** The registration merged with the central configuration; `undefined` until that has arrived. */
  #merged: NodeService['Proxy'] | undefined;
  #accessLogs: AccessLogs | null = null;

  constructor(sidecar: NodeService, deps: WatchDeps, listener: WatchListener<MakeResources>) {
    this.#sidecar = sidecar;
    this.#deps = deps;
    this.#listener = listener;
    this.#read = localRead(deps);
    this.#reads = new GatheredReads({
      waitsFor: waitsForUpstreams,
      answered: (key) => {
        if (!changesOnlyEndpoints(key)) this.#lasting = {};
      },
      incomplete: (missing) => listener.incomplete(missing),
      complete: () => this.#publish(),
    });
    this.#upstreams = new UpstreamsWatch(upstreamReads(deps), this.#reads);
  }

  start(): Watch {
    this.#reads.gather(() => {
      this.#followIdentity();
      this.#followIntentions();
      this.#followDefaults();
      this.#reads.begin('mesh', meshEntry(this.#deps), (mesh) => {
        this.#mesh = mesh;
      });
    });
    return this.#reads;
  }

  /** The service behind the sidecar. */
  get #service(): string {
    return this.#sidecar.Proxy.DestinationServiceName;
  }

  #follow<Request extends QueryOptions, Reply extends QueryMeta>(
    key: string,
    method: RpcMethod<Request, Reply>,
    request: Request,
    take: (answer: Reply) => void,
  ): void {
    this.#reads.begin(key, (changed) => this.#deps.reads.follow(method, request, changed), take);
  }

  #followIdentity(): void {
    const { reads } = this.#deps;
    this.#follow('roots', CONNECT_CA_ROOTS, this.#read, (answer) => {
      this.#trustDomain = answer.TrustDomain;
      this.#rootsPem = (answer.Roots ?? []).map(({ RootCert }) => withNewline(RootCert)).join('');
      // A new datacenter has no certificate authority for a while.
      if (answer.ActiveRootID === '') return;
      const take = (certificate: IssuedCert): void => {
        this.#certificate = certificate;
      };
      const keep = keepCertificate(this.#deps, this.#service);
      const key = `certificate ${this.#service}`;
      this.#reads.begin('certificate', (changed) => reads.share(key, changed, keep), take);
    });
  }

  #followIntentions(): void {
    const Entries = [{ Namespace: NAMESPACE, Name: this.#service }];
    const request = {
      ...IntentionQueryRequest.zero(),
      ...this.#read,
      Match: { Type: 'destination', Entries },
    };
    this.#follow('intentions', INTENTION_MATCH, request, ({ Matches }) => {
      this.#intentions = Matches?.[0] ?? [];
      const fields = unknownConditions(this.#intentions);
      if (fields.length > 0 && fields.join() !== this.#unknown) {
        const text = 'intentions with unsupported fields deny: remove the fields to allow calls';
        this.#deps.log.warn(text, { proxy: this.#sidecar.ID, fields });
      }
      this.#unknown = fields.join();
    });
  }

  /** Upstreams are watched once the defaults that apply to all of them have arrived. */
  #followDefaults(): void {
    const request = centralRequest(this.#sidecar, this.#deps.datacenter);
    if (request === null) return;
    this.#follow('defaults', CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG, request, (answer) => {
      this.#merged = withCentralSettings(this.#sidecar, answer).Proxy;
      this.#accessLogs = answer.AccessLogs;
      this.#upstreams.follow(this.#merged.Upstreams ?? []);
    });
  }

  #publish(): void {
    const state = this.#state();
    if (state === undefined) {
      this.#listener.incomplete({ needed: ['certificate'], slow: [] });
      return;
    }
    const lasting = this.#lasting;
    this.#listener.complete(() => {
      lasting.resources ??= lastingResources(state);
      return sidecarResources(state, lasting.resources);
    });
  }

  #state(): SidecarState | undefined {
    const { datacenter, intentionsDefault, agentAddress, checkPaths } = this.#deps;
    const { Address, Port } = this.#sidecar;
    const proxy = this.#merged;
    if (this.#certificate === undefined || proxy === undefined) return undefined;
    const { CertPEM, PrivateKeyPEM } = this.#certificate;
    return {
      datacenter,
      trustDomain: this.#trustDomain,
      proxy: {
        address: Address,
        port: Port,
        localServiceAddress: proxy.LocalServiceAddress,
        localServicePort: proxy.LocalServicePort,
        config: proxy.Config ?? {},
        accessLogs: this.#accessLogs,
        exposedPaths: [
          ...(proxy.Expose.Paths ?? []).map(exposedPath),
          ...checkPaths.map((path) => ({ ...exposedPath(path), callers: [agentAddress] })),
        ],
      },
      certificate: {
        chainPem: withNewline(CertPEM),
        keyPem: withNewline(PrivateKeyPEM),
        rootsPem: this.#rootsPem,
      },
      intentions: this.#intentions,
      intentionsDefault,
      mesh: this.#mesh,
      upstreams: this.#upstreams.states(),
    };
  }
}

function exposedPath(path: ExposePath): ExposedPath {
  return {
    path: path.Path,
    listenerPort: path.ListenerPort,
    localPathPort: path.LocalPathPort,
    protocol: path.Protocol || EXPOSED_PROTOCOL,
  };
}

function withNewline(pem: string): string {
  return pem === '' || pem.endsWith('\n') ? pem : `${pem}\n`;
}
