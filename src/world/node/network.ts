/** The machine's sockets. */

import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { createServer, isIP, type Socket } from 'node:net';
import { familyOf, mapped, unmapped } from '../addresses.ts';
import type { Attempt } from '../dial-name.ts';
import { endpointText, systemErrorFrom } from '../errors.ts';
import type {
  ByteStream,
  ConnectOptions,
  Endpoint,
  Listener,
  Network,
  StreamUse,
  UdpListener,
  UdpSocket,
} from '../world.ts';
import { listen, listenApi } from './api-listener.ts';
import { descriptorOf, descriptorOfUdp, descriptors, noDescriptorError } from './descriptors.ts';
import { dialHost, dialSocket, resolveDialed, resolveHost } from './dial.ts';
import { directProblem } from './direct/check.ts';
import { KEEP_ALIVE, keepSocketAlive } from './direct/handles.ts';
import { acceptDirectly, dialDirectly } from './direct/sockets.ts';
import type { WorkerSettings } from './direct/spreading.ts';
import { http2Client } from './http2.ts';
import { http2Server } from './http2-server.ts';
import { interfaces } from './interfaces.ts';
import { createJoining } from './joining.ts';
import { seesListener } from './seen-listeners.ts';
import { NodeStream, plainBytes } from './stream.ts';
import { TlsContexts, tlsClient, tlsServer } from './tls.ts';
import { connectUnix, listenUnix } from './unix-sockets.ts';
import { openAt } from './wildcard.ts';

/** Holds a gossip burst while the event loop is busy (memberlist also requests 2 MiB). */
const UDP_RECEIVE_BUFFER_BYTES = 2 * 1024 * 1024;

const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true } as const;

/**
 * The probes of the dialing side keep a connection alive in NATs, and do not reset the timer of the
 * other side. With equal times, each idle connection between datacenters would carry twice as many.
 * The connections of calls are worth that: see `probeSooner`.
 */
const ACCEPTED_IDLE_MS = 4 * KEEP_ALIVE.idleMs;

export function createNodeNetwork(workers?: WorkerSettings): Network {
  const contexts = new TlsContexts();
  const checked: { [use in StreamUse]?: Promise<string | undefined> } = {};
  const whyPlain = (use: StreamUse): Promise<string | undefined> => {
    checked[use] ??= directProblem(use);
    return checked[use];
  };
  /** Changes how the session reads, unless this Node lacks the internals that it takes. */
  const tuned = async (handshake: Promise<ByteStream>, tune: (secure: ByteStream) => void) => {
    const [secure, slowBecause] = await Promise.all([handshake, whyPlain('join-tls')]);
    if (slowBecause === undefined) tune(secure);
    return secure;
  };
  return {
    listenTcp: async (at, accepted, use) => {
      if (use === undefined) return listenTcp(at, accepted, 'socket');
      if (use === 'cluster') return listenTcp(at, accepted, 'socket', use);
      const slowBecause = await whyPlain(use);
      if (slowBecause === undefined) return listenTcp(at, accepted, 'direct');
      return { ...(await listenTcp(at, accepted, 'socket')), slowBecause };
    },
    listenApi,
    connectTcp: async (options) => {
      const { use } = options;
      const isDirect = use !== undefined && use !== 'cluster' && !(await whyPlain(use));
      return dialHost(options, isDirect ? dialDirect : dialPlain).opened;
    },
    ...createJoining(workers),
    listenUnix,
    connectUnix,
    sendUnixDatagrams: async (...given) =>
      (await import('./unix-datagrams.ts')).sendUnixDatagrams(...given),
    bindUdp,
    tlsClient: (stream, options) => {
      const handshake = tlsClient(contexts, stream, options);
      if (options.lends) return tuned(handshake, lendChunks);
      // Node takes a new block of 64 KiB for a TLS socket whenever a plain one has read in between. An agent
      // that passes HTTP requests on to a server would need a full garbage collection for every 200 of them.
      return options.smallChunks ? tuned(handshake, copyChunks) : handshake;
    },
    tlsServer: (stream, options) => {
      const handshake = tlsServer(contexts, stream, options);
      return options.lends ? tuned(handshake, lendChunks) : handshake;
    },
    http2Client,
    http2Server,
    askUdp,
    resolve: (host) => resolveHost(host),
    seesListener,
    interfaces,
  };
}

function lendChunks(secure: ByteStream): void {
  secure.lendChunks?.();
}

function copyChunks(secure: ByteStream): void {
  if (secure instanceof NodeStream) secure.gatherReads('copied');
}

/** What a stream is made of: a socket of Node, or only its handle. */
type Make = 'socket' | 'direct';

async function listenTcp(
  at: Endpoint,
  accepted: (stream: ByteStream) => void,
  make: Make,
  use: 'traffic' | 'cluster' = 'traffic',
): Promise<Listener> {
  const server = createServer(SOCKET_OPTIONS, (socket) => {
    if (descriptors.admits(descriptorOf(socket), use)) accepted(probed(socket, ACCEPTED_IDLE_MS));
    else socket.on('error', () => {}).resetAndDestroy();
  });
  if (make === 'direct') {
    server.once('listening', () => acceptDirectly(server, ACCEPTED_IDLE_MS, accepted));
  }
  return {
    endpoint: await listen(server, at),
    // Does not wait for Node's callback, which is only called when all accepted sockets have
    // closed. The port is free at once.
    close: async () => void server.close(),
  };
}

function probed(socket: Socket, idleMs: number): NodeStream {
  keepSocketAlive(socket, idleMs);
  return new NodeStream(socket);
}

function idleMsOf({ hasHeartbeat }: ConnectOptions): number {
  return hasHeartbeat ? ACCEPTED_IDLE_MS : KEEP_ALIVE.idleMs;
}

function dialDirect(to: ConnectOptions): Attempt<ByteStream> {
  return dialDirectly(to, idleMsOf(to));
}

function dialPlain(to: ConnectOptions): Attempt<ByteStream> {
  return dialSocket(to, SOCKET_OPTIONS, (socket) => probed(socket, idleMsOf(to)));
}

/** Silence does not tell whether an address works, so only one is asked: IPv4, if there is any. */
async function askUdp(to: ConnectOptions, datagram: Uint8Array): Promise<'answered' | 'silent'> {
  const found = await resolveDialed(to);
  const host = found.find((address) => familyOf(address) === 'ipv4') ?? found[0] ?? to.host;
  return askUdpAddress({ ...to, host }, datagram);
}

/** Uses a connected socket, because the system reports closed ports only to connected ones. */
function askUdpAddress(to: ConnectOptions, datagram: Uint8Array): Promise<'answered' | 'silent'> {
  return new Promise((resolve, reject) => {
    const socket = createSocket(familyOf(to.host) === 'ipv6' ? 'udp6' : 'udp4');
    const settle = (outcome: () => void): void => {
      clearTimeout(timer);
      socket.removeAllListeners('error');
      socket.on('error', () => {});
      socket.close();
      outcome();
    };
    const timer = setTimeout(() => settle(() => resolve('silent')), to.timeoutMs);
    const failed = (error: Error): void =>
      settle(() => reject(systemErrorFrom(error, `udp ${to.host}:${to.port}`)));
    socket.once('error', failed);
    socket.once('message', () => settle(() => resolve('answered')));
    socket.connect(to.port, to.host, () => {
      socket.send(datagram, (error) => {
        if (error) failed(error);
      });
    });
  });
}

function bindUdp(at: Endpoint, listener: UdpListener): Promise<UdpSocket> {
  return openAt(at.address, (bound) => bindUdpTo(bound, at, listener));
}

function bindUdpTo(bound: string, at: Endpoint, listener: UdpListener): Promise<UdpSocket> {
  return new Promise((resolve, reject) => {
    const type = familyOf(bound) === 'ipv6' ? 'udp6' : 'udp4';
    const socket = createSocket({ type, lookup: isAddress });
    const asTaken = bound === '::' ? mapped : (address: string) => address;
    socket.on('message', (datagram, from) => {
      listener.received(plainBytes(datagram), { address: unmapped(from.address), port: from.port });
    });
    const failed = (error: Error): void => {
      socket.close(() => reject(systemErrorFrom(error, `listen udp ${endpointText(at)}`)));
    };
    socket.once('error', failed);
    socket.bind({ address: bound, port: at.port }, () => {
      const { peer } = listener;
      if (peer !== undefined && !descriptors.admits(descriptorOfUdp(socket), 'outgoing')) {
        return failed(noDescriptorError('bind'));
      }
      socket.off('error', failed);
      socket.on('error', (error) => listener.failed?.(error, peer ?? at));
      const opened = (error?: Error): void => {
        if (error === undefined) resolve(openedUdp(socket, listener, at.address, asTaken));
        else failed(error);
      };
      if (peer === undefined) opened();
      else socket.connect(peer.port, asTaken(peer.address), opened);
    });
  });
}

/** Datagrams are only sent to IP addresses, so there is nothing to look up or to wait for. */
function isAddress(
  address: string,
  _options: unknown,
  callback: (error: null, address: string, family: number) => void,
): void {
  callback(null, address, isIP(address));
}

/** `asTaken` gives the address of a peer in the form that the socket takes. */
function openedUdp(
  socket: DatagramSocket,
  listener: UdpListener,
  address: string,
  asTaken: (address: string) => string,
): UdpSocket {
  socket.setRecvBufferSize(UDP_RECEIVE_BUFFER_BYTES);
  let open = true;
  return {
    endpoint: { address, port: socket.address().port },
    send: (datagram, to) => {
      const failed = (code: unknown): void =>
        listener.failed?.(systemErrorFrom(code, `write udp ${endpointText(to)}`), to);
      if (!open) return;
      try {
        const sent = (error: Error | null): void => void (error && failed(error));
        if (listener.peer === undefined) socket.send(datagram, to.port, asTaken(to.address), sent);
        else socket.send(datagram, sent);
      } catch (error) {
        failed(error);
      }
    },
    close: () =>
      new Promise((resolve) => {
        if (!open) return resolve();
        open = false;
        socket.close(() => resolve());
      }),
  };
}
