/**
 * Before a secondary joins through gateways, it asks whether other servers have its name already.
 * Two groups with one name would overwrite each other's federation state without end.
 */

import { textOf } from '../base/errors/text.ts';
import { DCSpecificRequest } from '../model/blocks.ts';
import type { FaultStatus } from '../model/federation-status.ts';
import { NO_EPOCH } from '../model/primary-stamp.ts';
import type { RpcPool } from '../rpc/client/pool.ts';
import { STAMPED_ROOTS } from '../rpc/methods/copied.ts';
import { STATUS_CLAIM_NAME } from '../rpc/methods/federation-status.ts';
import { pause } from '../world/pause.ts';
import { removalRemedy, WAS_REMOVED } from './charter/refusal.ts';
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
  const objections = async (): Promise<readonly FaultStatus[]> =>
    (await takesClaims(pool, primaryDatacenter))
      ? pool.call(anyServerEntry(primaryDatacenter), STATUS_CLAIM_NAME, claim)
      : [];
  const removal = {
    ID: 'agreement.removed',
    Hop: 'agreement',
    Datacenter: primaryDatacenter,
    Cause: `${datacenter} ${WAS_REMOVED}.`,
    Remedy: `${removalRemedy(datacenter)}.`,
  };
  const none = (): readonly FaultStatus[] => [];
  const [objection] = await Promise.race([
    objections().catch((error) => (textOf(error).includes(WAS_REMOVED) ? [removal] : [])),
    pause(clock, LIMIT_MS).then(none),
  ]);
  if (objection === undefined) return null;
  const { ID: id, Cause: cause, Remedy: remedy } = objection;
  return { id, hop: 'agreement', datacenter, cause, remedy };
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
