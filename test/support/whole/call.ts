/** A call to an agent, like a client's: it fails when the agent ends, and must not hang. */

import type { HttpContext } from '../../../src/api/http/context.ts';
import type { Clock } from '../../../src/world/world.ts';
import type { WholeServer } from './server.ts';

/** RPC's own timeout is 60 s, from when it has a connection. */
export const CALL_LIMIT_MS = 75_000;

/** A call that exceeded `CALL_LIMIT_MS`. */
export class HungCallError extends Error {}

export function callAt<Reply>(
  { name, atWork }: WholeServer,
  clock: Clock,
  ask: (context: HttpContext) => Promise<Reply>,
): Promise<Reply> {
  if (atWork === undefined) return Promise.reject(new Error('the server is down'));
  return new Promise((resolve, reject) => {
    const died = (): void => end(() => reject(new Error('the server died')));
    const timer = clock.setTimeout(
      () => end(() => reject(new HungCallError(`${name} has not answered`))),
      CALL_LIMIT_MS,
    );
    const end = (settle: () => void): void => {
      clock.clearTimeout(timer);
      atWork.gone.removeEventListener('abort', died);
      settle();
    };
    atWork.gone.addEventListener('abort', died, { once: true });
    ask(atWork.context).then(
      (reply) => end(() => resolve(reply)),
      (error: unknown) => end(() => reject(error)),
    );
  });
}
