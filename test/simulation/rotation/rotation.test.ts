/**
 * Goal: a rotation shuts no member out and leaves no old secret in effect, whichever hosts crash,
 * are cut off or stay away at whichever phase. Without faults, no call fails.
 */

import { describe, expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { DEFAULT_DISK } from '../../../src/world/simulated/disk.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import { accepts, mustAccept, RotationScene } from './scene.ts';

useRepeatableSignatures();

const LIMIT = { timeout: 600_000 };
const WITHOUT_MESH = 'parts=gossip-key,tokens,agent-ca';
const ABOUT_SECRETS = /ACL not found|denied|token|x509|tls:|decrypt|secrets/i;
const PHASES = ['introducing', 'switching', 'retiring'];

describe.each(seeds([1]))('seed %i', (seed) => {
  test('no call fails, and any two hosts could meet at every moment', LIMIT, async () => {
    const scene = await RotationScene.of(seed, ['east-1', 'west-1', 'west-app']);
    const [east, west, app] = scene.hosts as [InvitedHost, InvitedHost, InvitedHost];
    await scene.simulation.run(10 * SECOND_MS);
    const before = await scene.allHeld();
    const logged = scene.hosts.map(({ log }) => log.lines.length);
    // A slow disk widens the time in which one host has a secret that the others lack.
    scene.pick(scene.hosts).host.disk.settings = { ...DEFAULT_DISK, syncMs: [20, 60] };
    await scene.begin(app, WITHOUT_MESH);
    while ((await scene.progress(east))?.Phase !== 'done') {
      for (const [at, dc] of [
        [east, 'west'],
        [app, 'east'],
      ] as const)
        await scene.json(at, 'PUT', `/v1/kv/round?dc=${dc}`, 'x');
      // A host that is read later may be further on, but never so far that one read before is lost.
      const [first, second] = [await scene.allHeld(), await scene.allHeld()];
      for (const one of first) {
        for (const other of second) {
          const later = second.find(({ name }) => name === one.name) ?? one;
          expect([...one.ring, ...later.ring]).toContain(other.ring[0]);
          if (mustAccept(one, other))
            expect(accepts(one, other) || accepts(later, other)).toBe(true);
        }
      }
    }
    expect(await scene.progress(west)).toMatchObject({ Absent: [], NotReplaced: [] });
    for (const secret of before.flatMap(({ tokens }) => tokens)) {
      for (const at of [east, west]) expect(await scene.knows(at, secret)).toBe(false);
    }
    await scene.untilReplaced(before);
    await scene.simulation.run(70 * SECOND_MS);
    const complaints = scene.hosts.flatMap(({ log }, at) =>
      log.lines.slice(logged[at]).filter(({ level }) => level === 'warn' || level === 'error'),
    );
    expect(complaints.filter((line) => ABOUT_SECRETS.test(JSON.stringify(line)))).toEqual([]);
  });

  test('crashes, partitions and absent hosts shut no member out', LIMIT, async () => {
    const scene = await RotationScene.of(seed, [
      'east-1',
      'east-2',
      'east-3',
      'west-1',
      'west-app',
    ]);
    const { simulation, hosts } = scene;
    const { network, random } = simulation;
    const down = new Set<InvitedHost>();
    const crash = (host: InvitedHost): void => {
      if (!down.has(host)) host.crash();
      down.add(host);
    };
    const startAll = async (keep?: InvitedHost): Promise<void> => {
      const starting = [...down].filter((host) => host !== keep);
      for (const host of starting) {
        down.delete(host);
        // A node that is cut off is not ready, but runs.
        host.begin().catch(() => {});
      }
      await simulation.run(2 * SECOND_MS);
    };
    const before = await scene.allHeld();
    const away = scene.pick([undefined, ...hosts]);
    const east = hosts.filter((host) => host.name.startsWith('east') && host !== away);
    const at = east[0] as InvitedHost;
    if (away !== undefined) crash(away);
    await simulation.run(scene.pick([0, 40 * SECOND_MS]));
    await scene.eventually(() => scene.begin(at, WITHOUT_MESH));

    const written: string[] = [];
    for (const phase of PHASES.slice(scene.pick([0, 0, 1, 2]))) {
      const isReached = async () => {
        const now = (await scene.progress(at))?.Phase;
        return now !== undefined && !PHASES.slice(0, PHASES.indexOf(phase)).includes(now);
      };
      const endMs = simulation.nowMs + 300 * SECOND_MS;
      while (simulation.nowMs < endMs && !(await isReached())) await simulation.run(30);
      if ((await at.ask(scene.token, 'PUT', `/v1/kv/${phase}`, 'x')).status === 200)
        written.push(phase);
      await simulation.run(random.between(0, scene.pick([5, 100, 400])));
      const victim = scene.pick(hosts);
      const kind = scene.pick(['crash', 'crash', 'isolation', 'partition', 'power failure']);
      if (kind === 'crash') crash(victim);
      else if (kind === 'isolation') network.isolate(victim.name);
      else if (kind === 'power failure') hosts.forEach(crash);
      else network.partition(['west-1', 'west-app'], ['east-1', 'east-2', 'east-3']);
      await simulation.run(random.between(0, scene.pick([1, 8, 50]) * SECOND_MS));
      network.heal();
      await startAll(away);
    }
    await scene.eventually(async () => expect((await scene.progress(at))?.Phase).toBe('done'));
    await startAll();
    await scene.untilWhole();
    await scene.untilReplaced(before);
    for (const key of written) await scene.json(at, 'GET', `/v1/kv/${key}`);
  });
});
