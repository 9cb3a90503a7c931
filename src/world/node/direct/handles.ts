/**
 * Node's TCP handles, on which its sockets are built. They are not documented, so this file names
 * all that is used of them, and `check.ts` tries it before the first connection.
 */

import type { Server, Socket } from 'node:net';
import { getSystemErrorName } from 'node:util';
import { systemError } from '../../errors.ts';
import type { SystemError } from '../../world.ts';

/** Methods return 0, or a negative error number. */
export interface Handle {
  readonly fd: number;
  /** Called with the handle as `this`; `Bindings.readBytes` has the result. It may return the next buffer. */
  onread: (this: Handle) => Uint8Array | undefined;
  onconnection: (status: number, accepted: Handle | undefined) => void;
  /** Where a socket notes that it has started to read. */
  reading?: boolean;
  /** Ours: what `onread` passes the result to. */
  reader: { received(bytesOrStatus: number): Uint8Array | undefined };
  /** All reads go into this buffer. The handle does not keep it alive. */
  useUserBuffer(buffer: Uint8Array): void;
  readStart(): number;
  readStop(): number;
  writeBuffer(request: Request, bytes: Uint8Array): number;
  /** Half-closes after the pending writes. */
  shutdown(request: Request): number;
  close(closed?: () => void): void;
  /** Closes with a reset. While a `shutdown` is pending, it fails and the handle never closes. */
  reset(closed: () => void): number;
  bind(address: string, port: number): number;
  bind6(address: string, port: number, flags: number): number;
  connect(request: Request, address: string, port: number): number;
  connect6(request: Request, address: string, port: number): number;
  setNoDelay(enabled: boolean): number;
  /** Node before 26 ignores the last two arguments. */
  setKeepAlive(enabled: boolean, idleSeconds: number, everySeconds: number, probes: number): number;
  getsockname(into: object): number;
  getpeername(into: object): number;
}

/**
 * Node's default is ten probes a second apart, so an idle connection could end in an outage of 10 s.
 * These last longer than the 40 s for which a connection waits for its tunnel. With the 15 s before
 * the first, which are Go's default, they find a dead connection within a minute.
 */
export const KEEP_ALIVE = { idleMs: 15_000, probeSeconds: 5, probes: 9 } as const;

export function keepAlive(handle: Handle, idleMs: number = KEEP_ALIVE.idleMs): void {
  handle.setKeepAlive(true, idleMs / 1_000, KEEP_ALIVE.probeSeconds, KEEP_ALIVE.probes);
}

export function keepSocketAlive(socket: Socket, idleMs: number = KEEP_ALIVE.idleMs): void {
  socket.setKeepAlive(true, idleMs, KEEP_ALIVE.probeSeconds * 1_000, KEEP_ALIVE.probes);
}

export interface Request {
  oncomplete: (status: number) => void;
}

export interface Bindings {
  createHandle(): Handle;
  readonly ConnectRequest: new () => Request;
  readonly WriteRequest: new () => Request;
  readonly ShutdownRequest: new () => Request;
  /** The result of the read that `onread` is called for. */
  readBytes(): number;
  /** Whether the last `writeBuffer` has left bytes; only then is `oncomplete` called. */
  isWritePending(): boolean;
}

interface Internals {
  binding(name: 'tcp_wrap'): {
    readonly TCP: new (kind: number) => Handle;
    readonly TCPConnectWrap: new () => Request;
    readonly constants: { readonly SOCKET: number };
  };
  binding(name: 'stream_wrap'): {
    readonly WriteWrap: new () => Request;
    readonly ShutdownWrap: new () => Request;
    readonly streamBaseState: Int32Array;
    readonly kReadBytesOrError: number;
    readonly kLastWriteWasAsync: number;
  };
}

let loaded: Bindings | undefined;

/** Throws if this Node does not offer them. */
export function bindings(): Bindings {
  loaded ??= load();
  return loaded;
}

/**
 * `process.binding` is deprecated (DEP0111), and its warning would end a process that runs with
 * `--pending-deprecation --throw-deprecation`. A Node that lacks it gets ordinary sockets.
 */
function withoutDeprecation<T>(use: () => T): T {
  // `--no-deprecation` makes the property read-only.
  if (process.noDeprecation === true) return use();
  process.noDeprecation = true;
  try {
    return use();
  } finally {
    process.noDeprecation = false;
  }
}

function load(): Bindings {
  const internals = process as unknown as Internals;
  const [tcp, streams] = withoutDeprecation(
    () => [internals.binding('tcp_wrap'), internals.binding('stream_wrap')] as const,
  );
  const { streamBaseState: state, kReadBytesOrError, kLastWriteWasAsync } = streams;
  return {
    createHandle: () => new tcp.TCP(tcp.constants.SOCKET),
    ConnectRequest: tcp.TCPConnectWrap,
    WriteRequest: streams.WriteWrap,
    ShutdownRequest: streams.ShutdownWrap,
    readBytes: () => state[kReadBytesOrError] ?? 0,
    isWritePending: () => state[kLastWriteWasAsync] !== 0,
  };
}

interface Owner {
  _handle: Handle | null;
}

export function handleOf(owner: Server | Socket): Handle {
  const { _handle: handle } = owner as unknown as Owner;
  if (!handle) throw new TypeError('the socket has no handle');
  return handle;
}

export function errorOf(status: number, attempt: string): SystemError {
  return systemError(getSystemErrorName(status), attempt);
}
