/** What can be wrong with the link between a site and its hub. */

import { textOf } from '../../base/errors/text.ts';
import { printable } from '../../base/text/printable.ts';
import type { LinkRefusal } from '../../model/federation/site.ts';
import { TlsError } from '../../world/errors.ts';
import { type Found, found } from '../problems/found.ts';

export type LinkFault = Found;

/** After these, another dial gets the same answer until an operator has acted. */
export function isLasting({ id }: LinkFault): boolean {
  return id === 'site.removed' || id === 'site.unknown';
}

export function offlineFault(site: string): LinkFault {
  return found('site.offline', { peer: site });
}

export function rivalFault(site: string): LinkFault {
  return found('site.copy', { peer: site });
}

export function refusalFault(site: string, hub: string, why: LinkRefusal): LinkFault {
  const ends = { datacenter: site, peer: hub };
  if (why === 'removed' || why === 'unknown') return found(`site.${why}`, ends);
  if (why === 'busy') return found('site.copy', ends);
  return found('site.not-taken', { ...ends, hasOtherHub: why === 'elsewhere' });
}

export function dialFault(site: string, hub: string, address: string, error: unknown): LinkFault {
  const text = printable(textOf(error).slice(0, 300));
  const isOfTrust =
    error instanceof TlsError && /untrusted|name-mismatch|expired/.test(error.failure);
  const fields = { datacenter: site, peer: hub, address, error: text };
  return found(isOfTrust ? 'site.certificate' : 'site.hub-unreachable', fields);
}
