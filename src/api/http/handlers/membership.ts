/** `/v1/operator/federation/{expel,members}`, and what gateways read of the members. */

import { ChangeProgress } from '../../../model/federation/federation-change.ts';
import {
  Barred,
  ExpelPlan,
  ExpelRequest,
  RecordedNode,
} from '../../../model/federation/membership.ts';
import { list } from '../../../model/json/output.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import * as method from '../../../rpc/methods/membership.ts';
import type { HttpContext } from '../context.ts';
import { type HttpAnswer, type HttpRequest, jsonAnswer, prefixedBadRequest } from '../message.ts';
import { routesOf } from '../operation.ts';
import { wholeDatacenter, written } from '../options.ts';
import { DC, flag, text } from '../parameters.ts';
import { ask, read } from '../plain-operations.ts';
import { CONFLICT, isSet } from './federation-change.ts';

const planJson = jsonOf(ExpelPlan);

export const MEMBERSHIP_ROUTES = routesOf({
  'GET /v1/operator/federation/members': ask({
    says: 'Lists the members of a datacenter with their releases, and the nodes that it has expelled.',
    rpc: method.MEMBERSHIP_LIST,
    reply: list(jsonOf(RecordedNode)),
  }),
  'GET /v1/internal/barred': read({
    says: 'Lists the removed datacenters and the expelled keys, which gateways refuse.',
    rpc: method.MEMBERSHIP_BARRED,
    fields: ({ http, context }) => wholeDatacenter(http, context),
    reply: jsonOf(Barred),
    shows: (reply) => reply.Barred,
  }),
  'PUT /v1/operator/federation/expel': {
    says: 'Expels a server or a client agent.',
    parameters: {
      ...DC,
      name: text('The node that is meant.'),
      plan: flag('Only show the plan.'),
      force: flag(
        'Also if it has the only gateway, or nodes whose keys are not recorded are shut out.',
      ),
    },
    reply: planJson,
    statuses: { [CONFLICT]: 'The plan has `Refusals`.' },
    rpc: method.MEMBERSHIP_EXPEL,
    handler: expel,
  },
  'GET /v1/operator/federation/expel': ask({
    says: 'Shows how far the latest expulsion has come.',
    rpc: method.MEMBERSHIP_PROGRESS,
    reply: jsonOf(ChangeProgress),
  }),
});

async function expel(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const Node = http.query.get('name');
  if (Node === '') throw prefixedBadRequest('Must specify ?name with the node');
  const wanted = { Node, Plan: isSet(http, 'plan'), Force: isSet(http, 'force') };
  const request = ExpelRequest.of({ ...written(http, context), ...wanted });
  const plan = await planOf(request, http, context);
  const answer = jsonAnswer(planJson.text(plan));
  return plan.Refusals.length > 0 ? { ...answer, status: CONFLICT } : answer;
}

/** An agent does not expel itself: it could not report how that has ended. */
async function planOf(request: ExpelRequest, http: HttpRequest, { rpc, agent }: HttpContext) {
  const { node, datacenter } = agent.own;
  const isOwn =
    request.Node.toLowerCase() === node.toLowerCase() &&
    request.Datacenter.toLowerCase() === datacenter.toLowerCase();
  // A refusal that advises -force would mislead here, since that does not help either.
  const asked = isOwn ? { ...request, Plan: true, Force: true } : request;
  const plan = await rpc.call(method.MEMBERSHIP_EXPEL, asked, http.signal);
  if (!isOwn || plan.Refusals.length > 0) return plan;
  return { ...plan, Refusals: [`This command talks to ${node} itself. Run it on another host.`] };
}
