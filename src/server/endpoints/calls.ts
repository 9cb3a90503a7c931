/** `Calls.…` on a server. The records stay with the agents, which `calls/questions.ts` asks. */

import { MINUTE_MS, NS_PER_MS, SECOND_MS } from '../../base/time.ts';
import type { StatusSources } from '../../federation/status/server-report.ts';
import {
  CallList,
  type CallListRequest,
  CallQuestion,
  isAskedService,
  keepLatest,
  LISTED_CALLS_MAX,
  type NodeCalls,
} from '../../model/calls/records.ts';
import { type ServedMethod, serve } from '../../rpc/method.ts';
import {
  CALLS_ANSWER,
  CALLS_AWAIT,
  CALLS_GATHER,
  CALLS_LIST,
  maySeeCalls,
} from '../../rpc/methods/calls.ts';
import { WITHDRAWAL_ASK_HOSTS } from '../../rpc/methods/withdrawals.ts';
import { servicesTable } from '../../state/store/tables.ts';
import { within } from '../../world/within.ts';
import { CallQuestions } from '../calls/questions.ts';
import type { Needs } from './deps.ts';

const GATHER_MS = 4 * SECOND_MS;
const WAIT_MS_MAX = 10 * MINUTE_MS;

type CallDeps = Needs<'store' | 'clock' | 'acls'>;
type Servers = Pick<StatusSources, 'node' | 'servers' | 'callServer'>;

export function callEndpoints(
  deps: CallDeps,
  { node, servers, callServer }: Servers,
): readonly ServedMethod[] {
  const questions = new CallQuestions(deps.clock, node);
  const isOther = (name: string): boolean =>
    name !== node && servers('lan').some((one) => one.name === name && one.status === 'alive');
  const gatherAt = (name: string, request: CallListRequest) =>
    within(deps.clock, GATHER_MS, (signal) => callServer(name, CALLS_GATHER, request, signal));
  return [
    serve(CALLS_AWAIT, ({ Node, Token, MaxQueryTime }, { signal }) =>
      questions.await(Node, Token, Math.min(MaxQueryTime / NS_PER_MS, WAIT_MS_MAX), signal),
    ),
    serve(CALLS_ANSWER, async (request, { signal }) => {
      // A client agent may have turned to another server since it got the question.
      if (isOther(request.Server)) return callServer(request.Server, CALLS_ANSWER, request, signal);
      if (request.Server === node) questions.take(request.ID, request.Answer);
      return true;
    }),
    serve(CALLS_GATHER, async (request) => questions.ask(await narrowQuestion(deps, request))),
    serve(WITHDRAWAL_ASK_HOSTS, async ({ Nodes }) => {
      const named = new Set(Nodes);
      // An agent answers this from its memory.
      const answers = await questions.ask(
        CallQuestion.of({ Services: [], OnlyOpen: true, Limit: 1 }),
      );
      return answers.flatMap((one) =>
        named.has(one.Node.toLowerCase()) ? { ...one, List: CallList.zero() } : [],
      );
    }),
    serve(CALLS_LIST, async (request) => {
      const Question = await narrowQuestion(deps, request);
      const others = [...new Set(servers('lan').map(({ name }) => name))].filter(isOther);
      const [own, ofOthers] = await Promise.all([
        questions.ask(Question),
        Promise.allSettled(others.map((name) => gatherAt(name, request))),
      ]);
      // The hosts that wait at a server that fails are listed as missing.
      const gathered = ofOthers.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
      const down = servers('lan').flatMap(({ name, status }) => (status === 'failed' ? name : []));
      return mergeAnswers(deps, Question, [...own, ...gathered], down);
    }),
  ];
}

/** Records that the token may not read must not use up its limit. */
async function narrowQuestion(deps: CallDeps, { Question, Token }: CallListRequest) {
  const limited = { ...Question, Limit: Math.min(Question.Limit, LISTED_CALLS_MAX) };
  const may = await deps.acls?.resolve(Token);
  if (may === undefined || may.allows('service:read-all')) return limited;
  const named = Question.Services ?? listSidecars(deps).map(({ Service }) => Service);
  return { ...limited, Services: [...new Set(named)].filter((one) => maySeeCalls(may, one)) };
}

function listSidecars({ store }: CallDeps) {
  return store
    .view()
    .lookup(servicesTable.by.kind, 'connect-proxy')
    .map(({ node, service }) => ({ Node: node, Service: service.Proxy.DestinationServiceName }));
}

/** `down` has the servers that have failed, whose services are no longer in the catalog. */
function mergeAnswers(
  deps: CallDeps,
  { Services, Limit, SinceMs }: CallQuestion,
  answers: readonly NodeCalls[],
  down: readonly string[],
): CallList {
  // An agent that has just turned to another server is asked by both.
  const failuresFirst = answers.toSorted((a, b) => Number(!a.Error) - Number(!b.Error));
  const byNode = new Map(failuresFirst.map((one) => [one.Node.toLowerCase(), one]));
  const lists = [...byNode.values()].map(({ List }) => List);
  const sidecars = listSidecars(deps).filter(({ Service }) =>
    isAskedService({ Services }, Service),
  );
  const hasSidecar = new Set(sidecars.map(({ Node }) => Node.toLowerCase()));
  const failed = [...down, ...[...byNode.values()].flatMap((one) => (one.Error ? one.Node : []))];
  const unlisted = failed.filter((Node) => !hasSidecar.has(Node.toLowerCase()));
  const Missing = [...sidecars, ...unlisted.map((Node) => ({ Node, Service: '' }))].flatMap(
    (one) => {
      const answer = byNode.get(one.Node.toLowerCase());
      if (answer?.List.Begins.some(({ Service }) => Service === one.Service)) return [];
      const Reason = answer
        ? answer.Error || 'its sidecar keeps no records, as an Envoy does not'
        : 'it is down, or keeps no records';
      return { ...one, Reason };
    },
  );
  const { Records, IsCut } = keepLatest(
    lists.flatMap((one) => one.Records),
    Limit,
  );
  return {
    Records,
    IsCut: IsCut || lists.some((one) => one.IsCut),
    IsFiltered: lists.some((one) => one.IsFiltered),
    SinceMs,
    Begins: lists.flatMap((one) => one.Begins),
    Missing,
  };
}
