/**
 * Cleans up after an `expose` or `reach` whose registration is refused. The permit is written first,
 * since the registration needs its token, and is taken back here if this request has made it. The
 * intentions stay: they apply to all instances of the service.
 */

import { textOf } from '../../../base/errors/text.ts';
import { blank, inSentence, mobius } from '../../../base/shell/command.ts';
import { withoutFullStop } from '../../../federation/problems/words.ts';
import type { HostToken } from '../../../model/acl/host-access.ts';
import { HttpError } from '../message.ts';

export interface Granted {
  readonly Service: string;
  readonly node: string;
  readonly access: HostToken;
  readonly Allow: readonly string[] | null;
}

/**
 * Revokes the permit that a failed request has just created. Rethrows `error` with the commands
 * that remove what is left. `revoke` resolves with whether the permit is gone.
 */
export async function takeBackPermit(
  error: unknown,
  { Service, node, access, Allow }: Granted,
  revoke: () => Promise<boolean>,
): Promise<never> {
  const permit = inSentence(mobius('permit', { remove: true }, node, Service));
  const intention = inSentence(mobius('intention delete', {}, blank('CALLER'), Service));
  const stays = access.IsNew ? !(await revoke()) : access.AccessorID !== '';
  const left = [
    stays && `The permit for ${Service} stays: ${permit} removes it.`,
    Allow?.length && `The intentions of -allow stay: ${intention} removes one.`,
  ].filter(Boolean);
  if (left.length === 0) throw error;
  const text = [`${withoutFullStop(textOf(error))}.`, ...left].join(' ');
  throw error instanceof HttpError
    ? new HttpError(error.status, text)
    : new Error(text, { cause: error });
}
