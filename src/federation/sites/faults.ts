/** What can be wrong with the link between a site and its hub, each with a remedy for the operator. */

import { textOf } from '../../base/errors/text.ts';
import { blank, mobius } from '../../base/shell/command.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import { printable } from '../../base/text/printable.ts';
import type { LinkRefusal } from '../../model/federation/site.ts';
import { TlsError } from '../../world/errors.ts';

export interface LinkFault {
  readonly id: `site.${string}`;
  readonly cause: string;
  readonly remedy: Remedy;
}

/** After these, another dial gets the same answer until an operator has acted. */
export function isLasting({ id }: LinkFault): boolean {
  return id === 'site.removed' || id === 'site.unknown';
}

export function offlineFault(site: string): LinkFault {
  return {
    id: 'site.offline',
    cause: `The site ${site} is offline.`,
    remedy: advice`If it should run, ${mobius('federation sites')} on one of its servers says why it cannot dial. If it is lost or stolen, run ${mobius('federation remove', {}, site)}.`,
  };
}

export function rivalFault(site: string): LinkFault {
  return {
    id: 'site.copy',
    cause: `Two hosts dial with the key of the site ${site}. The second one is refused while the first answers.`,
    remedy: advice`Stop the host that was started from an image or a backup. If you know of none, the key was stolen: run ${mobius('federation remove', {}, site)}, and invite the site again.`,
  };
}

function inviteAgain(site: string): Remedy {
  return advice`run ${mobius('federation invite', { untrusted: true }, site)} there, and start this site with the invitation and an empty data directory.`;
}

export function refusalFault(site: string, hub: string, why: LinkRefusal): LinkFault {
  const fault = (id: string, cause: string, remedy: Remedy): LinkFault => ({
    ...{ id: `site.${id}` as const, cause, remedy },
  });
  if (why === 'removed') {
    return fault(why, `${hub} has removed this site.`, advice`To join again, ${inviteAgain(site)}`);
  }
  if (why === 'unknown') {
    const cause = `${hub} does not know the key of this site. It was restored from an earlier backup, or has invited another ${site}.`;
    return fault(why, cause, advice`To join again, ${inviteAgain(site)}`);
  }
  if (why === 'busy') {
    const cause = `${hub} has a working link to another host with the key of this site.`;
    const remedy = advice`If that lasts, stop the host that was started from an image or a backup. That may be the other host, if it dialed while this one was off. If you know of no copy, the key was stolen: run ${mobius('federation remove', {}, site)} in ${hub}, and invite the site again.`;
    return fault('copy', cause, remedy);
  }
  const status = advice`If that lasts, run ${mobius('federation status')} in ${hub}.`;
  return fault('not-taken', `${hub} answers, but takes no link of this site now.`, status);
}

export function dialFault(site: string, hub: string, address: string, error: unknown): LinkFault {
  const text = printable(textOf(error).slice(0, 300));
  if (error instanceof TlsError && /untrusted|name-mismatch|expired/.test(error.failure)) {
    return {
      id: 'site.certificate',
      cause: `The server at ${address} has no certificate of the hub ${hub} (${text}).`,
      remedy: advice`Check the clock of this host, and that no proxy ends TLS. If ${hub} was set up again, or has rotated more than 16 times since, ${inviteAgain(site)}`,
    };
  }
  const move = mobius('federation set-address', {}, hub, blank('HOST:PORT'));
  return {
    id: 'site.hub-unreachable',
    cause: `The hub ${hub} does not answer at ${address} (${text}).`,
    remedy: advice`Let this host reach that address, or set HTTPS_PROXY. If ${hub} has moved, run ${move} here.`,
  };
}
