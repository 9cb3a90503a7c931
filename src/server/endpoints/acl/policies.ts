/** `ACL.Policy…` and `ACL.Role…` on a server. */

import { BUILTIN_POLICIES } from '../../../acl/builtin.ts';
import { checkNewRules } from '../../../acl/parse.ts';
import { withEmptyVariables } from '../../../acl/template-copies.ts';
import {
  type ACLPolicy,
  ACLPolicyBatchDeleteRequest,
  ACLPolicyBatchSetRequest,
  type ACLRole,
  ACLRoleBatchDeleteRequest,
  ACLRoleBatchSetRequest,
  type ACLToken,
} from '../../../model/acl/acl.ts';
import { policyHash, roleHash } from '../../../model/acl/hash.ts';
import { uuidViolation } from '../../../model/uuid.ts';
import { RpcError, type ServedMethod, serve } from '../../../rpc/method.ts';
import * as method from '../../../rpc/methods/acl.ts';
import { COMMAND_TYPES } from '../../../state/fsm/command-types.ts';
import {
  policies,
  policyById,
  policyByName,
  roleById,
  roleByName,
  roles,
} from '../../../state/store/index.ts';
import type { StoreReader } from '../../../state/store/view.ts';
import { serveWrite } from '../../history/authors.ts';
import type { WriteDeps } from '../deps.ts';
import { answerRead } from '../read.ts';
import { each, freshUuid, preparedIdentities, requireName } from './names.ts';

export function policyEndpoints(deps: WriteDeps): readonly ServedMethod[] {
  return [
    serve(method.ACL_POLICY_READ, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { PolicyID, PolicyName } = request;
        const { index, result } =
          PolicyID === '' ? policyByName(reader, PolicyName) : policyById(reader, PolicyID);
        return { index, result: { Policy: result } };
      }),
    ),

    serve(method.ACL_POLICY_LIST, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = policies(reader);
        return { index, result: { Policies: result } };
      }),
    ),

    serve(method.ACL_POLICY_BATCH_READ, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const found = (request.PolicyIDs ?? []).map((id) => policyById(reader, id).result);
        const { index } = policies(reader);
        return { index, result: { Policies: found.filter((one) => one !== null) } };
      }),
    ),

    serveWrite(deps, method.ACL_POLICY_SET, (deps, request) => setPolicy(deps, request.Policy)),

    serveWrite(deps, method.ACL_POLICY_DELETE, async (deps, { PolicyID }) => {
      const { result } = policyById(deps.store.view(), PolicyID);
      if (result === null) return '';
      const builtin = BUILTIN_POLICIES.find(({ ID }) => ID === result.ID);
      if (builtin !== undefined) {
        throw new RpcError(`Delete operation not permitted on the builtin ${builtin.Name} policy`);
      }
      await deps.raftApply(COMMAND_TYPES.ACLPolicyDelete, ACLPolicyBatchDeleteRequest, {
        PolicyIDs: [PolicyID],
      });
      return result.Name;
    }),
  ];
}

async function setPolicy(deps: WriteDeps, given: ACLPolicy): Promise<ACLPolicy> {
  requireName('Policy', given.Name);
  const view = deps.store.view();
  const ID = identityOf(deps, given, {
    kind: 'Policy',
    byId: (id) => policyById(view, id).result,
    byName: (name) => policyByName(view, name).result,
  });
  const builtin = BUILTIN_POLICIES.find((one) => one.ID === ID);
  if (/^builtin\//i.test(given.Name) && given.Name !== builtin?.Name) {
    throw new RpcError(
      "Invalid Policy: invalid Name. Names cannot be prefixed with '/' or 'builtin/'",
    );
  }
  if (builtin !== undefined) {
    const fixed = (what: string): RpcError =>
      new RpcError(`Changing the ${what} the builtin ${builtin.Name} policy is not permitted`);
    if (given.Datacenters !== null) throw fixed('Datacenters of');
    if (given.Rules !== policyById(view, ID).result?.Rules) throw fixed('Rules for');
  }
  // A policy that was stored with doubtful rules can still be renamed.
  if (given.Rules !== policyById(view, ID).result?.Rules) checkNewRules(given.Rules);
  const policy = { ...given, ID };
  await deps.raftApply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, {
    Policies: [{ ...policy, Hash: policyHash(policy) }],
  });
  return written(policyById(deps.store.view(), ID).result, 'policy');
}

export function roleEndpoints(deps: WriteDeps): readonly ServedMethod[] {
  return [
    serve(method.ACL_ROLE_READ, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { RoleID, RoleName } = request;
        const { index, result } =
          RoleID === '' ? roleByName(reader, RoleName) : roleById(reader, RoleID);
        return { index, result: { Role: result } };
      }),
    ),

    serve(method.ACL_ROLE_LIST, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = roles(reader, request.Policy);
        // Secondaries copy roles by stale reads of this list.
        const mayBeCopied = request.AllowStale && origin.remote !== null;
        return { index, result: { Roles: mayBeCopied ? result.map(withEmptyVariables) : result } };
      }),
    ),

    serve(method.ACL_ROLE_BATCH_READ, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const found = (request.RoleIDs ?? []).map((id) => roleById(reader, id).result);
        const { index } = roles(reader, '');
        return { index, result: { Roles: found.filter((one) => one !== null) } };
      }),
    ),

    serveWrite(deps, method.ACL_ROLE_SET, (deps, request) => setRole(deps, request.Role)),

    serveWrite(deps, method.ACL_ROLE_DELETE, async (deps, { RoleID }) => {
      const { result } = roleById(deps.store.view(), RoleID);
      if (result === null) return '';
      await deps.raftApply(COMMAND_TYPES.ACLRoleDelete, ACLRoleBatchDeleteRequest, {
        RoleIDs: [RoleID],
      });
      return result.Name;
    }),
  ];
}

async function setRole(deps: WriteDeps, given: ACLRole): Promise<ACLRole> {
  requireName('Role', given.Name);
  const view = deps.store.view();
  const ID = identityOf(deps, given, {
    kind: 'Role',
    byId: (id) => roleById(view, id).result,
    byName: (name) => roleByName(view, name).result,
  });
  const Policies = policyLinks(view, given.Policies);
  const role = { ...given, ...preparedIdentities(given, 'role'), ID, Policies };
  await deps.raftApply(COMMAND_TYPES.ACLRoleSet, ACLRoleBatchSetRequest, {
    Roles: [{ ...role, Hash: roleHash(role) }],
    AllowMissingLinks: false,
  });
  return written(roleById(deps.store.view(), ID).result, 'role');
}

interface Known {
  readonly kind: 'Policy' | 'Role';
  readonly byId: (id: string) => { readonly ID: string } | null;
  readonly byName: (name: string) => { readonly ID: string } | null;
}

/** The ID to write an object under, new or existing. Throws an RpcError when its name is taken. */
function identityOf(
  deps: WriteDeps,
  { ID, Name }: { readonly ID: string; readonly Name: string },
  known: Known,
): string {
  const { kind } = known;
  const namesake = known.byName(Name);
  if (ID === '') {
    if (namesake !== null) {
      const taken = `A ${kind} with Name ${JSON.stringify(Name)} already exists`;
      throw new RpcError(`Invalid ${kind}: ${taken}`);
    }
    return freshUuid(deps.random, (id) => known.byId(id) !== null);
  }
  if (uuidViolation(ID) !== null) throw new RpcError(`${kind} ID invalid UUID`);
  const before = known.byId(ID);
  if (before === null) throw new RpcError(`cannot find ${kind.toLowerCase()} ${ID}`);
  if (namesake !== null && namesake.ID !== before.ID) {
    const taken = `A ${kind.toLowerCase()} with name ${JSON.stringify(Name)} already exists`;
    throw new RpcError(`Invalid ${kind}: ${taken}`);
  }
  // The store ignores the letter case of IDs, but client agents compare them with those in links.
  return before.ID;
}

/** Links by ID, without duplicates. Throws an RpcError if a linked policy does not exist. */
export function policyLinks(view: StoreReader, links: ACLToken['Policies']): ACLToken['Policies'] {
  return resolvedLinks(links, 'policy', {
    byId: (id) => policyById(view, id).result,
    byName: (name) => policyByName(view, name).result,
  });
}

export function roleLinks(view: StoreReader, links: ACLToken['Roles']): ACLToken['Roles'] {
  return resolvedLinks(links, 'role', {
    byId: (id) => roleById(view, id).result,
    byName: (name) => roleByName(view, name).result,
  });
}

function resolvedLinks(
  links: ACLToken['Policies'],
  kind: 'policy' | 'role',
  known: Record<'byId' | 'byName', (text: string) => { readonly ID: string } | null>,
): ACLToken['Policies'] {
  const resolved = (links ?? []).map((link) => {
    const found = link.ID === '' ? known.byName(link.Name) : known.byId(link.ID);
    if (found !== null) return { ID: found.ID, Name: '' };
    const by =
      link.ID === '' ? `name ${JSON.stringify(link.Name)}` : `ID ${JSON.stringify(link.ID)}`;
    throw new RpcError(`No such ACL ${kind} with ${by}`);
  });
  return each(resolved, ({ ID }) => ID);
}

/** Throws an RpcError if the object was deleted again right after the write. */
export function written<Row>(row: Row | null, kind: string): Row {
  if (row === null) throw new RpcError(`Failed to retrieve the ${kind} after insertion`);
  return row;
}
