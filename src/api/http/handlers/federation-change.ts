/** `/v1/operator/federation/{promote,remove,admit,accept-revert,sites,progress}` */

import { parseGoBool } from '../../../base/go/bool.ts';
import {
  ChangePlan,
  ChangeProgress,
  ChangeRequest,
} from '../../../model/federation/federation-change.ts';
import { PlaceLine } from '../../../model/federation/line.ts';
import { RoundTrips } from '../../../model/federation/round-trips.ts';
import { SiteStatus } from '../../../model/federation/site.ts';
import { list } from '../../../model/json/output.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import * as method from '../../../rpc/methods/federation-change.ts';
import { LINE_LIST, ROUND_TRIPS } from '../../../rpc/methods/lines.ts';
import { SITE_LIST } from '../../../rpc/methods/sites.ts';
import type { HttpContext } from '../context.ts';
import { type HttpAnswer, type HttpRequest, jsonAnswer, prefixedBadRequest } from '../message.ts';
import { routesOf } from '../operation.ts';
import { written } from '../options.ts';
import { DC, flag, text } from '../parameters.ts';
import { ask, call, given } from '../plain-operations.ts';
import { isBeyondLink } from '../site-scope.ts';

export const CONFLICT = 409;

const planJson = jsonOf(ChangePlan);
const progressJson = jsonOf(ChangeProgress);

const CHANGE = {
  parameters: {
    ...DC,
    name: text('The datacenter that is meant.'),
    plan: flag('Only show the plan.'),
  },
  reply: planJson,
  statuses: { [CONFLICT]: 'The plan has `Refusals`.' },
};

export const FEDERATION_CHANGE_ROUTES = routesOf({
  'PUT /v1/operator/federation/promote': {
    ...CHANGE,
    says: 'Makes a datacenter the primary.',
    parameters: {
      ...CHANGE.parameters,
      force: flag('Without the present primary, which is lost.'),
    },
    rpc: method.OPERATOR_PROMOTE,
    handler: (http, context) =>
      change(
        isSet(http, 'force') ? method.OPERATOR_TAKE_OVER : method.OPERATOR_PROMOTE,
        http,
        context,
      ),
  },
  'PUT /v1/operator/federation/remove': {
    ...CHANGE,
    says: 'Removes a datacenter or an untrusted site from the federation.',
    parameters: {
      ...CHANGE.parameters,
      'delete-tokens': flag('Also delete its tokens.'),
      replace: flag('Keep the grants of a site for its successor.'),
    },
    rpc: method.OPERATOR_REMOVE,
    handler: (http, context) => change(method.OPERATOR_REMOVE, http, context),
  },
  'PUT /v1/operator/federation/admit': {
    ...CHANGE,
    says: 'Lets a removed datacenter join again.',
    rpc: method.OPERATOR_ADMIT,
    handler: (http, context) => change(method.OPERATOR_ADMIT, http, context),
  },
  'PUT /v1/operator/federation/accept-revert': {
    ...CHANGE,
    says: 'Lets a datacenter or a site that has gone back in time go on without its lost changes.',
    rpc: method.OPERATOR_ACCEPT_REVERT,
    handler: (http, context) => change(method.OPERATOR_ACCEPT_REVERT, http, context),
  },
  'GET /v1/operator/federation/sites': ask({
    says: 'Lists the untrusted sites; at a site, it shows the link to the hub.',
    rpc: SITE_LIST,
    reply: list(jsonOf(SiteStatus)),
  }),
  'GET /v1/operator/federation/lines': ask({
    says: 'Lists the bytes on the line of each site and spoke; there, only those of its own line.',
    rpc: LINE_LIST,
    reply: list(jsonOf(PlaceLine)),
  }),
  'GET /v1/operator/federation/round-trips': call({
    says: "Lists the round trips and outages of a site's line in the last 7 days. `dc` is its hub.",
    parameters: { name: text('The site; at a site, its hub.') },
    rpc: ROUND_TRIPS,
    fields: ({ http }) => ({ Name: given(http.query.get('name') ?? '', 'name of the site') }),
    reply: jsonOf(RoundTrips),
  }),
  'GET /v1/operator/federation/progress': ask({
    says: 'Shows how far a promotion or a removal has come.',
    rpc: method.OPERATOR_CHANGE_PROGRESS,
    reply: progressJson,
  }),
});

export function isSet({ query }: HttpRequest, name: string): boolean {
  if (!query.has(name)) return false;
  const value = query.get(name) === '' || parseGoBool(query.get(name));
  if (value === null) throw prefixedBadRequest(`?${name} must be true or false`);
  return value;
}

async function change(
  asked: method.ChangeMethod,
  http: HttpRequest,
  context: HttpContext,
): Promise<HttpAnswer> {
  const Name = http.query.get('name').toLowerCase();
  if (Name === '') throw prefixedBadRequest('Must specify ?name with the datacenter');
  // This call goes to the named place itself, and a site is the primary of its own federation.
  if (asked === method.OPERATOR_TAKE_OVER && (await isBeyondLink(http, context, Name))) {
    throw prefixedBadRequest(
      `${Name} is no datacenter of this federation: an untrusted site and its hub never take each other's place`,
    );
  }
  const runsThere = asked === method.OPERATOR_TAKE_OVER || asked === method.OPERATOR_ACCEPT_REVERT;
  const request = ChangeRequest.of({
    ...written(http, context),
    ...(runsThere && { Datacenter: Name }),
    Name,
    Plan: isSet(http, 'plan'),
    DeleteTokens: isSet(http, 'delete-tokens'),
    Replace: isSet(http, 'replace'),
  });
  const plan = await context.rpc.call(asked, request, http.signal);
  const answer = jsonAnswer(planJson.text(plan));
  return plan.Refusals.length > 0 ? { ...answer, status: CONFLICT } : answer;
}
