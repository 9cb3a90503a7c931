import { ANONYMOUS_SECRET } from '../../acl/builtin.ts';
import { MANAGEMENT_DESCRIPTION, ManagedTokens } from '../../federation/secrets/managed-tokens.ts';
import { sharedSecretsIn } from '../../federation/secrets/shared-secrets.ts';
import { purposeOf, withPurpose } from '../../model/acl/token-purpose.ts';
import { storedToken } from '../../server/endpoints/acl/tokens.ts';
import { allTokens } from '../../server/joining/access-writes.ts';
import { hasAllRights } from '../../server/restoring/access.ts';
import { type SecretsDeps, writesGlobally } from '../../server/secrets/keeping.ts';
import { tokenBySecret } from '../../state/store/read/acl.ts';
import { ACL_BOOTSTRAP_ROW } from '../../state/store/write/acl.ts';

/**
 * Marks the first management token as managed again. Earlier releases knew it only by its
 * description, so renaming it hid it from rotations. It is found as the token that bootstrapped the
 * ACLs.
 */
export async function recoverManagementToken(deps: SecretsDeps): Promise<void> {
  const view = deps.store.view();
  // After a rotation there is nothing to recover: the token was replaced, or was left to the
  // operator.
  if (!writesGlobally(deps) || sharedSecretsIn(view).management !== undefined) return;
  const index = view.indexRow(ACL_BOOTSTRAP_ROW);
  const first = allTokens(view).find(({ CreateIndex }) => CreateIndex === index);
  if (first === undefined || first.Type !== '' || purposeOf(first) !== '') return;
  // The first token is older than the anonymous token. A newer one comes from a bootstrap that an
  // operator has reset.
  if (first.CreateIndex > (tokenBySecret(view, ANONYMOUS_SECRET).result?.CreateIndex ?? 0)) return;
  if (!hasAllRights(first) || new ManagedTokens(view).present(MANAGEMENT_DESCRIPTION)) return;
  await storedToken(deps, withPurpose(first, MANAGEMENT_DESCRIPTION), { CAS: true });
  deps.log.info('the renamed management token is managed again', { accessor: first.AccessorID });
}
