/**
 * Both sides of the call with which leaders ask each other for their standing: their charter, their
 * role, and how far they have replicated. This call spreads a new charter, and hands over the role
 * of the primary.
 */

import { textOf } from '../../base/errors/text.ts';
import { departureIn } from '../../federation/charter/change.ts';
import { charterIn, storedCharter } from '../../federation/charter/charter.ts';
import { sharedDigest } from '../../federation/charter/digest.ts';
import { isNewer } from '../../federation/charter/order.ts';
import type { Role } from '../../federation/charter/role.ts';
import type { CopyStatus } from '../../federation/replication/copies.ts';
import { followedIn, knownPrimary } from '../../federation/replication/identity.ts';
import { type Standing, StandingRequest } from '../../model/federation/standing.ts';
import { type RpcCaller, type ServedMethod, serve } from '../../rpc/method.ts';
import { STATUS_STANDING } from '../../rpc/methods/federation-change.ts';
import { tokenBySecret } from '../../state/store/read/acl.ts';
import { caRoots } from '../../state/store/read/small-tables.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { anySignal } from '../../world/signals.ts';
import type { Clock } from '../../world/world.ts';
import type { ChangesCa } from '../ca/changes.ts';
import { comingRoot } from '../ca/handover.ts';
import type { ChangesCharter } from './changes.ts';
import { offerIn } from './succession.ts';

const ANSWER_LIMIT_MS = 4000;

export interface StandingDeps extends ChangesCa, ChangesCharter {
  readonly role: Role;
  readonly store: StoreSource;
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly barrier: () => Promise<void>;
  readonly copies: () => readonly CopyStatus[];
  readonly mesh: boolean;
  readonly acls: boolean;
  /** The secret of the replication token. */
  readonly token: () => string;
}

/**
 * Asks the leader of a datacenter for its standing. Rejects if that has not answered within a few
 * seconds.
 */
export async function askStanding(
  { rpc, clock }: Pick<StandingDeps, 'rpc' | 'clock'>,
  request: Partial<StandingRequest> & Pick<StandingRequest, 'Datacenter'>,
  signal: AbortSignal,
): Promise<Standing> {
  const late = new AbortController();
  const text = `${request.Datacenter} has not answered within ${ANSWER_LIMIT_MS / 1000} s`;
  const timer = clock.setTimeout(() => late.abort(), ANSWER_LIMIT_MS);
  // Aborting the signal is not enough, since a call that is still dialing ignores it.
  const ended = new Promise<never>((_, reject) => {
    late.signal.addEventListener('abort', () => reject(new Error(text)));
  });
  try {
    const either = anySignal(signal, late.signal);
    return await Promise.race([
      ended,
      rpc.call(STATUS_STANDING, StandingRequest.of(request), either),
    ]);
  } finally {
    clock.clearTimeout(timer);
  }
}

/** Fetches the standing of the datacenter `from`, and acts on it. */
export async function catchUp(
  deps: StandingDeps,
  from: string,
  signal: AbortSignal,
): Promise<void> {
  await consider(deps, await askStanding(deps, { Datacenter: from }, signal));
}

/**
 * Acts on the standing of another datacenter: takes its charter if that is newer, and the role of the
 * primary if it is offered. Rejects if the offer cannot be taken yet.
 */
export async function consider(deps: StandingDeps, theirs: Standing): Promise<void> {
  const { role, store } = deps;
  const ours = charterIn(store.view());
  if (isNewer(theirs.Charter, ours)) await deps.changeCharter('follow', theirs);
  else if (ours.Removed.includes(theirs.Datacenter)) return;
  const isAsked = theirs.MovingTo === role.datacenter;
  if (!isAsked || theirs.Datacenter !== role.primaryDatacenter) return;
  const { Offer: offer, ClusterID: clusterId } = theirs;
  if (offer === null) await deps.changeCa('prepare-root', {});
  else await deps.changeCharter('accept', { offer, clusterId });
}

/**
 * Serves the standing of this datacenter. No token is needed, since a caller cannot submit a
 * charter: it can only make this leader fetch one, over a connection that the leader opens and
 * verifies itself.
 */
export function standingEndpoint(deps: StandingDeps): ServedMethod {
  return serve(STATUS_STANDING, async ({ From, WithDigest }, { signal }) => {
    let Trouble = '';
    if (From !== '') {
      await catchUp(deps, From, signal).catch((error) => {
        Trouble = textOf(error);
      });
    }
    await deps.barrier();
    const Digest = WithDigest ? sharedDigest(deps.store.view()) : '';
    return { ...ownStanding(deps), Digest, Trouble };
  });
}

export function ownStanding(deps: StandingDeps): Standing {
  const { role, store } = deps;
  const view = store.view();
  const { charter, arrival } = storedCharter(view);
  const followed = followedIn(view);
  const token = tokenBySecret(view, deps.token()).result;
  const copies = deps.copies();
  return {
    Datacenter: role.datacenter,
    Primary: role.primaryDatacenter,
    ClusterID: arrival?.clusterId ?? knownPrimary(view, role)?.clusterId ?? '',
    Charter: charter,
    Settled: arrival === undefined,
    MovingTo: departureIn(view)?.name ?? '',
    Offer: offerIn(store),
    ComingRoot: comingRoot(view),
    RootIDs: caRoots(view).result.map(({ ID }) => ID),
    Digest: '',
    Index: followed?.index ?? 0,
    AtMs: followed?.atMs ?? 0,
    Copies: copies.map(({ kind, state, index, lastError }) => ({
      Kind: kind,
      State: state,
      Index: index,
      Error: lastError,
    })),
    Asks: copies.some(({ stoppedBy }) => stoppedBy === 'consent' || stoppedBy === 'identity'),
    Mesh: deps.mesh,
    Acls: deps.acls,
    CopiesTokens: role.replicatesTokens,
    Token: token === null || token.Local ? '' : token.AccessorID,
    Trouble: '',
    NowMs: Math.max(0, Math.floor(deps.clock.now())),
  };
}
