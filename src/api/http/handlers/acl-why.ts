/** `/v1/internal/acl/why`, a route of our own: why a token may or may not do something. */

import { textOf } from '../../../base/errors/text.ts';
import { ACLExplainRequest, type ACLExplanation, type ACLReason } from '../../../model/acl/rpc.ts';
import * as input from '../../../model/json/input.ts';
import { bool, int, list, object, str } from '../../../model/json/output.ts';
import { unknownMethodText } from '../../../rpc/errors.ts';
import { ACL_EXPLAIN } from '../../../rpc/methods/acl.ts';
import type { HttpContext } from '../context.ts';
import {
  badRequest,
  type HttpAnswer,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { written } from '../options.ts';
import { DC } from '../parameters.ts';
import type { RouteTable } from '../router.ts';
import { type Judge, simulateRequest } from '../simulated-request.ts';
import { decoded, requireAcls } from './acl-common.ts';

const PATH = '/v1/internal/acl/why';

/** With `Path`, `Method` is an HTTP method; without it, an RPC method that concerns `Name`. */
const whyInput = input.object(
  {
    AccessorID: input.str,
    Method: input.str,
    Path: input.str,
    Name: input.str,
    Body: input.str,
  },
  { name: 'Why', unknown: 'refuse' },
);

interface Answer {
  readonly AccessorID: string;
  readonly Description: string;
  readonly Allowed: boolean;
  readonly Status: number;
  readonly Reasons: readonly ACLReason[];
  readonly Unnamed: number;
}

const whyJson = object<Answer>({
  AccessorID: str,
  Description: str,
  Allowed: bool,
  Reasons: list(
    object<ACLReason>({
      Right: str,
      Name: str,
      Allowed: bool,
      Source: str,
      Rule: str,
      Remedy: str,
    }),
  ),
  Unnamed: int,
  Status: int,
});

/** `table` returns the table of all routes, which includes this one. */
export function whyRoutes(table: () => RouteTable<HttpContext>) {
  return routesOf({
    'POST /v1/internal/acl/why': {
      says: 'Explains why a token may or may not make a request.',
      parameters: DC,
      check: requireAcls,
      rpc: ACL_EXPLAIN,
      body: whyInput,
      reply: whyJson,
      handler: (http, context) => why(http, context, table()),
    },
  });
}

async function why(
  http: HttpRequest,
  context: HttpContext,
  table: RouteTable<HttpContext>,
): Promise<HttpAnswer> {
  const { AccessorID, Method, Path, Name, Body } = await decoded(http, whyInput, 'Request');
  const common = { ...written(http, context), AccessorID };
  const ask = (more: Partial<ACLExplainRequest>): Promise<ACLExplanation> =>
    context.rpc.call(ACL_EXPLAIN, ACLExplainRequest.of({ ...common, ...more }), http.signal);
  // Reads the token's accessor and description; fails if the caller may not read the token.
  const { AccessorID: accessor, Description } = await ask({});
  const about = { AccessorID: accessor, Description };
  if (Path === '') {
    if (Method === '') throw prefixedBadRequest('Missing Method');
    const answer = await ask({ Method, Name }).catch((error: unknown) => {
      const isUnknown = textOf(error).includes(unknownMethodText(Method));
      throw isUnknown ? badRequest(textOf(error)) : error;
    });
    return answered({ ...about, refused: answer.Refused, status: 0, explanations: [answer] });
  }
  if (Path.startsWith(PATH)) throw prefixedBadRequest('The token itself is enough for this route');
  const judge: Judge = {
    call: (name, body) => ask({ Method: name, Body: body }),
    rights: (asked) =>
      ask({ Questions: asked.map(([right, name]) => ({ Right: right, Name: name })) }),
  };
  const request = { method: Method || 'GET', target: Path, body: Body };
  return answered({ ...about, ...(await simulateRequest(request, table, context, judge)) });
}

interface Judged {
  readonly AccessorID: string;
  readonly Description: string;
  readonly refused: boolean;
  readonly status: number;
  readonly explanations: readonly ACLExplanation[];
}

function answered({ AccessorID, Description, refused, status, explanations }: Judged): HttpAnswer {
  const reasons = explanations.flatMap(({ Reasons }) => Reasons ?? []);
  const distinct = new Map(reasons.map((one) => [`${one.Right} ${one.Name}`, one]));
  return jsonAnswer(
    whyJson.text({
      AccessorID,
      Description,
      Allowed: !refused,
      Status: status,
      Reasons: [...distinct.values()].sort((a, b) => Number(a.Allowed) - Number(b.Allowed)),
      Unnamed: explanations.reduce((sum, one) => sum + one.Unnamed, 0),
    }),
  );
}
