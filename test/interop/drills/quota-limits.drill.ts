/**
 * Goal: the quota follows the memory limit of a container, and holds in a group with a server of an
 * earlier release. The container is a mount namespace with the files in which the kernel states a
 * limit. Nothing enforces that limit, so the drill compares the highest use of memory with it.
 */

import { readFileSync, rmSync } from 'node:fs';
import { totalmem } from 'node:os';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { earlierMobiusPeer, LAST_RELEASE } from '../earlier-builds.ts';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { call, FILLINGS, LARGE, SmallServers, withHeap } from '../filled-servers.ts';
import { folder, removeFolder } from '../lone-server.ts';
import { pathOr } from '../peers/find.ts';
import { BUNDLE, figure, NETWORK, skipLoudly, until } from '../program.ts';
import { inContainer } from './container.ts';

const MIB = 2 ** 20;
const LIMIT_MS = 120_000;
const FILLED = { instances: LARGE, keys: FILLINGS.keys };
const QUICK = { performance: { raft_multiplier: 1 } };
const earlier = pathOr('the quota beside an earlier release', earlierMobiusPeer(LAST_RELEASE));
if (!HAS_NAMESPACES) skipLoudly('the quota in a container', 'it needs root and unshare');

function serversOf(...given: ConstructorParameters<typeof SmallServers>): SmallServers {
  const servers = new SmallServers(...given);
  onTestFinished(async () => {
    await servers.kill();
    for (const host of given[0]) rmSync(`${folder}/data-${host}`, { recursive: true, force: true });
  });
  return servers;
}

afterAll(removeFolder);

describe.skipIf(!HAS_NAMESPACES)('in a container', () => {
  const cases = (['instances', 'keys'] as const).flatMap((kind) => [
    ['Node', kind, [process.execPath]] as const,
    // Node chooses such a heap if only a parent of its control group has the limit.
    ['Node with a heap of 4 GiB', kind, [process.execPath, '--max-old-space-size=4096']] as const,
  ]);

  it.each(cases)('of 512 MiB, %s refuses %s before the memory ends', async (title, kind, node) => {
    const server = serversOf([1], () => inContainer(512, ...node, BUNDLE));
    await server.start(0, QUICK);
    const { refusal, answers } = await server.fill(FILLED[kind]);
    expect((await call(1, 'GET /v1/snapshot')).status).toBe(200);
    await server.removeAQuarter(FILLED[kind], answers);
    await server.fill(FILLED[kind]);
    const status = readFileSync(`/proc/${server.programs[0]?.child.pid}/status`, 'utf8');
    const mibOf = (name: string) =>
      Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1]) / 1024;
    // The kernel drops the pages of the program's own file before it ends a process.
    const peakMib = Math.round(mibOf('VmHWM') - mibOf('RssFile'));
    figure(`${title}: ${answers.size} ${kind}, at most ${peakMib} MiB; ${refusal.slice(0, 150)}`);
    expect(peakMib).toBeLessThan(512);
  });

  it.skipIf(totalmem() <= 8192 * MIB)('of 8 GiB, the heap is half of that', async () => {
    const server = serversOf([1], () => inContainer(8192, process.execPath, BUNDLE));
    await server.start(0, QUICK);
    const { Gauges } = JSON.parse((await call(1, 'GET /v1/agent/metrics')).text);
    expect(Gauges).toContainEqual({
      Name: expect.stringMatching(/store\.quota\.limit_bytes$/),
      Labels: { part: 'heap' },
      Value: Math.floor(((4096 - 32) * MIB) / 3),
    });
  });
});

it.skipIf(earlier === null)('a server of an earlier release follows a full store', async () => {
  const builds = [BUNDLE, BUNDLE, earlier ?? ''];
  const servers = serversOf([1, 2, 3], (heapMib, host) => withHeap(heapMib, builds[host - 1]));
  const leads = async (host: number): Promise<void> => {
    await until(`the lead of n${host}`, LIMIT_MS, async () => {
      const { text } = await call(1, 'GET /v1/operator/raft/configuration');
      const { ID, Leader } = JSON.parse(text.startsWith('{') ? text : '{}').Servers?.find(
        ({ Address }: { Address: string }) => Address === `${NETWORK}.9.${host}:8300`,
      ) ?? { ID: '', Leader: false };
      if (ID !== '' && !Leader) await call(1, `POST /v1/operator/raft/transfer-leader?id=${ID}`);
      return Leader;
    });
    await until('three healthy servers', LIMIT_MS, async () =>
      (await call(host, 'GET /v1/operator/autopilot/health')).text.includes('"FailureTolerance":1'),
    );
  };
  await servers.start(128);
  await leads(1);
  const { refusal, answers } = await servers.fill(LARGE, Infinity, [1, 2]);
  figure(`${answers.size} instances, then: ${refusal}`);
  const passedOn = await call(3, 'PUT /v1/kv/more', 'data');
  expect(passedOn).toEqual({ status: 507, text: expect.stringContaining('has no room') });

  await leads(3);
  expect((await call(1, 'PUT /v1/kv/more', 'data')).status).toBe(507);
  await leads(2);
  expect((await call(1, 'PUT /v1/kv/further', 'data')).status).toBe(507);
  await servers.removeAQuarter(LARGE, answers);
  expect((await call(3, 'PUT /v1/kv/further', 'data')).status).toBe(200);
  servers.expectRunning();
});
