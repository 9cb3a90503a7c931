/**
 * A server that was restored from a backup names the lost ones in a tag. They leave the pool at once,
 * and it may take one of their names. This is no ban: a member that is alive refutes it, as it
 * refutes `force-leave`.
 *
 * A node that has followed its host to a new address replaces its own entry in a like way.
 */

import { replacedIds, shortId, type Tags } from '../../src/model/cluster/consul-tags.ts';
import { hasMovedFrom } from '../../src/model/cluster/moved-tag.ts';
import { decodeTags } from '../../src/wire/gossip/serf.ts';
import type { Node } from './state.ts';
import type { Work } from './work.ts';

const REPLACED_MAX = 256;

/** Whether `successor` has replaced the member with the tags `lost`. */
export function replaces(successor: Tags, lost: Tags): boolean {
  return (
    successor['dc'] === lost['dc'] && replacedIds(successor).includes(shortId(lost['id'] ?? ''))
  );
}

/**
 * Whether a claim with these tags is of `known` itself, which has moved. While the old address still
 * answers, the claim is of a copy. A pool that finds its members by name cannot tell that.
 */
export function isMovedSelf({ config }: Work, known: Node, tags: Tags): boolean {
  const answers = known.state === 'alive' && config.names !== 'required';
  return !answers && hasMovedFrom(tags, { address: known.address, tags: decodeTags(known.meta) });
}

/** Whether a claim describes `known` before its move, as a member that has missed the move does. */
export function isFormerSelf(
  known: Node,
  claim: { readonly address: string; readonly tags: Tags },
) {
  return hasMovedFrom(decodeTags(known.meta), claim);
}

/** Notes what an alive message of `name` says. Returns the members that must be dropped for it. */
export function lostMembers(work: Work, name: string, tags: Tags, isNew: boolean): readonly Node[] {
  const { values, config } = work;
  const news = replacedIds(tags).filter((id) => !values.replaced.includes(id));
  if (news.length > 0) values.replaced = [...values.replaced, ...news].slice(-REPLACED_MAX);
  // A peer that has not heard of the successor yet may still list them as alive.
  if (isNew && values.replaced.includes(shortId(tags['id'] ?? '')) && name !== config.name) {
    return [work.nodes.get(name) ?? []].flat();
  }
  if (news.length === 0) return [];
  return [...work.members.current.keys()]
    .flatMap((other) =>
      other === name || other === config.name ? [] : (work.nodes.get(other) ?? []),
    )
    .filter(({ meta }) => replaces(tags, decodeTags(meta)));
}
