/**
 * `X-Consul-ContentHash` of a service: the same hash as in Consul's agents, so that a blocking
 * query does not return without a change when a client moves to another agent. It is 64-bit FNV-1.
 * The order of fields and map keys does not matter, that of list elements does.
 */

import {
  AgentService,
  agentService,
  DEFAULT_WEIGHTS,
  type NodeService,
} from '../../../model/catalog/catalog.ts';
import { recordOf } from '../../../model/record.ts';
import type { Codec } from '../../../wire/msgpack/codec.ts';

/** The halves of FNV's offset basis. Its prime is 2^40 + `PRIME_LOW`. */
const [OFFSET_HIGH, OFFSET_LOW] = [0xcbf2_9ce4, 0x8422_2325];
const PRIME_LOW = 0x1b3;

/** The bytes of the one number, or the two hashes, that are being hashed. */
const [NUMBER, PAIR] = [Buffer.alloc(8), Buffer.alloc(16)];

export function serviceHash(service: NodeService): string {
  const { Weights, ...shown } = agentService(service, '');
  const { Passing, Warning } = Weights ?? DEFAULT_WEIGHTS;
  const valid = { Passing: Math.max(Passing, 1), Warning };
  return ofRecord(AgentService, { ...shown, Weights: valid }).toString(16);
}

function ofRecord(codec: Codec<unknown>, value: Readonly<Record<string, unknown>>): bigint {
  const { name, fields } = recordOf(codec);
  const { type = name, ignored, always = {} } = LIBRARY[name] ?? {};
  const hashes: Record<string, bigint> = { ...always };
  for (const { name, codec, notes } of fields) {
    // Fields of later versions are hashed only when they are set: older agents do not have them.
    const isAbsent = notes.since !== undefined && codec.isEmpty(value[name]);
    if (notes.internal !== true && name !== ignored && !isAbsent) {
      hashes[name] = ofField(codec, value[name]);
    }
  }
  return ofStruct(type, hashes);
}

function ofField(codec: Codec<unknown>, value: unknown): bigint {
  const { shape } = codec;
  switch (shape?.kind) {
    case 'record':
      return ofRecord(codec, value as Readonly<Record<string, unknown>>);
    case 'pointer':
      return value === null ? NIL : ofField(shape.of, value);
    case 'list':
      return ofList(((value ?? []) as readonly unknown[]).map((one) => ofField(shape.of, one)));
    case 'map':
      return ofMap(value as Readonly<Record<string, unknown>> | null, (one) =>
        ofField(shape.of, one),
      );
    case 'text':
      return ofText(value as string);
    case 'bool':
      return ofBool(value as boolean);
    case 'any':
      return ofAny(value);
    default:
      return ofInt(value as number);
  }
}

/**
 * Computes the hash in two halves, because a `bigint` for each byte would take a second for a large
 * service.
 */
function ofBytes(bytes: Uint8Array): bigint {
  let [high, low] = [OFFSET_HIGH, OFFSET_LOW];
  for (let at = 0; at < bytes.length; at += 1) {
    const product = low * PRIME_LOW;
    high = (high * PRIME_LOW + Math.floor(product / 2 ** 32) + (low << 8)) >>> 0;
    low = (product ^ (bytes[at] as number)) >>> 0;
  }
  return (BigInt(high) << 32n) | BigInt(low);
}

function ofText(text: string): bigint {
  return ofBytes(Buffer.from(text));
}

function ofInt(value: number | bigint): bigint {
  NUMBER.writeBigInt64LE(BigInt(value));
  return ofBytes(NUMBER);
}

function ofBool(value: boolean): bigint {
  return ofBytes(Buffer.from([value ? 1 : 0]));
}

/** A missing value is hashed as the number 0. */
const NIL = ofInt(0);

function ofPair(first: bigint, second: bigint): bigint {
  PAIR.writeBigUInt64LE(first);
  PAIR.writeBigUInt64LE(second, 8);
  return ofBytes(PAIR);
}

function ofList(hashes: readonly bigint[]): bigint {
  return hashes.reduce(ofPair, 0n);
}

function ofMap<T>(map: Readonly<Record<string, T>> | null, hash: (value: T) => bigint): bigint {
  return Object.entries(map ?? {}).reduce(
    (sum, [key, value]) => sum ^ ofPair(ofText(key), hash(value)),
    0n,
  );
}

function ofStruct(name: string, fields: Readonly<Record<string, bigint>>): bigint {
  return ofText(name) ^ ofMap(fields, (hash) => hash);
}

/** Values of unknown shape; numbers are those of JSON. */
function ofAny(value: unknown): bigint {
  if (typeof value === 'string') return ofText(value);
  if (typeof value === 'boolean') return ofBool(value);
  if (typeof value === 'number') {
    NUMBER.writeDoubleLE(value);
    return ofBytes(NUMBER);
  }
  if (typeof value === 'bigint') return ofInt(value);
  if (Array.isArray(value)) return ofList(value.map(ofAny));
  return typeof value === 'object' && value !== null
    ? ofMap(value as Readonly<Record<string, unknown>>, ofAny)
    : NIL;
}

interface LibraryStruct {
  readonly type?: string;
  /** A field that is not hashed. */
  readonly ignored?: string;
  /** Hashes of the fields that only the struct has. They are always empty. */
  readonly always?: Readonly<Record<string, bigint>>;
}

/** Consul hashes the structs of its client library. These differ from the records here. */
const LIBRARY: Readonly<Record<string, LibraryStruct>> = {
  AgentService: {
    ignored: 'Datacenter',
    always: { CreateIndex: ofInt(0), ModifyIndex: ofInt(0) },
  },
  Weights: { type: 'AgentWeights' },
  ConnectProxyConfig: { type: 'AgentServiceConnectProxyConfig' },
  ServiceConnect: { type: 'AgentServiceConnect', always: { SidecarService: NIL } },
};
