/** `ACL.Apply`, `ACL.Get` and `ACL.List` on a server of the primary datacenter. */

import { ANONYMOUS_SECRET, GLOBAL_MANAGEMENT_ID } from '../../../acl/builtin.ts';
import { PERMISSION_DENIED } from '../../../acl/errors.ts';
import { isExpired } from '../../../acl/expiry.ts';
import { checkNewRules } from '../../../acl/parse.ts';
import { isRootName } from '../../../acl/store-tokens.ts';
import { textOf } from '../../../base/errors/text.ts';
import { ACLToken, ACLTokenBatchDeleteRequest } from '../../../model/acl/acl.ts';
import type { LegacyACL, LegacyACLRequest } from '../../../model/acl/legacy.ts';
import { withPurpose } from '../../../model/acl/token-purpose.ts';
import { RpcError, type ServedMethod, serve } from '../../../rpc/method.ts';
import * as method from '../../../rpc/methods/acl-legacy.ts';
import { COMMAND_TYPES } from '../../../state/fsm/command-types.ts';
import { tokenBySecret, tokens } from '../../../state/store/index.ts';
import { goTimeFromUnixMs } from '../../../wire/msgpack/time.ts';
import { serveWrite } from '../../history/authors.ts';
import { answerRead } from '../read.ts';
import { freshUuid } from './names.ts';
import type { TokenDeps } from './tokens.ts';
import { isTokenId, storedToken } from './tokens.ts';

const ALL = { local: false, global: true, policy: '', role: '', method: '' } as const;

export function legacyEndpoints(deps: TokenDeps): readonly ServedMethod[] {
  const shown = (token: ACLToken): readonly LegacyACL[] =>
    !hasLegacyType(token) || isExpired(token, deps.clock) ? [] : [legacyOf(token)];
  return [
    serveWrite(deps, method.ACL_APPLY, async (deps, { Op, ACL }) => {
      if (Op === 'set') return setToken(deps, ACL);
      if (Op === 'delete') return deleteToken(deps, ACL.ID);
      throw new RpcError('Invalid ACL Operation');
    }),

    serve(method.ACL_GET, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = tokenBySecret(reader, request.ACL);
        return { index, result: { ACLs: result === null ? [] : shown(result) } };
      }),
    ),

    serve(method.ACL_LIST, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = tokens(reader, ALL);
        return { index, result: { ACLs: result.flatMap(shown) } };
      }),
    ),
  ];
}

function legacyOf(token: ACLToken): LegacyACL {
  const { SecretID: ID, Description: Name, Type, Rules, CreateIndex, ModifyIndex } = token;
  return { ID, Name, Type, Rules, CreateIndex, ModifyIndex };
}

async function setToken(deps: TokenDeps, given: LegacyACLRequest['ACL']): Promise<string> {
  const { Name: Description, Type, Rules } = given;
  if (Type !== 'client' && Type !== 'management') throw new RpcError('Invalid ACL Type');
  const view = deps.store.view();
  const isTaken = (id: string): boolean => isTokenId(view, id);
  const SecretID = given.ID || freshUuid(deps.random, isTaken);
  const known = tokenBySecret(view, SecretID).result;
  if (known !== null && !isLegacy(known)) {
    throw new RpcError('Cannot use legacy endpoint to modify a non-legacy token');
  }
  if (isRootName(SecretID)) throw new RpcError(`${PERMISSION_DENIED}: Cannot modify root ACL`);
  try {
    checkNewRules(Rules, 'legacy');
  } catch (cause) {
    throw new RpcError(`ACL rule compilation failed: ${textOf(cause)}`, { cause });
  }
  const token = ACLToken.of({
    AccessorID: known?.AccessorID ?? freshUuid(deps.random, isTaken),
    SecretID,
    Description,
    Type,
    Rules,
    Policies: Type === 'management' ? [{ ID: GLOBAL_MANAGEMENT_ID, Name: '' }] : null,
    CreateTime: known?.CreateTime ?? goTimeFromUnixMs(deps.clock.now()),
  });
  return (await storedToken(deps, withPurpose(token, ''))).SecretID;
}

function hasLegacyType({ Type }: ACLToken): boolean {
  return Type === 'client' || Type === 'management';
}

/** Whether this API can represent the whole token. It may change only such tokens. */
function isLegacy(token: ACLToken): boolean {
  const { Policies, Roles, ServiceIdentities, NodeIdentities, TemplatedPolicies } = token;
  const parts = [Policies, Roles, ServiceIdentities, NodeIdentities, TemplatedPolicies];
  return (
    hasLegacyType(token) &&
    token.AuthMethod === '' &&
    token.ExpirationTime === null &&
    parts.every((part) => (part ?? []).length === 0)
  );
}

async function deleteToken(deps: TokenDeps, secret: string): Promise<string> {
  if (secret === '') throw new RpcError('Missing ACL ID');
  if (secret === ANONYMOUS_SECRET) {
    throw new RpcError(`${PERMISSION_DENIED}: Cannot delete anonymous token`);
  }
  const { result } = tokenBySecret(deps.store.view(), secret);
  if (result === null) return '';
  await deps.raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, {
    TokenIDs: [result.AccessorID],
  });
  return '';
}
