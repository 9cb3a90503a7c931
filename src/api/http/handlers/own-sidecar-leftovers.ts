/**
 * Names what stays of an `expose` whose registration is refused. The permit and the intentions are
 * written first, since the registration needs the token. They are not taken back, because another
 * sidecar may have come to rely on them.
 */

import { textOf } from '../../../base/errors/text.ts';
import { blank, inSentence, mobius } from '../../../base/shell/command.ts';
import { withoutFullStop } from '../../../federation/problems/words.ts';
import type { HostToken } from '../../../model/acl/host-access.ts';
import { HttpError } from '../message.ts';

interface Granted {
  readonly Service: string;
  readonly node: string;
  readonly access: HostToken;
  readonly Allow: readonly string[] | null;
}

export function withLeftovers(error: unknown, { Service, node, access, Allow }: Granted): unknown {
  const permit = inSentence(mobius('permit', { remove: true }, node, Service));
  const intention = inSentence(mobius('intention delete', {}, blank('CALLER'), Service));
  const left = [
    access.AccessorID !== '' && `The permit for ${Service} stays: ${permit} removes it.`,
    Allow?.length && `The intentions of -allow stay: ${intention} removes one.`,
  ].filter(Boolean);
  if (left.length === 0) return error;
  const text = [`${withoutFullStop(textOf(error))}.`, ...left].join(' ');
  return error instanceof HttpError
    ? new HttpError(error.status, text)
    : new Error(text, { cause: error });
}
