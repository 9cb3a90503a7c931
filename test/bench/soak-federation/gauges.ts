/** What must level off in `soak-federation`. Each figure is a sum over the nodes of one kind. */

import { readdirSync } from 'node:fs';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import type { Host } from '../../interop/started-nodes.ts';
import { listFamily, residentMib } from '../gossip/usage.ts';
import { readLiveHeapMib } from '../waits/live-heap.ts';
import { readOtherFiles } from './disks.ts';
import type { SoakedNode } from './nodes.ts';

export type Gauges = ReadonlyMap<string, number>;

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

/**
 * The rows that these logins may still have. That of a session stays for up to two hours, and the
 * ledger's entry for a used invitation until the midnight (UTC) after its end.
 */
function countRowsOf(loginsMs: readonly number[], nowMs: number): number {
  // A server prunes once an hour.
  const prunedMs = nowMs - HOUR_MS;
  const since = (ms: number): number => loginsMs.filter((atMs) => atMs >= ms).length;
  return since(prunedMs - HOUR_MS) + since(prunedMs - (prunedMs % DAY_MS));
}

/** The ledger of withdrawals is among the rows of system metadata. */
async function readStored(hub: Host, loginsMs: readonly number[]) {
  type Inspected = { Stats: { Name: string; Count: number; Sum: number }[]; TotalSize: number };
  await hub.output('snapshot save soak.snap');
  const inspected: Inspected = JSON.parse(await hub.output('snapshot inspect -json soak.snap'));
  const rows = inspected.Stats.find(({ Name }) => Name === 'SystemMetadata');
  const keys = inspected.Stats.find(({ Name }) => Name === 'KVS');
  if (!rows || !keys) throw new Error('the snapshot of the hub lacks its metadata or its keys');
  return [
    [
      'hub: rows of the ledger and other metadata, less those of recent logins',
      rows.Count - countRowsOf(loginsMs, Date.now()),
    ],
    ['hub: all other records but keys, kB', (inspected.TotalSize - rows.Sum - keys.Sum) / 1_000],
  ] as const;
}

export async function readGauges(
  hub: Host,
  nodes: readonly SoakedNode[],
  folder: string,
  loginsMs: readonly number[],
) {
  const gauges = new Map<string, number>();
  for (const [kind, ofKind] of Map.groupBy(nodes, (node) => node.kind)) {
    const agents = ofKind.map(({ program }) => program.child.pid ?? 0);
    const children = agents.flatMap((pid) => listFamily(pid).slice(1));
    const pids = [...agents, ...children];
    const heaps: number[] = [];
    // One at a time, since each collection stops its process for a moment.
    for (const pid of agents) heaps.push(await readLiveHeapMib(folder, pid));
    gauges.set(`${kind}: live heap of agents, MiB`, sum(heaps));
    gauges.set(`${kind}: agents, MiB resident`, sum(agents.map(residentMib)));
    gauges.set(`${kind}: gateways and sidecars, MiB resident`, sum(children.map(residentMib)));
    gauges.set(
      `${kind}: descriptors`,
      sum(pids.map((pid) => readdirSync(`/proc/${pid}/fd`).length)),
    );
    const files = ofKind.map(readOtherFiles);
    gauges.set(`${kind}: snapshots and backups`, sum(files.map(({ copies }) => copies)));
    gauges.set(`${kind}: other files but logs, KiB`, sum(files.map(({ otherKib }) => otherKib)));
  }
  return new Map([...gauges, ...(await readStored(hub, loginsMs))]);
}
