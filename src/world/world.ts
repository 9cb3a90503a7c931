/**
 * The one door to the outside: clock, randomness, network, disk and programs.
 *
 * Everything in this program that uses time, randomness, sockets or files receives a `World` and
 * uses nothing else. `createNodeWorld` (src/world/node) opens the door to the real machine,
 * `createSimulation` (src/world/simulated) to one that is determined by a seed. A whole federation,
 * with its partitions and torn writes, can then run in one process and be replayed.
 */

import type { ApiAcceptor, SocketFile } from './api-sockets.ts';
import type { ChildProcesses } from './child-processes.ts';
import type { ShortageListener } from './descriptors.ts';
import type { Http2Options, Http2ServerOptions } from './http2-types.ts';
import type { JoinCores, Joined, JoinListener } from './join-types.ts';
import type { LocalDial } from './local-dials.ts';
import type { ProcessMemory } from './memory.ts';
import type { Programs } from './program-types.ts';
import type {
  ByteStream,
  Endpoint,
  StreamListener,
  TlsClientOptions,
  TlsServerOptions,
} from './stream-types.ts';
import type { HostCores, Workers } from './worker-types.ts';

export type { ProgramEnd, ProgramRequest, Programs } from './program-types.ts';
export type {
  ByteStream,
  CertificateSummary,
  Congestion,
  Endpoint,
  PeerCertificate,
  StreamListener,
  TlsClientOptions,
  TlsHandshake,
  TlsIdentity,
  TlsServerOptions,
} from './stream-types.ts';

import type { Outputs } from './output-types.ts';

/** Opaque handle of an armed timer. */
export type TimerId = number | object;

/** Time. Shaped so that it can be handed to xstate's `createActor(root, { clock })` as it is. */
export interface Clock {
  /** Wall clock, milliseconds since the Unix epoch. May jump; never use it to measure. */
  now(): number;
  /** Monotonic milliseconds since an arbitrary origin, with fractions. */
  monotonic(): number;
  /** Calls `fn` once, `timeoutMs` from now. Timers due at the same time fire in order of arming. */
  setTimeout(fn: (...args: unknown[]) => void, timeoutMs: number): TimerId;
  clearTimeout(id: TimerId): void;
  /**
   * Calls `fn` when no microtask is left, before any other event. A simulated clock lacks it: use a
   * microtask then. The fair queue measures work only on a clock that has it.
   */
  readonly afterMicrotasks?: (fn: () => void) => void;
}

/** Random numbers. */
export interface Random {
  /** `n` random bytes, fit for keys and nonces in the real world. */
  bytes(n: number): Uint8Array;
  /** Uniform in 0 … 2^32-1. */
  uint32(): number;
  /** Uniform in [0, 1). */
  float(): number;
}

/** A network or disk error with Node's code: `ECONNREFUSED`, `ETIMEDOUT`, … */
export interface SystemError extends Error {
  readonly code: string;
}

export interface ConnectOptions {
  /** IP address or host name (resolved at each dial) and port. */
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
  /** Source address to bind for addresses of its family; any when omitted. */
  readonly sourceAddress?: string;
  /** The same, but only for an address of loopback: the first one of its family is bound. */
  readonly loopbackSources?: readonly string[];
  /** The port to bind with a source address; any when omitted. A simulated network ignores it. */
  readonly sourcePort?: number;
  readonly use?: StreamUse;
  /** Dials the addresses that the name had last. Only for a peer that must prove who it is. */
  readonly ifResolverFails?: 'last-addresses';
  /** Its protocol sends something at least once a minute, so TCP need not add probes in between. */
  readonly hasHeartbeat?: true | undefined;
}

/**
 * `join`: meant for `Network.join`, which is then faster. `join-tls`: the same, and the other stream
 * carries TLS. `cluster`: it may use the descriptors that are kept back (`descriptors.ts`).
 */
export type StreamUse = 'join' | 'join-tls' | 'cluster';

/** An open listener. `close` stops accepting; accepted streams stay open. */
export interface Listener {
  readonly endpoint: Endpoint;
  /** Only of a unix socket: whether its file was deleted or replaced, so that no client finds it. */
  readonly isLost?: () => Promise<boolean>;
  /** Why its streams for `join` are no faster than others. */
  readonly slowBecause?: string;
  close(): Promise<void>;
}

export interface ApiListenOptions {
  readonly at: Endpoint | SocketFile;
  /**
   * Enables TLS, which also offers HTTP/2. Called for each connection, because certificates are
   * replaced while the agent runs. Handshakes fail until it has returned options.
   */
  readonly tls?: (() => TlsServerOptions | undefined) | undefined;
  /** Open requests of an HTTP/2 connection. The limit is announced; further streams are refused. */
  readonly streamsMax: number;
}

export interface ApiListener {
  /** For a unix socket, the address is `unix://` with its path. */
  readonly endpoint: Endpoint;
  /** Stops accepting connections. Resolves when all accepted ones have closed. */
  close(): Promise<void>;
}

export interface UdpSocket {
  readonly endpoint: Endpoint;
  /** Sends one datagram. Failures are reported to `failed`, never thrown. */
  send(datagram: Uint8Array, to: Endpoint): void;
  close(): Promise<void>;
}

export interface DatagramSinkListener {
  lost(error: Error): void;
  /** Nothing is sent any more. */
  closed(): void;
}

export interface DatagramSink {
  send(datagram: Uint8Array): void;
  close(): void;
}

export interface UdpListener {
  /** The only peer of the socket. Systems report a closed port, to `failed`, only to such sockets. */
  readonly peer?: Endpoint;
  received(datagram: Uint8Array, from: Endpoint): void;
  failed?(error: Error, to: Endpoint): void;
}

/** The client side of an HTTP/2 connection. Promises reject when the connection fails. */
export interface Http2Client {
  /** Whether it accepts requests. */
  readonly usable: boolean;
  ping(): Promise<void>;
  request(headers: Http2Headers, body: Uint8Array): Promise<Http2Answer>;
  /**
   * Sends a request. Its response is passed to `listener` as it arrives. A `streamed` body is sent
   * with the call's `write`.
   */
  open(headers: Http2Headers, body: Uint8Array | 'streamed', listener: Http2Listener): Http2Call;
  close(): void;
}

export type Http2Headers = Readonly<Record<string, string>>;

export interface Http2Answer {
  /** Headers and trailers together. */
  readonly headers: Http2Headers;
  readonly body: Uint8Array;
}

export interface Http2Listener {
  headers(headers: Http2Headers): void;
  data(chunk: Uint8Array): void;
  /** More of a streamed body can be sent, after `write` has returned false. */
  drain?(): void;
  /** Called once, at the end of the response: with its trailers, or with the error. */
  ended(trailers: Http2Headers, error?: Error): void;
}

export interface Http2Call {
  /** Sends more of a streamed body. Returns false when the peer reads too slowly. */
  write(chunk: Uint8Array): boolean;
  /** Ends a streamed body. */
  end(): void;
  pause(): void;
  resume(): void;
  cancel(): void;
}

/** The server side of one HTTP/2 request. */
export interface Http2Exchange {
  readonly headers: Http2Headers;
  /** Passes the request body to `listener`. `closed` is called once, however the exchange ends. */
  listen(listener: StreamListener): void;
  /** While it is paused, the client can send no more than its window. */
  pause(): void;
  resume(): void;
  /** Starts the response. */
  respond(headers: Http2Headers): void;
  /** Returns false when the peer reads too slowly: wait for `drain`. */
  write(chunk: Uint8Array): boolean;
  /** Ends the response with trailers. If `respond` was not called, they are the whole response. */
  end(trailers: Http2Headers): void;
  /** Closes the exchange at once, also if its response still waits for the peer. */
  cancel(): void;
}

/** Sockets. Every rejection is a `SystemError`, or a TLS error that contains the peer's reason. */
export interface Network {
  /**
   * `port` 0 picks a free one; `0.0.0.0` and `::` each take both families. Rejects with
   * `EADDRINUSE`, `EADDRNOTAVAIL`, `EACCES`.
   */
  listenTcp(
    at: Endpoint,
    accepted: (stream: ByteStream) => void,
    use?: StreamUse,
  ): Promise<Listener>;
  /** Listens for clients of the HTTP API. Rejects like `listenTcp`. */
  listenApi(options: ApiListenOptions, acceptor: ApiAcceptor): Promise<ApiListener>;
  /** Tries all addresses of a name, as `dial-name.ts` describes. */
  connectTcp(options: ConnectOptions): Promise<ByteStream>;
  /** Replaces a socket that is at the path. The address of its endpoint is `unix://` with the path. */
  listenUnix(file: SocketFile, accepted: (stream: ByteStream) => void): Promise<Listener>;
  connectUnix(path: string): Promise<ByteStream>;
  /** Datagrams to a unix socket, which need not exist yet. */
  sendUnixDatagrams(path: string, listener: DatagramSinkListener): Promise<DatagramSink>;
  bindUdp(at: Endpoint, listener: UdpListener): Promise<UdpSocket>;
  /** Runs the client side of a TLS handshake over `stream`, which must not be used afterwards. */
  tlsClient(stream: ByteStream, options: TlsClientOptions): Promise<ByteStream>;
  /** Runs the server side of a TLS handshake over `stream`, which must not be used afterwards. */
  tlsServer(stream: ByteStream, options: TlsServerOptions): Promise<ByteStream>;
  /**
   * Forwards bytes between two streams in both directions, with back pressure and half-close.
   * If one breaks, the other is reset. Neither must be used afterwards. Without `cores`, one core does it.
   */
  join(near: ByteStream, far: ByteStream, listener: JoinListener, cores?: JoinCores): Joined;
  /** The workers that the joins with these `cores` share. Absent or `undefined`: there are none. */
  workers?(cores: JoinCores): Workers | undefined;
  /** Opens an HTTP/2 connection over `stream`, which must not be used afterwards. */
  http2Client(stream: ByteStream, options?: Http2Options): Promise<Http2Client>;
  /**
   * Serves HTTP/2 requests on `stream`, which must not be used afterwards. Resolves when the
   * connection has closed.
   */
  http2Server(
    stream: ByteStream,
    accepted: (exchange: Http2Exchange) => void,
    options?: Http2ServerOptions,
  ): Promise<void>;
  /**
   * Sends one datagram and waits for a response, at most `timeoutMs`. Rejects with `ECONNREFUSED`
   * when the host reports that nothing listens on the port.
   */
  askUdp(to: ConnectOptions, datagram: Uint8Array): Promise<'answered' | 'silent'>;
  /** Addresses of a host name, A and AAAA, within 30 s; an IP address is returned as it is. */
  resolve(host: string): Promise<readonly string[]>;
  /**
   * Whether this host is seen to have a listener at an IP address and port, or at the path of a unix
   * socket. Nothing connects to it. False is no proof: the system may not tell, or may redirect the port.
   * `perhaps`: for an IPv4 address, there is only a listener at `::`, which may be limited to IPv6; for
   * a socket, there is only one of that name that was bound by a relative path.
   */
  seesListener(at: Endpoint | string): Promise<boolean | 'perhaps'>;
  /** Addresses of this host's interfaces, as in `os.networkInterfaces`, without zone. */
  interfaces(): readonly HostAddress[];
}

/** An address of an interface of this host. */
export interface HostAddress {
  readonly name: string;
  readonly address: string;
  readonly internal: boolean;
  /** Prefix length of its network; absent when it is unknown. */
  readonly prefixLength?: number;
  /** The interface is up, but connected to nothing, as a bridge without containers. */
  readonly noCarrier?: true;
  /** The host's default route for IPv4 leaves through this interface. Only Linux tells it. */
  readonly hasDefaultRoute?: true;
}

/** An open file. Offsets and lengths in bytes. */
export interface DiskFile {
  readonly path: string;
  size(): Promise<number>;
  /** The ID of its owner, unless that is root or the user of this process. Absent: files have no owners. */
  otherOwner?(): Promise<number | undefined>;
  /** Reads up to `length` bytes at `offset`; fewer only at the end of the file. */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** Writes all of `chunks`, in order, at `offset`. Durable only after `sync`. */
  write(offset: number, chunks: readonly Uint8Array[]): Promise<void>;
  /**
   * Writes the chunks, on Linux with one system call; they are durable when the promise resolves.
   * They must not be changed afterwards.
   */
  writeDurably(offset: number, chunks: readonly Uint8Array[]): Promise<void>;
  truncate(size: number): Promise<void>;
  /** Resolves when everything written is durable (fdatasync). */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** Total and free space of a file system, in bytes and in number of files. */
export interface DiskSpace {
  readonly path: string;
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly files: number;
  readonly filesFree: number;
}

/** What a path leads to. */
export interface PathTarget {
  /** Without links. */
  readonly realPath: string;
  readonly kind: 'file' | 'directory' | 'other';
  /** 0 unless it is a file. */
  readonly bytes: number;
}

/** Files. Rejections are `SystemError`s: `ENOENT`, `EEXIST`, `ENOSPC`, `EIO`, … */
export interface Disk {
  /** `create` creates a missing file; `exclusive` fails with `EEXIST` if the file exists. */
  open(path: string, mode: 'read' | 'write' | 'create' | 'exclusive'): Promise<DiskFile>;
  readFile(path: string): Promise<Uint8Array>;
  /**
   * Replaces the file in one step: temporary file beside it, sync, rename, sync of the folder.
   * After a crash either the old or the new content is there. `mode` as in chmod, default 0o600.
   */
  writeFileAtomic(path: string, content: Uint8Array, mode?: number): Promise<void>;
  /** Names in a folder, sorted; `ENOENT` if there is none. */
  list(path: string): Promise<readonly string[]>;
  makeDirectory(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file or a whole folder; a missing one is not an error. */
  remove(path: string): Promise<void>;
  exists(path: string): Promise<boolean>;
  /** Follows all links, and opens nothing. */
  inspect(path: string): Promise<PathTarget>;
  /** Makes renames and removals in the folder durable. */
  syncDirectory(path: string): Promise<void>;
  /** Space of the file system that contains `path`. */
  space(path: string): Promise<DiskSpace>;
}

/** The values of `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`; empty if they are not set. */
export interface ProxyVariables {
  readonly http: string;
  readonly https: string;
  readonly except: string;
  /** Absent: each request sends the proxy's login, whatever it has answered before. */
  readonly login?: ProxyLogin;
}

/**
 * Knows whether the proxy has lately refused the login, which all requests of a process share. In a node
 * or a gateway, the actor `proxy-login` answers.
 */
export interface ProxyLogin {
  /** The refusal with which a request must fail now; `null` if it may ask the proxy. */
  findRefusal(): Promise<string | null>;
  reportAccepted(): void;
  reportRefused(refusal: string): void;
}

export interface World {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly disk: Disk;
  /** The same files through threads that only raft uses; the first call starts one. Absent: `disk`. */
  readonly raftDisk?: () => Disk;
  /** From now on, the process keeps descriptors back for the cluster. Absent: they have no limit. */
  readonly keepDescriptors?: (listener: ShortageListener) => Promise<void>;
  /** Absent, as in a simulation: there are no pipes, and files have no permissions. */
  readonly outputs?: () => Promise<Outputs>;
  readonly programs: Programs;
  /** Absent, as in a simulation: the actors of child processes run in this process. */
  readonly children?: () => Promise<ChildProcesses>;
  /** What `network` does with dials of this host's own ports. Child processes do the same. */
  readonly localDials?: readonly LocalDial[];
  /** Absent, as in a simulation: one core carries all traffic. */
  readonly hostCores?: () => HostCores;
  /** Absent: memory has no known limit, as in a simulation. */
  readonly memory?: () => Promise<ProcessMemory>;
  /** Absent: all HTTP requests are sent directly. */
  readonly proxies?: ProxyVariables;
  /** The environment variables whose names begin with `VAULT_`. */
  readonly vaultVariables?: Readonly<Record<string, string | undefined>>;
  /** The environment variables that begin with `AWS_`. */
  readonly awsVariables?: Readonly<Record<string, string | undefined>>;
  /** The value of `HOME`; absent or empty if the user has none. */
  readonly homeDirectory?: string;
  /** `MOBIUS_SUPERVISED=true`: a service manager starts this program again when it fails. */
  readonly isSupervised?: boolean;
  /** How that service manager would start it: the program as it is installed now, and its arguments. */
  readonly nextStart?: () => Promise<NextStart>;
}

interface NextStart {
  readonly program: readonly string[];
  readonly args: readonly string[];
  /** The variables that it would get anew, and those of this process that it would lack. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly removed?: readonly string[];
}
