/** Keeps the consequences of a broken link out of the log: the link has logged their cause. */

import { SECOND_MS } from '../../base/time.ts';
import type { Log, LogFields } from '../../world/log/log.ts';
import type { Clock } from '../../world/world.ts';
import type { Link, LinksView } from './view.ts';

/** Gossip needs this long to recover after a link has. */
const SETTLING_MS = 30 * SECOND_MS;

/**
 * The log of the WAN pool. A failed exchange is logged by the link that it used, if it lasts.
 * Suspicions are expected while any link is broken, or has just returned.
 */
export function wanPoolLog(log: Log, view: () => LinksView, clock: Clock): Log {
  const isUnsettled = ({ state, sinceMs }: Link): boolean =>
    (state !== 'up' && state !== 'apart') || clock.now() - sinceMs < SETTLING_MS;
  const isConsequence = (text: string, fields: LogFields = {}): boolean => {
    const links = view();
    if (text.startsWith('Refuting a ')) return [...links.values()].some(isUnsettled);
    if (text !== 'Push/Pull failed') return false;
    const link = links.get(String(fields['peer']).split('.').at(-1) ?? '');
    return link !== undefined && (isUnsettled(link) || isOfPath(fields['error']));
  };
  return {
    ...log,
    warn: (text, fields) => log[isConsequence(text, fields) ? 'debug' : 'warn'](text, fields),
  };
}

/** The first exchange of a black hole fails before the link has noticed it. */
function isOfPath(error: unknown): boolean {
  return String(error).includes('i/o timeout');
}
