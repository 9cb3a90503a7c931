/**
 * Expels the former host of a node name when a new host takes that name. The former host is assumed
 * to be lost, not stolen. So only its own key is refused: nothing guards against certificates that
 * it could forge. The status warns of the secrets on its disk until they are rotated.
 */

import { listReplacedSecrets } from '../../federation/members/exposure.ts';
import { isFull } from '../../federation/members/limits.ts';
import { deleteMember, keyOf, memberIn, writeExpulsion } from '../../federation/members/records.ts';
import { Expulsion } from '../../model/federation/membership.ts';
import type { MembersDeps } from './deps.ts';

type ReplacingDeps = Pick<
  MembersDeps,
  'datacenter' | 'store' | 'raftApply' | 'clock' | 'log' | 'gossipKeys'
>;

/** The node ID and tokens of the former host, which are removed with it. */
type Belongings = Partial<Pick<Expulsion, 'NodeID' | 'Tokens'>>;

/**
 * Expels the host that had the name `node`, unless its key is `spki`, that of the new host. The
 * actor `member-record` calls this before it records the new key. It can be repeated.
 */
export async function endFormerHolder(
  { datacenter, store, raftApply, clock, log, gossipKeys }: ReplacingDeps,
  node: string,
  spki: Buffer,
  belongings: Belongings,
): Promise<void> {
  const former = memberIn(store.view(), node);
  if (former === undefined || former.spki === spki.toString('base64')) return;
  // The number of expulsions is limited, and the last places are kept for stolen servers.
  if (isFull(store.view(), 'client')) {
    log.warn('too many expulsions: the former host of a node is refused only after a rotation', {
      node,
    });
  } else {
    const Key = keyOf(former);
    const place = { Datacenter: datacenter, Node: node, Role: former.role };
    const GossipKeys = listReplacedSecrets(store.view(), former.role, gossipKeys());
    const own = { ID: Key.slice(0, 16), Key, GossipKeys, AtMs: Math.floor(clock.now()) };
    await writeExpulsion(raftApply, Expulsion.of({ ...place, ...own, ...belongings }));
    log.info('the former host of a node is refused from now on', { node });
  }
  await deleteMember(raftApply, node);
}
