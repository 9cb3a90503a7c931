/** What must level off in `soak-federation`. Each figure is a sum over the nodes of one kind. */

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../interop/started-nodes.ts';
import { listFamily, residentMib } from '../gossip/usage.ts';
import { readLiveHeapMib } from '../waits/live-heap.ts';
import type { SoakedNode } from './nodes.ts';

export type Gauges = ReadonlyMap<string, number>;

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

function readDiskMib({ host }: SoakedNode): number {
  const directory = join(host.folder, 'mobius-data');
  const bytes = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map(
    // A file may be replaced meanwhile.
    (name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0,
  );
  return sum(bytes) / 2 ** 20;
}

/** The ledger of withdrawals is among the rows of system metadata. */
async function readStored(hub: Host): Promise<readonly (readonly [string, number])[]> {
  type Inspected = { Stats: { Name: string; Count: number }[]; TotalSize: number };
  await hub.output('snapshot save soak.snap');
  const inspected: Inspected = JSON.parse(await hub.output('snapshot inspect -json soak.snap'));
  const rows = inspected.Stats.find(({ Name }) => Name === 'SystemMetadata');
  if (rows === undefined) throw new Error('the snapshot of the hub has no system metadata');
  return [
    ['hub: rows of the ledger and other metadata', rows.Count],
    ['hub: all stored records, kB', inspected.TotalSize / 1_000],
  ];
}

export async function readGauges(hub: Host, nodes: readonly SoakedNode[], folder: string) {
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
    gauges.set(`${kind}: disk, MiB`, sum(ofKind.map(readDiskMib)));
  }
  return new Map([...gauges, ...(await readStored(hub))]);
}
