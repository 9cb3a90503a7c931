/** The problem of a datacenter or a site that has gone back in time. Both it and its neighbours report it. */

import { mobius } from '../../../base/shell/command.ts';
import { advice } from '../../../base/shell/remedy.ts';
import { problem, type Values } from '../declaration.ts';
import { listed } from '../words.ts';

/** `datacenter` reports that `place` has gone back. The lists have the first few names. */
const GAP = {
  datacenter: 'name',
  place: 'name',
  witnesses: 'texts',
  witnessCount: 'count',
  /** Set if all witnesses are untrusted sites. */
  isClaim: 'flag',
  since: 'text?',
  until: 'text?',
  connected: 'texts?',
  connectedCount: 'count',
} as const;

function describeGap(gap: Values<typeof GAP>): string {
  const { datacenter, place, since, until, connected } = gap;
  const witnesses = listed(gap.witnesses, gap.witnessCount);
  const isOwn = place === datacenter;
  const sentences = [
    `${place} has gone back in time, as on an old image of its disk: it lacks changes that were seen by ${witnesses}.`,
    gap.isClaim && 'Only untrusted sites say so.',
    since === ''
      ? `They were last seen at ${until}, and it is not known when they began.`
      : `They were made after ${since}, and last seen at ${until}.`,
    'Removals and denials of that time may be undone.',
    connected.length > 0 && `Connected since: ${listed(connected, gap.connectedCount)}.`,
    !isOwn && `${datacenter} keeps the keys and backups that it has of ${place}.`,
  ];
  return sentences.filter(Boolean).join(' ');
}

export const LINEAGE_PROBLEMS = {
  'lineage.went-back': problem({
    means:
      'a datacenter or a site [lacks changes](../concepts/lineage.md) that a neighbour has seen',
    health: 'warning',
    fields: GAP,
    event: ['place', 'until'],
    follows: [],
    cause: describeGap,
    remedy: ({ place }) =>
      advice`If a copy of ${place} runs in place of the original, stop the copy. Otherwise restore a backup of ${place} that has those changes, and then check that what you had revoked is gone. To go on without them, run ${mobius('federation accept-revert', {}, place)}, which first lists what is given up.`,
  }),
};
