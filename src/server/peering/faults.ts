/** Finds the faults of a cluster peering. The status of a peering and the log show them. */

import { textOf } from '../../base/errors/text.ts';
import { printable } from '../../base/text/printable.ts';
import { type Found, found } from '../../federation/problems/found.ts';
import { SHARED_DOMAIN_META } from '../../model/peering/peering.ts';
import { GrpcError } from '../../wire/grpc/status.ts';
import { TlsError } from '../../world/errors.ts';

export type PeerFault = Found;

/**
 * The fault when a follower of the peer has answered. Only its leader accepts a stream, so the next
 * address is tried.
 */
export const NOT_LEADER = 'peering.follower';

/**
 * Each refusal of an import for lack of memory ends with this text. The fault is recognised by it,
 * and then advises a larger heap.
 */
export const NO_MEMORY = 'of memory';

const QUOTED_MAX = 300;

/** Makes a text that the peer has chosen safe to show in a message. */
export function quoted(text: string): string {
  return printable(text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text);
}

/** The start of a text of the peer, as a copy: a slice would keep all of the text in memory. */
export function excerpt(text: string): string {
  return Buffer.from(text.slice(0, QUOTED_MAX + 1)).toString();
}

/** The fault of a peering whose stream uses the link of a site. That link reports the cause itself. */
export const UNLINKED = 'peering.link-down';

export function unlinkedFault(peer: string): PeerFault {
  return found(UNLINKED, { peer });
}

/** The fault for the error of a dial, or for the error that has ended a stream. */
export function faultOfStream(peer: string, address: string, error: unknown): PeerFault {
  const fields = { peer, address, error: quoted(textOf(error)) };
  if (error instanceof TlsError && /untrusted|name-mismatch|expired/.test(error.failure)) {
    return found('peering.certificate', fields);
  }
  if (!(error instanceof GrpcError)) return found('peering.unreachable', fields);
  if (error.code === 'FailedPrecondition') return found(NOT_LEADER, { peer, address });
  const isRefused =
    error.code === 'PermissionDenied' || /unknown PeerID|re-established/.test(fields.error);
  return found(isRefused ? 'peering.refused' : 'peering.broken', fields);
}

/** The fault of a peer that has connected before, and now opens no stream. */
export function absentFault(peer: string): PeerFault {
  return found('peering.absent', { peer });
}

export function silentFault(peer: string, address: string): PeerFault {
  return found('peering.silent', { peer, address });
}

export function refusedImportFault(peer: string, resource: string, why: string): PeerFault {
  const isShared = why.includes(`${SHARED_DOMAIN_META}=`);
  const lacks = isShared ? 'trust' : why.endsWith(NO_MEMORY) ? 'memory' : 'nothing';
  const what = { resource: quoted(resource), error: quoted(why) };
  return found('peering.import-refused', { peer, ...what, lacks });
}

/**
 * The fault when the local gateways refuse calls to a peer. `refusal` ends with the setting that
 * would allow the address.
 */
export function closedRouteFault(peer: string, refusal: string): PeerFault {
  return found('peering.address-closed', { peer, error: refusal });
}

export function failedExportFault(peer: string, resource: string, why: string): PeerFault {
  return found('peering.export-failed', { peer, resource: quoted(resource), error: quoted(why) });
}

export function unfinishedFault(peer: string, error: unknown): PeerFault {
  return found('peering.not-removed', { peer, error: textOf(error) });
}
