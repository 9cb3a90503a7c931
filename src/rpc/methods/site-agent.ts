/** Asks the agent of a server in an untrusted site. `model/federation/site-agent.ts` has the exchange. */

import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { AgentAnswer, AgentRequest, pathOf, useOf } from '../../model/federation/site-agent.ts';
import { phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';

const OK = 200;
const FORBIDDEN = 403;

export const SITE_ASK_AGENT: RpcMethod<AgentRequest, AgentAnswer> = {
  name: 'Site.AskAgent',
  request: AgentRequest,
  reply: AgentAnswer,
  effect: {
    does: 'change',
    // The query may have a filter, which is a user's free text.
    object: ({ Verb, Target, Node }) => phrase(Verb, pathOf(Target), Node && `on ${Node}`),
    instead(request) {
      const use = useOf(request);
      if (use === 'looks') return request.Tail === '' ? 'read secrets' : 'read';
      return use === 'reads' ? 'read' : undefined;
    },
    failure(_, { Status }) {
      if (Status === OK) return undefined;
      return Status === FORBIDDEN ? PERMISSION_DENIED : `status ${Status}`;
    },
    command(request) {
      const use = useOf(request);
      if (use === 'reloads') return { Name: 'reload', words: [request.Node] };
      if (use !== 'restarts') return undefined;
      const query = new URLSearchParams(request.Target.slice(pathOf(request.Target).length));
      return { Name: 'operator restart', words: [query.get('node')], once: `${query.get('run')}` };
    },
  },
  sinceProtocol: 1,
  needs: { rights: () => [['operator:write'], ['acl:write']] },
  // Any server may pass it on, so that a site's own operator can use it without a leader.
  routing: { to: 'datacenter' },
};

/** Answered only by the named server itself, so that a call cannot go round in a circle. */
export const SITE_ASK_OWN_AGENT: RpcMethod<AgentRequest, AgentAnswer> = {
  ...SITE_ASK_AGENT,
  name: 'Site.AskOwnAgent',
  routing: { to: 'here' },
};
