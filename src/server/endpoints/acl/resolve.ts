/** Methods for agents that enforce ACLs themselves, and for checks of a token's rights. */

import type { Authorizer } from '../../../acl/authorizer.ts';
import { isRight } from '../../../acl/authorizer.ts';
import { ACL_NOT_FOUND } from '../../../acl/errors.ts';
import type { ACLToken } from '../../../model/acl/acl.ts';
import type { ACLAuthorizationRequest } from '../../../model/acl/rpc.ts';
import { RpcError, type ServedMethod, serve } from '../../../rpc/method.ts';
import * as method from '../../../rpc/methods/acl.ts';
import { denied } from '../../../rpc/needs.ts';
import { policyById, roleById } from '../../../state/store/index.ts';
import type { ReadDeps, ServerAcls } from '../deps.ts';
import { queryMeta, readable } from '../read.ts';
import { viewOfRights } from '../rights-read.ts';

export function resolveEndpoints(deps: ReadDeps, acls: ServerAcls): readonly ServedMethod[] {
  return [
    serve(method.ACL_POLICY_RESOLVE, async (request) => {
      await readable(deps, request);
      const token = await callersToken(acls, request.Token);
      const view = viewOfRights(deps);
      const roles = (token.Roles ?? []).flatMap(({ ID }) => roleById(view, ID).result ?? []);
      const links = [token, ...roles].flatMap(({ Policies }) => Policies ?? []);
      const ids = requireOwn(request.PolicyIDs, links);
      const Policies = ids.flatMap((id) => policyById(view, id).result ?? []);
      return { Policies, ...queryMeta(deps, 0) };
    }),

    serve(method.ACL_ROLE_RESOLVE, async (request) => {
      await readable(deps, request);
      const ids = requireOwn(request.RoleIDs, (await callersToken(acls, request.Token)).Roles);
      const view = viewOfRights(deps);
      const Roles = ids.flatMap((id) => roleById(view, id).result ?? []);
      return { Roles, ...queryMeta(deps, 0) };
    }),

    serve(method.ACL_AUTHORIZE, async (request) => {
      await readable(deps, request);
      const may = await acls.resolve(request.Token);
      return (request.Requests ?? []).map((one) => ({ ...one, Allow: allows(may, one) }));
    }),
  ];
}

async function callersToken(acls: ServerAcls, secret: string): Promise<ACLToken> {
  const token = await acls.tokenOf(secret);
  if (token === null) throw new RpcError(ACL_NOT_FOUND);
  return token;
}

/**
 * Rejects IDs that the token does not link to. The agent's copy of the token is then outdated, and
 * the error makes it read the token again.
 */
function requireOwn(ids: readonly string[] | null, links: ACLToken['Policies']): readonly string[] {
  const own = new Set((links ?? []).map(({ ID }) => ID));
  if (!(ids ?? []).every((id) => own.has(id))) throw denied();
  return ids ?? [];
}

/** Throws an RpcError for an unknown resource or access level. */
function allows(may: Authorizer, { Resource, Segment, Access }: ACLAuthorizationRequest): boolean {
  if (!isRight(`${Resource}:read`)) {
    throw new RpcError(`Invalid ACL resource requested: ${JSON.stringify(Resource)}`);
  }
  const right = `${Resource}:${Access.toLowerCase()}`;
  if (!isRight(right) || /-(all|any)$/.test(right)) {
    throw new RpcError(`Invalid access level for ${Resource} resource: ${Access}`);
  }
  return may.allows(right, Segment);
}
