/**
 * The mesh's certificate authority in the store: configuration, keys and roots, written by the
 * leader with the commands of Consul's built-in provider. The primary datacenter creates and
 * rotates it (`primary.ts`); secondaries derive theirs from it (`secondary.ts`).
 */

import { createHash, X509Certificate } from 'node:crypto';
import { sameValue } from '../../base/same-value.ts';
import {
  CAConfiguration,
  CAConsulProviderState,
  CARequest,
  type CARoot,
} from '../../model/ca/connect-ca.ts';
import {
  checkSettings,
  isVault,
  providerViolation,
  readProviderConfig,
  withDefaults,
} from '../../model/ca/provider-config.ts';
import type { OpaqueMap } from '../../model/opaque.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { caConfiguration, caProviderStates, caRoots } from '../../state/store/read/small-tables.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { hexPairs } from '../../wire/tls/pki/der.ts';
import { periodOf } from '../../wire/tls/pki/x509.ts';
import type { Clock, Random } from '../../world/world.ts';
import { isKeyOf, type MadeRoot } from './certificates.ts';
import type { CaWorld } from './vault/host.ts';

export interface AuthorityDeps {
  readonly store: StoreSource;
  readonly raftApply: <Request>(
    type: typeof COMMAND_TYPES.ConnectCA,
    codec: Codec<Request>,
    request: Request,
  ) => Promise<unknown>;
  readonly clock: Clock;
  readonly random: Random;
  /** The way to Vault, and to the files with its certificates. */
  readonly world: CaWorld;
}

/** ID of the provider state that has the root of a future primary, and its key. */
export const COMING = 'coming-root';
/** ID of the provider state in which a secondary notes the intermediate that its Vault signs with. */
const VAULT_STATE = 'vault-intermediate';

/** The CA settings of the agent's configuration, used at the first start of a cluster. */
export interface AuthoritySettings {
  readonly provider: string;
  readonly config: OpaqueMap;
}

/**
 * Returns the stored configuration; writes it first if it is missing or has no cluster ID. Settings
 * for Vault that have never worked are replaced by those of the files, where they are corrected.
 */
export async function establishConfig(
  deps: AuthorityDeps,
  settings: AuthoritySettings,
  newClusterId: () => string,
): Promise<CAConfiguration> {
  const stored = caConfiguration(deps.store.view()).result;
  const inFiles = {
    Provider: settings.provider,
    Config: withDefaults(settings.config),
  };
  const isUntried = isVault(stored) && caRoots(deps.store.view()).result.length === 0;
  const kept = isUntried && !sameValue(stored?.Config, inFiles.Config) ? null : stored;
  const violation = providerViolation((kept ?? inFiles).Provider);
  if (violation !== undefined) throw new Error(violation);
  const clusterId = stored?.ClusterID || newClusterId();
  if (kept !== null && kept.ClusterID === clusterId) return kept;
  const made = CAConfiguration.of({
    ...(kept ?? inFiles),
    ClusterID: clusterId,
    ModifyIndex: 0,
  });
  checkSettings(made.Provider, made.Config);
  await write(deps, { Op: 'set-config', Config: made });
  return caConfiguration(deps.store.view()).result ?? made;
}

/** Returns the provider's stored state; writes an empty one first if there is none. */
export async function establishState(
  deps: AuthorityDeps,
  config: CAConfiguration,
  primary: boolean,
): Promise<CAConsulProviderState> {
  const stored = stateInUse(deps.store, config, primary);
  if (stored !== undefined) return stored;
  const ID = isVault(config) ? VAULT_STATE : providerIds(config.Config, primary)[0];
  const made = CAConsulProviderState.of({ ID });
  await write(deps, { Op: 'set-provider-state', ProviderState: made });
  return made;
}

/** Deletes the provider states, with their keys, except for that with this ID. */
export async function keepOnlyState(deps: AuthorityDeps, id: string | null): Promise<void> {
  for (const state of caProviderStates(deps.store.view()).result) {
    if (state.ID === id) continue;
    await write(deps, { Op: 'delete-provider-state', ProviderState: state });
  }
}

/** Writes one command. Rejects if the data to replace has changed in the meantime. */
export async function write(deps: AuthorityDeps, request: Partial<CARequest>): Promise<unknown> {
  const answer = await deps.raftApply(COMMAND_TYPES.ConnectCA, CARequest, CARequest.of(request));
  if (answer === false) throw new StateChangedError(request.Op ?? '');
  return answer;
}

/** Replaces the stored configuration; `wanted` may contain the index that it is based on. */
export async function replaceConfig(
  deps: AuthorityDeps,
  stored: CAConfiguration,
  wanted: CAConfiguration,
): Promise<void> {
  refuseOutdated(caConfiguration(deps.store.view()).result ?? stored, wanted);
  // Only the leader checks the index, since a server of another program may have stored another one.
  await write(deps, { Op: 'set-config', Config: { ...wanted, ModifyIndex: 0 } });
}

export function refuseOutdated(stored: CAConfiguration, { ModifyIndex }: CAConfiguration): void {
  if (ModifyIndex !== 0 && ModifyIndex !== stored.ModifyIndex) {
    throw new Error(
      `the CA configuration of index ${ModifyIndex} is out of date, ` +
        `that of index ${stored.ModifyIndex} is in effect`,
    );
  }
}

/** The state machine rejected a write because the data to replace is missing or has changed. */
export class StateChangedError extends Error {
  override readonly name = 'StateChangedError';

  constructor(op: string) {
    super(`CA state changed while "${op}" was on its way`);
  }
}

export async function nextSerial(deps: AuthorityDeps): Promise<number> {
  return Number(await write(deps, { Op: 'increment-provider-serial' }));
}

/**
 * The key that signs leaf certificates: in the primary that of the root, in secondaries that of the
 * intermediate. A secondary that was made primary has only its intermediate.
 */
export interface SigningMaterial {
  readonly config: CAConfiguration;
  readonly signer: MadeRoot;
  /** PEM texts of the certificates between a leaf and its root. */
  readonly chain: readonly string[];
}

/** The text begins with Consul's, by which other servers know it. */
export function notReady(missing: 'provider' | 'root'): Error {
  return new Error(
    `internal error: CA ${missing} is nil: the leader has not set up the certificate authority of ` +
      'the mesh yet. Try again in a few seconds; if this lasts, the log of the leader has the cause',
  );
}

/** Throws if there is no authority or no intermediate yet. */
export function signingMaterial(
  { store, clock }: AuthorityDeps,
  primary: boolean,
): SigningMaterial {
  const view = store.view();
  const config = caConfiguration(view).result;
  const state = config === null ? undefined : stateInUse(store, config, primary);
  const root = activeRoot(caRoots(view).result);
  if (primary && root !== undefined && state === undefined) throw new Error(NO_ROOT_KEY);
  if (config === null || state === undefined) throw notReady('provider');
  if (root === undefined) throw notReady('root');
  const byRoot = primary && hasRootKey(state);
  const certPem = byRoot ? state.RootCert : state.IntermediateCert;
  if (primary && !byRoot && (certPem === '' || periodOf(certPem).untilMs <= clock.now())) {
    throw new Error(NO_ROOT_KEY);
  }
  if (certPem === '') throw new Error('the certificate authority has no signing certificate yet');
  const between = [...(root.IntermediateCerts ?? []), ...(byRoot ? [] : [certPem])].filter(
    (pem) => periodOf(pem).untilMs > clock.now(),
  );
  const chain = [...new Set(between.map((pem) => `${pem.trim()}\n`))];
  return { config, signer: { certPem, keyPem: state.PrivateKey }, chain };
}

export function activeRoot(roots: readonly CARoot[]): CARoot | undefined {
  return roots.find((root) => root.Active);
}

/**
 * The provider state whose key signs at present. In the primary, it is that of the active root. A
 * rotation thus takes effect with the single write that activates the new root, and a leader that
 * stops midway leaves a consistent state.
 */
export function stateInUse(
  store: StoreSource,
  config: CAConfiguration,
  primary: boolean,
): CAConsulProviderState | undefined {
  const all = caProviderStates(store.view()).result;
  if (isVault(config)) return all.find(({ ID }) => ID === VAULT_STATE);
  const states = all.filter(({ ID }) => ID !== VAULT_STATE);
  const named = (): CAConsulProviderState | undefined => {
    const ids = providerIds(config.Config, primary);
    return states.find(({ ID }) => ids.includes(ID));
  };
  const active = activeRoot(caRoots(store.view()).result);
  const below = states.filter(({ RootCert }) => active && samePem(RootCert, active.RootCert));
  if (!primary) return named() ?? below[0];
  return below.find(hasRootKey) ?? below[0] ?? (active === undefined ? named() : undefined);
}

export const NO_ROOT_KEY =
  'the key of the active CA root is not in this datacenter, which was a secondary. Run ' +
  '"mobius connect ca set-config" with that root and its key as RootCert and PrivateKey, or with ' +
  '-force-without-cross-signing for a new root';

/** By provider state, which is immutable: the comparison takes longer than a signature. */
const ROOT_KEYS = new WeakMap<CAConsulProviderState, boolean>();

/** A secondary's state has the root's certificate too, but the key of its intermediate. */
export function hasRootKey(state: CAConsulProviderState): boolean {
  const { RootCert: certPem, PrivateKey: keyPem } = state;
  const has =
    ROOT_KEYS.get(state) ?? (certPem !== '' && keyPem !== '' && isKeyOf({ certPem, keyPem }));
  ROOT_KEYS.set(state, has);
  return has;
}

/** For a primary: whether there is an active root, and its key is missing. */
export function lacksRootKey(store: StoreSource): boolean {
  if (isVault(caConfiguration(store.view()).result)) return false;
  const active = activeRoot(caRoots(store.view()).result);
  const states = caProviderStates(store.view()).result;
  return (
    active !== undefined &&
    !states.some((state) => samePem(state.RootCert, active.RootCert) && hasRootKey(state))
  );
}

/** Whether this datacenter has ever had an authority as a primary; its state keeps that ID. */
export function hasOwnRoot(store: StoreSource): boolean {
  const config = caConfiguration(store.view()).result;
  if (isVault(config)) {
    // Vault leaves no state, but the name of an intermediate says which role it was made for.
    const signer = activeRoot(caRoots(store.view()).result)?.IntermediateCerts?.at(-1);
    return signer !== undefined && new X509Certificate(signer).subject.startsWith('CN=pri-');
  }
  const ids = config === null ? [] : providerIds(config.Config, true);
  return caProviderStates(store.view()).result.some(({ ID }) => ids.some((id) => id === ID));
}

export function samePem(a: string, b: string): boolean {
  return a.trim() === b.trim();
}

/** The IDs of a configuration's keys in Consul: that of 1.9, then that of later versions. */
export function providerIds(config: OpaqueMap | null, primary: boolean): readonly [string, string] {
  const { privateKey, rootCert, keyKind } = readProviderConfig(config);
  const hashed = (text: string): string => hexPairs(createHash('sha256').update(text).digest());
  return [
    hashed(`${privateKey},${rootCert},${primary}`),
    hashed(`${privateKey},${rootCert},${keyKind.type},${keyKind.bits},${primary}`),
  ];
}

/** Whether the root is the active one, or this datacenter still signs below it. */
export function isRootInUse(store: StoreSource, root: CARoot, primary: boolean): boolean {
  const config = caConfiguration(store.view()).result;
  const state = config && stateInUse(store, config, primary);
  return root.Active || samePem(state?.RootCert ?? '', root.RootCert);
}
