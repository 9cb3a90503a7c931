/** The names of the CA providers' settings, and their values, read as leniently as in Consul. */

import { durationViolation, parseGoDuration } from '../../base/go/duration.ts';
import { NS_PER_MS } from '../../base/time.ts';
import type { MsgpackAny } from '../../wire/msgpack/reader.ts';
import { isMap } from '../later-fields.ts';
import type { OpaqueMap } from '../opaque.ts';

/** Used only in agent files. Consul stores it with the other settings, but never reads it there. */
export const CLUSTER_ID = 'cluster_id';

const COMMON_KEYS = [
  'PrivateKeyType',
  'PrivateKeyBits',
  'LeafCertTTL',
  'IntermediateCertTTL',
  'RootCertTTL',
  'RotationPeriod',
  'CSRMaxPerSecond',
  'CSRMaxConcurrent',
  'SkipValidate',
  CLUSTER_ID,
] as const;
const BUILT_IN_KEYS = ['PrivateKey', 'RootCert', 'DisableCrossSigning'] as const;
const VAULT_KEYS = [
  'Address',
  'Token',
  'AuthMethod',
  'Namespace',
  'RootPKIPath',
  'RootPKINamespace',
  'IntermediatePKIPath',
  'IntermediatePKINamespace',
  'CAFile',
  'CAPath',
  'CertFile',
  'KeyFile',
  'TLSServerName',
  'TLSSkipVerify',
] as const;
const KEYS = [...COMMON_KEYS, ...BUILT_IN_KEYS, ...VAULT_KEYS];
type Key = (typeof KEYS)[number];

export const folded = (key: string): string => key.replaceAll('_', '').toLowerCase();
const BY_FOLDED: ReadonlyMap<string, Key> = new Map(KEYS.map((key) => [folded(key), key]));

/**
 * Converts the settings to their stored names: `leaf_cert_ttl` in agent files is `LeafCertTTL`.
 * Throws for a name that the provider does not have, since its value would have no effect.
 */
export function storedNames(config: OpaqueMap | null, provider = 'consul'): OpaqueMap {
  const own = [...COMMON_KEYS, ...(provider === 'vault' ? VAULT_KEYS : BUILT_IN_KEYS)];
  for (const key of Object.keys(config ?? {})) {
    if (own.some((name) => folded(name) === folded(key))) continue;
    throw new Error(`the CA provider "${provider}" has no setting "${key}"`);
  }
  return knownIn(config);
}

/** The known settings; a configuration stored by another version may contain more. */
export function knownIn(config: OpaqueMap | null): OpaqueMap {
  const known: [string, MsgpackAny][] = [];
  for (const [key, value] of Object.entries(config ?? {})) {
    const name = BY_FOLDED.get(folded(key));
    if (name !== undefined) known.push([name, plain(value)]);
  }
  return Object.fromEntries(known);
}

/** Consul's codec stores some strings as bytes, and a block of HCL is a list of one element. */
function plain(value: MsgpackAny): MsgpackAny {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('utf8');
  if (Array.isArray(value)) {
    const [first = null] = value;
    return value.length === 1 && isMap(first) ? plain(first) : value.map(plain);
  }
  if (!isMap(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, plain(one)]));
}

export function textIn(config: OpaqueMap, key: Key, fallback: string): string {
  const value = config[key] ?? fallback;
  if (typeof value === 'string') return value;
  throw undecodable(`'${key}' expected type 'string', got ${shownValue(value)}`);
}

/** Milliseconds from a text such as `72h` or a number of nanoseconds; `null` if it is not set. */
export function durationIn(config: OpaqueMap, key: Key): number | null {
  const value = config[key] ?? null;
  if (value === null) return null;
  if (typeof value === 'number' || typeof value === 'bigint') return Number(value) / NS_PER_MS;
  const nanoseconds = typeof value === 'string' ? parseGoDuration(value) : null;
  if (nanoseconds !== null) return nanoseconds / NS_PER_MS;
  throw undecodable(`error decoding '${key}': ${durationViolation(String(value))}`);
}

export function numberIn(config: OpaqueMap, key: Key, fallback: number): number {
  const value = config[key] ?? fallback;
  const number = typeof value === 'string' && value.trim() === '' ? Number.NaN : Number(value);
  if (Number.isFinite(number) && number >= 0) return number;
  throw undecodable(`cannot parse '${key}' as a number: ${shownValue(value)}`);
}

export function truthIn(config: OpaqueMap, key: Key): boolean {
  const value = config[key] ?? false;
  return value === true || value === 'true' || value === 1 || value === '1';
}

function shownValue(value: MsgpackAny): string {
  return typeof value === 'string' ? JSON.stringify(value) : `a value of type ${typeof value}`;
}

function undecodable(violation: string): Error {
  return new Error(`error decoding config: 1 error(s) decoding:\n\n* ${violation}`);
}
