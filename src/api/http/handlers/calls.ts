/** `/v1/calls`: the records of calls, their sums, and the rights that no call has used. */

import { textOf } from '../../../base/errors/text.ts';
import { SECOND_MS } from '../../../base/time.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import { ANY_PERSON } from '../../../model/calls/callers.ts';
import {
  CallList,
  CallQuestion,
  type CallRecord,
  CallReport,
  isValidRecord,
  keepLatest,
  LISTED_CALLS_MAX,
} from '../../../model/calls/records.ts';
import { CallSums, GROUPINGS, sumCalls } from '../../../model/calls/sums.ts';
import { findUnused, UnusedRights } from '../../../model/calls/unused.ts';
import { momentOf } from '../../../model/history/times.ts';
import { parseCaller } from '../../../model/intention/caller.ts';
import { inputOf } from '../../../model/json/record-input.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { GROUP } from '../../../model/people/names.ts';
import { isUnknownMethod } from '../../../rpc/errors.ts';
import { CALLS_COLLECTED, CALLS_LIST } from '../../../rpc/methods/calls.ts';
import { CATALOG_LIST_DATACENTERS } from '../../../rpc/methods/catalog.ts';
import { INTENTION_LIST } from '../../../rpc/methods/intention.ts';
import { within } from '../../../world/within.ts';
import type { HttpContext } from '../context.ts';
import { badRequest, emptyAnswer, HttpError, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { written } from '../options.ts';
import { DC, flag, text } from '../parameters.ts';
import { changesNamed } from '../request-trace.ts';
import { onName } from '../rights.ts';
import { decodedBody } from './body.ts';

const USUAL_LIMIT = 100;
/** A datacenter waits less for its own hosts. */
const DATACENTER_MS = 4.5 * SECOND_MS;
const RUN_LENGTH_MAX = 1_024;

const [listJson, sumsJson] = [jsonOf(CallList), jsonOf(CallSums)];
const unusedJson = jsonOf(UnusedRights);
const reportInput = inputOf(CallReport);

const SINCE = {
  since: text('Only calls that were open since this time: a span such as `7d`, or RFC 3339.'),
};
const QUESTION = {
  ...DC,
  ...SINCE,
  service: text('Only calls to this service.'),
  caller: text('Only calls of this caller: `NAME`, `NAME@PLACE` or `*@PLACE`.'),
  open: flag('Only calls that have not ended.'),
  collected: flag('In place of its own records, the copies that a hub has of those of its sites.'),
  federation: flag('Also ask the other datacenters that have the same intentions.'),
};

export const CALL_ROUTES = routesOf({
  'GET /v1/calls': {
    says: 'Lists the latest calls to the services of a datacenter, as their sidecars have recorded them.',
    parameters: {
      ...QUESTION,
      limit: text(
        `How many: ${USUAL_LIMIT} unless given. With 0, equal calls are folded, and all are listed.`,
      ),
    },
    rpc: CALLS_LIST,
    reply: listJson,
    handler: async (http, context) =>
      jsonAnswer(listJson.text(await listCalls(http, context, readLimit(http)))),
  },
  'GET /v1/calls/sums': {
    says: 'Adds up the recorded calls and their bytes.',
    parameters: { ...QUESTION, by: text(`One of ${GROUPINGS.join(', ')}.`) },
    rpc: CALLS_LIST,
    reply: sumsJson,
    async handler(http, context) {
      const by = GROUPINGS.find((one) => one === http.query.get('by'));
      if (by === undefined) throw badRequest(`by must be one of ${GROUPINGS.join(', ')}`);
      return jsonAnswer(sumsJson.text(sumCalls(await listCalls(http, context, 0), by)));
    },
  },
  'GET /v1/calls/unused': {
    says: 'Lists the intentions that allow calls, and by which no recorded call was made.',
    parameters: { ...DC, ...SINCE },
    rpc: CALLS_LIST,
    reply: unusedJson,
    async handler(http, context) {
      const question = CallQuestion.of({ SinceMs: readSince(http, context) });
      const Datacenters = await listFederation(http, context);
      const request = { ...INTENTION_LIST.request.zero(), ...written(http, context) };
      const { Intentions } = await context.rpc.call(INTENTION_LIST, request, http.signal);
      const found = await askAll(http, context, Datacenters, question);
      const Rights = findUnused([...(Intentions ?? [])], found, question.SinceMs);
      return jsonAnswer(unusedJson.text({ Datacenters, Rights }));
    },
  },
  'PUT /v1/internal/calls/{service}': {
    says: 'Takes the records of a built-in sidecar or gateway that runs in a process of its own.',
    unnamed: 'Missing service name',
    rights: onName('service:write'),
    effect: changesNamed('service'),
    isReport: true,
    body: reportInput,
    async handler(http, context, Service) {
      const report = await decodedBody(http, reportInput);
      context.sidecars?.takeReport(checkReport(context, { ...report, Service }));
      return emptyAnswer();
    },
  },
});

/** A sidecar records only the calls to its own service, and only a gateway what it passes on to a site. */
function checkReport({ local }: HttpContext, report: CallReport): CallReport {
  const isGateway = [...local.view().services.values()].some(
    ({ service }) => service.Kind === 'mesh-gateway' && service.Service === report.Service,
  );
  const isValid = (one: CallRecord): boolean =>
    isValidRecord(one) && (one.Site === '' ? one.Service === report.Service : isGateway);
  const [Open, Ended] = [report.Open ?? [], report.Ended ?? []];
  if (
    report.Run.length + report.Service.length <= RUN_LENGTH_MAX &&
    [...Open, ...Ended].every(({ Record }) => isValid(Record))
  )
    return { ...report, Open, Ended };
  throw badRequest(
    'a report has only valid records with short texts, of the calls to its own service',
  );
}

function readLimit({ query }: HttpRequest): number {
  const given = query.get('limit') || `${USUAL_LIMIT}`;
  if (/^\d{1,5}$/.test(given) && Number(given) <= LISTED_CALLS_MAX) return Number(given);
  throw badRequest(`limit must be a number from 0 to ${LISTED_CALLS_MAX}`);
}

function readSince({ query }: HttpRequest, { clock }: HttpContext): number {
  const sinceMs = query.has('since') ? momentOf(query.get('since'), clock.now()) : 0;
  if (sinceMs === undefined)
    throw badRequest('since must be a span such as 7d, or a time of RFC 3339');
  return Math.max(0, Math.floor(sinceMs));
}

function readCaller({ query }: HttpRequest): string {
  const caller = query.get('caller');
  if (caller.startsWith(GROUP) && parseCaller(caller).Name !== ANY_PERSON) {
    throw badRequest(
      `a record names the person, and not their groups: ask for one person or guest, or for all as ${ANY_PERSON}`,
    );
  }
  return caller;
}

async function listCalls(
  http: HttpRequest,
  context: HttpContext,
  Limit: number,
): Promise<CallList> {
  const { query } = http;
  const Question = CallQuestion.of({
    SinceMs: readSince(http, context),
    Services: query.get('service') === '' ? null : [query.get('service')],
    Caller: readCaller(http),
    OnlyOpen: query.has('open'),
    Limit,
  });
  if (query.has('collected')) {
    return context.rpc.call(CALLS_COLLECTED, { ...written(http, context), Question }, http.signal);
  }
  if (query.has('federation'))
    return askAll(http, context, await listFederation(http, context), Question);
  return context.rpc.call(CALLS_LIST, { ...written(http, context), Question }, http.signal);
}

/** An untrusted site has intentions of its own, and so stands alone. */
async function listFederation(http: HttpRequest, context: HttpContext): Promise<readonly string[]> {
  const asked = written(http, context).Datacenter || context.agent.own.datacenter;
  const all = await context.rpc.call(CATALOG_LIST_DATACENTERS, DCSpecificRequest.zero());
  return all?.includes(asked) ? all.toSorted() : [asked];
}

/** A datacenter that does not answer is listed as missing, in the place of a host. */
async function askAll(
  http: HttpRequest,
  context: HttpContext,
  datacenters: readonly string[],
  Question: CallQuestion,
): Promise<CallList> {
  const { Token } = written(http, context);
  const ask = (Datacenter: string) =>
    within(context.clock, DATACENTER_MS, (signal) =>
      context.rpc.call(CALLS_LIST, { Datacenter, Question, Token }, signal),
    ).catch((error: unknown) =>
      CallList.of({ Missing: [{ Node: Datacenter, Service: '', Reason: textOf(error) }] }),
    );
  const lists = await Promise.all(datacenters.map(ask));
  if (lists.every(({ Missing }) => isUnknownMethod(Missing[0]?.Reason ?? ''))) {
    throw new HttpError(
      404,
      'The servers run Consul or an earlier release, and know no records of calls.',
    );
  }
  const { Records, IsCut } = keepLatest(
    lists.flatMap((one) => one.Records),
    Question.Limit,
  );
  return {
    Records,
    IsCut: IsCut || lists.some((one) => one.IsCut),
    IsFiltered: lists.some((one) => one.IsFiltered),
    SinceMs: Question.SinceMs,
    Begins: lists.flatMap((one) => one.Begins),
    Missing: lists.flatMap((one) => one.Missing),
  };
}
