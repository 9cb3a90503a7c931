/** The rights for operations that the agent answers itself. Servers check those of their methods. */

import type { Authorizer, Right } from '../../acl/authorizer.ts';
import { refusalText } from '../../acl/refusal.ts';
import type { Need } from '../../acl/token-cache.ts';
import type { Demand } from '../../rpc/needs.ts';
import type { HttpContext } from './context.ts';
import { checkedStream, mayHaveWaited, withoutWaiting } from './lasting-rights.ts';
import { guardedLocal, LocalRefusal, visibleLocal } from './local-guard.ts';
import { type HttpAnswer, HttpError, type HttpRequest } from './message.ts';
import { tokenOf } from './options.ts';

export interface Rights {
  /** For the manual. */
  readonly says: string;
  /** The request needs all of these rights. `name`: the one in its path. */
  readonly demands?: (context: HttpContext, name: string) => readonly Demand[];
  /** Limits the context to what the caller may see and change. */
  readonly seen?: (context: HttpContext, may: Authorizer) => Partial<HttpContext>;
  /** `confirmed`: a client agent asks a server about the token, even if it has cached its rights. */
  readonly token?: Need;
  /** Set if a refusal has no text. */
  readonly silent?: true;
}

export const NO_RIGHTS: Rights = { says: 'none' };

export function everywhere(...rights: readonly Right[]): Rights {
  return { says: rights.join(', '), demands: () => rights.map((right) => [right]) };
}

export function onNode(right: Right): Rights {
  return { says: `${right} on this node`, demands: ({ agent }) => [[right, agent.own.node]] };
}

export function onName(right: Right): Rights {
  return { says: `${right} on the name`, demands: (_, name) => [[right, name]] };
}

/** No right is needed for an unknown ID: any client may learn that it does not exist. */
export function onService(right: Right): Rights {
  return {
    says: `${right} on the service`,
    demands: ({ local }, id) => {
      const service = local.view().services.get(id)?.service;
      return service === undefined ? [] : [[right, service.Service]];
    },
  };
}

export const WRITES_LOCAL: Rights = {
  says: 'service:write, or node:write for a check of the node',
  seen: ({ local, agent, isStarted = false }, may) => ({
    local: guardedLocal(local, may, { node: agent.own.node, isStarted }),
  }),
};

export const SEES_LOCAL: Rights = {
  says: 'service:read, or node:read for a check of the node',
  seen: ({ local, agent }, may) => ({ local: visibleLocal(local, may, agent.own.node) }),
};

type Handler = (
  http: HttpRequest,
  context: HttpContext,
  name: string,
) => HttpAnswer | Promise<HttpAnswer>;

/** The handler behind a check of the caller's rights. */
export function guarded(handler: Handler, needs: Rights): Handler {
  if (needs === NO_RIGHTS) return handler;
  return async (http, context, name) => {
    const { acls } = context;
    if (acls === undefined) return handler(http, context, name);
    const token = tokenOf(http, context.agent);
    const refusal = async (lacked: Demand): Promise<HttpError> => {
      if (needs.silent) return new HttpError(403, '');
      return new HttpError(403, refusalText((await acls.accessorOf?.(token)) ?? '', ...lacked));
    };
    const permitted = async (): Promise<Authorizer> => {
      const may = await acls.resolve(token, needs.token);
      const rights = needs.demands?.(context, name) ?? [];
      const lacked = rights.find(([right, on]) => !may.allows(right, on));
      if (lacked === undefined) return may;
      throw await refusal(lacked);
    };
    const handle = async (request: HttpRequest, may: Authorizer) => {
      try {
        return await handler(request, { ...context, ...needs.seen?.(context, may) }, name);
      } catch (error) {
        throw error instanceof LocalRefusal ? await refusal(error.lacked) : error;
      }
    };
    const may = await permitted();
    const answer = await handle(http, may);
    if (answer.stream !== undefined) {
      return { ...answer, stream: checkedStream(answer.stream, permitted) };
    }
    if (!mayHaveWaited(http)) return answer;
    const still = await permitted();
    return still === may || needs.seen === undefined ? answer : handle(withoutWaiting(http), still);
  };
}
