/**
 * A light stand-in for an untrusted site, so that one process can play hundreds. It redeems a real
 * invitation, and keeps a link, a peering and a tunnel to each gateway of its hub, with the charts that
 * decide when a real site dials. It has no raft log and no services, follows no keys, and makes no calls.
 */

import { createActor, fromCallback, fromPromise, setup } from 'xstate';
import { TunnelTable } from '../../../actors/gateway/tunnel.ts';
import { handleOf, objectOf } from '../../../actors/handles.ts';
import {
  type DialOutcome,
  type SessionRequest,
  type SiteLinkContext,
  siteLinkMachine,
} from '../../../machines/sites/site-link.ts';
import { splitHostPort } from '../../../src/base/text/host-port.ts';
import { SECOND_MS } from '../../../src/base/time.ts';
import { MOBIUS_VERSION } from '../../../src/base/version.ts';
import { createAuthority, proofOf } from '../../../src/federation/joining/authority.ts';
import { type Invitation, readInvitation } from '../../../src/federation/joining/invitation.ts';
import { redeem } from '../../../src/federation/joining/redeem.ts';
import type { Tunnel, TunnelOwner } from '../../../src/federation/paths/tunnel.ts';
import { dialFault } from '../../../src/federation/sites/faults.ts';
import { dialHub, siteKeyFrom } from '../../../src/federation/sites/handshake.ts';
import { SiteLink } from '../../../src/federation/sites/link.ts';
import type { HubPlace } from '../../../src/federation/sites/records.ts';
import {
  createGatewayKey,
  dialSiteTunnel,
  type GatewayKey,
} from '../../../src/federation/sites/tunnels/opening.ts';
import { siteGatewayId } from '../../../src/federation/sites/tunnels/rules.ts';
import { ReleaseCount } from '../../../src/model/federation/overview.ts';
import type { LinkDetails } from '../../../src/model/federation/site.ts';
import { TrustBundle } from '../../../src/model/peering/peering.ts';
import { randomUuid } from '../../../src/model/uuid.ts';
import {
  frameOf,
  Names,
  RESOURCE,
  Request,
  readStreamMessage,
  UPSERT,
} from '../../../src/server/peering/messages.ts';
import { MessageReader } from '../../../src/wire/grpc/frames.ts';
import { turnAway } from '../../../src/world/join.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import type { ByteStream, World } from '../../../src/world/world.ts';
import { reportGateways } from '../../support/federation/site-gateway.ts';

const REPORT_AGAIN_MS = 30 * SECOND_MS;
const HEARTBEAT_MS = 40 * SECOND_MS;
const MESSAGE_BYTES_MAX = 1024 * 1024;
const JOINS_AT_ONCE = 5;
/** On a busy machine, a hub does not answer every join in time. */
const JOIN_TRIES = 3;

/** `invite` makes the invitation for a site of that name. */
export async function joinStandIns(
  names: readonly string[],
  invite: (name: string) => Promise<string>,
): Promise<readonly StandIn[]> {
  const [world, all] = [createNodeWorld(), [] as StandIn[]];
  const join = async (name: string, tries = JOIN_TRIES): Promise<StandIn> =>
    StandIn.join(world, readInvitation(await invite(name))).catch((error: unknown) => {
      if (tries === 1) throw error;
      return join(name, tries - 1);
    });
  for (let at = 0; at < names.length; at += JOINS_AT_ONCE)
    all.push(...(await Promise.all(names.slice(at, at + JOINS_AT_ONCE).map((one) => join(one)))));
  return all;
}

/** What a new site says of itself: its release, and the warning that nobody keeps its backups. */
function describeNewSite(site: string, hub: string): Partial<LinkDetails> {
  const Fields = { datacenter: [site], candidate: [hub], isSite: ['true'] };
  const Releases = [ReleaseCount.of({ Release: MOBIUS_VERSION, Nodes: 1 })];
  return {
    Problems: [
      { Kind: 'backup.no-copy', Key: `backup.no-copy:${site}`, Health: 'warning', Fields },
    ],
    Summary: { Releases, Backup: { Store: '', Time: '' }, Ports: [], Offers: [] },
  };
}

class StandIn {
  /** The tunnels that have closed or fallen silent. A real site's calls would have had to wait. */
  lostTunnels = 0;
  readonly #world: World;
  readonly #own: { readonly site: string; readonly keyPem: string; readonly authority: string };
  readonly #roots: Uint8Array;
  readonly #gatewayKey: GatewayKey;
  readonly #table: TunnelTable;
  readonly #dialed = new Set<string>();
  #hub: HubPlace;

  private constructor(world: World, site: string, keyPem: string, rootPem: string, hub: HubPlace) {
    this.#world = world;
    this.#own = { site, keyPem, authority: hub.authority };
    this.#hub = hub;
    const TrustDomain = `${randomUuid(world.random)}.consul`;
    this.#roots = TrustBundle.encode(TrustBundle.of({ TrustDomain, RootPEMs: [rootPem] }));
    this.#gatewayKey = createGatewayKey(world.random);
    const asGateway = { ...this.#own, keyPem: this.#gatewayKey.keyPem };
    this.#table = new TunnelTable({
      networkFor: () => world.network,
      open: (_, endpoint) => dialSiteTunnel(world, this.#tunnelOwner(), asGateway, { endpoint }),
    });
  }

  static async join(world: World, invitation: Invitation): Promise<StandIn> {
    const { name, host: datacenter, addresses } = invitation;
    const authority = createAuthority(name, { random: world.random, nowMs: world.clock.now() });
    const keyPem = siteKeyFrom(authority.keyPem);
    const claim = { Node: name, CSR: proofOf(keyPem), Authority: '' };
    const { Authorities, PrimaryGateways } = await redeem(world, invitation, claim);
    const all = [...new Set([...addresses, ...PrimaryGateways])];
    const hub = { datacenter, addresses: all, authority: Authorities[0] ?? '' };
    const site = new StandIn(world, name, keyPem, authority.certPem, hub);
    site.#keepLink();
    return site;
  }

  get workingTunnels(): number {
    return this.#table.open.filter(({ session }) => !session.isSilent).length;
  }

  #keepLink(): void {
    const logic = siteLinkMachine.provide({
      actors: {
        dial: fromPromise<DialOutcome, number>(() => this.#dial()),
        session: fromCallback<SessionRequest, SiteLinkContext>(({ input, sendBack }) =>
          this.#serve(input, (type) => queueMicrotask(() => sendBack({ type }))),
        ),
      },
    });
    createActor(logic, { input: { name: this.#hub.datacenter, dials: true, key: '' } }).start();
  }

  async #dial(): Promise<DialOutcome> {
    let failure: unknown;
    const { addresses, datacenter } = this.#hub;
    for (const address of addresses) {
      try {
        const offer = await dialHub(this.#world, this.#own, this.#hub, address);
        return { offer: handleOf(offer), address };
      } catch (error) {
        failure = error;
      }
    }
    return dialFault(this.#own.site, datacenter, addresses.join(), failure);
  }

  #serve({ current }: SiteLinkContext, tell: (type: string) => void): () => void {
    if (current === null) throw new Error('the link has no connection');
    const link: SiteLink = new SiteLink({
      ...{ connection: objectOf(current.offer).take(), side: 'dialer', clock: this.#world.clock },
      listener: {
        opened: (stream, kind) => {
          turnAway(stream);
          if (kind === 'news') report();
        },
        silenceChanged: (isSilent) => tell(isSilent ? 'link.silent' : 'link.heard'),
        closed: () => tell('link.ended'),
      },
    });
    let peering: ByteStream | undefined;
    const keepPeering = (): void => {
      if (peering !== undefined) return;
      peering = this.#openPeering(link, () => {
        peering = undefined;
      });
    };
    let again: NodeJS.Timeout | undefined;
    const report = (): void => {
      this.#report(link).then(keepPeering, () => {
        if (!isOver) again = setTimeout(report, REPORT_AGAIN_MS);
      });
    };
    const keeping = setInterval(keepPeering, SECOND_MS);
    let isOver = false;
    report();
    return () => {
      isOver = true;
      clearTimeout(again);
      clearInterval(keeping);
      link.close('this end has closed the link');
    };
  }

  async #report(link: SiteLink): Promise<void> {
    const { datacenter } = this.#hub;
    const [keys, details] = [
      [this.#gatewayKey.publicKey],
      describeNewSite(this.#own.site, datacenter),
    ];
    const { Places, Tunnels } = await reportGateways(link, keys, [], true, details);
    link.allowRest();
    const place = Places.find(({ Datacenter }) => Datacenter === datacenter);
    if (place) this.#hub = { ...this.#hub, addresses: place.Addresses };
    for (const text of Tunnels?.Addresses.filter((one) => !this.#dialed.has(one)) ?? []) {
      this.#dialed.add(text);
      const endpoint = { datacenter, text, address: splitHostPort(text), takesTunnels: true };
      const input = { endpoint, spread: this.#world.random.float(), isMetered: true };
      // The chart `tunnel` reports to a parent.
      const parent = setup({ actors: { tunnel: this.#table.bind() } });
      createActor(parent.createMachine({ invoke: { src: 'tunnel', input } })).start();
    }
  }

  /** Subscribes to what the hub exports and acknowledges it, and offers roots and an empty list. */
  #openPeering(link: SiteLink, closed: () => void): ByteStream | undefined {
    const stream = link.open('peering');
    if (stream instanceof Error) return undefined;
    const ask = (ResourceURL: string, ResponseNonce = '') =>
      stream.write(frameOf({ request: Request.of({ ResourceURL, ResponseNonce }) }));
    const offers = new Map<string, readonly [string, Uint8Array]>([
      [RESOURCE.roots, ['roots', this.#roots]],
      [RESOURCE.list, ['exported-service-list', Names.encode({ Names: [] })]],
    ]);
    const reader = new MessageReader(MESSAGE_BYTES_MAX);
    const data = (chunk: Uint8Array): void => {
      for (const bytes of reader.feed(chunk)) {
        const { request, response } = readStreamMessage(bytes);
        if (response !== null) ask(response.ResourceURL, response.Nonce);
        const offer = request?.ResponseNonce === '' && offers.get(request.ResourceURL);
        if (!request || !offer) continue;
        const [{ ResourceURL }, [ResourceID, Value]] = [request, offer];
        const Resource = { TypeURL: ResourceURL, Value };
        const sent = { Nonce: ResourceID, ResourceURL, ResourceID, Resource, Operation: UPSERT };
        stream.write(frameOf({ response: sent }));
      }
    };
    stream.listen({ data, end: () => stream.destroy(), closed });
    for (const url of [RESOURCE.service, RESOURCE.list, RESOURCE.roots]) ask(url);
    stream.write(frameOf({ heartbeat: { IsWatched: true } }));
    return stream;
  }

  #tunnelOwner(): TunnelOwner {
    const id = siteGatewayId(this.#own.site, this.#gatewayKey.publicKey);
    const changed = (tunnel: Tunnel): void => {
      if (tunnel.session.isSilent || tunnel.session.isOver) this.lostTunnels += 1;
      this.#table.changed(tunnel);
    };
    return {
      ...{ clock: this.#world.clock, domain: 'consul', changed },
      trust: {
        material: () => Promise.reject(new Error('a site shows no certificate')),
        refusal: () => undefined,
      },
      greeting: { id, role: 'gateway', resumes: true, heartbeatMs: HEARTBEAT_MS },
      message: () => {},
      opened: (_, stream) => turnAway(stream),
    };
  }
}
