/** Passes a request of the HTTP API through the fair queue. */

import { OVERLOADED } from '../../rpc/errors.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import { createClientJob, type JobMeter } from '../../world/queue/job.ts';
import type { Clock } from '../../world/world.ts';
import { type HttpAnswer, type HttpRequest, textAnswer } from './message.ts';
import { readSentToken } from './metered.ts';
import { onDisconnect } from './wait.ts';

export interface TurnRules {
  /** Absent for a request that the agent makes itself, as a part of other work. */
  readonly world?: { readonly clock: Clock };
  /** Whether a token has turns of its own. Other requests share those of their address. */
  readonly hasOwnTurns?: ((token: string) => boolean) | undefined;
}

/** The connection or stream of a request. */
export interface TokenListener {
  /** As `MemoryShare.noteToken`. */
  noteToken?(token: string): void;
}

type Client = Pick<HttpRequest, 'headers' | 'remoteAddress' | 'signal' | 'onDisconnect'> &
  TokenListener;

/** Calls `answer` in the turn of the client. Rejects instead if the client has left by then. */
export function answerInTurn(
  { world, hasOwnTurns }: TurnRules,
  client: Client,
  search: string,
  meter: JobMeter | undefined,
  answer: () => HttpAnswer | Promise<HttpAnswer>,
): HttpAnswer | Promise<HttpAnswer> {
  if (world === undefined) return answer();
  const sent = hasOwnTurns === undefined ? '' : readSentToken(client.headers, search);
  const token = sent !== '' && hasOwnTurns?.(sent) ? sent : '';
  client.noteToken?.(token);
  return findFairQueue(world.clock).admit(
    createClientJob(token, client.remoteAddress, meter),
    (start) => {
      if (start === 'after a wait') requireConnected(client);
      return answer();
    },
    refuseRequest,
  );
}

/** Does without the request's signal, which is costly to create. */
function requireConnected(client: Client): void {
  let hasLeft = false;
  const stopWatching = onDisconnect(client, () => {
    hasLeft = true;
  });
  stopWatching();
  if (hasLeft) throw new Error('client disconnected');
}

function refuseRequest(): HttpAnswer {
  return textAnswer(429, OVERLOADED);
}
