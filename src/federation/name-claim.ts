/**
 * Before a secondary joins through gateways, it asks whether other servers have its name already.
 * Two groups with one name would overwrite each other's federation state without end.
 */

import { textOf } from '../base/errors/text.ts';
import type { Look } from '../base/look.ts';
import { receivedRemedy } from '../base/shell/remedy.ts';
import { SECOND_MS } from '../base/time.ts';
import { DatacentersRequest, DCSpecificRequest } from '../model/blocks.ts';
import { NO_EPOCH } from '../model/federation/primary-stamp.ts';
import type { RpcPool } from '../rpc/client/pool.ts';
import { NO_PATH_TO_DATACENTER, NO_REMOTE_SERVER, PathError } from '../rpc/errors.ts';
import { CATALOG_LIST_DATACENTERS } from '../rpc/methods/catalog.ts';
import { STAMPED_ROOTS } from '../rpc/methods/copied.ts';
import { STATUS_CLAIM_NAME } from '../rpc/methods/federation-status.ts';
import { STATUS_PEERS } from '../rpc/methods/status.ts';
import { federationState } from '../state/store/read/small-tables.ts';
import { pause } from '../world/pause.ts';
import { within } from '../world/within.ts';
import { WAS_REMOVED } from './charter/removed-text.ts';
import { anyServerEntry } from './join-addresses.ts';
import { sameNameFault } from './links/faults.ts';
import type { Fault } from './problems/found.ts';
import { fault } from './problems/found.ts';
import { namesOf, type StatusSources } from './status/server-report.ts';

/** A member that starts again waits only this long for an objection. */
const MEMBER_WAIT_MS = 3 * SECOND_MS;
/** After this time the attempt to join has failed, and the next one asks again. */
const ANSWER_MS = 60 * SECOND_MS;

/**
 * Finds the objection of the servers that have the name. There is none if the primary says that it knows
 * no such datacenter, or has lost it: a lost datacenter can be built again. Without an answer the result
 * is unknown, except for servers that have the name already. The primary may reach those only after
 * they have joined.
 */
export async function claimName(sources: StatusSources, pool: RpcPool): Promise<Look<Fault>> {
  const { primaryDatacenter, clock } = sources;
  const free = { found: undefined };
  if (sources.servers('wan').some((server) => server.datacenter === primaryDatacenter)) return free;
  const answer: Promise<Look<Fault>> = within(clock, ANSWER_MS, () =>
    askPrimary(sources, pool),
  ).then(
    (objection) => ({ found: objection ?? undefined }),
    (error: unknown) => ({ unknown: textOf(error) }),
  );
  for (;;) {
    const look = await Promise.race([answer, pause(clock, MEMBER_WAIT_MS).then(() => undefined)]);
    if (look !== undefined && 'found' in look) return look;
    if (hasName(sources)) return free;
    if (look !== undefined) return look;
  }
}

/** An invitation of `start` has reserved the name, and only a member has replicated from the primary. */
function hasName({ renews, store, primaryDatacenter }: StatusSources): boolean {
  return renews === true || federationState(store.view(), primaryDatacenter).result !== null;
}

async function askPrimary(sources: StatusSources, pool: RpcPool): Promise<Fault | null> {
  try {
    return await askByClaim(sources, pool);
  } catch (error) {
    if (textOf(error).includes(WAS_REMOVED)) return removedFault(sources);
    return askForPeers(sources, pool);
  }
}

/** Whether the primary has answered that it has no server of the datacenter left to ask. */
function isLostToPrimary(error: unknown): boolean {
  const isAnswer = !(error instanceof PathError);
  return (
    isAnswer &&
    [NO_PATH_TO_DATACENTER, NO_REMOTE_SERVER].some((text) => textOf(error).includes(text))
  );
}

function removedFault({ datacenter }: StatusSources): Fault {
  return fault('agreement.removed', { datacenter });
}

/** Compares node IDs. Rejects unless the primary and the other group both have the method. */
async function askByClaim(sources: StatusSources, pool: RpcPool): Promise<Fault | null> {
  const { datacenter, primaryDatacenter } = sources;
  if (!(await takesClaims(pool, primaryDatacenter))) throw new Error('the primary takes no claims');
  const Nodes = namesOf(sources.servers('lan'));
  const claim = { Datacenter: datacenter, IDs: [...sources.ownIds()], Nodes };
  const [objection] = await pool.call(anyServerEntry(primaryDatacenter), STATUS_CLAIM_NAME, claim);
  if (objection === undefined) return null;
  const { ID: id, Cause: cause, Fields } = objection;
  const remedy = receivedRemedy(objection.RemedyParts);
  return { id, fields: Fields ?? {}, hop: 'agreement', datacenter, cause, remedy };
}

/** Compares the addresses of raft peers, which every Consul gives without a token. */
async function askForPeers(sources: StatusSources, pool: RpcPool): Promise<Fault | null> {
  const { datacenter: Datacenter, primaryDatacenter } = sources;
  const primary = anyServerEntry(primaryDatacenter);
  // Consul logs a warning for a call to a datacenter that it does not know.
  const known = await pool.call(primary, CATALOG_LIST_DATACENTERS, DatacentersRequest.of({}));
  if (!known.includes(Datacenter)) return null;
  let peers: readonly string[];
  try {
    peers = await pool.call(primary, STATUS_PEERS, DCSpecificRequest.of({ Datacenter }));
  } catch (error) {
    if (isLostToPrimary(error)) return null;
    throw error;
  }
  const own = sources.ownAddresses();
  if (peers.length === 0 || peers.some((address) => own.includes(address))) return null;
  return sameNameFault(Datacenter, peers, namesOf(sources.servers('lan')));
}

/**
 * Consul logs an error for a method that it lacks, and before the join there are no tags to tell it
 * by. But only servers that know the method stamp their answers.
 */
async function takesClaims(pool: RpcPool, Datacenter: string): Promise<boolean> {
  const request = {
    ...DCSpecificRequest.of({ Datacenter, AllowStale: true }),
    PrimaryEpoch: NO_EPOCH,
  };
  const { PrimaryStamp } = await pool.call(anyServerEntry(Datacenter), STAMPED_ROOTS, request);
  return Boolean(PrimaryStamp);
}
