/** Finds the listeners of this host in Linux's tables of sockets, so that a check need not connect. */

import { createReadStream } from 'node:fs';
import { SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import { basename, isAbsolute } from 'node:path';
import { setTimeout as passed } from 'node:timers/promises';
import { familyOf, unmapped } from '../addresses.ts';
import type { Endpoint } from '../world.ts';
import { interfaces } from './interfaces.ts';
import { resolveSocketPath } from './unix-sockets.ts';

const TCP_ROW = /^ *\d+: (\w+):(\w+) \S+ (\w+)/;
const LISTEN_STATE = '0A';
/** The row of a stream socket that accepts connections, with the path that its program has given. */
const UNIX_LISTENER = /^\S+ \S+ \S+ 00010000 0001 \S+ +\d+ ([^ @].*)$/;
/** The kernel writes only as many rows as are read. */
const READ_BYTES = 4096;

/** The tables are read at most this often, however many checks there are. */
const READINGS_APART_MS = 200;

type Sighting = boolean | 'perhaps';

/** One reading of the tables. Each is read when the first check needs it. */
class Reading {
  readonly ownAddresses = once(() => new Set(interfaces().map(({ address }) => address)));
  readonly tcp = once(() => readPorts('tcp'));
  readonly tcp6 = once(() => readPorts('tcp6'));
  readonly unix = once(readSocketPaths);
}

function once<Value>(read: () => Value): () => Value {
  let value: Value | undefined;
  return () => {
    value ??= read();
    return value;
  };
}

let next: Promise<Reading> | undefined;
let lastBeganMs = Number.NEGATIVE_INFINITY;

/** Checks wait for the next reading, and never get the last one: it may show a listener that has gone. */
function nextReading(): Promise<Reading> {
  next ??= passed(Math.max(lastBeganMs + READINGS_APART_MS - performance.now(), 0)).then(() => {
    next = undefined;
    lastBeganMs = performance.now();
    return new Reading();
  });
  return next;
}

export function seesListener(at: Endpoint | string): Promise<Sighting> {
  // Other systems have no such tables. What is wrong with a path shows when it is dialed.
  return (typeof at === 'string' ? seesSocket(at) : seesPort(at)).catch(() => false);
}

async function seesPort({ address: written, port }: Endpoint): Promise<Sighting> {
  const address = canonicalAddress(written);
  const reading = await nextReading();
  if (!address.startsWith('127.') && !reading.ownAddresses().has(address)) return false;
  const isIpv4 = familyOf(address) === 'ipv4';
  const has = (bound: readonly string[] = []) =>
    bound.includes(address) || bound.includes(isIpv4 ? '0.0.0.0' : '::');
  if (isIpv4 && has((await reading.tcp()).get(port))) return true;
  // An IPv6 socket may also be bound to an IPv4 address, or to all of them as `::ffff:0.0.0.0`.
  const bound = (await reading.tcp6()).get(port);
  if (has(bound)) return true;
  // The table does not show whether a socket has the option IPV6_V6ONLY.
  return bound?.includes('::') ? 'perhaps' : false;
}

async function seesSocket(path: string): Promise<Sighting> {
  const file = await resolveSocketPath(path);
  const paths = (await (await nextReading()).unix()).get(basename(file)) ?? [];
  for (const bound of paths.filter(isAbsolute)) {
    // The program may know the directory by another name, as `/var/run` for `/run`.
    if (bound === file || (await resolveSocketPath(bound).catch(() => '')) === file) return true;
  }
  // The table does not show the working directory that a relative path began at.
  return paths.every(isAbsolute) ? false : 'perhaps';
}

/** The addresses that have a listener, by its port. */
async function readPorts(table: string): Promise<ReadonlyMap<number, readonly string[]>> {
  const byPort = new Map<number, string[]>();
  for await (const row of readRows(table)) {
    const [, bound, hexPort = '', state] = TCP_ROW.exec(row) ?? [];
    if (bound === undefined) continue;
    // Listeners come first. A busy host has many thousands of connections after them.
    if (state !== LISTEN_STATE) break;
    const port = Number.parseInt(hexPort, 16);
    byPort.set(port, [...(byPort.get(port) ?? []), decodeAddress(bound)]);
  }
  return byPort;
}

/** The paths that have a listener, by their last part. */
async function readSocketPaths(): Promise<ReadonlyMap<string, readonly string[]>> {
  const byName = new Map<string, string[]>();
  for await (const row of readRows('unix')) {
    const [, bound] = UNIX_LISTENER.exec(row) ?? [];
    if (bound === undefined) continue;
    byName.set(basename(bound), [...(byName.get(basename(bound)) ?? []), bound]);
  }
  return byName;
}

async function* readRows(table: string): AsyncGenerator<string> {
  let rest = '';
  const options = { encoding: 'utf8', highWaterMark: READ_BYTES } as const;
  for await (const text of createReadStream(`/proc/net/${table}`, options)) {
    const rows = `${rest}${text}`.split('\n');
    rest = rows.pop() ?? '';
    yield* rows;
  }
}

/** The tables write an address as words of 32 bits, in the byte order of the host. */
function decodeAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  return canonicalAddress(bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:'));
}

function canonicalAddress(address: string): string {
  return unmapped(new SocketAddress({ address, family: familyOf(address) }).address);
}
