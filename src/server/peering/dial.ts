/**
 * Dials the servers of a cluster peer, either to redeem its peering token or to open the stream.
 */

import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import {
  PEER_UNREACHED,
  type Peering,
  RemoteInfo,
  TOKEN_SPENT,
} from '../../model/peering/peering.ts';
import { RpcError } from '../../rpc/method.ts';
import { PEER_STREAM_SERVICE, PEERING_EXCHANGE_SECRET } from '../../rpc/methods/peering.ts';
import { GrpcError } from '../../wire/grpc/status.ts';
import { callHeaders, unaryCall } from '../../wire/grpc/unary.ts';
import { TlsError } from '../../world/errors.ts';
import { pause } from '../../world/pause.ts';
import type { Clock, Http2Client, Network } from '../../world/world.ts';
import { quoted } from './faults.ts';
import { LIMITS } from './limits.ts';
import { dialedLink, type PeerLink } from './link.ts';
import { frameOf } from './messages.ts';

export const STREAM_PATH = `/${PEER_STREAM_SERVICE}/StreamResources`;

const CONNECT_MS = 3_000;
const HANDSHAKE_MS = 5_000;
/** The time limit for an answer, which the peer sends only after a write to its Raft log. */
const ANSWER_MS = 15_000;
/**
 * The addresses of a peer are tried again for this long when a token is redeemed, because its
 * gateways and its new certificate may need a moment.
 */
const EXCHANGE_MS = 5_000;
/**
 * When a token is redeemed, no further address is tried after this time, so that the caller gets an
 * answer.
 */
const EXCHANGE_MAX_MS = 30_000;
const EXCHANGE_PAUSE_MS = 200;
const SECRET_BYTES_MAX = 1_024;

export const THROUGH_GATEWAYS =
  'Peering { PeerThroughMeshGateways = true } in the config entry "mesh"';

const ADDRESS_REMEDY =
  'The leader here must reach one of these addresses; a token can name others ' +
  '(-server-external-addresses). A mesh gateway, other than that of "start", takes peers only with ' +
  `${THROUGH_GATEWAYS} of its cluster: write that there, and make a new token`;
const DATES_REMEDY =
  'Compare the clocks of the two clusters. If both are right, the peer must replace its ' +
  'certificate, as "mobius status" there says, and make a new token';

export interface DialDeps {
  readonly network: Pick<Network, 'connectTcp' | 'tlsClient' | 'http2Client'>;
  readonly clock: Clock;
}

/**
 * Connects to an address of the peer and runs `use`. Closes the connection if that fails or takes
 * too long.
 */
async function connected<T>(
  { network, clock }: DialDeps,
  { PeerCAPems: caPem, PeerServerName: servername }: Peering,
  address: string,
  use: (client: Http2Client) => Promise<T>,
): Promise<T> {
  const plain = await network.connectTcp({
    ...splitHostPort(address),
    timeoutMs: CONNECT_MS,
    ...(caPem.length > 0 && { ifResolverFails: 'last-addresses' }),
  });
  // Consul's servers select no protocol by ALPN, but speak HTTP/2 nevertheless.
  const tls = { caPem, servername, verify: 'name', alpn: ['h2'], minVersion: 'TLSv1.2' } as const;
  const stream =
    caPem.length === 0
      ? plain
      : await network.tlsClient(plain, { ...tls, handshakeTimeoutMs: HANDSHAKE_MS });
  const client = await network.http2Client(stream, { windowBytes: LIMITS.windowBytes });
  const timer = clock.setTimeout(() => client.close(), ANSWER_MS);
  try {
    return await use(client);
  } catch (error) {
    client.close();
    throw error;
  } finally {
    clock.clearTimeout(timer);
  }
}

/** Resolves when the leader of the peer has accepted the stream. */
export function openStream(
  deps: DialDeps & { readonly datacenter: string },
  peering: Peering,
  address: string,
  StreamSecretID: string,
): Promise<PeerLink> {
  return connected(deps, peering, address, async (client) => {
    const { link, accepted } = dialedLink(client, callHeaders(STREAM_PATH), address, deps.clock);
    const Remote = RemoteInfo.of({ Datacenter: deps.datacenter });
    link.send(frameOf({ open: { PeerID: peering.PeerID, StreamSecretID, Remote } }));
    await accepted;
    return link;
  });
}

/**
 * Exchanges the one-time secret of a token for the lasting secret of the stream. Rejects with an
 * `RpcError`.
 */
export async function exchangeSecret(
  deps: DialDeps,
  peering: Peering,
  addresses: readonly string[],
  EstablishmentSecret: string,
): Promise<string> {
  const { clock } = deps;
  const beganMs = clock.monotonic();
  const failures = new Map<string, string>();
  let remedy = ADDRESS_REMEDY;
  const isOver = (limitMs: number): boolean => clock.monotonic() - beganMs >= limitMs;
  do {
    for (const address of addresses) {
      try {
        return await exchangeAt(deps, peering, address, EstablishmentSecret);
      } catch (cause) {
        const text = quoted(textOf(cause));
        if (cause instanceof GrpcError && cause.code === 'PermissionDenied') {
          throw new RpcError(`${TOKEN_SPENT}: ${text}`, { cause });
        }
        if (cause instanceof TlsError && cause.failure === 'expired') remedy = DATES_REMEDY;
        failures.set(address, `through address ${JSON.stringify(address)}: ${text}`);
      }
      if (isOver(EXCHANGE_MAX_MS)) break;
    }
    await pause(clock, EXCHANGE_PAUSE_MS);
  } while (!isOver(EXCHANGE_MS));
  throw new RpcError(`${PEER_UNREACHED} ${[...failures.values()].join('; ')}. ${remedy}`);
}

function exchangeAt(deps: DialDeps, peering: Peering, address: string, secret: string) {
  const { path, request, reply } = PEERING_EXCHANGE_SECRET.grpc;
  const asked = request.encode({ PeerID: peering.PeerID, EstablishmentSecret: secret });
  return connected(deps, peering, address, async (client) => {
    const { message } = await unaryCall(client, callHeaders(path), asked, SECRET_BYTES_MAX);
    const { StreamSecret } = reply.decode(message) as { readonly StreamSecret: string };
    if (StreamSecret === '') throw new Error('the answer has no secret');
    client.close();
    return StreamSecret;
  });
}
