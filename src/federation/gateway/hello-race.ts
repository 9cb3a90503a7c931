/**
 * Finds a next hop through which a TLS connection arrives, for a proxy that does not terminate TLS.
 * Only the destination can answer a ClientHello, so the first byte that comes back proves the whole path.
 *
 *     proxy                    hop 1      hop 2
 *     ClientHello  --------->  (silent, or closes)
 *     ClientHello  -------------------->
 *                  <--------------------  ServerHello
 *     closes hop 1, and joins the client with hop 2
 *
 * Nothing but the ClientHello is sent twice. The client sees one answer, so only one handshake can be
 * completed, and the bytes of the application reach one destination.
 */

import { discard } from '../../world/join.ts';
import { RACE_IS_OVER, raceHops, type Winner } from '../../world/race-hops.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import type { FailingHops } from './failing-hops.ts';

/** How long each hop may take to answer. By default, a sidecar gives up after this time too. */
const ANSWER_MS = 10_000;

/** A hop has taken the connection, but the destination has not answered through it. */
export class UnansweredError extends Error {
  override readonly name = 'UnansweredError';
}

export interface HelloRace<Hop> {
  readonly clock: Clock;
  readonly failing: FailingHops<Hop>;
  readonly serverName: string;
  /** The records of the ClientHello, without anything that the client has sent after it. */
  readonly hello: Uint8Array;
  /** The hops, best first. */
  readonly hops: Iterable<Hop>;
  /** Aborts when the client has left. */
  readonly signal: AbortSignal;
  /** How much longer than usual this hop may take, because its line is full. */
  slackMs?(hop: Hop): number;
  /** `over` aborts when the race has ended. */
  open(hop: Hop, over: AbortSignal): Promise<ByteStream | Error>;
  /** Takes over the stream, whose answer is still unread. It must listen to it before it returns. */
  join(winner: Winner<Hop>): void;
}

/** Resolves with `undefined` after a call of `join`, and otherwise with the errors of the hops. */
export async function raceHello<Hop>(race: HelloRace<Hop>): Promise<readonly Error[] | undefined> {
  const { clock, failing, serverName, hops, signal } = race;
  // A stream reports its end only once, and may do so between its answer and the join.
  const closed = new Set<ByteStream>();
  const outcome = await raceHops({
    clock,
    hops,
    signal,
    headStartMs: (hop) => failing.headStartMs(serverName, hop),
    attempt: async (hop, over) => {
      const stream = await race.open(hop, over);
      if (stream instanceof Error || over.aborted) return stream;
      const limitMs = ANSWER_MS + (race.slackMs?.(hop) ?? 0);
      return sendHello({ clock, hello: race.hello, limitMs }, stream, over, () =>
        closed.add(stream),
      );
    },
  });
  if (Array.isArray(outcome)) return outcome;
  failing.recordWinner(serverName, outcome);
  if (signal.aborted || closed.has(outcome.stream)) {
    discard(outcome.stream);
    return [new UnansweredError('the connection was closed during its handshake')];
  }
  race.join(outcome);
  return undefined;
}

/** Resolves with the paused stream when it has answered. Otherwise the stream is closed. */
function sendHello(
  {
    clock,
    hello,
    limitMs,
  }: Pick<HelloRace<unknown>, 'clock' | 'hello'> & { readonly limitMs: number },
  stream: ByteStream,
  over: AbortSignal,
  noteClosed: () => void,
): Promise<ByteStream | Error> {
  return new Promise((resolve) => {
    let isSettled = false;
    const settle = (outcome: ByteStream | Error): void => {
      if (isSettled) return;
      isSettled = true;
      clock.clearTimeout(timer);
      over.removeEventListener('abort', cancel);
      if (outcome instanceof Error) stream.reset();
      resolve(outcome);
    };
    const cancel = (): void => settle(RACE_IS_OVER);
    const closed = (): void => {
      noteClosed();
      settle(new UnansweredError('the next hop has closed the connection without an answer'));
    };
    const late = (): void =>
      settle(
        new UnansweredError(`the next hop has not answered within ${Math.round(limitMs / 1000)} s`),
      );
    const data = (chunk: Uint8Array): void => {
      stream.pause();
      stream.unshift(chunk);
      settle(stream);
    };
    const timer = clock.setTimeout(late, limitMs);
    over.addEventListener('abort', cancel);
    stream.listen({ data, end: closed, closed });
    stream.write(hello);
  });
}
