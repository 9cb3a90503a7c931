/**
 * The disagreements about the primary, and the reasons for which replication waits for an operator.
 * The log, health checks and refusals quote the same sentences.
 */

import {
  blank,
  inSentence,
  mobius,
  runAt,
  type ShellCommand,
} from '../../../base/shell/command.ts';
import { advice, type Remedy } from '../../../base/shell/remedy.ts';
import { problem, type Values } from '../declaration.ts';
import { COPY, OF_AGREEMENT, OF_COPY } from './agreement.ts';

const OF_CONFLICT = { ...OF_AGREEMENT, mutual: ['datacenter', 'source'] } as const;

/** A primary that its secondary refuses. Both report it, and `isPrimary` says which one `datacenter` is. */
const REFUSED = {
  ...COPY,
  isPrimary: 'flag',
  /** Set if the primary runs Consul. */
  isForeign: 'flag',
  /** The cluster ID that the secondary has replicated, and the one that the primary has now. */
  knownId: 'text?',
  presentId: 'text?',
} as const;

type Refused = Values<typeof REFUSED>;

function rolledBack({ datacenter, source, isPrimary }: Refused): string {
  return isPrimary
    ? `${source} replicates nothing, because this ${datacenter} lacks writes that it has replicated.`
    : `${source} lacks writes that ${datacenter} has replicated from it: it runs on an old copy of its data, or on a new disk. ${datacenter} replicates nothing.`;
}

function otherCluster({ datacenter, source, isPrimary, knownId, presentId }: Refused): string {
  const now = presentId === '' ? 'no cluster ID' : `the cluster ID ${presentId}`;
  return isPrimary
    ? `${source} replicates nothing, because this ${datacenter} is not the cluster that it has replicated.`
    : `${source} has ${now}, but ${datacenter} is a replica of ${knownId}: it has lost its data, or another cluster has its name. ${datacenter} replicates nothing.`;
}

function restoring({ datacenter, source, isPrimary, isForeign }: Refused): Remedy {
  if (isPrimary) return restoreRemedy(datacenter, source);
  return (isForeign ? foreignRemedy : restoreRemedy)(source, datacenter);
}

function restoreRemedy(primary: string, secondary: string): Remedy {
  const restore = runAt(
    { datacenter: primary },
    mobius('snapshot restore', {}, `${secondary}.snap`),
  );
  const keep = runAt({ datacenter: secondary }, mobius('kv export', {}, blank('PREFIX')));
  return advice`To restore ${primary} from ${secondary}, run ${save(secondary)} in ${secondary}, then ${restore} in ${primary}; a recent snapshot of ${primary} itself works too. That undoes the later changes of config entries, intentions and ACLs in ${primary}, denials too; with -plan, the command only lists them. ${giveUp(primary, secondary)} In both cases ${secondary} goes back to the shared keys and values of ${primary}, so first save each shared prefix with ${keep} there, and in each site that has one.`;
}

/** Consul takes all of a snapshot, and does not replace a missing root key. */
function foreignRemedy(primary: string, secondary: string): Remedy {
  return advice`Restore a snapshot of ${primary} there, which undoes all its later changes, denials too. Without one, run ${save(secondary)} in ${secondary} and restore that in ${primary}, whose catalog and keys it replaces too; then give ${primary} a new CA root with "connect ca set-config", a new PrivateKey and ForceWithoutCrossSigning. ${giveUp(primary, secondary)}`;
}

function save(datacenter: string): ShellCommand {
  return runAt({ datacenter }, mobius('snapshot save', {}, `${datacenter}.snap`));
}

function giveUp(primary: string, secondary: string): Remedy {
  const join = runAt({ datacenter: secondary }, mobius('operator join-primary', {}, primary));
  return advice`To give up the data of ${secondary} instead, run ${join} there.`;
}

export const PRIMARY_PROBLEMS = {
  'primary.two-primaries': problem({
    ...OF_CONFLICT,
    means: 'datacenters announce different primaries',
    /** `source` has `theirs` as its primary, and `datacenter` has `ours`. `later` was made primary last. */
    fields: {
      ...COPY,
      seen: ['names', 'root', 'namesake'],
      theirs: 'text?',
      ours: 'text?',
      later: 'text?',
      trustDomain: 'text?',
    },
    cause: ({ datacenter, source, seen, theirs, ours, trustDomain }) =>
      ({
        names:
          datacenter === ours && source === theirs
            ? `${datacenter} and ${source} both call themselves primary: neither replicates from the other.`
            : `${source} has ${theirs} as its primary, but ${datacenter} has ${ours}.`,
        root: `${source} has a CA root for ${trustDomain} that ${datacenter} does not have: it is a primary too, or replicates from another one.`,
        namesake: `${source} gets answers from another cluster that is also called ${datacenter}, and refuses them.`,
      })[seen],
    remedy: ({ datacenter, seen, later }) =>
      ({
        names: advice`Set the same primary_datacenter on all servers of both, and restart them${later && `; ${later} was made primary last`}.`,
        root: advice`Set primary_datacenter = "${datacenter}" on its servers, or make ${datacenter} its secondary.`,
        namesake: advice`Stop the other servers that have datacenter = "${datacenter}".`,
      })[seen],
  }),
  'primary.other-cluster': problem({
    ...OF_CONFLICT,
    means: 'the primary has lost its data, or another cluster has its name',
    fields: REFUSED,
    cause: otherCluster,
    remedy: restoring,
  }),
  'primary.rolled-back': problem({
    ...OF_CONFLICT,
    means:
      'the primary runs on an old copy of its data; the status shows `lineage.went-back` instead once the two have compared stamps',
    fields: REFUSED,
    cause: rolledBack,
    remedy: restoring,
  }),
  'copy.stopped.identity': problem({
    ...OF_COPY,
    means: 'replication has stopped, because the primary is not the known one',
    fields: { ...REFUSED, why: ['other-cluster', 'rolled-back'] },
    cause: (one) => (one.why === 'rolled-back' ? rolledBack(one) : otherCluster(one)),
    remedy: (one) => restoring(one),
  }),
  'copy.stopped.token': problem({
    ...OF_COPY,
    means: 'replication has stopped for lack of a valid token',
    fields: COPY,
    cause: () => 'acl.tokens.replication is not set.',
    remedy: () =>
      advice`Set it in the configuration, or with ${mobius('acl set-agent-token', {}, 'replication', blank('TOKEN'))}.`,
  }),
  'copy.stopped.consent': problem({
    ...OF_COPY,
    means: 'replication would delete data of the secondary, and waits for an operator',
    /** `losses` has the first few of the `total` that would be deleted. */
    fields: { ...COPY, losses: 'texts', total: 'count' },
    cause({ source, losses, total }) {
      const all = total > losses.length ? [...losses, `and ${total - losses.length} more`] : losses;
      return `joining ${source} would delete what this datacenter has of its own: ${all.join(', ')}. Nothing is replicated before ${inSentence(mobius('operator join-primary', {}, source))} agrees.`;
    },
    remedy({ datacenter, source }) {
      const list = runAt({ datacenter }, mobius('operator join-primary'));
      const agree = runAt({ datacenter }, mobius('operator join-primary', {}, source));
      return advice`Run ${list} in ${datacenter} for the whole list. If ${datacenter} can do without all that, run ${agree} there.`;
    },
  }),
};
