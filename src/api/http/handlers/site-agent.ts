/**
 * The hub's end of the exchange in `model/federation/site-agent.ts`. A site's answer is untrusted, so it
 * is passed on only as a limited text without control characters, and JSON only with the fields and
 * types of its route.
 */

import { textOf } from '../../../base/errors/text.ts';
import { printable, printableLines } from '../../../base/text/printable.ts';
import {
  AGENT_BODY_BYTES_MAX,
  LOG_BATCH,
  LOG_BODY_BYTES_MAX,
  unpackAgentBody,
} from '../../../federation/sites/agent-body.ts';
import { defused } from '../../../federation/sites/defused.ts';
import {
  type AgentAnswer,
  AgentRequest,
  CANNOT_PASS_ON,
  pathOf,
  SITE_NODE_HEADER,
  SITE_TAIL_HEADER,
  useOf,
} from '../../../model/federation/site-agent.ts';
import { findMisfit } from '../../../model/json/misfit.ts';
import { schemaOf } from '../../../model/json/schema.ts';
import { isAboutSite, isUnknownMethod, NO_PATH_TO_DATACENTER } from '../../../rpc/errors.ts';
import { SITE_ASK_AGENT } from '../../../rpc/methods/site-agent.ts';
import { pauseUnless } from '../../../world/pause.ts';
import type { HttpContext } from '../context.ts';
import type { AllRoutes } from '../inner-read.ts';
import {
  badRequest,
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  textAnswer,
} from '../message.ts';
import { operationAt, routesOf } from '../operation.ts';
import { tokenOf } from '../options.ts';
import { text, withheld } from '../parameters.ts';
import { given } from '../plain-operations.ts';

const OK = 200;
const FAILED = 500;
const ERROR_LENGTH_MAX = 2_048;
const NAME_LENGTH_MAX = 128;

export function siteAgentRoutes(all: AllRoutes) {
  return routesOf({
    'PUT /v1/operator/federation/site-agent': {
      says: 'Asks the agent of a server in an untrusted site, for `members`, `monitor`, `debug`, `reload`, `troubleshoot call` and `operator restart`.',
      parameters: {
        dc: text('The site.'),
        node: text('One of its servers; by default its leader.'),
        verb: text('`GET` or `PUT`.'),
        target: withheld('The path and query of a request of those commands.'),
        tail: withheld(`Continues a log: the header \`${SITE_TAIL_HEADER}\` of the last answer.`),
      },
      rpc: SITE_ASK_AGENT,
      reply: ['application/json', 'text/plain'],
      handler: (http, context) => askSite(all, http, context),
    },
  });
}

async function askSite(all: AllRoutes, http: HttpRequest, { agent, rpc, clock }: HttpContext) {
  const { query } = http;
  const request = AgentRequest.of({
    Datacenter: given(query.get('dc'), 'dc').toLowerCase(),
    Node: query.get('node'),
    Verb: query.get('verb'),
    Target: query.get('target'),
    Tail: query.get('tail'),
    Token: tokenOf(http, agent),
  });
  const { Datacenter: site, Verb, Target } = request;
  const found = useOf(request) && operationAt(all(), Verb, pathOf(Target));
  if (!found) throw badRequest('verb and target name no request that is sent to a site');
  const askedAtMs = clock.monotonic();
  const answer = await rpc.call(SITE_ASK_AGENT, request, http.signal).catch((error: unknown) => {
    const said = textOf(error);
    if (said.endsWith(NO_PATH_TO_DATACENTER) && !isAboutSite(said))
      throw new HttpError(FAILED, `${said}: no untrusted site has the name ${printable(site)}`);
    throw isUnknownMethod(said) ? explainUnknownMethod(site, said) : error;
  });
  // A command asks again at once while a log goes on, so a site that never waited would keep this agent busy.
  const earlyMs = askedAtMs + LOG_BATCH.intervalMs - clock.monotonic();
  if (request.Tail !== '' && earlyMs > 0) await pauseUnless(http.signal, clock, earlyMs);
  try {
    return shown(site, answer, [found.operation.reply].flat()[0]);
  } catch (cause) {
    const why = printable(textOf(cause).slice(0, ERROR_LENGTH_MAX));
    return textAnswer(FAILED, `the answer of the site ${site} cannot be read: ${why}`);
  }
}

function explainUnknownMethod(site: string, error: string): HttpError {
  return new HttpError(
    FAILED,
    isAboutSite(error)
      ? `a server of the site ${site} is too old to take this command from its hub. Run it there, or upgrade the site as "mobius status" says`
      : `the servers that were asked for ${site} run Consul, which ${CANNOT_PASS_ON}. Upgrade them first`,
  );
}

/** `content` is what the route answers with. Throws if the body is something else. */
function shown(
  site: string,
  { Node, Status, Body, Tail }: AgentAnswer,
  content: Parameters<typeof schemaOf>[0] | string | undefined,
): HttpAnswer {
  const bytesMax = typeof content === 'string' ? LOG_BODY_BYTES_MAX : AGENT_BODY_BYTES_MAX;
  const body = unpackAgentBody(Body ?? new Uint8Array(0), bytesMax);
  if (Status !== OK) {
    // On one line, so that no part of it can pass for the words of the command.
    const said = printable(body.slice(0, ERROR_LENGTH_MAX).trim().replace(/\s+/g, ' '));
    return textAnswer(FAILED, `the site ${site} answers: ${said || `status ${Status}`}`);
  }
  const header = (value: string) => encodeURIComponent(printable(value.slice(0, NAME_LENGTH_MAX)));
  const headers = { [SITE_NODE_HEADER]: header(Node), [SITE_TAIL_HEADER]: header(Tail) };
  if (content === undefined) return emptyAnswer(OK, headers);
  if (typeof content === 'string') return textAnswer(OK, printableLines(body), headers);
  const value: unknown = JSON.parse(body);
  const misfit = findMisfit(value, schemaOf(content));
  if (misfit !== undefined) throw new Error(misfit);
  return jsonAnswer(JSON.stringify(defused(value, site)), headers);
}
