/**
 * Deletes an auth method with the tokens of all its logins. The command in the log, which is Consul's, deletes
 * only those of the method's present locality, and only in this datacenter.
 */

import { writeAll } from '../../../federation/withdrawals/ledger.ts';
import {
  type ACLAuthMethod,
  ACLAuthMethodBatchDeleteRequest,
  ACLAuthMethodBatchSetRequest,
  type ACLToken,
  ACLTokenBatchDeleteRequest,
} from '../../../model/acl/acl.ts';
import {
  type ACLAuthMethodDeleteRequest,
  ACLAuthMethodGetRequest,
} from '../../../model/acl/rpc.ts';
import { RpcError } from '../../../rpc/method.ts';
import * as method from '../../../rpc/methods/acl.ts';
import { COMMAND_TYPES } from '../../../state/fsm/command-types.ts';
import { authMethodByName, tokens } from '../../../state/store/read/acl.ts';
import type { Needs, WriteDeps } from '../deps.ts';

type Deps = WriteDeps & Needs<'replication' | 'rpc'>;

/** Maximum number of tokens that one command deletes. */
const BATCH_MAX = 4096;

export async function deleteAuthMethod(deps: Deps, request: ACLAuthMethodDeleteRequest) {
  const row = authMethodByName(deps.store.view(), request.AuthMethodName).result;
  if (row === null) return true;
  const primary = deps.replication()?.primary;
  const isGlobal = row.TokenLocality === 'global';
  if (isGlobal && primary !== undefined)
    await settleGlobalLogins(deps, row, { ...request, Datacenter: primary });
  // These go first, since a repetition finds nothing to do once the method is gone.
  const former = listLogins(deps, row, {
    local: isGlobal,
    global: !isGlobal && primary === undefined,
  });
  for (let at = 0; at < former.length; at += BATCH_MAX) {
    const TokenIDs = former.slice(at, at + BATCH_MAX).map(({ AccessorID }) => AccessorID);
    await deps.raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs });
  }
  await deps.raftApply(COMMAND_TYPES.ACLAuthMethodDelete, ACLAuthMethodBatchDeleteRequest, {
    AuthMethodNames: [request.AuthMethodName],
  });
  return true;
}

/** Throws unless a former primary may make its global method local, after which no deletion would find those tokens. */
export async function requireHeir(deps: Deps, row: ACLAuthMethod, Token: string): Promise<void> {
  const Datacenter = deps.replication()?.primary;
  if (Datacenter === undefined || row.TokenLocality !== 'global') return;
  if (listLogins(deps, row, { local: false, global: true }).length === 0) return;
  if (await hasMethod(deps, { Datacenter, Token, AuthMethodName: row.Name })) return;
  throw new RpcError(
    `Invalid Auth Method: its global tokens would have no method. First create ${row.Name} in the primary ${Datacenter}, or delete it here with its tokens`,
  );
}

async function hasMethod({ rpc }: Deps, request: ACLAuthMethodDeleteRequest): Promise<boolean> {
  const asked = ACLAuthMethodGetRequest.of(request);
  return (await rpc.call(method.ACL_AUTH_METHOD_READ, asked)).AuthMethod !== null;
}

function listLogins(
  { store }: Deps,
  { Name }: ACLAuthMethod,
  scopes: { readonly local: boolean; readonly global: boolean },
): readonly ACLToken[] {
  return tokens(store.view(), { ...scopes, policy: '', role: '', method: Name }).result;
}

/**
 * A former primary has only replicas of the global tokens of its method. The new primary deletes them, unless it
 * has a method of that name. They then belong to that one, and the replicas must stay.
 */
async function settleGlobalLogins(
  deps: Deps,
  row: ACLAuthMethod,
  { AuthMethodName, ...asking }: ACLAuthMethodDeleteRequest,
): Promise<void> {
  const logins = listLogins(deps, row, { local: false, global: true });
  if (logins.length === 0) return;
  if (await hasMethod(deps, { ...asking, AuthMethodName })) {
    await deps.raftApply(COMMAND_TYPES.ACLAuthMethodSet, ACLAuthMethodBatchSetRequest, {
      AuthMethods: [{ ...row, TokenLocality: 'local' }],
    });
    return;
  }
  const others = logins.filter(({ SecretID }) => SecretID !== asking.Token);
  await writeAll(others, async ({ AccessorID: TokenID }) => {
    await deps.rpc.call(method.ACL_TOKEN_DELETE, { ...asking, TokenID });
  });
  // No token may delete itself.
  if (others.length < logins.length) await deps.rpc.call(method.ACL_LOGOUT, asking);
}
