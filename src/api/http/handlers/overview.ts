/** `/v1/overview`: whether everything is well, and the warnings that operators accept. */

import type { Authorizer } from '../../../acl/authorizer.ts';
import { isRefusal } from '../../../acl/errors.ts';
import { textOf } from '../../../base/errors/text.ts';
import { SECOND_MS } from '../../../base/time.ts';
import { withOwnProblems } from '../../../federation/overview/compose.ts';
import { lostAddressFault } from '../../../federation/overview/lost-address.ts';
import { namedProblem } from '../../../federation/overview/problems.ts';
import { expelledOverview, unansweredOverview } from '../../../federation/overview/unanswered.ts';
import {
  reportedAbsences,
  unregisteredProblem,
} from '../../../federation/overview/unregistered.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import { CallHealth, NOT_ACCEPTED, Overview } from '../../../model/federation/overview.ts';
import { bool, list } from '../../../model/json/output.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { isUnknownMethod, NO_PATH_TO_DATACENTER, reasonOf } from '../../../rpc/errors.ts';
import {
  OPERATOR_ACCEPT_WARNING,
  OPERATOR_CALL_HEALTH,
  OPERATOR_OVERVIEW,
  readableProblem,
} from '../../../rpc/methods/overview.ts';
import { STATUS_PING } from '../../../rpc/methods/status.ts';
import { pauseUnless } from '../../../world/pause.ts';
import { within } from '../../../world/within.ts';
import type { HttpContext } from '../context.ts';
import {
  badRequest,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import { type Operation, routesOf } from '../operation.ts';
import { datacenterOf, tokenOf } from '../options.ts';
import { READ, text } from '../parameters.ts';
import { ask, call } from '../plain-operations.ts';
import { answerRead } from '../read.ts';

const NOT_OURS =
  'The server that answered runs Consul, which has no overview. Ask an agent of a datacenter whose servers have this release, or run "mobius federation status".';
/** For a caller whose rights cannot be checked, so it names no address. */
const ADDRESS_IS_LOST =
  'No server answers, and the host no longer has the address of this node. The log of the node says what to do.';
/** A server answers a request that does not block within half of this, whatever is down. */
const ANSWER_MS = 10 * SECOND_MS;
const PING_EVERY_MS = 5 * SECOND_MS;

const overviewJson = jsonOf(Overview);

export const OVERVIEW_ROUTES = routesOf({
  'GET /v1/overview': {
    says: 'Shows whether everything is well: all problems, and a row for each datacenter and peer.',
    parameters: READ,
    rpc: OPERATOR_OVERVIEW,
    reply: overviewJson,
    handler: overview,
  },
  'GET /v1/overview/calls': ask({
    says: 'Lists the calls that ports of `reach` are for, each with the problem that would stop it.',
    rpc: OPERATOR_CALL_HEALTH,
    reply: list(jsonOf(CallHealth)),
  }),
  'PUT /v1/overview/accepted': accepting(
    { Accept: true },
    'Accepts a warning, which then stays quiet. Says whether it was not accepted before.',
  ),
  'DELETE /v1/overview/accepted': accepting(
    { Accept: false },
    'Takes back the acceptance of a warning, and says whether there was one.',
  ),
});

async function overview(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const { clock, agent, acls } = context;
  const isOwn = datacenterOf(http, agent) === agent.own.datacenter;
  const rights = () => Promise.resolve(acls?.resolve(tokenOf(http, agent))).catch(() => null);
  const ownRights = isOwn && ownProblems(context).length > 0 ? await rights() : null;
  const answer = answerRead(http, context, {
    method: OPERATOR_OVERVIEW,
    // The overview is read from the memory of servers, and needs no leader.
    request: ({ datacenter: Datacenter, options: { Token, MinQueryIndex, MaxQueryTime } }) =>
      DCSpecificRequest.of({ Datacenter, Token, MinQueryIndex, MaxQueryTime, AllowStale: true }),
    answer: ({ Status }, headers) =>
      jsonAnswer(overviewJson.text(withOwn(Status, context, ownRights)), headers),
  });
  const answered = new AbortController();
  try {
    return await (Number(http.query.get('index')) > 0
      ? Promise.race([answer, silence(context, answered.signal).then(() => answer)])
      : within(clock, ANSWER_MS, async () => answer));
  } catch (error) {
    const said = textOf(error);
    if (isUnknownMethod(said)) throw new HttpError(501, NOT_OURS);
    const isAnswer =
      error instanceof HttpError || isRefusal(said) || said.endsWith(NO_PATH_TO_DATACENTER);
    if (isAnswer || !isOwn || http.signal.aborted) throw error;
    // That no server answers is the most important thing that an agent can report.
    const may = await rights();
    if (may === null && context.lostAddress?.()) throw new HttpError(500, ADDRESS_IS_LOST);
    if (may === null || may?.allows('operator:read') === false) throw error;
    const alone = unansweredOverview(
      agent.own,
      { reason: reasonOf(error), cause: error },
      clock.now(),
    );
    return jsonAnswer(overviewJson.text(withOwn(alone, context, may)));
  } finally {
    answered.abort();
  }
}

/** What this agent knows first: a lost address, and its services that the catalog lacks. */
function ownProblems({ agent, local, lostAddress, isStarted = false }: HttpContext) {
  const lost = lostAddress?.();
  return [
    ...(lost ? [namedProblem(lostAddressFault(agent.own, lost, isStarted))] : []),
    ...reportedAbsences(local.view().absent.values()).map((one) =>
      unregisteredProblem(agent.own, one),
    ),
  ];
}

/** `may` is `null` if the caller's rights are not known. */
function withOwn(
  overview: Overview,
  context: HttpContext,
  may: Authorizer | undefined | null,
): Overview {
  if (context.isExpelled?.()) return expelledOverview(context.agent.own, context.clock.now());
  if (may === null) return overview;
  const own = ownProblems(context).map((one) => readableProblem(one, may).Problem);
  return withOwnProblems(overview, own);
}

/**
 * Rejects when no server answers any more. A blocking query alone would notice that only when its
 * connection is given up, and until then the page of a client agent that is cut off would stay green.
 */
async function silence({ rpc, clock }: HttpContext, over: AbortSignal): Promise<void> {
  for (;;) {
    await pauseUnless(over, clock, PING_EVERY_MS);
    if (over.aborted) return;
    await within(clock, ANSWER_MS, (signal) => rpc.call(STATUS_PING, {}, signal));
  }
}

function accepting(wish: { readonly Accept: boolean }, says: string): Operation {
  const operation = call({
    says,
    parameters: { key: text('The `Key` of the warning.') },
    rpc: OPERATOR_ACCEPT_WARNING,
    check(http) {
      if (http.query.get('key') === '') throw badRequest('Missing key');
    },
    fields: ({ http }) => ({ Key: http.query.get('key'), ...wish }),
    reply: bool,
  });
  return {
    ...operation,
    async handler(...asked) {
      try {
        return await operation.handler(...asked);
      } catch (error) {
        const said = textOf(error);
        if (said.includes(NOT_ACCEPTED)) throw badRequest(said.slice(said.indexOf(NOT_ACCEPTED)));
        throw isUnknownMethod(said) ? new HttpError(501, NOT_OURS) : error;
      }
    },
  };
}
