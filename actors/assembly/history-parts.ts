/** The history of changes on a server, and the recording of the calls that it answers. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { Declared } from '../../src/rpc/effect.ts';
import type { Recording, RpcOrigin, ServedMethod } from '../../src/rpc/method.ts';
import { SITE_CALL } from '../../src/rpc/methods/sites.ts';
import type { RpcRegistry } from '../../src/rpc/server/registry.ts';
import type { ServerAcls } from '../../src/server/endpoints/deps.ts';
import { auditedCalls } from '../../src/server/history/audit.ts';
import { recordingCommands } from '../../src/server/history/commands.ts';
import { mayCopy } from '../../src/server/history/copy-access.ts';
import { EventNotes, storedSubjects } from '../../src/server/history/events.ts';
import { historyDisks, ServerHistory } from '../../src/server/history/history.ts';
import type { HistoryAccess } from '../../src/server/history/read.ts';
import { effectAtSite } from '../../src/server/history/site-effect.ts';
import type { Store } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import type { World } from '../../src/world/world.ts';
import { bufferedWriterSpec } from '../agent/buffered-writer.ts';
import type { HistoryFeed } from '../server/change-log.ts';
import { createHistoryCopierActor } from '../server/history-copier.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { Foundation } from './foundation.ts';
import { isServerAt } from './known-servers.ts';
import { failureReport } from './record-parts.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

const MEBIBYTE = 1024 * 1024;
/** Without a data directory, the history is in memory. */
const IN_MEMORY_BYTES_MAX = 16 * MEBIBYTE;

/** `undefined` if it is turned off. It must exist before the state machine applies anything. */
export function openServerHistory(plan: AgentPlan, world: World, log: Log, store: Store) {
  const { enabled, mebibytesMax, ageMaxMs } = plan.history;
  if (!enabled) return undefined;
  const memory = plan.dataDir === undefined ? createMemoryDisk() : undefined;
  return new ServerHistory({
    node: plan.node.name,
    directory: `${plan.dataDir ?? ''}/history`,
    disks: memory ? { writing: memory, reading: memory } : historyDisks(world),
    bytesMax: Math.min(mebibytesMax * MEBIBYTE, memory ? IN_MEMORY_BYTES_MAX : Infinity),
    ageMaxMs,
    clock: world.clock,
    log: log.child('history'),
    stored: () => store.view(),
  });
}

/** The actor that writes the history to the disk. */
export function historyWriterSpec(base: Foundation, history: ServerHistory): ChildSpec {
  const { world, plan } = base;
  const note = (Action: string) => {
    const Text = `The server ${plan.node.name} has ${Action}.`;
    history.note({
      Kind: 'server',
      Name: plan.node.name,
      Action: `${Action} ${world.clock.now()}`,
      Text,
    });
  };
  note('started');
  return bufferedWriterSpec('history', world.clock, {
    open: () => history.load(),
    write: () => history.write(),
    hasWork: () => history.hasWork(),
    watch: (wake) => history.capture.watch(wake),
    noteStop: () => note('stopped'),
    report: failureReport(base, 'history.failing', 'The history'),
  });
}

type Tokens = () => Pick<ServerAcls, 'tokenOf'> | null;

/** Records the operators' commands and the calls of other agents. */
export function callRecording(
  { history, audit }: Foundation,
  raft: ConsensusParts,
  acls: Tokens,
  registry: () => RpcRegistry,
) {
  const commands = history && {
    history,
    get acls() {
      return acls();
    },
    raftApply: raft.raftApply,
    leading: () => raft.consensus.view().role === 'leader',
  };
  const recording: Recording = (declared, given) => {
    const handle = commands ? recordingCommands(declared, given, commands) : given;
    return audit ? auditedCalls(declared, handle, audit, acls) : handle;
  };
  const atSite: Declared = { name: SITE_CALL.name, effect: effectAtSite(registry) };
  return {
    recording,
    wrap: ({ method, handle }: ServedMethod): ServedMethod => ({
      method,
      handle: recording(method.name === SITE_CALL.name ? atSite : method, handle),
    }),
  };
}

/** Tells whether a call comes from another server of this raft group. */
export function ownServerTest({ tls, plan }: Foundation, consensus: ConsensusParts['consensus']) {
  const isMemberAt = (address: string): boolean =>
    isServerAt({ lan: undefined, wan: undefined }, consensus.view().configuration.servers, address);
  return (origin: RpcOrigin): boolean =>
    mayCopy({ tls, datacenter: plan.datacenter, isMemberAt }, origin);
}

/** What the methods of the history need. */
export function historyAccess(
  base: Foundation,
  { consensus }: ConsensusParts,
  { pool, router }: ServerRpcParts,
): HistoryAccess | undefined {
  const { history } = base;
  const isOwnServer = ownServerTest(base, consensus);
  return history && { own: history, pool, router: () => router.view(), isOwnServer };
}

/** The actor that copies from the other servers what this one lacks of the history. */
export function historyCopySpecs(access: HistoryAccess | undefined): readonly ChildSpec[] {
  return access === undefined ? [] : [child('history-copier', createHistoryCopierActor(access))];
}

/** What the actor `change-log` passes on to the history. */
export function historyFeed(
  base: Foundation,
  { store, consensus }: ConsensusParts,
): HistoryFeed | undefined {
  const { history, plan, views } = base;
  if (history === undefined) return undefined;
  const sources = {
    datacenter: plan.datacenter,
    store,
    backups: plan.backup,
    term: () => consensus.view().term,
    isServer: (node: string) => views.lan?.members.get(node)?.tags['role'] === 'consul',
  };
  const notes = new EventNotes(history, sources);
  const isCurrent = (): boolean => {
    const { leader, commitIndex, appliedIndex, snapshotIndex } = consensus.view();
    return leader !== undefined && commitIndex > snapshotIndex && appliedIndex >= commitIndex;
  };
  return { subjects: storedSubjects(sources), isCurrent, add: (states) => notes.add(states) };
}
