/**
 * The settings of the built-in CA provider (`connect.ca_config`, `/connect/ca/configuration`),
 * parsed as leniently as in Consul, with its error texts.
 */

import { textOf } from '../../base/errors/text.ts';
import { durationComplaint, goDurationText, parseGoDuration } from '../../base/go/duration.ts';
import { HOUR_MS, NS_PER_MS } from '../../base/time.ts';
import type { MsgpackAny } from '../../wire/msgpack/reader.ts';
import type { KeyKind } from '../../wire/tls/pki/keys.ts';
import type { OpaqueMap } from '../opaque.ts';

const YEAR_MS = 365 * 24 * HOUR_MS;
/** Intermediates are checked every hour and renewed at half their lifetime. */
const INTERMEDIATE_HOURS_MIN = 3;
/** Consul's default, which has no effect in Consul. It is ignored here too. */
const NO_ROTATION = '2160h';

/** The initial configuration of Consul 1.9. */
export const CONFIG_BY_DEFAULT: OpaqueMap = {
  IntermediateCertTTL: '8760h',
  LeafCertTTL: '72h',
  RotationPeriod: NO_ROTATION,
};

export interface ProviderConfig {
  /** PEM text of a key supplied by the operator; empty: one is generated. */
  readonly privateKey: string;
  /** PEM text of a root supplied by the operator; empty: one is generated. */
  readonly rootCert: string;
  /** Type of generated keys. */
  readonly keyKind: KeyKind;
  readonly leafLifetimeMs: number;
  readonly intermediateLifetimeMs: number;
  /** `null` = ten years. */
  readonly rootLifetimeMs: number | null;
  /** Age at which a generated root is replaced; `null` = shortly before it expires. */
  readonly rotationMs: number | null;
  /** Maximum number of certificate requests per second; 0 = no limit. */
  readonly requestsPerSecond: number;
  /** Maximum number of concurrent requests, if `requestsPerSecond` is 0; 0 = no limit. */
  readonly requestsAtOnce: number;
}

const KEYS = [
  'PrivateKey',
  'RootCert',
  'PrivateKeyType',
  'PrivateKeyBits',
  'LeafCertTTL',
  'IntermediateCertTTL',
  'RootCertTTL',
  'RotationPeriod',
  'CSRMaxPerSecond',
  'CSRMaxConcurrent',
  'SkipValidate',
  'DisableCrossSigning',
] as const;
type Key = (typeof KEYS)[number];

/** Used only in agent files. Consul stores it with the other settings, but never reads it there. */
const CLUSTER_ID = 'cluster_id';

const folded = (key: string): string => key.replaceAll('_', '').toLowerCase();
const BY_FOLDED: ReadonlyMap<string, string> = new Map([
  ...KEYS.map((key) => [folded(key), key] as const),
  [folded(CLUSTER_ID), CLUSTER_ID],
]);

/**
 * Converts the settings to their stored names: `leaf_cert_ttl` in agent files is `LeafCertTTL`.
 * Throws for an unknown name, since its value would have no effect.
 */
export function storedNames(config: OpaqueMap | null): OpaqueMap {
  for (const key of Object.keys(config ?? {})) {
    if (BY_FOLDED.has(folded(key))) continue;
    throw new Error(`the CA provider "consul" has no setting "${key}"`);
  }
  return knownIn(config);
}

/** The known settings; a configuration stored by another version may contain more. */
function knownIn(config: OpaqueMap | null): OpaqueMap {
  const known: [string, MsgpackAny][] = [];
  for (const [key, value] of Object.entries(config ?? {})) {
    const name = BY_FOLDED.get(folded(key));
    if (name === undefined) continue;
    // Consul's codec stores some strings as bytes.
    known.push([name, value instanceof Uint8Array ? Buffer.from(value).toString('utf8') : value]);
  }
  return Object.fromEntries(known);
}

/** The CA settings of an agent's file. An HCL block is a list of one element. */
export function configInFile(block: unknown): OpaqueMap {
  return storedNames(((Array.isArray(block) ? block[0] : block) ?? {}) as OpaqueMap);
}

/** The ID of a new cluster from an agent's file; '' if absent. Throws unless it is a UUID. */
export function clusterIdIn(config: OpaqueMap): string {
  const id = config[CLUSTER_ID];
  if (id === undefined) return '';
  if (typeof id !== 'string') throw new Error('cluster_id was supplied but was not a string');
  if (!/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(id)) {
    throw new Error('cluster_id was supplied but was not a valid UUID');
  }
  return id;
}

/** Why a provider is not supported; `undefined` if it is. */
export function providerComplaint(provider: string): string | undefined {
  if (provider === 'consul') return undefined;
  if (provider !== 'vault' && provider !== 'aws-pca') return `unknown CA provider "${provider}"`;
  return (
    `CA provider "${provider}" is not supported: only "consul" is, ` +
    'which takes a root and key of your own as RootCert and PrivateKey'
  );
}

/** Why the CA settings of an agent's file are invalid; `undefined` if they are valid. */
export function authorityComplaint(provider: string, block: unknown): string | undefined {
  const complaint = providerComplaint(provider);
  if (complaint !== undefined) return complaint;
  try {
    const config = configInFile(block);
    clusterIdIn(config);
    readProviderConfig(config);
    return undefined;
  } catch (error) {
    return textOf(error);
  }
}

/** Throws an Error, with Consul's text if there is one. */
export function readProviderConfig(config: OpaqueMap | null): ProviderConfig {
  const named = knownIn(config);
  const read: ProviderConfig = {
    privateKey: textIn(named, 'PrivateKey', ''),
    rootCert: textIn(named, 'RootCert', ''),
    keyKind: keyKindIn(named),
    leafLifetimeMs: durationIn(named, 'LeafCertTTL') ?? 72 * HOUR_MS,
    intermediateLifetimeMs: durationIn(named, 'IntermediateCertTTL') ?? YEAR_MS,
    rootLifetimeMs: durationIn(named, 'RootCertTTL'),
    rotationMs: named['RotationPeriod'] === NO_ROTATION ? null : rotationIn(named),
    requestsPerSecond: numberIn(named, 'CSRMaxPerSecond', 50),
    requestsAtOnce: numberIn(named, 'CSRMaxConcurrent', 0),
  };
  if (read.privateKey === '' && read.rootCert !== '') {
    throw new Error('must provide a private key when providing a root cert');
  }
  if (!truthIn(named, 'SkipValidate')) checkLifetimes(read);
  return read;
}

/** Whether the old root may sign the new one. `DisableCrossSigning` is an undocumented option. */
export function crossSigns(config: OpaqueMap | null): boolean {
  return !truthIn(knownIn(config), 'DisableCrossSigning');
}

function checkLifetimes(read: ProviderConfig): void {
  const { leafLifetimeMs: leaf, intermediateLifetimeMs: intermediate, rootLifetimeMs: root } = read;
  if (root !== null && root < intermediate) {
    throw new Error(
      'root cert TTL is set and is not greater than intermediate cert ttl. ' +
        `root cert ttl: ${shown(root)}, intermediate cert ttl: ${shown(intermediate)}`,
    );
  }
  if (leaf < HOUR_MS) {
    throw new Error(`leaf cert TTL must be greater or equal than ${shown(HOUR_MS)}`);
  }
  if (leaf > YEAR_MS) throw new Error(`leaf cert TTL must be less than ${shown(YEAR_MS)}`);
  if (intermediate < INTERMEDIATE_HOURS_MIN * HOUR_MS) {
    throw new Error(
      `Intermediate Cert TTL must be greater or equal than ${INTERMEDIATE_HOURS_MIN}h`,
    );
  }
  if (intermediate < 3 * leaf) {
    throw new Error(
      `Intermediate Cert TTL must be greater or equal than 3 * LeafCertTTL (>=${shown(3 * leaf)}).`,
    );
  }
}

function shown(ms: number): string {
  return goDurationText(ms * NS_PER_MS);
}

function keyKindIn(config: OpaqueMap): KeyKind {
  const type = textIn(config, 'PrivateKeyType', 'ec');
  const bits = numberIn(config, 'PrivateKeyBits', 256);
  if (type === 'ec') {
    if (bits === 224 || bits === 256 || bits === 384 || bits === 521) return { type, bits };
    throw new Error('EC key length must be one of (224, 256, 384, 521) bits');
  }
  if (type === 'rsa') {
    if (bits === 2048 || bits === 4096) return { type, bits };
    throw new Error('RSA key length must be 2048 or 4096 bits');
  }
  throw new Error("private key type must be either 'ec' or 'rsa'");
}

function rotationIn(config: OpaqueMap): number | null {
  const rotation = durationIn(config, 'RotationPeriod');
  if (rotation === null || rotation === 0) return null;
  if (rotation < HOUR_MS) {
    throw new Error(`rotation period must be greater or equal than ${shown(HOUR_MS)}`);
  }
  return rotation;
}

function textIn(config: OpaqueMap, key: Key, fallback: string): string {
  const value = config[key] ?? fallback;
  if (typeof value === 'string') return value;
  throw undecodable(`'${key}' expected type 'string', got ${shownValue(value)}`);
}

/** Milliseconds from a text such as `72h` or a number of nanoseconds; `null` if it is not set. */
function durationIn(config: OpaqueMap, key: Key): number | null {
  const value = config[key] ?? null;
  if (value === null) return null;
  if (typeof value === 'number' || typeof value === 'bigint') return Number(value) / NS_PER_MS;
  const nanoseconds = typeof value === 'string' ? parseGoDuration(value) : null;
  if (nanoseconds !== null) return nanoseconds / NS_PER_MS;
  throw undecodable(`error decoding '${key}': ${durationComplaint(String(value))}`);
}

function numberIn(config: OpaqueMap, key: Key, fallback: number): number {
  const value = config[key] ?? fallback;
  const number = typeof value === 'string' && value.trim() === '' ? Number.NaN : Number(value);
  if (Number.isFinite(number) && number >= 0) return number;
  throw undecodable(`cannot parse '${key}' as a number: ${shownValue(value)}`);
}

function truthIn(config: OpaqueMap, key: Key): boolean {
  const value = config[key] ?? false;
  return value === true || value === 'true' || value === 1 || value === '1';
}

function shownValue(value: MsgpackAny): string {
  return typeof value === 'string' ? JSON.stringify(value) : `a value of type ${typeof value}`;
}

function undecodable(complaint: string): Error {
  return new Error(`error decoding config: 1 error(s) decoding:\n\n* ${complaint}`);
}
