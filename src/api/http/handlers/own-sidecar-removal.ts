/**
 * Removes a sidecar of `expose` or `reach`, and then its callers and its permit. The port closes first,
 * since that must work without the servers. If the callers cannot be ended then, a repetition ends them.
 */

import { namesUnknownToken } from '../../../acl/errors.ts';
import { textOf } from '../../../base/errors/text.ts';
import { lacksPermit, type SidecarCaller, useOf } from '../../../mesh/own/access.ts';
import { type EndedCallers, endOwnedCallers, NO_CALLERS } from '../../../mesh/own/last-instance.ts';
import { type RegisteredSidecar, registeredSidecars } from '../../../mesh/own/registrations.ts';
import { ownNameViolation, PermitRequest } from '../../../model/acl/host-access.ts';
import type { OwnSidecar } from '../../../model/catalog/own-sidecar.ts';
import { bool, list, object, str } from '../../../model/json/output.ts';
import { HOST_REVOKE } from '../../../rpc/methods/permits.ts';
import type { HttpContext } from '../context.ts';
import { HttpError, type HttpRequest, jsonAnswer } from '../message.ts';
import { tokenOf } from '../options.ts';
import { callerOf } from './own-sidecar-callers.ts';
import { onBehalfOf, sidecarNotes } from './own-sidecar-notes.ts';
import { requireOrigin } from './own-sidecar-origins.ts';
import { requireControl } from './own-sidecar-rights.ts';

const NO_SIDECAR = 'This host has no such sidecar.';

/** `Permit`: `deleted`, `kept`, or empty if there is none or another sidecar uses it. */
export const removedJson = object<{ readonly Permit: string } & EndedCallers>({
  Permit: str,
  Ended: list(str),
  Stay: str,
  IsUnfinished: bool,
});

export function findSidecar({ local }: HttpContext, is: (one: OwnSidecar) => boolean) {
  return registeredSidecars(local.view()).find(is);
}

export async function removeExposed(http: HttpRequest, context: HttpContext, name: string) {
  const caller = await callerOf(http, context);
  const found = findSidecar(context, ({ Kind, As }) => Kind === 'expose' && As === name);
  if (found !== undefined) return remove(http, context, caller, found);
  if (ownNameViolation(name) !== undefined) throw new HttpError(404, NO_SIDECAR);
  // An earlier request may have failed after it had closed the port.
  requireControl(caller, { As: name });
  const host = onBehalfOf(http, context);
  const callers = await endOwnedCallers(host, caller, useOf(host, name), caller.token);
  if (callers.Ended.length === 0 && !callers.IsUnfinished) throw new HttpError(404, NO_SIDECAR);
  return jsonAnswer(removedJson.text({ Permit: '', ...callers }));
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
  const exposes = found.Kind === 'expose';
  if (exposes && found.Instance === '') await context.local.deregisterService(found.Service);
  await context.local.deregisterService(found.ID);
  const host = onBehalfOf(http, context);
  const endCallers = (token: string) => endOwnedCallers(host, caller, useOf(host, found.As), token);
  const said = (Permit: string, callers: EndedCallers) => {
    note(found, 'removed');
    return jsonAnswer(removedJson.text({ Permit, ...callers }));
  };
  // A permit that was removed has taken the sidecar's token with it.
  const isGone = await isUnknownToken(context, found.token);
  const callers = exposes ? await endCallers(isGone ? caller.token : found.token) : NO_CALLERS;
  const isUsed = findSidecar(context, ({ As }) => As === found.As) !== undefined;
  if (caller.may === undefined || isUsed || found.token === caller.token) return said('', callers);
  if (caller.may.allows('acl:write')) {
    const permit = await revokePermit(http, context, found.As);
    // The permit of a port of `reach` may have been the last one.
    const mayBeLast = !exposes && permit === 'deleted';
    return said(permit, mayBeLast ? await endCallers(caller.token) : callers);
  }
  const agentToken = context.acls?.tokens.secret('agent') ?? '';
  return said(isGone && (await lacksPermit(host, found.As, agentToken)) ? '' : 'kept', callers);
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
