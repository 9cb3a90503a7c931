/**
 * Decides whether a client agent may renew its certificate. A valid token is not enough, because an
 * expelled host may know the tokens of other nodes: the key must be the recorded one too.
 */

import { expelledText } from '../../federation/members/check.ts';
import { digestOf } from '../../federation/members/digest.ts';
import { expulsionsIn, keyOf, memberIn } from '../../federation/members/records.ts';
import { serverOfMember } from '../../model/cluster/consul-tags.ts';
import type { Member } from '../../model/cluster/member.ts';
import { nodeByName } from '../../state/store/index.ts';
import type { StoreReader } from '../../state/store/view.ts';

/**
 * Why the client agent `node` gets no certificate for the key `spki`; `undefined` if it gets one.
 */
export function renewalRefusal(
  reader: StoreReader,
  datacenter: string,
  node: string,
  spki: Uint8Array,
  lan: Iterable<Member>,
): string | undefined {
  const key = digestOf(spki);
  const expulsions = expulsionsIn(reader).filter(({ Datacenter }) => Datacenter === datacenter);
  const expelled = expulsions.find(({ Key }) => Key === key);
  if (expelled !== undefined) return expelledText(expelled);
  const member = memberIn(reader, node);
  if (member !== undefined) {
    return keyOf(member) === key ? undefined : `the member ${node} has another key`;
  }
  // Older formats have no record of members, so a node without one is accepted if gossip
  // shows it alive.
  const isRunning = [...lan].some(
    (one) => one.name === node && one.status === 'alive' && serverOfMember(one) === null,
  );
  const isKnown = isRunning && (expulsions.length === 0 || nodeByName(reader, node) !== undefined);
  return isKnown ? undefined : `${datacenter} has no member named ${node}`;
}
