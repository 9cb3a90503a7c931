/** `ACL.AuthMethod…` on a server. */

import type { AuthMethod, LoginDeps } from '../../../acl/login/auth-method.ts';
import { LoginError } from '../../../acl/login/auth-method.ts';
import { openAuthMethod } from '../../../acl/login/open.ts';
import { tokenName, USUAL_TOKEN_NAME } from '../../../acl/login/token-name.ts';
import { isAuthMethodName } from '../../../acl/names.ts';
import { goDurationText } from '../../../base/go/duration.ts';
import { type ACLAuthMethod, ACLAuthMethodBatchSetRequest } from '../../../model/acl/acl.ts';
import { RpcError, type ServedMethod, serve } from '../../../rpc/method.ts';
import * as method from '../../../rpc/methods/acl.ts';
import { COMMAND_TYPES } from '../../../state/fsm/command-types.ts';
import { authMethodByName, authMethods } from '../../../state/store/index.ts';
import { serveWrite } from '../../history/authors.ts';
import type { Needs, WriteDeps } from '../deps.ts';
import { answerRead } from '../read.ts';
import { deleteAuthMethod, requireHeir } from './auth-method-deletion.ts';
import { TTL_MAX_NS, TTL_MIN_NS } from './names.ts';
import { written } from './policies.ts';

/** Opens a stored auth method, so that it can verify tokens. */
export type OpenMethods = (row: ACLAuthMethod) => Promise<AuthMethod>;

type AuthMethodDeps = WriteDeps & Needs<'replication' | 'rpc' | 'world'>;

/** Opens each version of an auth method once. This is safe because rows are immutable. */
export function openMethods(deps: LoginDeps): OpenMethods {
  const opened = new WeakMap<ACLAuthMethod, Promise<AuthMethod>>();
  return (row) => {
    const known = opened.get(row);
    if (known !== undefined) return known;
    const opening = openAuthMethod(row, deps).catch((cause: unknown) => {
      // The identity provider may be reachable again at the next login.
      opened.delete(row);
      if (!(cause instanceof LoginError)) throw cause;
      const which = `auth method validator for ${JSON.stringify(row.Name)}`;
      throw new RpcError(`${which} could not be initialized: ${cause.message}`, { cause });
    });
    opened.set(row, opening);
    return opening;
  };
}

export function authMethodEndpoints(deps: AuthMethodDeps): readonly ServedMethod[] {
  return [
    serve(method.ACL_AUTH_METHOD_READ, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = authMethodByName(reader, request.AuthMethodName);
        return { index, result: { AuthMethod: result } };
      }),
    ),

    serve(method.ACL_AUTH_METHOD_LIST, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = authMethods(reader);
        return { index, result: { AuthMethods: result } };
      }),
    ),

    serveWrite(deps, method.ACL_AUTH_METHOD_SET, (deps, { AuthMethod, Token }) =>
      setAuthMethod(deps, AuthMethod, Token),
    ),

    serveWrite(deps, method.ACL_AUTH_METHOD_DELETE, deleteAuthMethod),
  ];
}

async function setAuthMethod(
  deps: AuthMethodDeps,
  given: ACLAuthMethod,
  token: string,
): Promise<ACLAuthMethod> {
  const refused = (why: string): RpcError => new RpcError(`Invalid Auth Method: ${why}`);
  if (given.Name === '') throw refused('no Name is set');
  if (!isAuthMethodName(given.Name)) {
    throw refused("invalid Name. Only alphanumeric characters, '-' and '_' are allowed");
  }
  const before = authMethodByName(deps.store.view(), given.Name).result;
  const row = {
    ...given,
    Type: given.Type || (before?.Type ?? ''),
    TokenNameFormat: given.TokenNameFormat || USUAL_TOKEN_NAME,
  };
  if (before !== null && before.Type !== row.Type) {
    throw new RpcError('the Type field of an Auth Method is immutable');
  }
  requireLifetime(row.MaxTokenTTL);
  if (!['', 'local', 'global'].includes(row.TokenLocality)) {
    throw refused("TokenLocality should be one of 'local' or 'global'");
  }
  if (row.TokenLocality === 'global' && deps.replication() !== undefined) {
    throw refused("TokenLocality 'global' can only be used in the primary datacenter");
  }
  if (before !== null) await requireHeir(deps, before, token);
  try {
    const opened = await openAuthMethod(row, deps);
    await opened.probe?.();
    tokenName(
      row,
      opened.variables.map((name) => [name, 'sample']),
    );
  } catch (cause) {
    throw cause instanceof LoginError ? refused(cause.message) : cause;
  }
  await deps.raftApply(COMMAND_TYPES.ACLAuthMethodSet, ACLAuthMethodBatchSetRequest, {
    AuthMethods: [row],
  });
  return written(authMethodByName(deps.store.view(), row.Name).result, 'auth method');
}

function requireLifetime(ttlNs: number): void {
  if (ttlNs === 0 || (ttlNs >= TTL_MIN_NS && ttlNs <= TTL_MAX_NS)) return;
  const limit = ttlNs > TTL_MAX_NS ? `more than ${goDurationText(TTL_MAX_NS)}` : undefined;
  const what = limit ?? `less than ${goDurationText(TTL_MIN_NS)}`;
  throw new RpcError(`MaxTokenTTL ${goDurationText(ttlNs)} cannot be ${what}`);
}
