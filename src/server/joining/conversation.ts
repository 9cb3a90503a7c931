/**
 * Serves a connection of a host without a certificate. It can fetch the CA certificate, redeem an
 * invitation or read backups with a ticket, and nothing else. The port limits the number of such connections, and a refusal is
 * delayed, which together limits the rate of tries.
 */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import {
  JoinAnswer,
  JoinQuestion,
  receiveMessage,
  sendMessage,
} from '../../federation/joining/channel.ts';
import { BACKUP_BY_TICKET } from '../../rpc/methods/backup.ts';
import { INVITATION_REDEEM } from '../../rpc/methods/invitation.ts';
import { pause } from '../../world/pause.ts';
import type { ByteStream } from '../../world/world.ts';
import type { JoinDeps } from './host.ts';
import { hostOf } from './host.ts';

/** A question has about 1.5 kB. */
const QUESTION_BYTES_MAX = 8 * 1024;
const QUESTION_MS = 5 * SECOND_MS;
const REFUSAL_DELAY_MS = SECOND_MS;
/** Time for the caller to read the answer and close. */
const LINGER_MS = 5 * SECOND_MS;

/** Rejects if the caller sends no valid question. */
export async function serveJoin(deps: JoinDeps, stream: ByteStream): Promise<void> {
  const { clock } = deps;
  const limits = { clock, bytesMax: QUESTION_BYTES_MAX, timeoutMs: QUESTION_MS };
  try {
    const answer = await answerTo(deps, await receiveMessage(stream, JoinQuestion, limits));
    sendMessage(stream, JoinAnswer, JoinAnswer.of(answer));
    stream.end();
    await new Promise<void>((resolve) => {
      const timer = clock.setTimeout(() => resolve(), LINGER_MS);
      const closed = (): void => {
        clock.clearTimeout(timer);
        resolve();
      };
      stream.listen({ data: closed, end: closed, closed });
    });
  } finally {
    stream.destroy();
  }
}

async function answerTo(
  deps: JoinDeps,
  { Redeem, Backups }: JoinQuestion,
): Promise<Partial<JoinAnswer>> {
  try {
    if (Backups !== null) return { Shelf: await deps.rpc.call(BACKUP_BY_TICKET, Backups) };
    if (Redeem === null) {
      return { Authority: hostOf(deps).authority.certPem, NowMs: Math.floor(deps.clock.now()) };
    }
    const reply = await deps.rpc.call(INVITATION_REDEEM, Redeem);
    if (reply.Grant === null) await pause(deps.clock, REFUSAL_DELAY_MS);
    return reply;
  } catch (error) {
    return { Failure: textOf(error) };
  }
}
