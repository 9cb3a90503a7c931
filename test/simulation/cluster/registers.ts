/** The registers that callers use: keys, and services of one node of the catalog. */

import { stackless } from '../../../src/base/errors/stackless.ts';
import { NodeSpecificRequest } from '../../../src/model/blocks.ts';
import {
  DeregisterRequest,
  NodeService,
  RegisterRequest,
} from '../../../src/model/catalog/catalog.ts';
import { DirEntry, KeyRequest, KVSRequest } from '../../../src/model/kv/kv.ts';
import {
  CATALOG_DEREGISTER,
  CATALOG_NODE_SERVICES,
  CATALOG_REGISTER,
} from '../../../src/rpc/methods/catalog.ts';
import { KVS_APPLY, KVS_GET } from '../../../src/rpc/methods/kvs.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { RegisterAnswer, RegisterCall } from '../linearizability/register.ts';
import type { Callee } from './access.ts';
import { DATACENTER } from './datacenter.ts';

/** What a caller has read from a place, and at which index: enough for a compare-and-swap. */
export interface Seen {
  readonly value: string | null;
  readonly index: number;
}

export type ReadMode = Extract<RegisterCall, { kind: 'read' }>['mode'];

export interface Place {
  readonly name: string;
  /** Whether it supports compare-and-swap. */
  readonly swaps: boolean;
  read(server: Callee, mode: ReadMode): Promise<Seen>;
  write(server: Callee, value: string | null): Promise<void>;
  swap(server: Callee, seen: Seen, value: string): Promise<boolean>;
}

/** Calls a place, and returns the answer in the terms of the model. */
export async function answerOf(
  place: Place,
  server: Callee,
  call: RegisterCall,
  seen: Seen,
): Promise<{ readonly answer: RegisterAnswer; readonly seen?: Seen }> {
  switch (call.kind) {
    case 'read': {
      const read = await place.read(server, call.mode);
      return { answer: { kind: 'value', value: read.value }, seen: read };
    }
    case 'write':
      await place.write(server, call.value);
      return { answer: { kind: 'written' } };
    case 'swap':
      return {
        answer: { kind: 'swapped', done: await place.swap(server, seen, call.value) },
      };
    default:
      return call satisfies never;
  }
}

/** A default read goes to the server that considers itself the leader: others would forward it. */
export async function optionsOf(
  server: Callee,
  mode: ReadMode,
): Promise<{ RequireConsistent: boolean }> {
  if (mode === 'default' && !(await server.answersAsLeader())) {
    throw stackless(() => new Error('node is not the leader'));
  }
  return { RequireConsistent: mode === 'consistent' };
}

export function keyPlace(key: string): Place {
  const entry = (value: string | null, index = 0) =>
    DirEntry.of({ Key: key, Value: bytesOf(value), ModifyIndex: index });
  const order = (Op: string, value: string | null, index?: number) =>
    KVSRequest.of({ Datacenter: DATACENTER, Op, DirEnt: entry(value, index) });
  return {
    name: `key ${key}`,
    swaps: true,
    read: async (server, mode) => {
      const request = { Datacenter: DATACENTER, Key: key, ...(await optionsOf(server, mode)) };
      const { Entries } = await server.call(KVS_GET, KeyRequest.of(request));
      const found = Entries?.[0];
      if (found === undefined) return { value: null, index: 0 };
      return { value: valueIn(Buffer.from(found.Value ?? [])), index: found.ModifyIndex };
    },
    write: async (server, value) => {
      const op = value === null ? 'delete' : 'set';
      await server.call(KVS_APPLY, order(op, value));
    },
    swap: (server, seen, value) => server.call(KVS_APPLY, order('cas', value, seen.index)),
  };
}

/** One value in this many is large, so that a disk needs several writes for it. */
const LARGE_EVERY = 8;
const LARGE_BYTES = [1_024, 8_192] as const;
/** Filling of large values. Zeros look like space that was never written. */
const FILLINGS = [0, 0x78, 0xff] as const;
const END_OF_VALUE = 0x0a;

/** The bytes of a value: its name, and a filling whose length depends on the name. */
function bytesOf(value: string | null): Buffer {
  if (value === null) return Buffer.alloc(0);
  const name = Buffer.from(value);
  const random = createSeededRandom(value);
  if (random.uint32() % LARGE_EVERY > 0) return name;
  const filling = FILLINGS[random.uint32() % FILLINGS.length] as number;
  const length = Math.floor(random.between(...LARGE_BYTES));
  return Buffer.concat([name, Buffer.of(END_OF_VALUE), Buffer.alloc(length, filling)]);
}

/** The value of these bytes; all of them as text when they are not as they were written. */
function valueIn(bytes: Buffer): string {
  const end = bytes.indexOf(END_OF_VALUE);
  const value = bytes.toString('latin1', 0, end === -1 ? bytes.length : end);
  return bytes.equals(bytesOf(value)) ? value : bytes.toString('latin1');
}

const NODE = 'n1';

/** The value is the service's tag. */
export function servicePlace(id: string): Place {
  const own = { Datacenter: DATACENTER, Node: NODE };
  return {
    name: `service ${id}`,
    swaps: false,
    read: async (server, mode) => {
      const request = NodeSpecificRequest.of({ ...own, ...(await optionsOf(server, mode)) });
      const { NodeServices } = await server.call(CATALOG_NODE_SERVICES, request);
      return { value: NodeServices?.Services?.[id]?.Tags?.[0] ?? null, index: 0 };
    },
    write: async (server, value) => {
      if (value === null) {
        const request = DeregisterRequest.of({ ...own, ServiceID: id });
        await server.call(CATALOG_DEREGISTER, request);
        return;
      }
      const Service = NodeService.of({ ID: id, Service: id, Tags: [value] });
      const request = RegisterRequest.of({ ...own, Address: '10.9.0.1', Service });
      await server.call(CATALOG_REGISTER, request);
    },
    swap: () => Promise.reject(new Error('services cannot be swapped')),
  };
}
