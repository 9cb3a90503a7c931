/** Applies an operator's change of the CA configuration, after checks with Consul's error texts. */

import { textOf } from '../../base/errors/text.ts';
import { sameValue } from '../../base/same-value.ts';
import {
  CAConfiguration,
  type IndexedCARoots,
  STATE_READ_ONLY,
} from '../../model/ca/connect-ca.ts';
import { checkSettings, isVault, providerViolation } from '../../model/ca/provider-config.ts';
import { storedNames } from '../../model/ca/settings.ts';
import { caConfiguration } from '../../state/store/read/small-tables.ts';
import { lacksRootKey, notReady, refuseOutdated } from './authority.ts';
import { changePrimary } from './primary.ts';
import { changeSecondary, type SecondaryDeps } from './secondary.ts';

export interface ConfigureDeps extends SecondaryDeps {
  readonly primary: boolean;
  /** Fetches the roots of the primary datacenter; called only in secondaries. */
  readonly primaryRoots: () => Promise<IndexedCARoots>;
}

/** The result of a change; `rotated` means that the root was replaced. */
export type ConfigurationChange = 'none' | 'updated' | 'rotated';

/** Applies a new configuration. If that is not possible, rejects and changes nothing. */
export async function configureAuthority(
  deps: ConfigureDeps,
  request: CAConfiguration,
): Promise<ConfigurationChange> {
  const stored = caConfiguration(deps.store.view()).result;
  if (stored === null) throw notReady('provider');
  const ownState = Object.keys(request.State ?? {}).length > 0;
  if (ownState && !sameValue(request.State, stored.State)) throw new Error(STATE_READ_ONLY);
  const wanted = checked(stored, request);
  const mayBringKey = deps.primary && lacksRootKey(deps.store);
  // The same settings set a Vault up again that has lost its mounts.
  const isSame = sameValue(wanted.Config, stored.Config) && !isVault(wanted);
  if (isSame && !mayBringKey) return 'none';
  if (isVault(wanted)) refuseOutdated(stored, wanted);
  if (deps.primary) return changePrimary(deps, stored, wanted);
  await changeSecondary(deps, stored, wanted, deps.primaryRoots);
  return 'updated';
}

function checked(stored: CAConfiguration, request: CAConfiguration): CAConfiguration {
  const violation = providerViolation(request.Provider);
  if (violation !== undefined) throw new Error(`could not initialize provider: ${violation}`);
  try {
    const Config = storedNames(request.Config, request.Provider);
    checkSettings(request.Provider, Config);
    return CAConfiguration.of({
      ...request,
      Config,
      ClusterID: stored.ClusterID,
      State: stored.State,
    });
  } catch (cause) {
    throw new Error(`error configuring provider: ${textOf(cause)}`, { cause });
  }
}
