/**
 * Goal: a link that recovers and a token that changes reach each replicator and the anti-entropy
 * syncer as messages, which the inspector shows; and the messages end their pauses.
 */

import { expect, test } from 'vitest';
import { inspectAgent } from '../../support/agents/inspected.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import { MoveScene } from '../moves/scene.ts';

useRepeatableSignatures();

const DUTIES = [
  'acl-policy-replicator',
  'acl-role-replicator',
  'acl-token-replicator',
  'config-replicator',
  'connect-ca',
  'federation-anti-entropy',
  'federation-replicator',
  'primary-join',
];

test.each(seeds([1]))('seed %i', { timeout: 600_000 }, async (seed) => {
  const scene = new MoveScene(seed, 'default');
  const { simulation, sites } = scene;
  await sites.east.start();
  await sites.west.start();
  await scene.untilWhole(['east', 'west'], 'east');
  const { bus, root } = sites.west.agent;
  const delivered: string[] = [];
  bus.observe(({ from, to, message }) => delivered.push(`${from} ${message.type} ${to}`));
  const receivers = (sent: string) =>
    delivered.flatMap((line) => (line.startsWith(sent) ? line.slice(sent.length + 1) : [])).sort();
  const pausing = () =>
    DUTIES.filter((name) => root.actor.system.get(name).getSnapshot().value === 'backingOff');

  simulation.network.partition(sites.east.names, sites.west.names);
  await simulation.run(100_000);
  expect(pausing()).toEqual(
    expect.arrayContaining(DUTIES.filter((name) => /-replicator/.test(name))),
  );
  expect(receivers('links primary.recovered')).toEqual([]);

  const shown = inspectAgent(sites.west.agent);
  simulation.network.heal();
  while (receivers('links primary.recovered').length === 0) await simulation.run(100);
  expect([...new Set(receivers('links primary.recovered'))]).toEqual(DUTIES);
  expect(shown()).toContain('primary.recovered');
  await simulation.run(2_000);
  expect(pausing()).toEqual([]);

  await scene.ask('west', 'PUT', '/v1/agent/token/replication', { Token: 'another' });
  expect(receivers('agent tokens.changed')).toEqual([...DUTIES, 'local-services'].sort());
  expect(bus.deadLetters.count).toBe(0);
});
