/** `/v1/internal/people`: what a laptop reads from its hub beside its session. */

import { jsonOf } from '../../../model/json/record-output.ts';
import { CallTargets, PeopleHub } from '../../../model/people/hub.ts';
import { PEOPLE_HUB, PEOPLE_TARGETS } from '../../../rpc/methods/laptops.ts';
import { routesOf } from '../operation.ts';
import { flag, text } from '../parameters.ts';
import { ask, call, given } from '../plain-operations.ts';

export const LAPTOP_ROUTES = routesOf({
  'GET /v1/internal/people/hub': ask({
    says: 'Shows the addresses at which laptops log in, and the CA that they must expect there.',
    rpc: PEOPLE_HUB,
    reply: jsonOf(PeopleHub),
  }),
  'GET /v1/internal/people/targets/{service}': call({
    says: 'Tells the session that makes the request how it reaches a service that it may call.',
    parameters: {
      in: text('The datacenter, site or peer; by default this datacenter.'),
      fault: flag('Also says why a call fails.'),
    },
    rpc: PEOPLE_TARGETS,
    fields: ({ http, name, context }) => ({
      Service: given(name, 'service'),
      Place: http.query.get('in') || context.agent.own.datacenter,
      WithFault: http.query.has('fault'),
      AllowStale: true,
    }),
    reply: jsonOf(CallTargets),
  }),
});
