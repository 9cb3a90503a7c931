/** Reads the history of simulated sites as a user does. */

import { expect } from 'vitest';
import { SNAPSHOT_RESTORE, SNAPSHOT_SAVE } from '../../../src/model/cluster/operator.ts';
import type { History, HistoryEntry } from '../../../src/model/history/entry.ts';
import { ROOT } from '../acl/acl-agent.ts';
import type { TwoDatacenters } from './datacenters.ts';

/** All pages of `GET /v1/history`, the oldest entry first. */
export async function historyAt(
  sites: TwoDatacenters,
  agent: string,
  parameters: string,
  token = ROOT,
): Promise<readonly HistoryEntry[]> {
  const entries: HistoryEntry[] = [];
  for (let before = ''; ;) {
    const line = `GET /v1/history?${parameters}${before}`;
    const { status, text } = await sites.ask(sites.agent(agent), line, token);
    sites.expectNone(status === 200 ? [] : [`${agent}: ${line}: ${status} ${text}`]);
    const page: History = JSON.parse(text);
    entries.push(...page.Entries);
    if (!page.Next) return entries.reverse();
    before = `&before=${page.Next}`;
  }
}

/** All files below a directory of an agent, as one text. */
export async function filesAt(
  sites: TwoDatacenters,
  agent: string,
  directory: string,
): Promise<string> {
  const { disk, world } = sites.agent(agent).host;
  const paths = disk.files.filter((path) => path.startsWith(directory));
  const contents = await sites.simulation.settle(Promise.all(paths.map(world.disk.readFile)));
  return Buffer.concat(contents).toString('latin1');
}

async function* inTurn(pieces: readonly Uint8Array[]): AsyncIterable<Uint8Array> {
  yield* pieces;
}

/** Saves a snapshot, and resolves with the function that restores it. */
export async function savedAt(
  sites: TwoDatacenters,
  server: string,
): Promise<() => Promise<unknown>> {
  const { snapshots } = sites.agent(server).running?.context ?? expect.fail(`${server} is down`);
  const request = { Datacenter: 'dc1', Token: ROOT, AllowStale: false, Revive: [] };
  const pieces: Uint8Array[] = [];
  const save = async () => {
    const { archive } = await snapshots.exchange({ ...request, Op: SNAPSHOT_SAVE }, inTurn([]));
    for await (const piece of archive) pieces.push(piece);
  };
  await sites.simulation.settle(save());
  const restore = () => snapshots.exchange({ ...request, Op: SNAPSHOT_RESTORE }, inTurn(pieces));
  return () => sites.simulation.settle(restore());
}
