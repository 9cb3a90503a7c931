/** The leader of a hub or of a site: its store, its links, and a network of streams in memory. */

import { createPublicKey, X509Certificate } from 'node:crypto';
import { FailingHops } from '../../../src/federation/gateway/failing-hops.ts';
import { createAuthority } from '../../../src/federation/joining/authority.ts';
import { createCommandLogin } from '../../../src/federation/paths/far-dial.ts';
import type { SiteLink } from '../../../src/federation/sites/link.ts';
import type { Hub } from '../../../src/federation/sites/records.ts';
import type { SiteLinkEnd, SiteLinksView } from '../../../src/federation/sites/view.ts';
import { ACLPolicy, ACLPolicyBatchSetRequest } from '../../../src/model/acl/acl.ts';
import { CAConfiguration, CARequest } from '../../../src/model/ca/connect-ca.ts';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { Move } from '../../../src/model/federation/charter.ts';
import { SiteReport } from '../../../src/model/federation/site.ts';
import { PEERING_STATE, Peering, TrustBundle } from '../../../src/model/peering/peering.ts';
import { RpcRegistry } from '../../../src/rpc/server/registry.ts';
import type { PeerLink } from '../../../src/server/peering/link.ts';
import { writeBundle, writePeering } from '../../../src/server/peering/writes.ts';
import type { EndDeps } from '../../../src/server/sites/end.ts';
import { createSitePort, type SitePortDeps } from '../../../src/server/sites/port.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { ROWS } from '../../../src/state/rows/table.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { JoinedStreams } from '../../../src/world/join.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { encodeClientHello } from '../../../src/world/simulated/client-hello.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { ByteStream, Random, TlsHandshake, World } from '../../../src/world/world.ts';
import { sessionId } from '../../support/store/store-harness.ts';
import { streamPair, type TestStream } from '../../support/world/stream-pair.ts';
import { Datacenter, NOON_MS } from '../shares/datacenter.ts';

const making = { random: createSeededRandom('sites'), nowMs: NOON_MS };
export const HUB_CA = createAuthority('hub', making);
export const WEST_CA = createAuthority('west', making);
export const SHOP_KEY_PEM = createAuthority('shop', making).keyPem;
export const SHOP_KEY = createPublicKey(SHOP_KEY_PEM)
  .export({ type: 'spki', format: 'der' })
  .toString('base64');

/** What a site sees of the TLS connection to its hub. */
const HUB_TLS = {
  peer: { der: new X509Certificate(HUB_CA.certPem).raw },
} as unknown as TlsHandshake;
export const HUB_PLACE = {
  datacenter: 'hub',
  addresses: ['10.0.0.1:8443'],
  authority: HUB_CA.certPem,
};
export const DOMAIN = `${sessionId(1)}.consul`;

export class Leader extends Datacenter {
  override readonly random: Random = createSeededRandom(this.datacenter);
  readonly node = 'server-1';
  readonly log = createMemoryLog();
  readonly proxyLogin = createCommandLogin();
  readonly federationToken = () => '';
  readonly registry = new RpcRegistry();
  readonly consensusView = { leading: true, leaderAddress: '', readyForConsistentReads: true };
  /** What the status commands of this datacenter find. */
  readonly status = {
    Findings: [] as object[],
    Datacenters: [{ Servers: [1, 2, 3] }],
    Problems: [] as object[],
    Sites: [],
  };
  /** What accepts the connections to each address. All others are refused. */
  readonly listeners = new Map<string, (stream: TestStream) => void>();
  readonly dialed: string[] = [];
  /** The options of each connection and TLS handshake. */
  readonly options: object[] = [];
  readonly peerLinks: [id: string, link: PeerLink][] = [];
  ends: SiteLinksView = new Map();

  readonly network = {
    connectTcp: async (to: { host: string; port: number }) => {
      const address = `${to.host}:${to.port}`;
      this.dialed.push(address);
      this.options.push(to);
      const accept = this.listeners.get(address);
      if (accept === undefined) throw new Error('connection refused');
      const [near, far] = streamPair({ tls: { client: HUB_TLS } });
      accept(far);
      return near;
    },
    tlsClient: async (stream: ByteStream, options: object) => this.#secured(stream, options),
    tlsServer: async (stream: ByteStream, options: object) => this.#secured(stream, options),
    join: (...pair: Parameters<World['network']['join']>) =>
      new JoinedStreams(this.clock, pair[0], pair[1], pair[2]),
  } as unknown as World['network'];

  readonly world = { network: this.network, clock: this.clock } as unknown as World;
  readonly forwarder = {
    call: async () => ({ Status: this.status }),
    dispatch: async (served, request, origin) => served.handle(request, origin),
  } as EndDeps['forwarder'];

  readonly refusals: string[] = [];
  readonly logRefusal = (reason: string): void => void this.refusals.push(reason);
  readonly failing = new FailingHops<string>(this.clock, String);
  relays = (): readonly string[] => [];
  readonly links = () => this.ends;
  readonly publish = (ends: SiteLinksView) => {
    this.ends = ends;
  };
  readonly wanAddress = () => '10.0.0.1:8443';
  readonly byDefault = 'deny';
  readonly diagnosisToken = () => 'diagnosis';
  readonly peeringOpened = (id: string, link: PeerLink) => void this.peerLinks.push([id, link]);

  #secured(stream: ByteStream, options: object): ByteStream {
    this.options.push(options);
    return stream;
  }

  /** Stores sites by their names. The key of each is `key of NAME`, unless another is given. */
  sites(sites: Readonly<Record<string, { hub?: string; key?: string; removed?: boolean }>>): this {
    const usual = { version: 1, removed: false, hub: 'hub' };
    return this.setRow('members-secret-sites', {
      sites: Object.entries(sites).map(([name, more]) => [
        name,
        { ...usual, key: `key of ${name}`, ...more },
      ]),
    });
  }

  isSite(more: Partial<Hub> = {}): this {
    const usual = { name: 'hub', keyPem: SHOP_KEY_PEM, places: [HUB_PLACE], partners: [] };
    return this.setRow('members-secret-hub', { ...usual, ...more });
  }

  /** `primaries`: where the primary has moved, in order. */
  charter(primaries: readonly string[], ...Removed: readonly string[]): this {
    const Moves = primaries.map((To) => ({ ...Move.zero(), To, Behind: [], Tokens: [] }));
    return this.setRow(ROWS.charter.name, { charter: { Revision: 1, Moves, Removed } });
  }

  /** Without a mark it is an ordinary peering. Its trust domain is `NAME.consul`. */
  async peering(Name: string, mark?: string): Promise<string> {
    const ID = sessionId(this.state.index + 1);
    const Meta = mark === undefined ? {} : { 'mobius-site': mark };
    await writePeering(this, Peering.of({ ID, Name, Meta, State: PEERING_STATE.PENDING }));
    await writeBundle(this, TrustBundle.of({ PeerName: Name, TrustDomain: `${Name}.consul` }));
    return ID;
  }

  /** Stores the certificate authority of a datacenter of this federation. */
  trusts(datacenter: string, certPem: string): this {
    const policy = ACLPolicy.of({
      ...{ ID: sessionId(this.state.index + 1), Name: `agent-ca-${datacenter}` },
      Rules: certPem.replace(/^(?=.)/gm, '# '),
    });
    this.state.apply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, { Policies: [policy] });
    return this;
  }

  configEntry(entry: { Kind: string; Name: string; [field: string]: unknown }): this {
    const Entry = configEntryRow(encode(any, entry as never));
    const request = { Kind: entry.Kind, Datacenter: '', Op: 'upsert', Token: '', Entry };
    const answer = this.state.apply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request);
    if (answer instanceof Error) throw answer;
    return this;
  }

  /** The peers of each service, with spaces between them. */
  exports(services: Readonly<Record<string, string>>): this {
    const Services = Object.entries(services).map(([Name, peers]) => {
      return { Name, Consumers: peers.split(' ').map((Peer) => ({ Peer })) };
    });
    return this.configEntry({ Kind: 'exported-services', Name: 'default', Services });
  }

  /** Gives the mesh its trust domain, and a gateway. Returns the connections that the gateway gets. */
  gateway(node = 'gateway', Address = '10.0.1.1', Meta: Record<string, string> = {}): TestStream[] {
    const Config = CAConfiguration.of({ ClusterID: sessionId(1) });
    this.state.apply(
      COMMAND_TYPES.ConnectCA,
      CARequest,
      CARequest.of({ Op: 'set-config', Config }),
    );
    this.state.node(node, { Address });
    this.state.service(node, { Kind: 'mesh-gateway', Service: 'gateway', Port: 8443, Meta });
    const accepted: TestStream[] = [];
    this.listeners.set(`${Address}:8443`, (stream) => accepted.push(stream));
    return accepted;
  }

  port(more: Partial<SitePortDeps> = {}) {
    return createSitePort({
      ...this,
      consensus: { view: () => this.consensusView },
      tls: {
        incomingInsecure: (handshakeTimeoutMs: number) => ({
          identity: HUB_CA,
          handshakeTimeoutMs,
        }),
      },
      proven: (_site: string, _key: string, offer: { take(): void }) => offer.take(),
      ...more,
    } as unknown as SitePortDeps);
  }

  end(name: string, more: Partial<SiteLinkEnd> = {}): this {
    this.ends = new Map(this.ends).set(name, endOf(more));
    return this;
  }

  lines() {
    return this.log.lines.map(({ level, text, fields }) => [level, text, fields]);
  }
}

export function endOf(more: Partial<SiteLinkEnd> = {}): SiteLinkEnd {
  const usual = { isOnline: true, address: '10.0.0.2', fault: null, told: SiteReport.zero() };
  return { ...usual, sinceMs: NOON_MS, link: undefined, ...more };
}

/** A link that notes what is opened in it, and keeps the far end of each stream. */
export function notingLink(
  more: Partial<Pick<SiteLink, 'isSilent' | 'open' | 'call' | 'protocol'>> = {},
) {
  const opened: string[] = [];
  const streams: TestStream[] = [];
  const open = (kind: string, party = '_') => {
    const [near, far] = streamPair();
    opened.push(`${party}/${kind}`);
    streams.push(far);
    return near;
  };
  return {
    opened,
    streams,
    link: { isSilent: false, open, allowRest: () => {}, ...more } as unknown as SiteLink,
  };
}

export function helloFor(servername: string | null, ...alpn: readonly string[]): Uint8Array {
  return encodeClientHello({ servername, alpn, versions: ['TLSv1.3'] }, new Uint8Array(32));
}

export const exportTo = (peer: string): string => `web.default.default.${peer}.external.${DOMAIN}`;

/** Resolves with the message of a rejection, or else with the result. */
export const outcomeOf = <Result>(work: Promise<Result> | undefined) =>
  work?.catch((error: Error) => error.message);
