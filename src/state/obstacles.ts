/** Why a server cannot vote, and what to do about it, in words for operators. */

import type { Obstacle } from './consensus.ts';

interface ObstacleText {
  /** Continues "The server cannot vote:". */
  readonly cause: string;
  readonly remedy: string;
}

const WAIT = 'Wait until it has finished before you stop another server.';

export const OBSTACLES: Readonly<Record<Obstacle | 'no-answer', ObstacleText>> = {
  'catching-up': {
    cause: 'it started without a log and is still catching up',
    remedy: WAIT,
  },
  'installing-snapshot': { cause: 'it is installing a snapshot', remedy: WAIT },
  'disk-failing': {
    cause: 'its disk refuses writes',
    remedy: 'Free space in its data directory, or repair the disk; its log has the error.',
  },
  'disk-stalled': {
    cause: 'its disk does not finish a write',
    remedy: 'Check the disk of its data directory, and what else uses it.',
  },
  superseded: {
    cause: 'other servers were recovered without it, with peers.json',
    remedy: 'Stop it; "mobius status" says what to do with its data.',
  },
  stopped: {
    cause: 'its raft is not running',
    remedy: 'Unless it is just starting or stopping, look for the cause in its log.',
  },
  'no-answer': {
    cause: 'it does not answer the leader',
    remedy: 'Check that it runs, and that the leader reaches its server port.',
  },
};

/** Cause and remedy. A later release may name an obstacle that this one does not know. */
export function obstacleText(name: string): string {
  const text = Object.entries(OBSTACLES).find(([known]) => known === name)?.[1];
  return text === undefined ? name : `${text.cause}. ${text.remedy}`;
}
