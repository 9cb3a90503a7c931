/** The problem of a datacenter or a site that has gone back in time. Both it and its neighbours report it. */

import { blank, mobius, runAt } from '../../../base/shell/command.ts';
import { advice, type Remedy } from '../../../base/shell/remedy.ts';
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
  /** Set for the only server of a spoke, which has no tunnel meanwhile. */
  isRefused: 'flag',
  /** The secondaries that have stopped replicating. */
  stopped: 'texts?',
  stoppedCount: 'count',
  /** What shows the revert. Only a stamp comes from a host that has proved its name. */
  sign: ['stamp', 'unknown-site', 'former-ca'],
} as const;

function describeGap(gap: Values<typeof GAP>): string {
  const { datacenter, place, connected, stopped } = gap;
  const witnesses = listed(gap.witnesses, gap.witnessCount);
  if (gap.sign === 'unknown-site') {
    return `${place} may have gone back in time, as on an old image of its disk: it does not know the keys of callers that claim to be its sites, and to have seen changes that it lacks: ${witnesses}. If that is true, removals and denials since the image may be undone, and a host that you have replaced may be connected under such a name.`;
  }
  if (gap.sign === 'former-ca') {
    return `${place} may have gone back in time, to before a rotation: it is offline, and ${datacenter} refuses a host whose certificate names a replaced certificate authority of ${place}. ${datacenter} keeps the keys and backups that it has of ${place}.`;
  }
  const isOwn = place === datacenter;
  const sentences = [
    `${place} has gone back in time, as on an old image of its disk: it lacks changes that were seen by ${witnesses}.`,
    gap.isClaim && 'Only untrusted sites say so.',
    describeTimes(gap),
    'Removals and denials of that time may be undone.',
    connected.length > 0 && `Connected since: ${listed(connected, gap.connectedCount)}.`,
    gap.isRefused && `The tunnel of ${place} is refused meanwhile.`,
    stopped.length > 0 && `Replication has stopped in ${listed(stopped, gap.stoppedCount)}.`,
    !isOwn && `${datacenter} keeps the keys and backups that it has of ${place}.`,
  ];
  return sentences.filter(Boolean).join(' ');
}

function describeTimes({ since, until }: Values<typeof GAP>): string {
  if (until === '') {
    return since === '' ? 'It is not known when they were made.' : `They were made after ${since}.`;
  }
  return since === ''
    ? `They were last seen at ${until}, and it is not known when they began.`
    : `They were made after ${since}, and last seen at ${until}.`;
}

/** Backups are made hourly, so even the last one usually lacks keys that the replicas have. */
function adviseOnReplicas(place: string): Remedy {
  return advice`If ${place} shares keys, run ${mobius('kv export', {}, blank('PREFIX'))} at a replica before a restore, which deletes there what the backup lacks.`;
}

function adviseOnGap({ place, sign, isRefused, stopped: [secondary] }: Values<typeof GAP>): Remedy {
  if (sign === 'unknown-site') {
    return advice`The claim is not proved, so first run ${mobius('status')} on your own host of such a site. If ${place} refuses that host, restore a backup of ${place} from after it joined, or invite it again as its status says, and repeat your removals and denials. Otherwise restore nothing, and accept this warning. ${adviseOnReplicas(place)}`;
  }
  if (sign === 'former-ca') {
    const restore = mobius('start', { restore: blank('BACKUP') });
    return advice`If a copy of ${place} or an expelled host runs, stop it, and start the original. Only if ${place} was really reverted, restore a backup of it from after the rotation: the certificate proves nothing. The image knows only the tokens of its time. If you have none of them, stop it, and run ${restore} on an empty data directory, with its -config-file if it has any. ${adviseOnReplicas(place)} No consent makes a replaced authority valid again.`;
  }
  const accept = mobius('federation accept-revert', {}, place);
  const consent = isRefused
    ? advice`${runAt({ datacenter: place }, accept)} on its host`
    : advice`${accept}`;
  const fromSecondary =
    secondary === undefined
      ? []
      : advice` Without a backup, ${runAt({ datacenter: secondary }, mobius('operator join-primary'))} in ${secondary} says how to restore what that has replicated.`;
  return advice`If a copy of ${place} runs in place of the original, stop the copy. Otherwise restore a backup of ${place} that has those changes. That undoes what was written since the revert, denials too, which ${mobius('snapshot restore', { plan: true }, blank('FILE'))} lists. Then check that what you had revoked is gone. ${adviseOnReplicas(place)}${fromSecondary} To go on without those changes, run ${consent}, which first lists what is given up.`;
}

export const LINEAGE_PROBLEMS = {
  'lineage.went-back': problem({
    means:
      'a datacenter or a site [lacks changes](../concepts/lineage.md) that a neighbour has seen; critical if that stops the replication of a secondary',
    health: 'varies',
    fields: GAP,
    event: ['place', 'until', 'sign'],
    follows: [],
    heeds: 'nothing',
    cause: describeGap,
    remedy: adviseOnGap,
  }),
};
