/**
 * Assembles backups on a server: registers their RPC methods, warnings and metrics, and returns
 * their actors for the supervisor tree.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import {
  backupGauges,
  backupWarnings,
  noCopyWarnings,
  retentionWarnings,
} from '../../src/federation/backups/health.ts';
import type { StatusSources } from '../../src/federation/status/server-report.ts';
import { allUnderstand, runsOnlyMobius } from '../../src/federation/support.ts';
import { registeredSidecars } from '../../src/mesh/own/registrations.ts';
import { sidecarRecord } from '../../src/server/backups/own-sidecars.ts';
import { backupEndpoints } from '../../src/server/endpoints/backups.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { readable } from '../../src/server/endpoints/read.ts';
import { restoreEndpoint } from '../../src/server/endpoints/restore.ts';
import type { TlsHandshake } from '../../src/world/world.ts';
import { backupDuty } from '../leader/backups.ts';
import { backupMirrorSpec } from '../server/backup-mirror.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { PortDeps } from './endpoint-deps.ts';
import type { Foundation } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

export function backupDeps(
  { plan, world, views, lines }: Foundation,
  { store, raftApply }: ConsensusParts,
  { pool, router }: ServerRpcParts,
) {
  const { datacenter, dataDir } = plan;
  const { enabled, intervalMs, ageMaxMs, directory, recipients, s3 } = plan.backup;
  const { keeperMebibytesMax, keeperDelayMs } = plan.backup;
  const asKeeper = { keeperMebibytesMax, keeperDelayMs };
  const settings = { enabled, intervalMs, ageMaxMs, directory, recipients, s3, ...asKeeper };
  return {
    ...{ settings, world, datacenter, dataDir, store, raftApply, pool, lines },
    node: plan.node.name,
    rpc: router.forwarder,
    router: () => router.view(),
    mayRecord: () => allUnderstand(views.lan, datacenter, 'ft_si'),
  };
}

/** Returns the actors of every server, and the leader's duty if `backup.enabled` is set. */
export function backupParts(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
  port: PortDeps & { readonly status: StatusSources },
): { readonly children: readonly ChildSpec[]; readonly duties: readonly ChildSpec[] } {
  const { world, views, tls, log, warnings, metrics } = base;
  const [{ store, consensus }, { router, server }] = [raft, rpc];
  const deps = backupDeps(base, raft, rpc);
  const { settings, datacenter, dataDir } = deps;
  const { inviting, status } = port;
  const served = {
    ...{ ...deps, inviting, status, rights: base.rights?.ofGroup },
    isServerOf: (facts: TlsHandshake, name: string) => tls.isServerOf(facts, name),
    barrier: () => consensus.barrier(),
    hasConfigFile: () => status.server().ConfigFiles.length > 0,
    untilReadable: () => readable(port, { AllowStale: true, RequireConsistent: false }),
  };
  const methods = [...backupEndpoints(served), restoreEndpoint(served)];
  for (const method of guardedAll(port, methods)) server.registry.add(method);
  const isKeeper = settings.keeperMebibytesMax > 0 && dataDir !== undefined;
  const children = isKeeper ? [backupMirrorSpec(deps, log.child('backups'), warnings)] : [];
  if (!settings.enabled) return { children, duties: [] };
  const watch = { datacenter, settings, sinceMs: world.clock.now() };
  warnings.derive('backups', () => backupWarnings(watch, store.view(), world.clock.now()));
  warnings.derive('backup-retention', () => retentionWarnings(watch, store.view()));
  const company = () => ({ router: router.view(), primary: status.primaryDatacenter });
  warnings.derive('backup-copies', () => noCopyWarnings(watch, store.view(), company()), 'leader');
  metrics.gauges(() => backupGauges(watch, store.view(), world.clock.now()));
  const lanMembers = () => port.lanMembers?.() ?? [];
  // The configuration of a restored host opens the declared ones again, under any node name.
  const sidecars = () =>
    sidecarRecord(
      deps.node,
      registeredSidecars(views.local).filter(({ Origin }) => Origin === ''),
    );
  const maySkip = () => runsOnlyMobius(views.lan, datacenter);
  const duty = {
    ...{ ...deps, consensus, lanMembers, sidecars, inviting, maySkip },
    log: log.child('backups'),
  };
  return { children, duties: [backupDuty(duty)] };
}
