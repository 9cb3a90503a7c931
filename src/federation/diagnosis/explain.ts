/**
 * Runs `federation explain` on a server. It has each of the two datacenters try its connections to
 * the other (`survey.ts`), and passes both results to `verdict.ts`, which names the cause.
 */

import { textOf } from '../../base/errors/text.ts';
import type { Explanation, Survey } from '../../model/federation/federation-explain.ts';
import type { RpcPool } from '../../rpc/client/pool.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { FEDERATION_SURVEY } from '../../rpc/methods/federation-explain.ts';
import { STATUS_PING } from '../../rpc/methods/status.ts';
import type { RouterView } from '../../rpc/router-view.ts';
import { pause } from '../../world/pause.ts';
import type { Fault } from '../problems/found.ts';
import { isAnswered } from './path-findings.ts';
import { callsTo, knownAbout, pathsTo, SURVEY_MS, type SurveyDeps, survey } from './survey.ts';
import { type Side, verdictOf } from './verdict.ts';
import { type Call, Walk } from './walk.ts';

/**
 * The time allowed for reaching a server of the other datacenter, before that server begins its own
 * survey.
 */
const REACH_MS = 2_500;
const EXPLAIN_MS = REACH_MS + SURVEY_MS + 500;

/** A connection that is already open is tried if no new one has answered by then. */
const OPEN_CONNECTION_AFTER_MS = 500;

export interface ExplainDeps extends SurveyDeps {
  readonly pool: Pick<RpcPool, 'call'>;
  router(): RouterView;
  /** Why the federation does not let this datacenter join; `null` if it does. */
  refusal(): Fault | null;
}

/** Explains the path between two datacenters. It ends within `EXPLAIN_MS`. */
export async function explain(deps: ExplainDeps, from: string, to: string): Promise<Explanation> {
  const own = deps.profile().Datacenter;
  const sideOf = (here: string, there: string): Promise<Side> =>
    here === own ? ownSide(deps, there) : ask(deps, here, there);
  // If this server is in a third datacenter and reaches neither of the two, its own path is the one
  // to explain.
  const isThird = own !== from && own !== to;
  const [forward, backward, approach] = await Promise.all([
    sideOf(from, to),
    sideOf(to, from),
    isThird ? survey(deps, from) : undefined,
  ]);
  return verdictOf({
    from,
    to,
    forward,
    backward,
    approach,
    refusal: isThird ? null : deps.refusal(),
  });
}

/** A server that reaches no local gateway must not conclude that its whole datacenter is cut off. */
async function ownSide(deps: ExplainDeps, to: string): Promise<Side> {
  const own = await survey(deps, to);
  const toGateways = own.Probes.filter(({ Source }) => Source === 'catalog');
  const isCutOff = toGateways.length > 0 && toGateways.every(({ Failed }) => Failed === 'tcp');
  return { survey: own, connectedServer: isCutOff ? await connectedServer(deps, own) : undefined };
}

/** Another server of this datacenter that reaches `To` through the local gateways, if there is one. */
async function connectedServer(deps: ExplainDeps, { Self, To }: Survey) {
  const { datacenter, datacenters } = deps.router();
  const servers = datacenters.find(({ name }) => name === datacenter)?.servers ?? [];
  const asked = servers
    .filter(({ node }) => node !== Self.Node)
    .map(async (server) => {
      const { Probes } = await deps.pool.call(server, FEDERATION_SURVEY, { From: datacenter, To });
      if (Probes.some((probe) => probe.Source === 'catalog' && isAnswered(probe)))
        return server.node;
      throw new Error(`${server.node} does not reach ${To} either`);
    });
  const walk = new Walk(deps, REACH_MS);
  try {
    // Without an answer, the fault is reported as one of the gateways.
    return await walk.within(Promise.any(asked)).catch(() => undefined);
  } finally {
    walk.end();
  }
}

/** Asks a server of `datacenter` to survey its path to `to`. */
async function ask(deps: ExplainDeps, datacenter: string, to: string): Promise<Side> {
  const walk = new Walk(deps, EXPLAIN_MS);
  const reaching = new Walk(deps, REACH_MS);
  try {
    const call = await reaching.within(reach(deps, walk, datacenter)).catch(() => undefined);
    if (call === undefined) return { unasked: 'unreachable' };
    const request = { From: deps.profile().Datacenter, To: to };
    const found: Survey = await walk.within(call(FEDERATION_SURVEY, request));
    return { survey: found };
  } catch (error) {
    const text = textOf(error);
    if (isUnknownMethod(text)) return { unasked: 'unsupported' };
    return { unasked: 'failed', error: text };
  } finally {
    reaching.end();
    walk.end();
  }
}

/**
 * Returns calls on the first path on which a server answers. Connections that are already open are
 * tried too, since they may outlive a fault that breaks new ones.
 */
function reach(deps: ExplainDeps, walk: Walk, datacenter: string): Promise<Call> {
  const known = knownAbout(deps, datacenter);
  const { usual, direct } = pathsTo(deps, known);
  const isDialed = datacenter === known.Self.Primary || !known.Datacenters.includes(datacenter);
  let found = false;
  const answering = async (call: Call): Promise<Call> => {
    await call(STATUS_PING, {});
    found = true;
    return call;
  };
  const fresh = [...usual, ...(isDialed ? direct : [])].map((path) =>
    callsTo(walk, path).then(answering),
  );
  const pooled = async (): Promise<Call> => {
    await pause(deps.world.clock, OPEN_CONNECTION_AFTER_MS);
    const [server] =
      deps.router().datacenters.find(({ name }) => name === datacenter)?.servers ?? [];
    if (server === undefined || found)
      throw new Error(`no connection to ${datacenter} is needed or open`);
    return answering((method, request) => deps.pool.call(server, method, request));
  };
  return Promise.any([...fresh, pooled()]);
}
