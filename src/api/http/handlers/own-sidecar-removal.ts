/**
 * Removes a sidecar of `expose` or `reach`, and then its callers and its permit. The port closes first,
 * since that must work without the servers. If the rest fails, the agent notes the name, and a repetition does it.
 */

import { namesUnknownToken } from '../../../acl/errors.ts';
import { textOf } from '../../../base/errors/text.ts';
import { lacksPermit, type SidecarCaller, useOf } from '../../../mesh/own/access.ts';
import {
  type EndedCallers,
  endOwnedCallers,
  mayEndCallers,
  NO_CALLERS,
} from '../../../mesh/own/last-instance.ts';
import { type RegisteredSidecar, registeredSidecars } from '../../../mesh/own/registrations.ts';
import { CALLERS_MAY_STAY, PermitRequest } from '../../../model/acl/host-access.ts';
import type { OwnSidecar } from '../../../model/catalog/own-sidecar.ts';
import { callerText, parseCaller } from '../../../model/intention/caller.ts';
import { bool, list, object, str } from '../../../model/json/output.ts';
import { HOST_REVOKE } from '../../../rpc/methods/permits.ts';
import type { HttpContext, OwnSidecars } from '../context.ts';
import { HttpError, type HttpRequest, jsonAnswer } from '../message.ts';
import { tokenOf } from '../options.ts';
import { callerOf } from './own-sidecar-callers.ts';
import { onBehalfOf, sidecarNotes } from './own-sidecar-notes.ts';
import { requireOrigin } from './own-sidecar-origins.ts';
import { requireControl } from './own-sidecar-rights.ts';

const NO_SIDECAR = 'This host has no such sidecar.';
const UNSAVED =
  'the agent could not note this on its disk (after its restart, only deleting the intentions ends them)';

/** `Permit`: `deleted`, `kept`, or empty if there is none or another sidecar uses it. */
export const removedJson = object<{ readonly Permit: string } & EndedCallers>({
  Permit: str,
  Ended: list(str),
  Stay: str,
  IsUnfinished: bool,
});

export function hostOf({ sidecars }: HttpContext): OwnSidecars {
  if (sidecars === undefined) throw new HttpError(501, 'this request cannot be simulated');
  return sidecars;
}

export function findSidecar({ local }: HttpContext, is: (one: OwnSidecar) => boolean) {
  return registeredSidecars(local.view()).find(is);
}

export async function removeExposed(http: HttpRequest, context: HttpContext, name: string) {
  const caller = await callerOf(http, context);
  const found = findSidecar(context, ({ Kind, As }) => Kind === 'expose' && As === name);
  if (found !== undefined) return remove(http, context, caller, found);
  if (!(await hostOf(context).unfinished.find(name))) throw new HttpError(404, NO_SIDECAR);
  requireControl(caller, { As: name });
  requireRightToEnd(caller, name);
  const left = { Kind: 'expose', As: name, token: '' } as const;
  return jsonAnswer(removedJson.text(await endGrants(http, context, caller, left)));
}

export async function removeReach(http: HttpRequest, context: HttpContext, port: string) {
  const caller = await callerOf(http, context);
  const found = findSidecar(context, ({ ID }) => ID === `reach-${Number(port) || port}`);
  if (found === undefined) throw new HttpError(404, NO_SIDECAR);
  return remove(http, context, caller, found);
}

async function remove(
  http: HttpRequest,
  context: HttpContext,
  caller: SidecarCaller,
  found: RegisteredSidecar,
) {
  const note = sidecarNotes(http, context);
  requireControl(caller, found);
  requireOrigin(found, http.query.get('origin'));
  const { unfinished } = hostOf(context);
  const isLast = !findSidecar(context, ({ ID, As }) => As === found.As && ID !== found.ID);
  // The last port of a name also finishes an earlier removal of its service.
  const Kind = isLast && (await unfinished.read()).has(found.As) ? 'expose' : found.Kind;
  // This comes first, since nothing else recalls the name after a crash in the middle.
  if ((Kind === 'expose' || isLast) && mayEndCallers(caller, found.As))
    await unfinished.add(found.As, found.Origin ? 'block' : 'command');
  if (found.Kind === 'expose' && found.Instance === '')
    await context.local.deregisterService(found.Service);
  await context.local.deregisterService(found.ID);
  const removed = await endGrants(http, context, caller, { ...found, Kind });
  note(found, 'removed');
  return jsonAnswer(removedJson.text(removed));
}

/** Ends the callers and the permit of a sidecar that is gone. `token` is empty in a repetition. */
async function endGrants(
  http: HttpRequest,
  context: HttpContext,
  caller: SidecarCaller,
  { Kind, As, token }: Pick<RegisteredSidecar, 'Kind' | 'As' | 'token'>,
) {
  const agent = context.acls?.tokens.secret('agent') ?? '';
  const host = onBehalfOf(http, context);
  const endCallers = (sidecar: string) =>
    endOwnedCallers(host, caller, useOf(host, As), { sidecar, agent });
  // A permit that was removed has taken the sidecar's token with it.
  const isGone = token === '' || (await isUnknownToken(context, token));
  const isUsed = () => findSidecar(context, (one) => one.As === As) !== undefined;
  // Another port of that name may belong to a service whose own removal is unfinished.
  if (Kind === 'reach' && isUsed()) return { Permit: '', ...NO_CALLERS };
  let callers = Kind === 'expose' ? await endCallers(isGone ? '' : token) : NO_CALLERS;
  let Permit = '';
  const mayRevoke = caller.may?.allows('acl:write') === true;
  if (caller.may !== undefined && !isUsed() && token !== caller.token) {
    if (mayRevoke) Permit = await revokePermit(http, context, As);
    else if (!isGone || !(await lacksPermit(host, As, agent))) Permit = 'kept';
  }
  // The permit of a port of `reach` may have been the last one.
  if (Kind === 'reach' && Permit === 'deleted') callers = await endCallers('');
  const isDone = !callers.IsUnfinished && !(mayRevoke && Permit === 'kept');
  const { unfinished } = hostOf(context);
  if (isDone && mayEndCallers(caller, As)) await unfinished.delete(As);
  const isAtRisk = callers.IsUnfinished && !(await unfinished.save(As));
  return { Permit, ...callers, ...(isAtRisk && { Stay: `${UNSAVED}, and ${callers.Stay}` }) };
}

interface NewService {
  readonly name: string;
  readonly allowed: readonly string[];
  readonly isBlock: boolean;
}

/**
 * Ends what an unfinished removal has left, before the name is exposed again. The callers of a block must go.
 * Those of `-allow` stay if another host serves them, as for any new instance. If that is not known, the
 * new service must allow them itself, since nothing would end them later. A block cannot take them over
 * in that way: it could not withdraw them.
 */
export async function endFormerCallers(
  http: HttpRequest,
  context: HttpContext,
  caller: SidecarCaller,
  { name, allowed, isBlock }: NewService,
): Promise<void> {
  const by = await hostOf(context).unfinished.find(name);
  const host = onBehalfOf(http, context);
  if (by === 'block') {
    requireRightToEnd(caller, name);
    const { Stay } = await endOwnedCallers(host, caller, useOf(host, name));
    if (Stay !== '')
      throw new HttpError(
        500,
        `A removed block has exposed ${name}. ${CALLERS_MAY_STAY}${Stay}. Try again later.`,
      );
  }
  if (by === undefined || !mayEndCallers(caller, name)) return;
  const agent = context.acls?.tokens.secret('agent') ?? '';
  const left = await endOwnedCallers(host, caller, useOf(host, name), { sidecar: '', agent });
  const wanted = new Set(isBlock ? [] : allowed.map((text) => callerText(parseCaller(text))));
  if (!left.IsUnfinished || left.staying?.every((one) => wanted.has(one))) return;
  const others = isBlock
    ? ', or delete their intentions'
    : ', delete their intentions, or allow them too';
  throw new HttpError(
    500,
    `An earlier removal of ${name} is unfinished. ${CALLERS_MAY_STAY}${left.Stay}. Try again later${left.staying ? others : ''}.`,
  );
}

function requireRightToEnd(caller: SidecarCaller, name: string): void {
  if (mayEndCallers(caller, name)) return;
  throw new HttpError(
    403,
    `Permission denied: an earlier removal of ${name} is unfinished, and its callers may stay allowed. To end them, use a token that may write its intentions.`,
  );
}

async function isUnknownToken({ acls }: HttpContext, secret: string): Promise<boolean> {
  try {
    await acls?.resolve(secret);
    return false;
  } catch (error) {
    return namesUnknownToken(textOf(error));
  }
}

export function revokePermit(http: HttpRequest, context: HttpContext, name: string) {
  const Token = tokenOf(http, context.agent);
  return onBehalfOf(http, context)
    .rpc.call(HOST_REVOKE, PermitRequest.of({ Use: useOf(context, name), Token }))
    .then(
      (existed) => (existed ? 'deleted' : ''),
      // The port is closed although the primary does not answer.
      () => 'kept',
    );
}
