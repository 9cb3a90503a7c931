/**
 * Answers `Restore.Ask`, which a host calls in the other datacenters before it restores a lost one.
 * The answer says whether that datacenter is alive after all, and has the present members and
 * secrets.
 */

import { SECOND_MS } from '../../base/time.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { expulsionsIn } from '../../federation/members/records.ts';
import { followedIn, knownPrimary } from '../../federation/replication/identity.ts';
import { NO_SHARED_SECRETS, sharedSecretsIn } from '../../federation/secrets/shared-secrets.ts';
import type { StatusSources } from '../../federation/status/server-report.ts';
import { readLedger } from '../../federation/withdrawals/ledger.ts';
import { PresentFederation } from '../../model/federation/restore.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { RESTORE_ASK } from '../../rpc/methods/restore.ts';
import { STATUS_PING } from '../../rpc/methods/status.ts';
import { policies } from '../../state/store/read/acl.ts';
import { federationStates } from '../../state/store/read/small-tables.ts';
import { TlsError } from '../../world/errors.ts';
import { pause } from '../../world/pause.ts';
import { allTokens } from '../joining/access-writes.ts';
import { isManagedPolicy, isManagedToken } from '../restoring/access.ts';
import type { BackupEndpointDeps } from './backups.ts';
import type { InvitingSetup } from './deps.ts';

const PING_MS = 3 * SECOND_MS;

export interface RestoreDeps
  extends Pick<BackupEndpointDeps, 'datacenter' | 'store' | 'pool' | 'router' | 'isServerOf'> {
  readonly status: Pick<StatusSources, 'servers' | 'primaryDatacenter' | 'clock'>;
  readonly inviting: InvitingSetup | undefined;
  /** Resolves when the store has all that this server knew before its start. */
  readonly untilReadable: () => Promise<void>;
}

export function restoreEndpoint(deps: RestoreDeps): ServedMethod {
  return serve(RESTORE_ASK, async (question, { tls }) => {
    const { datacenter: Datacenter } = deps;
    const isOf = (name: string): boolean => tls !== undefined && deps.isServerOf(tls, name);
    if (question.Lost === Datacenter || !(isOf(question.Lost) || isOf(Datacenter))) {
      throw new RpcError('only a server of the lost datacenter may ask this');
    }
    const { leading, leader } = deps.router();
    // The leader has the newest state, but a datacenter without one still knows more than a backup.
    if (!leading && leader !== null && !isOf(Datacenter)) {
      return deps.pool.call(leader, RESTORE_ASK, question);
    }
    const Alive = await answeringServer(deps, question.Lost);
    if (Alive !== '') return PresentFederation.of({ Datacenter, Alive });
    await deps.untilReadable();
    return presentFederation(deps, question.Lost);
  });
}

/** Gossip takes a minute to notice a loss, so the servers are asked. */
function answeringServer({ router, pool, status }: RestoreDeps, lost: string): Promise<string> {
  const servers = router().datacenters.find(({ name }) => name === lost)?.servers ?? [];
  const pings = servers.map(async (server) => {
    await pool.call(server, STATUS_PING, {}).catch((error: unknown) => {
      if (!isSignOfLife(error)) throw error;
    });
    return server.node;
  });
  const silence = pause(status.clock, PING_MS).then(() => '');
  return Promise.race([Promise.any(pings).catch(() => ''), silence]);
}

/** A server whose certificate has expired fails every call from here, but still takes writes at home. */
function isSignOfLife(error: unknown): boolean {
  if (error instanceof TlsError) return error.failure === 'expired';
  return error instanceof Error && isSignOfLife(error.cause);
}

function presentFederation(deps: RestoreDeps, lost: string): PresentFederation {
  const { datacenter, status, inviting } = deps;
  const { primaryDatacenter } = status;
  const view = deps.store.view();
  const followed = followedIn(view);
  const listed = status.servers('wan').filter((server) => server.datacenter === lost);
  return {
    Datacenter: datacenter,
    Alive: '',
    ServerIDs: listed.map(({ id }) => id),
    Primary: primaryDatacenter,
    IsPrimary: datacenter === primaryDatacenter,
    ClusterID: knownPrimary(view, { datacenter, primaryDatacenter })?.clusterId ?? '',
    Index: followed?.index ?? 0,
    AtMs: followed?.atMs ?? 0,
    GossipKey: inviting?.gossipKey() ?? '',
    Facts: JSON.stringify(inviting ? sharedSecretsIn(view) : NO_SHARED_SECRETS),
    Charter: charterIn(view),
    Expulsions: expulsionsIn(view),
    // Servers that were set up by hand may share a CA with datacenters that must not read tokens.
    Policies: inviting ? policies(view).result.filter(isManagedPolicy) : [],
    Tokens: inviting ? allTokens(view).filter(isManagedToken) : [],
    States: federationStates(view).result,
    Withdrawals: readLedger(view).result,
  };
}
