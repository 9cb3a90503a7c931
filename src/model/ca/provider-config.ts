/**
 * The settings of the CA (`connect.ca_config`, `/connect/ca/configuration`), with Consul's error
 * texts. Those that only Vault has are in `vault-config.ts`.
 */

import { textOf } from '../../base/errors/text.ts';
import { goDurationText } from '../../base/go/duration.ts';
import { HOUR_MS, NS_PER_MS } from '../../base/time.ts';
import type { KeyKind } from '../../wire/tls/pki/keys.ts';
import type { OpaqueMap } from '../opaque.ts';
import {
  CLUSTER_ID,
  durationIn,
  knownIn,
  numberIn,
  storedNames,
  textIn,
  truthIn,
} from './settings.ts';
import { readVaultConfig } from './vault-config.ts';

const YEAR_MS = 365 * 24 * HOUR_MS;
/** Intermediates are checked every hour and renewed at half their lifetime. */
const INTERMEDIATE_HOURS_MIN = 3;
/** Consul's default, which has no effect in Consul. It is ignored here too. */
const NO_ROTATION = '2160h';

/** The initial configuration of Consul. Versions after 1.9 ignore `RotationPeriod`. */
const CONFIG_BY_DEFAULT: OpaqueMap = {
  IntermediateCertTTL: '8760h',
  LeafCertTTL: '72h',
  RotationPeriod: NO_ROTATION,
};

/** The lifetime of a root that Consul shows by default. */
const ROOT_HOURS = 87_600;

/** The settings of a new cluster: those of its files, and the defaults. */
export function withDefaults(config: OpaqueMap): OpaqueMap {
  const all = { ...CONFIG_BY_DEFAULT, ...config };
  // An intermediate that outlives the default root was accepted before that default was stored.
  const fits = (durationIn(all, 'IntermediateCertTTL') ?? 0) <= ROOT_HOURS * HOUR_MS;
  return fits ? { RootCertTTL: `${ROOT_HOURS}h`, ...all } : all;
}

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

/** The CA settings of an agent's file. An HCL block is a list of one element. */
export function configInFile(block: unknown, provider = 'consul'): OpaqueMap {
  return storedNames(((Array.isArray(block) ? block[0] : block) ?? {}) as OpaqueMap, provider);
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
export function providerViolation(provider: string): string | undefined {
  if (provider === 'consul' || provider === 'vault') return undefined;
  if (provider !== 'aws-pca') return `unknown CA provider "${provider}"`;
  return (
    `CA provider "${provider}" is not supported: use "vault", or "consul", ` +
    'which takes a root and key of your own as RootCert and PrivateKey'
  );
}

export function isVault(config: { readonly Provider: string } | null): boolean {
  return config?.Provider === 'vault';
}

/** Throws an Error if the provider cannot work with these settings. */
export function checkSettings(provider: string, config: OpaqueMap | null): void {
  const { rotationMs } = readProviderConfig(config);
  if (provider !== 'vault') return;
  readVaultConfig(config);
  if (rotationMs !== null) {
    throw new Error(
      'RotationPeriod has no effect with Vault: another RootPKIPath replaces the root',
    );
  }
}

/** Why the CA settings of an agent's file are invalid; `undefined` if they are valid. */
export function authorityViolation(provider: string, block: unknown): string | undefined {
  const violation = providerViolation(provider);
  if (violation !== undefined) return violation;
  try {
    const config = configInFile(block, provider);
    clusterIdIn(config);
    checkSettings(provider, config);
    return undefined;
  } catch (error) {
    return textOf(error);
  }
}

/** Throws an Error, with Consul's text if there is one. */
export function readProviderConfig(config: OpaqueMap | null): ProviderConfig {
  if (config === null) return parseProviderConfig(null);
  const read = READ.get(config) ?? parseProviderConfig(config);
  READ.set(config, read);
  return read;
}

/** Each certificate needs the stored settings, which are immutable. */
const READ = new WeakMap<OpaqueMap, ProviderConfig>();

function parseProviderConfig(config: OpaqueMap | null): ProviderConfig {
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
