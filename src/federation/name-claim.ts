/**
 * Before a secondary joins through gateways, it asks whether other servers have its name already.
 * Two groups with one name would overwrite each other's federation state without end.
 */

import { textOf } from '../base/errors/text.ts';
import { receivedRemedy } from '../base/shell/remedy.ts';
import { DatacentersRequest, DCSpecificRequest } from '../model/blocks.ts';
import { NO_EPOCH } from '../model/federation/primary-stamp.ts';
import type { RpcPool } from '../rpc/client/pool.ts';
import { CATALOG_LIST_DATACENTERS } from '../rpc/methods/catalog.ts';
import { STAMPED_ROOTS } from '../rpc/methods/copied.ts';
import { STATUS_CLAIM_NAME } from '../rpc/methods/federation-status.ts';
import { STATUS_PEERS } from '../rpc/methods/status.ts';
import { pause } from '../world/pause.ts';
import { WAS_REMOVED } from './charter/removed-text.ts';
import { anyServerEntry } from './join-addresses.ts';
import { sameNameFault } from './links/faults.ts';
import type { Fault } from './problems/found.ts';
import { fault } from './problems/found.ts';
import { namesOf, type StatusSources } from './status/server-report.ts';

const LIMIT_MS = 3_000;

/**
 * Resolves with the objection of the servers that have the name. There is none if they do not
 * answer: a datacenter that was lost can be built again under its name.
 */
export async function claimName(sources: StatusSources, pool: RpcPool): Promise<Fault | null> {
  const { primaryDatacenter, clock } = sources;
  if (sources.servers('wan').some((server) => server.datacenter === primaryDatacenter)) return null;
  const objection = askByClaim(sources, pool).catch((error) =>
    textOf(error).includes(WAS_REMOVED) ? removedFault(sources) : askForPeers(sources, pool),
  );
  return Promise.race([objection.catch(() => null), pause(clock, LIMIT_MS).then(() => null)]);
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
  const remedy = receivedRemedy(objection.Remedy, objection.RemedyParts);
  return { id, fields: Fields ?? {}, hop: 'agreement', datacenter, cause, remedy };
}

/** Compares the addresses of raft peers, which every Consul gives without a token. */
async function askForPeers(sources: StatusSources, pool: RpcPool): Promise<Fault | null> {
  const { datacenter: Datacenter, primaryDatacenter } = sources;
  const primary = anyServerEntry(primaryDatacenter);
  // Consul logs a warning for a call to a datacenter that it does not know.
  const known = await pool.call(primary, CATALOG_LIST_DATACENTERS, DatacentersRequest.of({}));
  if (!known.includes(Datacenter)) return null;
  const peers = await pool.call(primary, STATUS_PEERS, DCSpecificRequest.of({ Datacenter }));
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
