/**
 * Adds the calls that a server carries out for others to its audit stream: those of other agents, of
 * sites, and of clients of gRPC. Calls of its own HTTP API have their line there. Logins are added
 * whoever asks.
 */

import { namesOfToken } from '../../acl/token-names.ts';
import { type AuditStream, outcomeOf } from '../../agent/audit/stream.ts';
import { textOf } from '../../base/errors/text.ts';
import {
  type Declared,
  failureOfCall,
  isRoutine,
  kindOfCall,
  namesOfCall,
} from '../../rpc/effect.ts';
import type { RpcHandler, RpcOrigin } from '../../rpc/method.ts';
import type { ServerAcls } from '../endpoints/deps.ts';
import { authorOf } from './authors.ts';

export function auditedCalls<Request, Reply>(
  { name, effect }: Declared<Request, Reply>,
  handle: RpcHandler<Request, Reply>,
  audit: AuditStream,
  acls: () => Pick<ServerAcls, 'tokenOf'> | null,
): RpcHandler<Request, Reply> {
  const loggedInAs = effect.does === 'change' ? effect.loggedInAs : undefined;
  const isLogin = loggedInAs !== undefined;
  const isUsual = isRoutine(effect);
  // No token comes with the call of a site.
  const callerOf = (request: Request, origin: RpcOrigin) =>
    authorOf({ acls: origin.site === undefined ? acls() : null }, request, origin);
  const listed = async (request: Request, origin: RpcOrigin): Promise<Reply> => {
    // A write may delete its own token.
    const early = effect.does === 'change' && !isUsual ? callerOf(request, origin) : undefined;
    const add = async (failure: string | undefined, reply?: Reply): Promise<void> => {
      const Outcome = outcomeOf(failure);
      const Effect = kindOfCall(effect, request, reply);
      const isNews = Effect === 'change' || (Effect === 'read secrets' && Outcome === 'done');
      if (Outcome !== 'refused' && (isUsual || !(isNews || audit.reads))) return;
      const { Token, TokenName, From, Via } = await (early ?? callerOf(request, origin));
      const fields = {
        Operation: name,
        Effect,
        ...namesOfCall(effect, request, reply),
        ...{ Token, TokenName, From, Via, Site: origin.site, Outcome },
      };
      if (isLogin)
        audit.add('login', {
          ...fields,
          ...namesOfToken(reply === undefined ? undefined : loggedInAs(reply)),
        });
      else audit.add('rpc', fields);
    };
    let reply: Reply;
    try {
      reply = await handle(request, origin);
    } catch (error) {
      // The text of an error may quote a request, so only its kind is kept.
      void add(textOf(error));
      throw error;
    }
    void add(failureOfCall(effect, request, reply), reply);
    return reply;
  };
  return (request, origin) =>
    origin.remote === null && origin.isDirect !== true && !isLogin
      ? handle(request, origin)
      : listed(request, origin);
}
