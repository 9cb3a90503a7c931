/**
 * A light stand-in for an untrusted site, of which hundreds fit into one process. It speaks the real
 * protocols: it redeems an invitation, keeps a link with reports and a peering, and holds one call in a
 * tunnel. It has no store, so it pulls no shared keys, and answers no call of the hub.
 */

import { doubledPauseMs, SECOND_MS } from '../../../src/base/time.ts';
import { createAuthority, proofOf } from '../../../src/federation/joining/authority.ts';
import type { Invitation } from '../../../src/federation/joining/invitation.ts';
import { redeem } from '../../../src/federation/joining/redeem.ts';
import { dialHub } from '../../../src/federation/sites/handshake.ts';
import { SiteLink } from '../../../src/federation/sites/link.ts';
import type { HubPlace } from '../../../src/federation/sites/records.ts';
import { createGatewayKey } from '../../../src/federation/sites/tunnels/opening.ts';
import { SiteReport } from '../../../src/model/federation/site.ts';
import { TrustBundle } from '../../../src/model/peering/peering.ts';
import { randomUuid } from '../../../src/model/uuid.ts';
import { SITE_REPORT } from '../../../src/rpc/methods/sites.ts';
import {
  frameOf,
  Names,
  RESOURCE,
  Request,
  readStreamMessage,
  UPSERT,
} from '../../../src/server/peering/messages.ts';
import { MessageReader } from '../../../src/wire/grpc/frames.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { turnAway } from '../../../src/world/join.ts';
import type { ByteStream, World } from '../../../src/world/world.ts';
import { pause } from '../../interop/program.ts';
import { openSiteTunnel, reportGateways } from '../../support/federation/site-gateway.ts';

const REPORT_MS = 30 * SECOND_MS;
const PEERING_BEAT_MS = 15 * SECOND_MS;

export class StandIn {
  readonly name: string;
  /** When the hub has last answered the first reports of a link, and has sent its roots, by `performance.now`. */
  readonly onlineAtMs = { reports: 0, peering: 0 };
  readonly call = { sent: 0, echoed: 0, isOpen: false };
  readonly #world: World;
  readonly #keyPem: string;
  readonly #gatewayKey;
  readonly #roots: Uint8Array;
  #place: HubPlace = { datacenter: '', addresses: [], authority: '' };
  #stream: ByteStream | undefined;

  constructor(world: World, name: string) {
    const { random, clock } = world;
    this.name = name;
    this.#world = world;
    this.#keyPem = createKey(random).pem;
    this.#gatewayKey = createGatewayKey(random);
    const RootPEMs = [createAuthority(name, { random, nowMs: clock.now() }).certPem];
    this.#roots = TrustBundle.encode(
      TrustBundle.of({ TrustDomain: `${randomUuid(random)}.consul`, RootPEMs }),
    );
  }

  async join(invitation: Invitation, addresses: readonly string[]): Promise<void> {
    const claim = { Node: this.name, CSR: proofOf(this.#keyPem), Authority: '' };
    const { Primary, Authorities } = await redeem(this.#world, invitation, claim);
    this.#place = { datacenter: Primary, addresses, authority: Authorities[0] ?? '' };
  }

  /** Dials with the pauses of a real site, for as long as the process runs. */
  async keepLink(): Promise<never> {
    const { addresses } = this.#place;
    for (let failures = 0; ; ) {
      const address = addresses[this.#world.random.uint32() % addresses.length] ?? '';
      const own = { site: this.name, keyPem: this.#keyPem };
      const offer = await dialHub(this.#world, own, this.#place, address).catch(() => undefined);
      failures = offer === undefined ? failures + 1 : 0;
      if (offer !== undefined) await this.#serve(offer.take());
      await pause(failures === 0 ? 200 : doubledPauseMs(failures, 250, 4 * SECOND_MS));
    }
  }

  /** Opens a tunnel to each gateway, and in one of them a call that begins with `hello`. */
  async beginCall(hello: Buffer): Promise<void> {
    const own = { site: this.name, key: this.#gatewayKey };
    const tunnels = await Promise.all(
      this.#place.addresses.map((address) =>
        openSiteTunnel(this.#world, own, this.#place, address),
      ),
    );
    const stream = tunnels[this.#world.random.uint32() % tunnels.length]?.open();
    if (stream === undefined || stream instanceof Error) throw stream;
    Object.assign(this.call, { sent: hello.length, echoed: 0, isOpen: true });
    const data = ({ length }: Uint8Array): void => {
      this.call.echoed += length;
    };
    stream.listen({
      data,
      closed: () => {
        this.call.isOpen = false;
      },
    });
    stream.write(hello);
    this.#stream = stream;
  }

  send(): void {
    this.call.sent += 100;
    this.#stream?.write(Buffer.alloc(100));
  }

  /** Resolves when the link has closed. */
  #serve(connection: ByteStream): Promise<void> {
    return new Promise((resolve) => {
      const over = new AbortController();
      const listener = {
        opened: turnAway,
        silenceChanged: () => {},
        closed: () => {
          over.abort();
          resolve();
        },
      };
      const link = new SiteLink({ connection, side: 'dialer', clock: this.#world.clock, listener });
      const reports = async (): Promise<void> => {
        const limits = { signal: over.signal, timeoutMs: 15 * SECOND_MS };
        const plain = () =>
          link.call(SITE_REPORT.name, encode(SiteReport, SiteReport.of({ Servers: 1 })), limits);
        await plain();
        await reportGateways(link, [this.#gatewayKey.publicKey]);
        this.onlineAtMs.reports = performance.now();
        for (;;) await pause(REPORT_MS).then(plain);
      };
      reports().catch(() => link.close('a report has failed'));
      void this.#keepPeering(link, over.signal);
    });
  }

  async #keepPeering(link: SiteLink, over: AbortSignal): Promise<void> {
    while (!over.aborted) {
      const stream = link.open('peering');
      if (stream instanceof Error) return;
      const reader = new MessageReader(1024 * 1024);
      const beats = setInterval(() => stream.write(frameOf({ heartbeat: {} })), PEERING_BEAT_MS);
      const data = (chunk: Uint8Array): void => {
        for (const bytes of reader.feed(chunk)) this.#answer(stream, bytes);
      };
      const ended = new Promise((closed) =>
        stream.listen({ data, end: () => stream.destroy(), closed }),
      );
      for (const ResourceURL of [RESOURCE.service, RESOURCE.list, RESOURCE.roots])
        stream.write(frameOf({ request: Request.of({ ResourceURL }) }));
      await ended;
      clearInterval(beats);
      await pause(SECOND_MS);
    }
  }

  /** Acknowledges each resource, and offers its roots and an empty list of services. */
  #answer(stream: ByteStream, bytes: Uint8Array): void {
    const { request, response } = readStreamMessage(bytes);
    if (response) {
      const { Nonce: ResponseNonce, ResourceURL } = response;
      if (ResourceURL === RESOURCE.roots) this.onlineAtMs.peering = performance.now();
      stream.write(frameOf({ request: Request.of({ ResponseNonce, ResourceURL }) }));
    }
    if (request?.ResponseNonce !== '' || request.ResourceURL === RESOURCE.service) return;
    const { ResourceURL } = request;
    const Value = ResourceURL === RESOURCE.roots ? this.#roots : Names.encode({ Names: [] });
    const Resource = { TypeURL: ResourceURL, Value };
    stream.write(
      frameOf({
        response: { Nonce: '1', ResourceURL, ResourceID: 'all', Resource, Operation: UPSERT },
      }),
    );
  }
}
