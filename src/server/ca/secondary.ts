/**
 * The certificate authority of a secondary datacenter: the primary's roots and its own
 * intermediate.
 */

import { textOf } from '../../base/errors/text.ts';
import { sameValue } from '../../base/same-value.ts';
import type {
  CAConfiguration,
  CAConsulProviderState,
  CARoot,
  IndexedCARoots,
} from '../../model/ca/connect-ca.ts';
import { isVault, readProviderConfig } from '../../model/ca/provider-config.ts';
import { caConfiguration, caRoots } from '../../state/store/read/small-tables.ts';
import { isZeroTime } from '../../wire/msgpack/time.ts';
import { createKeyOf } from '../../wire/tls/pki/keys.ts';
import { isNotYetValid, periodOf } from '../../wire/tls/pki/x509.ts';
import {
  type AuthorityDeps,
  type AuthoritySettings,
  establishConfig,
  establishState,
  keepOnlyState,
  providerIds,
  replaceConfig,
  samePem,
  stateInUse,
  write,
} from './authority.ts';
import {
  checkIntermediate,
  createIntermediateRequest,
  isFreshIntermediate,
  isPastHalf,
  signingKeyId,
} from './certificates.ts';
import { removable, rotatedOut } from './roots.ts';
import { VaultPki } from './vault/pki.ts';

export interface SecondaryDeps extends AuthorityDeps {
  /** Sends a request to the primary for signing; resolves to the certificate as PEM text. */
  readonly sign: (requestPem: string) => Promise<string>;
}

/**
 * Stores the primary's roots in this datacenter, with an intermediate of its own below the active
 * root. A new intermediate is requested if there is none, if the active root has changed, or after
 * half of its lifetime. If that fails, or the intermediate is not valid yet, the roots are still
 * written, and then the call rejects.
 */
export async function adoptRoots(
  deps: SecondaryDeps,
  settings: AuthoritySettings,
  primary: IndexedCARoots,
): Promise<void> {
  const active = activeIn(primary);
  const config = await establishConfig(deps, settings, () => '');
  const state = await establishState(deps, config, false);
  const clusterId = clusterIdOf(primary);
  // A leaf under a new root needs that root's cross-signature, which comes with the roots.
  const isRotated = state.IntermediateCert !== '' && !samePem(state.RootCert, active.RootCert);
  if (isRotated) await writeRoots(deps, { ...config, ClusterID: clusterId }, primary);
  const outcome = await keepIntermediate(deps, { state, active, clusterId, config }).then(
    () => 'kept' as const,
    (error: unknown) => ({ error }),
  );
  // Without roots, settings for Vault count as untried, and can be corrected in the files.
  if (outcome !== 'kept' && isVault(config) && state.IntermediateCert === '') throw outcome.error;
  await writeRoots(deps, { ...config, ClusterID: clusterId }, primary);
  if (outcome !== 'kept') throw outcome.error;
  requireValidIntermediate(deps, config);
}

/**
 * Services refuse all leaves below an intermediate that is dated ahead. As a failure, that shows in
 * the status, and another one is requested until the wrong clock is corrected.
 */
function requireValidIntermediate({ store, clock }: AuthorityDeps, config: CAConfiguration): void {
  const certPem = stateInUse(store, config, false)?.IntermediateCert ?? '';
  if (certPem === '' || !isNotYetValid(certPem, clock.now())) return;
  throw new Error(
    'the intermediate certificate that the primary has signed is not valid yet: correct the clock that is wrong, here or there',
  );
}

/**
 * Applies a checked configuration in a secondary. Another key type or provider requires a new
 * intermediate, which the primary must sign; `primaryRoots` fetches its roots.
 */
export async function changeSecondary(
  deps: SecondaryDeps,
  stored: CAConfiguration,
  wanted: CAConfiguration,
  primaryRoots: () => Promise<IndexedCARoots>,
): Promise<void> {
  const [before, after] = [stored, wanted].map(({ Config }) => providerIds(Config, false)[1]);
  const isSameKind = before === after && stored.Provider === wanted.Provider;
  if (isSameKind && !isVault(wanted)) return replaceConfig(deps, stored, wanted);
  try {
    const primary = await primaryRoots();
    const state = await establishState(deps, wanted, false);
    const place = { state, active: activeIn(primary), clusterId: clusterIdOf(primary) };
    await (isSameKind ? keepIntermediate : newIntermediate)(deps, { ...place, config: wanted });
    await writeRoots(deps, { ...wanted, ClusterID: place.clusterId }, primary);
    if (stored.Provider !== wanted.Provider) await keepOnlyState(deps, state.ID);
  } catch (cause) {
    const text = `Error updating secondary datacenter CA config: ${textOf(cause)}`;
    throw new Error(text, { cause });
  }
}

function activeIn({ Roots, ActiveRootID }: IndexedCARoots): CARoot {
  const active = Roots?.find((root) => root.Active && root.ID === ActiveRootID);
  if (active === undefined) throw new Error('primary datacenter has no active root');
  return active;
}

function clusterIdOf({ TrustDomain }: IndexedCARoots): string {
  return TrustDomain.split('.')[0] ?? '';
}

/** The data for a new intermediate. */
interface Place {
  readonly state: CAConsulProviderState;
  readonly active: CARoot;
  readonly clusterId: string;
  readonly config: CAConfiguration;
}

/** Requests an intermediate unless the stored one is still good. */
async function keepIntermediate(deps: SecondaryDeps, place: Place): Promise<void> {
  const { IntermediateCert, RootCert } = place.state;
  const usable = IntermediateCert !== '' && samePem(RootCert, place.active.RootCert);
  const inVault = isVault(place.config);
  const isFresh = !inVault && usable && !isPastHalf(IntermediateCert, deps.clock.now());
  if (isFresh && !isNotYetValid(IntermediateCert, deps.clock.now())) return;
  try {
    await (inVault
      ? intermediateInVault(deps, place, 'keep')
      : newIntermediate(deps, place, isFresh ? 'if it begins earlier' : 'always'));
  } catch (cause) {
    const text = `failed to get an intermediate certificate signed: ${textOf(cause)}`;
    throw new Error(text, { cause });
  }
}

/** Vault is asked each time: a leader of Consul, or one that stopped midway, may have renewed it. */
async function intermediateInVault(
  deps: SecondaryDeps,
  { state, active: { RootCert }, clusterId, config }: Place,
  options: 'keep' | 'replace',
): Promise<void> {
  const pki = new VaultPki(deps, { ...config, ClusterID: clusterId });
  const held = await pki.prepareIntermediate();
  const isGood = isFreshIntermediate(held, { rootPem: RootCert, clusterId }, deps.clock.now());
  const IntermediateCert =
    isGood && options === 'keep' ? held : await pki.replaceIntermediate('sec', RootCert, deps.sign);
  if (samePem(IntermediateCert, state.IntermediateCert) && samePem(RootCert, state.RootCert))
    return;
  const ProviderState = { ...state, RootCert, IntermediateCert };
  await write(deps, { Op: 'set-provider-state', ProviderState });
}

async function newIntermediate(
  deps: SecondaryDeps,
  place: Place,
  stored: 'always' | 'if it begins earlier' = 'always',
): Promise<void> {
  const { state, active, clusterId, config } = place;
  if (isVault(config)) return intermediateInVault(deps, place, 'replace');
  const key = await createKeyOf(readProviderConfig(config.Config).keyKind, deps.random);
  const IntermediateCert = await deps.sign(createIntermediateRequest(clusterId, key, deps.random));
  checkIntermediate(IntermediateCert, key.pem, active.RootCert);
  // If it is this clock that is behind, the present one will at least become valid sooner.
  const beginning = (certPem: string): number => periodOf(certPem).fromMs;
  if (stored !== 'always' && beginning(IntermediateCert) >= beginning(state.IntermediateCert))
    return;
  const { RootCert } = active;
  const ProviderState = { ...state, PrivateKey: key.pem, RootCert, IntermediateCert };
  await write(deps, { Op: 'set-provider-state', ProviderState });
}

/** Writes roots and configuration in one command, and only if they have changed. */
async function writeRoots(
  deps: AuthorityDeps,
  config: CAConfiguration,
  primary: IndexedCARoots,
): Promise<void> {
  const view = deps.store.view();
  const stored = caRoots(view);
  const before = caConfiguration(view).result;
  const active = activeIn(primary);
  const state = stateInUse(deps.store, config, false);
  const own = state === undefined ? active : withIntermediate(active, state);
  const listed = (primary.Roots ?? []).map((root) => {
    const known = stored.result.find(({ ID }) => ID === root.ID);
    if (root === active) return own;
    // The primary's response does not contain the time of replacement.
    return known === undefined
      ? root
      : { ...root, RotatedOutAt: rotated(deps, known).RotatedOutAt };
  });
  const ids = new Set(listed.map(({ ID }) => ID));
  const dropped = stored.result.filter(({ ID }) => !ids.has(ID));
  const Roots = [...listed, ...stillTrusted(deps, config, dropped, state)];
  const sameConfig =
    before?.ClusterID === config.ClusterID && sameValue(before.Config, config.Config);
  if (sameConfig && sameValue(byId(Roots), byId(stored.result))) return;
  const Config = { ...config, ModifyIndex: before?.ModifyIndex ?? 0 };
  await write(deps, { Op: 'set-roots-config', Index: stored.index, Roots, Config });
}

/**
 * While the primary was unreachable, it may have removed roots that are still needed here. Returns
 * those that signed the current intermediate or that leaf certificates may still depend on.
 */
function stillTrusted(
  deps: AuthorityDeps,
  config: CAConfiguration,
  dropped: readonly CARoot[],
  state: CAConsulProviderState | undefined,
): readonly CARoot[] {
  const { leafLifetimeMs } = readProviderConfig(config.Config);
  const signs = ({ RootCert }: CARoot): boolean =>
    state !== undefined && samePem(state.RootCert, RootCert);
  return dropped
    .map((root) => rotated(deps, root))
    .filter((root) => !isZeroTime(root.RotatedOutAt))
    .filter((root) => signs(root) || !removable(root, leafLifetimeMs, deps.clock.now()));
}

function rotated({ clock }: AuthorityDeps, root: CARoot): CARoot {
  return rotatedOut(root, clock.now());
}

/**
 * Adds the intermediate to its root. If no new one is available yet, the intermediate below an
 * earlier root still signs; that root is in the list too.
 */
function withIntermediate(root: CARoot, state: CAConsulProviderState): CARoot {
  if (state.IntermediateCert === '') return root;
  const SigningKeyID = signingKeyId(state.IntermediateCert);
  if (!samePem(state.RootCert, root.RootCert)) return { ...root, SigningKeyID };
  const IntermediateCerts = [...(root.IntermediateCerts ?? []), state.IntermediateCert];
  return { ...root, IntermediateCerts, SigningKeyID };
}

/** The roots sorted by ID, without the fields that differ between datacenters. */
function byId(roots: readonly CARoot[]): readonly CARoot[] {
  return [...roots]
    .sort((a, b) => (a.ID < b.ID ? -1 : 1))
    .map((root) => ({ ...root, CreateIndex: 0, ModifyIndex: 0, SigningCert: '', SigningKey: '' }));
}
