/** A site's end of the exchange in `model/federation/site-agent.ts`. */

import { packAgentBody } from '../../federation/sites/agent-body.ts';
import { hubIn } from '../../federation/sites/records.ts';
import type { StatusSources } from '../../federation/status/server-report.ts';
import {
  type AgentAnswer,
  type AgentRequest,
  pathOf,
  useOf,
} from '../../model/federation/site-agent.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { SITE_ASK_AGENT, SITE_ASK_OWN_AGENT } from '../../rpc/methods/site-agent.ts';
import { lineText } from '../../world/log/line.ts';
import type { Needs } from '../endpoints/deps.ts';
import { type LogStream, LogTails } from './log-tails.ts';

const OK = 200;

export interface AgentCallDeps
  extends Needs<'store' | 'clock' | 'random'>,
    Pick<StatusSources, 'node' | 'datacenter' | 'servers' | 'callServer'> {
  /** Makes the request at this agent's HTTP API, with the token of the call. */
  askOwnApi(
    request: AgentRequest,
    signal: AbortSignal,
  ): Promise<{ status: number; body: Uint8Array; stream?: LogStream | undefined }>;
}

export function agentCallEndpoints(deps: AgentCallDeps): readonly ServedMethod[] {
  const tails = new LogTails(deps);
  const answerHere = async (request: AgentRequest, signal: AbortSignal): Promise<AgentAnswer> => {
    const { status, body, Tail } =
      request.Tail === ''
        ? await begin(deps, tails, request, signal)
        : await nextBatch(deps, tails, request, signal);
    return { Node: deps.node, Status: status, Body: packAgentBody(body), Tail };
  };
  return [
    serve(SITE_ASK_AGENT, (request, { signal }) => {
      refuseUnserved(deps, request);
      const { Node } = request;
      if (Node === '' || Node === deps.node) return answerHere(request, signal);
      if (!deps.servers('lan').some(({ name, status }) => name === Node && status === 'alive')) {
        throw new RpcError(
          `${Node} is no running server of ${deps.datacenter}, and only those can be asked from afar`,
        );
      }
      return deps.callServer(Node, SITE_ASK_OWN_AGENT, request, signal);
    }),
    serve(SITE_ASK_OWN_AGENT, (request, { signal }) => {
      refuseUnserved(deps, request);
      if (request.Node !== deps.node)
        throw new RpcError(`${deps.node} has the address of ${request.Node} now`);
      return answerHere(request, signal);
    }),
  ];
}

function refuseUnserved({ store, datacenter }: AgentCallDeps, request: AgentRequest): void {
  if (hubIn(store.view()) === null) {
    throw new RpcError(
      `${datacenter} is not an untrusted site: run this on one of its hosts, without -datacenter`,
    );
  }
  if (useOf(request) === undefined)
    throw new RpcError(`this release does not serve ${request.Verb} ${pathOf(request.Target)}`);
}

async function begin(
  deps: AgentCallDeps,
  tails: LogTails,
  request: AgentRequest,
  signal: AbortSignal,
) {
  const { status, body, stream } = await deps.askOwnApi(request, signal);
  return { status, body, Tail: stream === undefined ? '' : tails.open(stream) };
}

async function nextBatch(
  { clock }: AgentCallDeps,
  tails: LogTails,
  { Tail, Target }: AgentRequest,
  signal: AbortSignal,
) {
  const { text, dropped, isOver } = await tails.read(Tail, signal);
  const note = {
    level: 'warn',
    actor: 'monitor',
    text: 'lines were left out to spare the link',
    fields: { lines: dropped },
  } as const;
  const form = /[?&]logjson\b/.test(Target) ? 'json' : 'text';
  const body = Buffer.from(dropped === 0 ? text : text + lineText(note, clock.now(), form));
  return { status: OK, body, Tail: isOver ? '' : Tail };
}
