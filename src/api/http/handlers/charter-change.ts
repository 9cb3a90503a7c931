/** `/v1/operator/federation/{promote,remove,admit,progress}` */

import { parseGoBool } from '../../../base/go/bool.ts';
import { ChangePlan, ChangeProgress, ChangeRequest } from '../../../model/charter-change.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import * as method from '../../../rpc/methods/charter-change.ts';
import type { HttpContext } from '../context.ts';
import { type HttpAnswer, type HttpRequest, jsonAnswer, prefixedBadRequest } from '../message.ts';
import type { Route } from '../router.ts';
import { writeFields } from './operator.ts';
import { plainRequest } from './status.ts';

const PATH = '/v1/operator/federation';
const CONFLICT = 409;

const planJson = jsonOf(ChangePlan);
const progressJson = jsonOf(ChangeProgress);

export const CHARTER_CHANGE_ROUTES: readonly Route<HttpContext>[] = [
  {
    path: `${PATH}/promote`,
    methods: ['PUT'],
    handler: (http, context) =>
      change(
        isSet(http, 'force') ? method.OPERATOR_TAKE_OVER : method.OPERATOR_PROMOTE,
        http,
        context,
      ),
  },
  {
    path: `${PATH}/remove`,
    methods: ['PUT'],
    handler: (http, context) => change(method.OPERATOR_REMOVE, http, context),
  },
  {
    path: `${PATH}/admit`,
    methods: ['PUT'],
    handler: (http, context) => change(method.OPERATOR_ADMIT, http, context),
  },
  { path: `${PATH}/progress`, methods: ['GET'], handler: progress },
];

function isSet({ query }: HttpRequest, name: string): boolean {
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
  const request = ChangeRequest.of({
    ...writeFields(http, context),
    ...(asked === method.OPERATOR_TAKE_OVER && { Datacenter: Name }),
    Name,
    Plan: isSet(http, 'plan'),
    DeleteTokens: isSet(http, 'delete-tokens'),
  });
  const plan = await context.rpc.call(asked, request, http.signal);
  const answer = jsonAnswer(planJson.text(plan));
  return plan.Refusals.length > 0 ? { ...answer, status: CONFLICT } : answer;
}

async function progress(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const request = plainRequest(http, context);
  const found = await context.rpc.call(method.OPERATOR_CHANGE_PROGRESS, request, http.signal);
  return jsonAnswer(progressJson.text(found));
}
