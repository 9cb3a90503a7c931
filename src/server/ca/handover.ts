/**
 * The certificate authority when the primary moves. No key travels: the new primary makes a root of
 * its own. In a planned move the old root signs it, as in any rotation. In a forced one it is
 * published first, and the intermediate signs until the other datacenters have it. With
 * Vault the root is that of the new primary's `RootPKIPath`, which may be the one in use.
 */

import { CAConsulProviderState, CARoot } from '../../model/ca/connect-ca.ts';
import { isVault, readProviderConfig } from '../../model/ca/provider-config.ts';
import { caConfiguration, caProviderStates, caRoots } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { createKeyOf } from '../../wire/tls/pki/keys.ts';
import { isNotYetValid } from '../../wire/tls/pki/x509.ts';
import {
  type AuthorityDeps,
  activeRoot,
  COMING,
  hasRootKey,
  keepOnlyState,
  providerIds,
  samePem,
  stateInUse,
  write,
} from './authority.ts';
import { createIntermediateRequest, isPastHalf, rootRecord } from './certificates.ts';
import { crossSignedBy } from './cross-signing.ts';
import { makeRoot, settleState, signForSecondary } from './primary.ts';
import { rotatedOut } from './roots.ts';
import { VaultPki } from './vault/pki.ts';

/** PEM text; `''` if there is none. */
export function comingRoot(reader: StoreReader): string {
  return caProviderStates(reader).result.find(({ ID }) => ID === COMING)?.RootCert ?? '';
}

/** Makes the future root, unless an earlier attempt has left one. Does nothing without a mesh. */
export async function prepareRoot(deps: AuthorityDeps): Promise<void> {
  const view = deps.store.view();
  const config = caConfiguration(view).result;
  if (config === null || activeRoot(caRoots(view).result) === undefined) return;
  const earlier = comingRoot(view);
  const isUnfit = [isPastHalf, isNotYetValid].some(
    (is) => earlier === '' || is(earlier, deps.clock.now()),
  );
  if (!isVault(config) && !isUnfit) return;
  const { certPem: RootCert, keyPem: PrivateKey } = isVault(config)
    ? { certPem: await new VaultPki(deps, config).root(), keyPem: '' }
    : await makeRoot(deps, config);
  if (samePem(RootCert, earlier)) return;
  const ProviderState = CAConsulProviderState.of({ ID: COMING, RootCert, PrivateKey });
  await write(deps, { Op: 'set-provider-state', ProviderState });
}

/** In the old primary: the certificates that lead from the future root to the trusted ones. */
export async function crossSignRoot(
  deps: AuthorityDeps,
  certPem: string,
): Promise<readonly string[]> {
  const view = deps.store.view();
  const config = caConfiguration(view).result;
  const active = activeRoot(caRoots(view).result);
  if (config === null || active === undefined || samePem(active.RootCert, certPem)) return [];
  const wanted = { ...config, ForceWithoutCrossSigning: false };
  return crossSignedBy(deps, config, wanted, { certPem });
}

/** Adds the future root to the trusted ones. It signs nothing yet. */
export function publishRoot(deps: AuthorityDeps): Promise<void> {
  return withComingRoot(deps, async (root, { index, result }) => {
    if (result.some(({ ID }) => ID === root.ID)) return;
    const Roots = [...result, { ...root, Active: false }];
    await write(deps, { Op: 'set-roots', Index: index, Roots });
  });
}

/** From now on the future root signs. The old one stays trusted, as after any rotation. */
export function activateRoot(deps: AuthorityDeps, crossSigned: readonly string[]): Promise<void> {
  return withComingRoot(deps, async (root, { index, result }) => {
    if (activeRoot(result)?.ID !== root.ID) {
      const old = result.filter(({ ID }) => ID !== root.ID);
      const Roots = [
        ...old.map((one) => rotatedOut(one, deps.clock.now())),
        { ...root, IntermediateCerts: [...crossSigned] },
      ];
      await write(deps, { Op: 'set-roots', Index: index, Roots });
    }
    const config = caConfiguration(deps.store.view()).result;
    if (config !== null)
      await (isVault(config) ? keepOnlyState(deps, null) : settleState(deps, config));
  });
}

async function withComingRoot(
  { store }: AuthorityDeps,
  change: (root: CARoot, roots: ReturnType<typeof caRoots>) => Promise<void>,
): Promise<void> {
  const view = store.view();
  const certPem = comingRoot(view);
  const config = caConfiguration(view).result;
  if (certPem === '' || config === null) return;
  await change(CARoot.of(rootRecord(certPem, config.ClusterID, config.Provider)), caRoots(view));
}

/**
 * A primary that steps down signs an intermediate for itself. With that it signs leaves like any
 * secondary, until the new primary has given it another one.
 */
export async function keepSigning(deps: AuthorityDeps): Promise<void> {
  const config = caConfiguration(deps.store.view()).result;
  const state = config && stateInUse(deps.store, config, false);
  if (config === null || !state || !hasRootKey(state)) return;
  const key = await createKeyOf(readProviderConfig(config.Config).keyKind, deps.random);
  const request = createIntermediateRequest(config.ClusterID, key, deps.random);
  const ProviderState = CAConsulProviderState.of({
    ID: providerIds(config.Config, false)[0],
    RootCert: state.RootCert,
    PrivateKey: key.pem,
    IntermediateCert: await signForSecondary(deps, request),
  });
  await write(deps, { Op: 'set-provider-state', ProviderState });
}
