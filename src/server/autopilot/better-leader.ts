/**
 * Decides whether another server would be a better leader. Raft keeps a leader for as long as a majority
 * follows it, which leaves two lasting faults unanswered:
 *
 * - A voter that only the leader cannot reach knows no leader, and so fails all requests that it gets.
 * - A leader with a wrong clock dates the certificates and backups of the whole datacenter wrongly.
 *
 * A successor must be better in one of these respects, and no worse in the other. So while the faults
 * stay the same, the leadership never returns to a server that has given it up.
 */

import { SECOND_MS } from '../../base/time.ts';
import type { VoterContact } from '../../rpc/methods/status.ts';

/** Half of the minute by which the certificates of services are dated back. */
export const CLOCK_TOLERANCE_MS = 30 * SECOND_MS;

export interface Voter {
  readonly id: string;
  readonly node: string;
  /** `ip:port` of its server port. */
  readonly address: string;
}

/** The voters that have answered one server, including that server. */
export type Survey = readonly VoterContact[];

export interface Surveys {
  readonly voters: readonly Voter[];
  readonly ofLeader: Survey;
  /** The healthy followers that were asked for their own survey, and have answered. */
  readonly candidates: readonly { readonly voter: Voter; readonly survey: Survey }[];
}

export interface Handover {
  readonly successor: Voter;
  /** A sentence for the log. */
  readonly reason: string;
}

/** Whether no other server can be better, so that the followers need not be asked. */
export function isFlawless(survey: Survey, voters: readonly Voter[]): boolean {
  return voters.every((voter) => reaches(survey, voter)) && hasTimeOfMajority(survey, voters);
}

export function chooseSuccessor({ voters, ofLeader, candidates }: Surveys): Handover | undefined {
  const leaderHasTime = hasTimeOfMajority(ofLeader, voters);
  for (const { voter: successor, survey } of candidates) {
    const losesVoter = voters.some((voter) => reaches(ofLeader, voter) && !reaches(survey, voter));
    const hasTime = hasTimeOfMajority(survey, voters);
    if (losesVoter || (leaderHasTime && !hasTime)) continue;
    const gained = voters.find((voter) => reaches(survey, voter) && !reaches(ofLeader, voter));
    if (gained !== undefined) {
      return {
        successor,
        reason: `this server cannot reach ${gained.node}, and ${successor.node} can`,
      };
    }
    if (hasTime && !leaderHasTime) {
      return { successor, reason: 'the clock of this server differs from those of most servers' };
    }
  }
  return undefined;
}

function reaches(survey: Survey, { id }: Voter): boolean {
  return survey.some(({ ID }) => ID === id);
}

function hasTimeOfMajority(survey: Survey, voters: readonly Voter[]): boolean {
  const agreeing = survey.filter(
    ({ HasClock, ClockOffsetMs }) => HasClock && Math.abs(ClockOffsetMs) <= CLOCK_TOLERANCE_MS,
  );
  return agreeing.length > voters.length / 2;
}
