/**
 * Before a secondary joins through gateways, it asks whether other servers have its name already.
 * Two groups with one name would overwrite each other's federation state without end.
 */

import type { FaultStatus } from '../model/federation-status.ts';
import type { RpcPool } from '../rpc/client/pool.ts';
import { STATUS_CLAIM_NAME } from '../rpc/methods/federation-status.ts';
import { pause } from '../world/pause.ts';
import type { Fault } from './diagnosis/fault.types.ts';
import { anyServerEntry } from './join-addresses.ts';
import { namesOf, type StatusSources } from './status/server-report.ts';

const LIMIT_MS = 3_000;

/**
 * Resolves with the objection of the servers that have the name. There is none if they do not
 * answer: a datacenter that was lost can be built again under its name.
 */
export async function claimName(sources: StatusSources, pool: RpcPool): Promise<Fault | null> {
  const { datacenter, primaryDatacenter, clock } = sources;
  if (sources.servers('wan').some((server) => server.datacenter === primaryDatacenter)) return null;
  const Nodes = namesOf(sources.servers('lan'));
  const claim = { Datacenter: datacenter, IDs: [...sources.ownIds()], Nodes };
  const none = (): readonly FaultStatus[] => [];
  const [objection] = await Promise.race([
    pool.call(anyServerEntry(primaryDatacenter), STATUS_CLAIM_NAME, claim).catch(none),
    pause(clock, LIMIT_MS).then(none),
  ]);
  if (objection === undefined) return null;
  const { ID: id, Cause: cause, Remedy: remedy } = objection;
  return { id, hop: 'agreement', datacenter, cause, remedy };
}
