/** A lone server of Consul whose store is compared with ours. */

import { join } from 'node:path';
import { MsgpackReader } from '../../../src/wire/msgpack/reader.ts';
import { unpacked } from '../../support/store/archives.ts';
import type { Reference } from '../peers/reference.ts';
import { killProgram, temporaryFolder, until } from '../program.ts';
import { LONE_SERVER, realAgent } from '../real-agent.ts';

export const HTTP = 'http://127.0.0.1:18510';
const WAIT_MS = 90_000;

/** Returns a function that ends the server. */
export async function startRealServer(consul: string, more: object): Promise<() => Promise<void>> {
  const folder = temporaryFolder();
  const ports = { dns: -1, grpc: -1, https: -1, serf_wan: -1, server: 18_310, serf_lan: 18_311 };
  const settings = {
    ...LONE_SERVER,
    disable_coordinates: true,
    ports: { ...ports, http: 18_510 },
    ...more,
  };
  const dataDir = join(folder.path, 'data');
  const server = realAgent({ consul, node: 'real', address: '127.0.0.1', dataDir, settings });
  const stop = async (): Promise<void> => {
    await killProgram(server);
    folder.remove();
  };
  await until('the real server is ready', WAIT_MS, () => isReady().catch(() => false)).catch(
    async (error) => {
      await stop();
      throw error;
    },
  );
  // A margin for further first writes of the leader: Consul does not report the last of them.
  await new Promise((resolve) => setTimeout(resolve, 3000));
  return stop;
}

/** The registration of the server itself is the last write that it makes on its own. */
async function isReady(): Promise<boolean> {
  const own = await fetch(`${HTTP}/v1/health/service/consul?passing`);
  const kept = await fetch(`${HTTP}/v1/internal/federation-states`);
  const states = (await kept.json()) as readonly unknown[];
  return (await own.text()).includes('consul-network-segment') && states.length > 0;
}

export async function savedState(): Promise<Uint8Array> {
  const response = await fetch(`${HTTP}/v1/snapshot`);
  return (await unpacked(new Uint8Array(await response.arrayBuffer()))).state;
}

/** Requests to the running server or to its recording; `run` tells the tests of a file apart. */
export function realStore(reference: Reference, run: string) {
  const send = (method: string, path: string, body: unknown = null) =>
    // Without empty fields, so that a new field of a record does not outdate the recording.
    reference.answer([run, method, path, withValues(body)], async () => {
      const text = body === null || typeof body === 'string' ? body : JSON.stringify(body);
      const response = await fetch(`${HTTP}${path}`, { method, body: text });
      return { status: response.status, text: await response.text() };
    });
  return {
    get: (path: string) => send('GET', path),
    delete: (path: string) => send('DELETE', path),
    put: (path: string, body: unknown = '') => send('PUT', path, body),
    lastLogIndex: () => reference.answer([run, 'index'], lastLogIndex),
    async savedState(): Promise<Uint8Array> {
      const encoded = async () => Buffer.from(await savedState()).toString('latin1');
      return Buffer.from(await reference.answer([run, 'state'], encoded), 'latin1');
    },
  };
}
export type RealStore = ReturnType<typeof realStore>;

async function lastLogIndex(): Promise<number> {
  const response = await fetch(`${HTTP}/v1/agent/self`);
  const self = (await response.json()) as {
    readonly Stats: { readonly raft: { readonly last_log_index: string } };
  };
  return Number(self.Stats.raft.last_log_index);
}

export interface StateRecord {
  readonly type: number;
  readonly body: unknown;
}

export function recordsOf(state: Uint8Array): readonly StateRecord[] {
  const reader = new MsgpackReader(state);
  reader.skip();
  const records: StateRecord[] = [];
  while (!reader.atEnd) {
    const type = reader.bytes[reader.offset] ?? 0;
    reader.offset += 1;
    records.push({ type, body: reader.any() });
  }
  return records;
}

/** The value without its empty fields: Go writes them, we leave out those of later versions. */
export function withValues(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withValues);
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  const fields = Object.entries(value).map(([name, one]) => [name, withValues(one)] as const);
  return Object.fromEntries(
    fields.filter(([, one]) =>
      typeof one === 'object' && one ? Object.keys(one).length > 0 : one,
    ),
  );
}
