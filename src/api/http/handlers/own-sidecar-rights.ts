/** What a caller needs beyond the rights of its route to open, or to control, a sidecar of the agent. */

import { isKnownCaller } from '../../../acl/known-caller.ts';
import type { SidecarCaller } from '../../../mesh/own/access.ts';
import { UPSTREAM_HOST } from '../../../mesh/proxy/settings.ts';
import { offsetOf } from '../../../model/calls/addresses.ts';
import type { OwnSidecar } from '../../../model/catalog/own-sidecar.ts';
import { isLoopback } from '../../../model/ip.ts';
import { HttpError, type HttpRequest } from '../message.ts';
import { requestToken } from '../options.ts';

/** A port of 127.0.0.1 is often guarded by nothing else, so an open API must not give it away. */
export function requireNearOrKnown(http: HttpRequest, { may }: SidecarCaller): void {
  const { remoteAddress: from } = http;
  // The address of a caller is on loopback too, if this API is itself exposed.
  const isNear = from === '' || (isLoopback(from) && offsetOf(from) === undefined);
  if (isNear || (may !== undefined && isKnownCaller(requestToken(http), may))) return;
  const other = may === undefined ? 'turn on ACLs' : 'name a token that the servers can confirm';
  throw new HttpError(
    403,
    'Permission denied: without a token, only this host can expose its ports. ' +
      `Run the command there with -http-addr at 127.0.0.1, or ${other}.`,
  );
}

/**
 * The `Host` of a request; '' for 127.0.0.1. Another address opens more than this host: `expose` lets
 * the mesh into its network, and `reach` lets that network call under a name of the mesh.
 */
export function otherHost(http: HttpRequest, caller: SidecarCaller, given: string): string {
  if (given === '' || given === UPSTREAM_HOST) return '';
  requireNearOrKnown(http, caller);
  const { may } = caller;
  if (may === undefined || may.allows('operator:write') || may.allows('acl:write')) return given;
  throw new HttpError(
    403,
    'Permission denied: an address other than 127.0.0.1, or a socket, needs operator:write, or acl:write.',
  );
}

/** For a running sidecar: the same rights as for starting it. */
export function requireControl(
  { may, isAgent }: SidecarCaller,
  { As }: Pick<OwnSidecar, 'As'>,
): void {
  if (isAgent || may === undefined || may.allows('acl:write') || may.allows('service:write', As))
    return;
  throw new HttpError(403, `Permission denied: this needs service:write on ${As}`);
}
