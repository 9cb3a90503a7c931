/**
 * The port on which proxies connect to get their configuration. Most agents have no proxy, so the
 * modules that answer, with the description of Envoy's messages, are loaded for the first
 * connection.
 */

import { helloOf } from '../../federation/gateway/unread-hello.ts';
import type { PeerPort } from '../../server/peering/accept.ts';
import type { GrpcLimits } from '../../wire/grpc/budget.ts';
import { type AnswerCall, GrpcServer } from '../../wire/grpc/server.ts';
import type { ByteStream, Clock, Endpoint, Network, TlsServerOptions } from '../../world/world.ts';

/** Time in which proxies can receive why their streams end, before their connections close. */
const LAST_STATUS_MS = 100;

/** A proxy has one call. The size is Consul's: on a new call, a proxy lists all its resources. */
const LIMITS: GrpcLimits = {
  connectionsMax: 4_096,
  callsMax: 4_096,
  callsPerConnectionMax: 256,
  messageBytesMax: 50 * 1024 * 1024,
  unfinishedBytesMax: 64 * 1024 * 1024,
};

/** Each pod has a connection to one of the servers, with two lasting calls and its DNS questions. */
const SERVER_LIMITS: GrpcLimits = { ...LIMITS, connectionsMax: 16_384, callsMax: 65_536 };

export interface XdsListener {
  readonly endpoint: Endpoint;
  close(): void;
}

export interface XdsListenOptions {
  readonly at: Endpoint;
  /** Whether programs without an agent connect too. */
  readonly isServer?: boolean;
  /** The current settings for a new connection, which is closed without any. Absent: no TLS. */
  readonly tls?: () => TlsServerOptions | undefined;
  /** Takes those connections with TLS that come from other clusters. */
  readonly peers?: PeerPort | undefined;
  readonly network: Pick<Network, 'listenTcp' | 'tlsServer' | 'http2Server'>;
  readonly clock: Clock;
  /** Called for each connection. Resolves to the function that answers its calls. */
  readonly answering: () => Promise<AnswerCall>;
  /** Called with the reason when a connection could not be used. */
  readonly failed: (from: Endpoint, error: unknown) => void;
}

const HELLO_MS = 10_000;

/** The port for peers, if the client asks for it by name. Rejects if it leaves first. */
function serverFor(
  { tls, peers, clock }: XdsListenOptions,
  connection: ByteStream,
): Promise<PeerPort | undefined> {
  if (tls === undefined || !peers?.isOpen()) return Promise.resolve(undefined);
  return new Promise((resolve, reject) => {
    const left = (): void => reject(new Error('the client has sent no ClientHello'));
    const timer = clock.setTimeout(left, HELLO_MS);
    void helloOf(connection, left).then(({ serverName }) => {
      clock.clearTimeout(timer);
      resolve(peers.takes(serverName) ? peers : undefined);
    });
  });
}

/** Rejects if the address cannot be used. */
export async function listenXds(options: XdsListenOptions): Promise<XdsListener> {
  const { at, tls, clock, network, answering, failed } = options;
  const secured = async (connection: ByteStream): Promise<ByteStream> => {
    if (tls === undefined) return connection;
    const settings = tls();
    if (settings === undefined) throw new Error('there is no certificate to serve');
    return network.tlsServer(connection, settings);
  };
  const server = new GrpcServer({
    network,
    clock,
    answering,
    secured,
    ...(options.isServer
      ? { limits: SERVER_LIMITS, authority: 'may be empty' }
      : { limits: LIMITS }),
  });
  const open = new Set<ByteStream>();
  const listener = await network.listenTcp(at, (connection) => {
    open.add(connection);
    serverFor(options, connection)
      .then((peers) => (peers ?? server).serve(connection))
      .catch((error) => failed(connection.remote, error))
      .finally(() => {
        open.delete(connection);
        connection.destroy();
      });
  });
  return {
    endpoint: listener.endpoint,
    close: () => {
      void listener.close();
      clock.setTimeout(() => {
        for (const connection of open) connection.destroy();
      }, LAST_STATUS_MS);
    },
  };
}
