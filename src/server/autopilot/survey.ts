/** Finds out which voters a server reaches, and what their clocks say. `better-leader.ts` judges the results. */

import { splitHostPort } from '../../base/text/host-port.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { RpcPool } from '../../rpc/client/pool.ts';
import {
  STATUS_CLOCK,
  STATUS_PING,
  STATUS_SURVEY,
  type VoterContact,
} from '../../rpc/methods/status.ts';
import { within } from '../../world/within.ts';
import type { Clock } from '../../world/world.ts';
import { isFlawless, type Survey, type Surveys, type Voter } from './better-leader.ts';

const CONTACT_LIMIT_MS = 2 * SECOND_MS;
/** A follower needs the time of one contact for its own survey. */
const SURVEY_LIMIT_MS = 2 * CONTACT_LIMIT_MS;
/** Of two voters, neither can reach more than the other, or outvote its clock. */
const VOTERS_MIN = 3;

export interface SurveyDeps {
  readonly clock: Clock;
  readonly pool: Pick<RpcPool, 'call' | 'lacks'>;
  readonly datacenter: string;
  readonly nodeId: string;
  readonly voters: () => readonly Voter[];
  /** On the leader: whether autopilot finds that this server follows, and can store entries. */
  readonly isHealthy: (id: string) => boolean;
}

/** Makes the survey of this server. */
function surveyVoters(deps: SurveyDeps): Promise<Survey> {
  return keepAnswers(
    deps
      .voters()
      .map((voter) =>
        within(deps.clock, CONTACT_LIMIT_MS, (signal) => contactVoter(deps, voter, signal)),
      ),
  );
}

/** Any caller may ask for a survey without a token, so those that ask at the same time share one. */
export function shareSurveys(deps: SurveyDeps): () => Promise<Survey> {
  let running: Promise<Survey> | undefined;
  const forget = (): void => {
    running = undefined;
  };
  return () => {
    if (running === undefined) {
      running = surveyVoters(deps);
      running.then(forget, forget);
    }
    return running;
  };
}

/** Makes the leader's survey, and collects those of its followers if one of them may be better. */
export async function collectSurveys(deps: SurveyDeps): Promise<Surveys> {
  const { clock, pool, nodeId, isHealthy } = deps;
  const voters = deps.voters();
  if (voters.length < VOTERS_MIN) return { voters, ofLeader: [], candidates: [] };
  const ofLeader = await surveyVoters(deps);
  if (isFlawless(ofLeader, voters)) return { voters, ofLeader, candidates: [] };
  const asked = voters
    .filter(({ id }) => id !== nodeId && isHealthy(id))
    .map(async (voter) => {
      const ask = (signal: AbortSignal) =>
        pool.call(toServerEntry(deps, voter), STATUS_SURVEY, {}, { signal });
      return { voter, survey: await within(clock, SURVEY_LIMIT_MS, ask) };
    });
  return { voters, ofLeader, candidates: await keepAnswers(asked) };
}

async function contactVoter(
  deps: SurveyDeps,
  voter: Voter,
  signal: AbortSignal,
): Promise<VoterContact> {
  const { clock, pool, nodeId } = deps;
  const ID = voter.id;
  if (ID === nodeId) return { ID, HasClock: true, ClockOffsetMs: 0 };
  const server = toServerEntry(deps, voter);
  if (pool.lacks(server, STATUS_SURVEY)) {
    await pool.call(server, STATUS_PING, {}, { signal });
    return { ID, HasClock: false, ClockOffsetMs: 0 };
  }
  const remoteMs = await pool.call(server, STATUS_CLOCK, { ID }, { signal });
  return { ID, HasClock: true, ClockOffsetMs: Math.round(remoteMs - clock.now()) };
}

/** A call that fails is no error here: which servers answer is what a survey is meant to find. */
async function keepAnswers<Answer>(calls: readonly Promise<Answer>[]): Promise<readonly Answer[]> {
  const outcomes = await Promise.allSettled(calls);
  return outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
}

function toServerEntry({ datacenter }: SurveyDeps, { node, address }: Voter) {
  const { host, port } = splitHostPort(address);
  return { node, datacenter, address: { address: host, port } };
}
