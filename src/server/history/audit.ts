/**
 * Adds the calls that a server carries out for other agents to its audit stream. They do not pass its
 * HTTP API, and a caller of the server port need not pass any. Logins are added whoever asks.
 */

import { namesOfToken } from '../../acl/token-names.ts';
import { type AuditStream, outcomeOf } from '../../agent/audit/stream.ts';
import { textOf } from '../../base/errors/text.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import type { ServedMethod } from '../../rpc/method.ts';
import { requestKind } from '../../rpc/server/request-limit.ts';
import type { ServerAcls } from '../endpoints/deps.ts';
import { authorOf } from './authors.ts';
import { isCommand } from './commands.ts';
import { isRoutine, type Named, nameIn } from './requests.ts';

const LOGIN = 'ACL.Login';

/** A transaction reports its failures in its reply, and a comparison that fails is answered with `false`. */
function failureIn(request: Named, reply: unknown): string | undefined {
  if (reply === false && /cas$|lock$/.test(String(request.Op))) return 'not applied';
  const errors = (
    reply as { readonly Errors?: readonly { readonly What?: string }[] | null } | null
  )?.Errors;
  return Array.isArray(errors) ? errors[0]?.What : undefined;
}

export function auditedMethod(
  served: ServedMethod,
  audit: AuditStream,
  acls: () => Pick<ServerAcls, 'tokenOf'> | null,
): ServedMethod {
  const { method } = served;
  const { name } = method;
  const isWrite = requestKind(name) === 'write' || isCommand(name);
  // Routine calls are listed only when they are refused.
  const isAlways = !isRoutine(name) && (isWrite || audit.reads);
  const listed: ServedMethod['handle'] = async (given, origin) => {
    const request = (given ?? {}) as Named;
    // A write may delete its own token.
    const early = isWrite ? authorOf({ acls: acls() }, request, origin) : undefined;
    const add = async (failure: string | undefined, reply?: unknown): Promise<void> => {
      const Outcome = outcomeOf(failure);
      if (!isAlways && Outcome !== 'refused') return;
      const { By: _, ...author } = await (early ?? authorOf({ acls: acls() }, request, origin));
      const Op = typeof request.Op === 'string' ? request.Op : '';
      const fields = { Operation: name, Op, Name: nameIn(name, request), ...author, Outcome };
      if (name !== LOGIN) audit.add('rpc', fields);
      else audit.add('login', { ...fields, ...namesOfToken(reply as ACLToken | undefined) });
    };
    try {
      const reply = await served.handle(given, origin);
      void add(failureIn(request, reply), reply);
      return reply;
    } catch (error) {
      // The text of an error may quote a request, so only its kind is kept.
      void add(textOf(error));
      throw error;
    }
  };
  return {
    method,
    handle: (request, origin) =>
      origin.remote === null && name !== LOGIN
        ? served.handle(request, origin)
        : listed(request, origin),
  };
}
