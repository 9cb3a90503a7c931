/** Plays the gateway of an untrusted site frame by frame, also in ways that no real one would. */

import { dialHub } from '../../../src/federation/sites/handshake.ts';
import type { SiteLink } from '../../../src/federation/sites/link.ts';
import type { HubPlace } from '../../../src/federation/sites/records.ts';
import type { GatewayKey } from '../../../src/federation/sites/tunnels/opening.ts';
import { siteGatewayId } from '../../../src/federation/sites/tunnels/rules.ts';
import { HubNews, LinkDetails, SiteReport } from '../../../src/model/federation/site.ts';
import { SITE_REPORT } from '../../../src/rpc/methods/sites.ts';
import { decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { SITE_TUNNEL_ALPN, type TunnelMessage } from '../../../src/wire/tunnel/messages.ts';
import { GATEWAY_RESUMPTION, ResumableStreams } from '../../../src/wire/tunnel/resumable.ts';
import { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import { turnAway } from '../../../src/world/join.ts';
import type { ByteStream, World } from '../../../src/world/world.ts';

/** Asks the hub's leader to admit gateways with these public keys, and resolves with its answer. */
export async function reportGateways(
  link: SiteLink,
  Keys: readonly string[],
  Wanted: readonly string[] = [],
  IsQuiet = false,
  details: Partial<LinkDetails> = {},
) {
  const report = SiteReport.of({
    Servers: 1,
    Wanted,
    IsQuiet,
    Details: LinkDetails.of({ ...details, Gateways: { Keys } }),
  });
  const limits = { signal: new AbortController().signal, timeoutMs: 15_000 };
  return decode(HubNews, await link.call(SITE_REPORT.name, encode(SiteReport, report), limits));
}

export interface PlayedGateway {
  readonly site: string;
  readonly key: GatewayKey;
  /** What it greets with, if not its own ID. */
  readonly greeting?: Partial<Extract<TunnelMessage, { type: 'hello' }>>;
}

export interface PlayedTunnel {
  readonly id: string;
  readonly session: TunnelSession;
  /** All that the hub's gateway has sent, its greeting first. */
  readonly messages: readonly TunnelMessage[];
  /** How many streams the hub has opened. Each is reset. */
  readonly offered: () => number;
  open(visited?: readonly string[]): ByteStream | Error;
}

/** Resolves when the gateway at `address` has admitted the tunnel, and rejects with its refusal. */
export async function openSiteTunnel(
  world: Pick<World, 'network' | 'clock' | 'random'>,
  { site, key, greeting }: PlayedGateway,
  place: HubPlace,
  address: string,
): Promise<PlayedTunnel> {
  const offer = await dialHub(world, { site, keyPem: key.keyPem }, place, address, [
    SITE_TUNNEL_ALPN,
  ]);
  const [id, messages] = [siteGatewayId(site, key.publicKey), [] as TunnelMessage[]];
  const streams = new ResumableStreams(world, GATEWAY_RESUMPTION);
  let offered = 0;
  return new Promise((resolve, reject) => {
    const session: TunnelSession = new TunnelSession({
      ...{ connection: offer.take(), side: 'dialer', clock: world.clock },
      listener: {
        message: (message) => {
          messages.push(message);
          if (message.type === 'refused') session.close(new Error(message.reason));
          if (message.type !== 'hello') return;
          if (message.heartbeatMs !== undefined) session.allowRest(message.heartbeatMs);
          const open = (visited = [id] as readonly string[]) =>
            streams.open('hub', session, visited);
          resolve({ id, session, messages, offered: () => offered, open });
        },
        opened: (stream) => {
          offered += 1;
          turnAway(stream);
        },
        silenceChanged: () => {},
        closed: reject,
      },
    });
    session.send({
      type: 'hello',
      id,
      role: 'gateway',
      resumes: true,
      heartbeatMs: 40_000,
      ...greeting,
    });
  });
}
