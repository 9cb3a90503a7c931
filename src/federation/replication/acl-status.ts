/** The status of ACL replication from the primary datacenter, as `acl/replication` returns it. */

import { ACLReplicationStatus } from '../../model/acl/rpc.ts';
import { type GoTime, goTimeFromUnixMs, ZERO_TIME } from '../../wire/msgpack/time.ts';
import { ACL_KINDS, type Copies, stopText } from './copies.ts';

/** It is current only on the leader of a secondary datacenter. */
export function aclReplicationStatus(
  { kinds, stops, aclError }: Copies,
  settings: Pick<ACLReplicationStatus, 'SourceDatacenter' | 'ReplicationType'>,
): ACLReplicationStatus {
  const hold = stops.get('identity') ?? stops.get('consent');
  const successes = ACL_KINDS.flatMap((kind) => kinds.get(kind)?.lastSuccessMs ?? []);
  return {
    ...ACLReplicationStatus.zero(),
    ...settings,
    Enabled: true,
    Running: hold === undefined,
    ReplicatedIndex: kinds.get('policies')?.index ?? 0,
    ReplicatedRoleIndex: kinds.get('roles')?.index ?? 0,
    ReplicatedTokenIndex: kinds.get('tokens')?.index ?? 0,
    LastSuccess: inWholeSeconds(successes.length === 0 ? null : Math.max(...successes)),
    LastError: inWholeSeconds(aclError.atMs),
    LastErrorMessage: hold === undefined ? aclError.text : stopText(hold),
  };
}

function inWholeSeconds(unixMs: number | null): GoTime {
  return unixMs === null ? ZERO_TIME : goTimeFromUnixMs(Math.round(unixMs / 1000) * 1000);
}
