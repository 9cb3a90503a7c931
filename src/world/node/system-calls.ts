/**
 * The calls of the C library that Node lacks. They go through `node:ffi`, which needs no addon,
 * so the program stays one file. That module is experimental, and only this file uses it. Where it is
 * missing, or on another system than Linux, each function here does nothing, and says so.
 */

import type { Congestion } from '../stream-types.ts';

/** Linux has these numbers on the processors for which Node is built, except MIPS. */
const SOCKET = { level: 1, linger: 13 } as const;
const TCP = { level: 6, info: 11, congestion: 13, closedState: 7 } as const;
/** The places of the 32-bit fields in `struct tcp_info`. Linux has had the last three since 4.6. */
const INFO = {
  packetBytes: 4,
  unacknowledged: 6,
  selected: 7,
  roundTripUs: 17,
  window: 20,
  retransmissions: 25,
  unsentBytes: 36,
  lowestRoundTripUs: 37,
  sentPackets: 39,
} as const;
/** The place of `tcpi_bytes_acked`, counted in fields of 64 bits. */
const INFO_DELIVERED_BYTES = 15;
const SIOCOUTQ = 0x5411n;

interface Library {
  setsockopt(fd: number, level: number, name: number, value: Uint8Array, length: number): number;
  getsockopt(fd: number, level: number, name: number, into: Uint8Array, length: Uint8Array): number;
  ioctl(fd: number, request: bigint, into: Uint8Array): number;
}

interface Ffi {
  dlopen<Functions>(path: null, functions: object): { readonly functions: Functions };
}

const FUNCTIONS = {
  setsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'u32'], return: 'i32' },
  getsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'pointer'], return: 'i32' },
  ioctl: { arguments: ['i32', 'u64', 'pointer'], return: 'i32' },
} as const;

const bytesOf = (numbers: Int32Array): Uint8Array => new Uint8Array(numbers.buffer);
const LINGER = { reset: bytesOf(Int32Array.of(1, 0)), end: bytesOf(Int32Array.of(0, 0)) };
const NUMBER = new Int32Array(1);
const NUMBER_BYTES = bytesOf(NUMBER);
const STATE = new Uint8Array(new ArrayBuffer(1));

const FIELDS = new Uint32Array(INFO.sentPackets + 1);
const WIDE_FIELDS = new BigUint64Array(FIELDS.buffer);
const FIELDS_BYTES = new Uint8Array(FIELDS.buffer);
const NAME = Buffer.alloc(16);

/** `null`: this Node cannot make the calls. */
let opened: { readonly functions: Library } | null | undefined;

let trimming: { readonly functions: { malloc_trim(keptBytes: bigint): number } } | undefined;

function library(): Library | undefined {
  if (opened === undefined) opened = open();
  return opened?.functions;
}

function open(): { readonly functions: Library } | null {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) return null;
  const { emitWarning } = process;
  // Node's warning of an experimental module would be the only line of the log that is not JSON.
  process.emitWarning = () => {};
  try {
    const ffi = process.getBuiltinModule('node:ffi') as Ffi | undefined;
    const loaded = ffi?.dlopen<Library>(null, FUNCTIONS) ?? null;
    // A module whose declarations have changed throws here, or gives another result.
    return loaded?.functions.ioctl(-1, SIOCOUTQ, NUMBER_BYTES) === -1 ? loaded : null;
  } catch {
    // `hasSystemCalls` reports it.
    return null;
  } finally {
    process.emitWarning = emitWarning;
  }
}

export function hasSystemCalls(): boolean {
  return library() !== undefined;
}

/**
 * Chooses what the peer sees when the socket is closed, also by the death of this process. Returns
 * whether it has worked.
 */
export function closeWith(fd: number, how: keyof typeof LINGER): boolean {
  const value = LINGER[how];
  return library()?.setsockopt(fd, SOCKET.level, SOCKET.linger, value, value.length) === 0;
}

/** Gives the free pages of the C library's allocator back to the system. */
export function trimAllocator(): void {
  if (!hasSystemCalls()) return;
  try {
    const ffi = process.getBuiltinModule('node:ffi') as Ffi;
    trimming ??= ffi.dlopen(null, { malloc_trim: { arguments: ['u64'], return: 'i32' } });
    trimming.functions.malloc_trim(0n);
  } catch {
    // Only the GNU library has this function, and others return their pages by themselves.
  }
}

/** The bytes that a TCP socket may still deliver, and its peer has not acknowledged. 0 if that is unknown. */
export function unacknowledgedBytes(fd: number): number {
  const calls = library();
  NUMBER[0] = STATE.length;
  if (calls?.getsockopt(fd, TCP.level, TCP.info, STATE, NUMBER_BYTES) !== 0) return 0;
  if (STATE[0] === TCP.closedState || calls.ioctl(fd, SIOCOUTQ, NUMBER_BYTES) !== 0) return 0;
  return NUMBER[0];
}

/** The state of a TCP socket's congestion control; `undefined` if that is unknown. */
export function readCongestion(fd: number): Congestion | undefined {
  const calls = library();
  NUMBER[0] = FIELDS_BYTES.length;
  if (calls?.getsockopt(fd, TCP.level, TCP.info, FIELDS_BYTES, NUMBER_BYTES) !== 0)
    return undefined;
  const field = (name: keyof typeof INFO): number => FIELDS[INFO[name]] ?? 0;
  if (NUMBER[0] < FIELDS_BYTES.length || field('packetBytes') === 0) return undefined;
  NUMBER[0] = NAME.length;
  if (calls.getsockopt(fd, TCP.level, TCP.congestion, NAME, NUMBER_BYTES) !== 0) return undefined;
  // A lost packet still counts, since it is sent again before any new one.
  const busy = field('unacknowledged') - field('selected');
  return {
    windowBytes: field('window') * field('packetBytes'),
    roomBytes: (field('window') - busy) * field('packetBytes') - field('unsentBytes'),
    packetBytes: field('packetBytes'),
    roundTripMs: field('roundTripUs') / 1_000,
    lowestRoundTripMs: field('lowestRoundTripUs') / 1_000,
    sentPackets: field('sentPackets'),
    retransmissions: field('retransmissions'),
    deliveredBytes: Number(WIDE_FIELDS[INFO_DELIVERED_BYTES]),
    yieldsToLoss: NAME.toString('latin1', 0, 3) !== 'bbr',
  };
}
