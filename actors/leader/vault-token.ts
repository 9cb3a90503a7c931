/** Binds the renewal of the token for Vault to the stored settings of the CA. */

import { fromCallback, fromPromise } from 'xstate';
import { type VaultTokenEvent, vaultTokenMachine } from '../../machines/leader/vault-token.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { FailureLog } from '../../src/federation/replication/failures.ts';
import type { VaultAccess } from '../../src/model/ca/vault-config.ts';
import type { AuthorityDeps } from '../../src/server/ca/authority.ts';
import { storedAccess, tokenFor } from '../../src/server/ca/vault/token.ts';
import { unusedVaultVariables } from '../../src/server/ca/vault/variables.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';
import { followStore } from '../federation/store-watch.ts';

export function vaultTokenDuty(deps: AuthorityDeps & { readonly log: Log }): ChildSpec {
  const { store, log, clock } = deps;
  const failures = new FailureLog(deps, 'cannot renew the token for Vault');
  const provider = fromCallback(({ sendBack }) => {
    let last: VaultAccess | null = null;
    return followStore(store, storedAccess, (access) => {
      if (sameValue(access, last)) return;
      const unused = unusedVaultVariables(deps.world.vaultVariables).join(', ');
      if (last === null && unused !== '') {
        log.warn('these variables have no effect on the requests to Vault', { variables: unused });
      }
      last = access;
      sendBack({ type: 'provider.changed', isVault: access !== null } satisfies VaultTokenEvent);
    });
  });
  const renew = fromPromise(async () => {
    const access = storedAccess(store.view());
    if (access === null) throw new Error('Vault is no longer the CA provider');
    return tokenFor(deps, access).renew();
  });
  const logic = vaultTokenMachine.provide({
    actors: { provider, renew },
    actions: {
      reportRenewed: () => failures.succeeded(),
      announceRetry: (_, { error }) => failures.failed(error),
      announceEnd: (_, { leftMs }) =>
        log.warn(
          'the token for Vault cannot be renewed beyond its end, and no certificate is signed ' +
            'after that. Set a periodic token or an AuthMethod with "mobius connect ca set-config"',
          { end: new Date(clock.now() + leftMs).toISOString() },
        ),
    },
  });
  return child('vault-token', logic);
}
