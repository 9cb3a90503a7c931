/**
 * `ACLService`, by which programs without an agent log in and out. It is also on the server port,
 * where servers of Consul forward these calls. The RPC methods find the datacenter and its leader.
 */

import { ACL_DISABLED, namesUnknownToken, PERMISSION_DENIED } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { ACLLoginRequest, ACLLogoutRequest } from '../../model/acl/rpc.ts';
import {
  GETTING_CLIENT,
  NO_LEADER,
  NO_PATH_TO_DATACENTER,
  NO_REMOTE_SERVER,
} from '../../rpc/errors.ts';
import { directCaller } from '../../rpc/method.ts';
import { ACL_LOGIN, ACL_LOGOUT } from '../../rpc/methods/acl.ts';
import { type GrpcServices, unary } from '../../wire/grpc/services.ts';
import { type GrpcCode, GrpcError } from '../../wire/grpc/status.ts';
import { message, nested, repeated, text } from '../../wire/protobuf-message.ts';
import { NO_AUTH_METHODS } from '../endpoints/acl-routing.ts';
import type { Needs } from '../endpoints/deps.ts';

const LoginRequest = message({
  authMethod: [1, text],
  bearerToken: [2, text],
  meta: [3, repeated(message({ key: [1, text], value: [2, text] }))],
  namespace: [4, text],
  partition: [5, text],
  datacenter: [6, text],
});
const LoginResponse = message({
  token: [1, nested(message({ accessorId: [1, text], secretId: [2, text] }))],
});
const LogoutRequest = message({ token: [1, text], datacenter: [2, text] });

/** By a part of the error's text, to which each server on the way has added a prefix. */
const CODES: readonly (readonly [string, GrpcCode])[] = [
  [ACL_DISABLED, 'FailedPrecondition'],
  [NO_AUTH_METHODS, 'FailedPrecondition'],
  [PERMISSION_DENIED, 'PermissionDenied'],
  ['rate limit exceeded', 'ResourceExhausted'],
  [NO_LEADER, 'Unavailable'],
  [NO_PATH_TO_DATACENTER, 'Unavailable'],
  [NO_REMOTE_SERVER, 'Unavailable'],
  [GETTING_CLIENT, 'Unavailable'],
];

export function aclService({ rpc, datacenter }: Needs<'rpc' | 'datacenter'>): GrpcServices {
  const Login = unary(LoginRequest, LoginResponse, async (asked, call) => {
    refuseTenancy(asked);
    const Meta = Object.fromEntries(asked.meta.map(({ key, value }) => [key, value]));
    const request = ACLLoginRequest.of({
      Auth: { AuthMethod: asked.authMethod, BearerToken: asked.bearerToken, Meta },
      Datacenter: asked.datacenter || datacenter,
    });
    const token = await rpc.call(ACL_LOGIN, request, directCaller(call)).catch((cause: unknown) => {
      if (!namesUnknownToken(textOf(cause))) throw withCode(cause, 'Unauthenticated');
      const name = JSON.stringify(asked.authMethod);
      throw new GrpcError('InvalidArgument', `auth method ${name} not found`, { cause });
    });
    return { token: { accessorId: token.AccessorID, secretId: token.SecretID } };
  });
  const Logout = unary(LogoutRequest, message({}), async (asked, call) => {
    if (asked.token === '') throw new GrpcError('InvalidArgument', 'token is required');
    const Datacenter = asked.datacenter || datacenter;
    const request = ACLLogoutRequest.of({ Token: asked.token, Datacenter });
    await rpc.call(ACL_LOGOUT, request, directCaller(call)).catch((cause: unknown) => {
      // The controller on Kubernetes deletes the tokens of a pod too, and may have been first.
      if (!namesUnknownToken(textOf(cause))) throw withCode(cause, 'Internal');
    });
    return {};
  });
  return { 'hashicorp.consul.acl.ACLService': { Login, Logout } };
}

/** Throws a `GrpcError` for a namespace or partition other than the only one. */
export function refuseTenancy(asked: Readonly<Record<'namespace' | 'partition', string>>): void {
  for (const name of ['namespace', 'partition'] as const) {
    if (['', 'default'].includes(asked[name])) continue;
    throw new GrpcError('InvalidArgument', `the ${name} must be "default": mobius has no other`);
  }
}

function withCode(cause: unknown, otherwise: GrpcCode): GrpcError {
  const reason = textOf(cause);
  const code = CODES.find(([part]) => reason.includes(part))?.[1] ?? otherwise;
  return new GrpcError(code, reason, { cause });
}
