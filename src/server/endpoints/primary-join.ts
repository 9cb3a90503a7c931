/** `Operator.PrimaryJoin…` on a server. */

import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { remedyText } from '../../base/shell/remedy.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { readNeighbour } from '../../federation/lineage/records.ts';
import { withoutFullStop } from '../../federation/problems/words.ts';
import { identityConflict } from '../../federation/replication/conflict.ts';
import { followedOf } from '../../federation/replication/identity.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import {
  OPERATOR_PRIMARY_JOIN,
  OPERATOR_PRIMARY_JOIN_STATUS,
} from '../../rpc/methods/primary-join.ts';
import { hasJoined, recordJoined } from '../../state/fsm/primary-join.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import type { Needs, ReplicationAccess } from './deps.ts';

type PrimaryJoinDeps = Needs<'acls' | 'datacenter' | 'replication' | 'store' | 'log' | 'raftApply'>;

export function primaryJoinEndpoints(deps: PrimaryJoinDeps): readonly ServedMethod[] {
  const replicated = (): ReplicationAccess => {
    const replication = deps.replication();
    if (replication !== undefined) return replication;
    throw new RpcError(`${deps.datacenter} is the primary datacenter and joins no other`);
  };
  return [
    serve(OPERATOR_PRIMARY_JOIN_STATUS, async () => {
      const { primary, losses } = replicated();
      const seen = losses();
      const found = ('found' in seen && seen.found) || [];
      const Losses = found.map(({ kind, name }) => ({ Kind: kind, Name: name }));
      const view = deps.store.view();
      const followed = followedOf(view, primary);
      const conflict = identityConflict(view, { ...deps, primaryDatacenter: primary });
      const Joined = conflict === null && hasJoined(view, primary);
      return {
        Primary: primary,
        Joined,
        Losses,
        NotCompared: 'unknown' in seen && !Joined ? seen.unknown : '',
        ClusterID: followed?.clusterId ?? '',
        Generation: followed?.generation ?? 0,
        CopiedIndex: followed?.index ?? 0,
        // Both fields end without a full stop, which the command of every release adds.
        Cause: withoutFullStop(conflict?.cause ?? ''),
        Remedy: withoutFullStop(remedyText(conflict?.remedy ?? [])),
      };
    }),

    serve(OPERATOR_PRIMARY_JOIN, async ({ Primary, Token }) => {
      const { primary, checked } = replicated();
      if (Primary !== primary) {
        throw new RpcError(`the primary datacenter is ${primary}, not ${JSON.stringify(Primary)}`);
      }
      const view = deps.store.view();
      const isBehind = followedOf(view, primary)?.refused || readNeighbour(view, primary).seen?.gap;
      const hasMoved = !hasJoined(view, primary) && charterIn(view).Moves.length > 0;
      if (isBehind || hasMoved) await requireAclRight(deps, primary, Token);
      if (isBehind) {
        // The next stamp of the primary then counts as its first, so the shared keys follow too.
        await writeRecord(deps.raftApply, ROWS.neighbours.at(primary), null);
        await checked.agree();
      }
      await recordJoined(deps.raftApply, primary);
      deps.log.warn('an operator has agreed to replace what this datacenter has of its own', {
        primary,
      });
      return {};
    }),
  ];
}

/**
 * Following a primary that lacks writes makes revoked tokens valid again. That needs the same rights here
 * as with `federation accept-revert` and `promote`. Only a datacenter's first join does with less.
 */
async function requireAclRight({ acls }: PrimaryJoinDeps, primary: string, token: string) {
  if (!acls || (await acls.resolve(token)).allows('acl:write')) return;
  throw new RpcError(
    `${PERMISSION_DENIED}: following ${primary} can make revoked tokens valid again, so it needs acl:write besides operator:write`,
  );
}
