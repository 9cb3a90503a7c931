/**
 * What the code in this directory needs from the server, and the helpers that its files share. The
 * directory lets a leader create, deliver and rotate the secrets that `mobius start` manages:
 * gossip keys, tokens and certificate authorities.
 */

import { charterIn, generationOf } from '../../federation/charter/charter.ts';
import type { Role } from '../../federation/charter/role.ts';
import type { ManagedNode } from '../../federation/joining/node-folder.ts';
import type { LinksView } from '../../federation/links/view.ts';
import type { RepeatedFetches } from '../../federation/overview/repeated-fetches.ts';
import {
  merged,
  runningRotation,
  type SharedSecrets,
  sharedSecretsIn,
} from '../../federation/secrets/shared-secrets.ts';
import type { Member, MembersView } from '../../model/cluster/member.ts';
import type { RpcPool } from '../../rpc/client/pool.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { ROTATION_TAG } from '../../rpc/methods/secrets.ts';
import type { RouterView } from '../../rpc/router-view.ts';
import type { Log } from '../../world/log/log.ts';
import type { TlsHandshake } from '../../world/world.ts';
import type { TokenDeps } from '../endpoints/acl/tokens.ts';
import type { KeyChange } from '../endpoints/deps.ts';
import type { ChangesSecrets } from './changes.ts';

export interface SecretsDeps extends TokenDeps {
  /** Lets the status name a member that cannot use its secrets. */
  readonly fetches?: RepeatedFetches;
  readonly node: ManagedNode;
  readonly role: Role;
  readonly log: Log;
  readonly rpc: RpcCaller;
  readonly pool: Pick<RpcPool, 'call'>;
  readonly router: () => RouterView;
  readonly isServerOf: (peer: TlsHandshake, datacenter: string) => boolean;
  /** Resolves when this server leads and its store is current. */
  readonly barrier: () => Promise<void>;
  readonly keys: { readonly wan: KeyChange | null };
  readonly views: {
    readonly lan: MembersView | undefined;
    readonly wan: MembersView | undefined;
    readonly links: LinksView;
    readonly lanKeys: readonly Uint8Array[];
  };
  /** The stamp (a digest) of the secrets that a node has last confirmed to this server. */
  readonly confirmedBy: (node: string) => string | undefined;
}

/**
 * The dependencies of leader tasks and endpoints that do not change the stored state of the
 * federation's secrets themselves, but ask the actor `secrets-record` to do so.
 */
export type SecretsCaller = SecretsDeps & ChangesSecrets;

/** Whether `offered` has any entry about the federation's secrets that is newer than in `known`. */
export function addsTo(known: SharedSecrets, offered: Partial<SharedSecrets>): boolean {
  return JSON.stringify(merged(known, offered)) !== JSON.stringify(known);
}

/**
 * Asks the actor `secrets-record` to merge `offered` into the stored state of the federation's
 * secrets, unless it has nothing newer.
 */
export async function learn(deps: SecretsCaller, offered: Partial<SharedSecrets>): Promise<void> {
  if (addsTo(sharedSecretsIn(deps.store.view()), offered))
    await deps.changeSecrets('merge', offered);
}

/**
 * Whether this leader may write global tokens and policies. A former primary may not, once it sees
 * a rotation of a later primary, even if it has not learned of the move yet.
 */
export function writesGlobally({ role, store }: SecretsDeps): boolean {
  const view = store.view();
  const since = sharedSecretsIn(view).rotation?.generation ?? 0;
  return role.isPrimary && generationOf(charterIn(view)) >= since;
}

export function takesPart({ tags }: Member): boolean {
  return tags[ROTATION_TAG] === '1';
}

export function aliveIn(view: MembersView | undefined): readonly Member[] {
  return [...(view?.members.values() ?? [])].filter(({ status }) => status === 'alive');
}

/** The gossip keys of this server in base64, the one in use first. */
export function ownRing({ views }: Pick<SecretsDeps, 'views'>): readonly string[] {
  return views.lanKeys.map((key) => Buffer.from(key).toString('base64'));
}

/** The name of this server in the WAN pool. */
export function ownName({ node, datacenter }: SecretsDeps): string {
  return `${node.record.node}.${datacenter}`;
}

/**
 * Whether an operator has changed the gossip keys with `keyring`: `keys` are this server's key
 * ring, and are newer than the keys that the federation has recorded.
 */
export function isRingChanged(deps: SecretsDeps, keys: readonly string[]): boolean {
  const facts = sharedSecretsIn(deps.store.view());
  const { gossip } = facts;
  if (keys.length === 0 || keys.join() !== ownRing(deps).join()) return false;
  if (gossip === undefined) return writesGlobally(deps);
  // This server's keys count as a change only if it has seen the federation's latest recorded keys.
  // Otherwise they differ because they are older.
  const isCurrent =
    deps.node.secrets.ring?.version === gossip.version || gossip.seenBy === ownName(deps);
  return isCurrent && gossip.keys.join() !== keys.join() && !runningRotation(facts);
}
