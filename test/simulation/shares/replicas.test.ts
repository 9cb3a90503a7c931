/**
 * Goal: under cuts, crashes, restores and changes of leader, each replica of shared keys is at all
 * times a state that its source once had, and in the end it equals the source.
 */

import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import type { StoreReader } from '../../../src/state/store/view.ts';
import type { Simulation } from '../../../src/world/simulated/simulation.ts';
import { type Answered, answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { restoreSnapshot, type WanDatacenter } from '../../support/federation/wan-datacenter.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import {
  datacenters,
  keysAt,
  SHARES,
  setOp,
  untilAccepted,
  untilState,
  useWitness,
} from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();
const setWitness = useWitness();

const PREFIX = 'prices/';
const ROUNDS = 14;
const FOLDERS = 4;
/** Three such values fill a page, so that many transfers take several. */
const LARGE = 'x'.repeat(100_000);

function stateOf(reader: StoreReader): string {
  const entries = [...reader.range(kvsTable, PREFIX)];
  const hash = createHash('md5');
  for (const { Key, Flags, Value } of entries) {
    hash.update(`${Key} ${Flags} ${Value?.length} `).update(Value?.subarray(0, 20) ?? '');
  }
  return `${entries.length} keys, ${hash.digest('hex')}`;
}

type Random = Simulation['random'];

/** Several keys in one transaction, so that half of it is a state that the source never had. */
function someWrites(random: Random, serial: number): readonly object[] {
  const below = (count: number): number => Math.floor(random.float() * count);
  const folder = () => `${PREFIX}${below(FOLDERS)}/`;
  const key = () => `${folder()}${below(12)}`;
  const some = (make: () => object) => Array.from({ length: 1 + below(4) }, make);
  return [
    ...(below(6) === 0 ? [{ KV: { Verb: 'delete-tree', Key: folder() } }] : []),
    ...(below(2) === 0 ? some(() => ({ KV: { Verb: 'delete', Key: key() } })) : []),
    ...some(() => setOp(key(), String(below(3) === 0 ? serial : 0), below(2))),
    ...(below(2) === 0 ? [0, 1].map(() => setOp(key(), `${serial}${LARGE}`)) : []),
    setOp('pricey', String(serial)),
  ];
}

test.each(seeds([1, 2]))(
  'seed %i: replicas follow their source',
  { timeout: 600_000 },
  async (seed) => {
    const had = new Set<string>();
    const wrong: string[] = [];
    const story: string[] = [];
    const filled = new Set<string>();
    setWitness((datacenter, reader) => {
      const state = stateOf(reader);
      if (datacenter === 'east') had.add(state);
      else if (!had.has(state))
        wrong.push(`${datacenter} shows ${state} after: ${story.join('; ')}`);
      else if (reader.first(kvsTable, 'pricey'))
        wrong.push(`${datacenter} has a key beside the share`);
      else if (!state.startsWith('0 ')) filled.add(datacenter);
    });
    const servers = seed % 2 === 0 ? { east: 3, 'shop-a': 1 } : { east: 1, 'shop-a': 3 };
    const scene = await datacenters(seed, servers);
    const { simulation, east, 'shop-a': shop } = scene;
    const { network } = simulation;
    const random = simulation.random.fork('faults');
    const either = (): WanDatacenter => (random.float() < 0.5 ? east : shop);
    // On a slow line, the source changes between the pages of a transfer.
    network.link(east.names, shop.names, { latencyMs: [20, 60], bytesPerMs: 2000 });
    const snapshots = new Map([[shop, await shop.saveSnapshot()]]);
    await untilAccepted(east, 'PUT', '/v1/txn', [setOp(`${PREFIX}always`, 'there')]);
    await untilAccepted(east, 'PUT', `${SHARES}?prefix=${PREFIX}&to=shop-*`);
    snapshots.set(east, await east.saveSnapshot());
    await untilState(east, PREFIX, 'shop-a', 'current');

    let serial = 0;
    let mayWriteLocally = true;
    const send = (site: WanDatacenter, target: string, body: unknown): void => {
      if (site.isRunning) void answerOf(site.agent, 'PUT', target, { token: ROOT, body });
    };
    const work = async (ms: number): Promise<void> => {
      for (const endMs = simulation.nowMs + ms; simulation.nowMs < endMs;) {
        send(east, '/v1/txn', someWrites(random, ++serial));
        if (mayWriteLocally) send(shop, `/v1/kv/${PREFIX}local`, 'refused');
        await simulation.run(random.float() < 0.7 ? random.float() * 200 : 2 * SECOND_MS);
      }
    };
    const faults: Readonly<Record<string, (site: WanDatacenter) => Promise<unknown>>> = {
      cut: async () => {
        network.partition(east.names, shop.names);
        await work(4 * SECOND_MS);
        network.heal();
      },
      reset: async () => network.reset(east.names, shop.names),
      'crash of the leader': async (site) => {
        site.crash(site.leader);
        await work(2 * SECOND_MS);
        await site.start();
      },
      'crash of all': async (site) => {
        site.crash();
        await work(SECOND_MS);
        await site.start();
      },
      'isolated leader': async (site) => {
        network.isolate(site.names[site.leader] ?? '');
        await work(4 * SECOND_MS);
        network.heal();
      },
      snapshot: async (site) => {
        const saved = await site.saveSnapshot().catch(() => undefined);
        if (saved !== undefined) snapshots.set(site, saved);
      },
      restore: async (site) => {
        // The replica may go back to before the share, when the prefix was its own.
        if (site === shop) mayWriteLocally = false;
        if (site === shop) await simulation.run(10 * SECOND_MS);
        send(east, '/v1/txn', someWrites(random, ++serial));
        await simulation.run(random.float() * 300);
        const archive = snapshots.get(site) ?? Buffer.alloc(0);
        await restoreSnapshot(simulation, site.agent, archive).catch(() => {});
      },
    };
    for (let round = 0; round < ROUNDS; round++) {
      const kinds = Object.entries(faults);
      const [name = '', fault] = kinds[Math.floor(random.float() * kinds.length)] ?? [];
      const site = either();
      story.push(`${name} (${site === east ? 'source' : 'replica'})`);
      await fault?.(site);
      await work(random.float() * 5 * SECOND_MS);
      expect(wrong.slice(0, 1)).toEqual([]);
    }

    await untilAccepted(east, 'PUT', `/v1/kv/${PREFIX}last`, 'word');
    await shop.until(`the keys of its source after: ${story.join('; ')}`, async () => {
      const [theirs, own] = [await keysAt(east, PREFIX), await keysAt(shop, PREFIX)];
      return theirs !== undefined && JSON.stringify(theirs) === JSON.stringify(own);
    });
    await untilState(east, PREFIX, 'shop-a', 'current');
    expect(wrong.slice(0, 1)).toEqual([]);
    expect([...filled]).toEqual(['shop-a']);
    // A transfer that does not add up is thrown away, which would hide a fault of the source.
    const errors = shop.log.lines.map(({ fields }) => String(fields['error']));
    expect(errors.filter((error) => error.includes('do not add up'))).toEqual([]);
    for (const site of [east, shop]) site.kill();
  },
);

test('a new leader refuses writes before it has applied its log', {
  timeout: 600_000,
}, async () => {
  setWitness(undefined);
  const { simulation, east, 'shop-a': shop } = await datacenters(1, { east: 3, 'shop-a': 1 });
  await untilAccepted(shop, 'PUT', `/v1/kv/${PREFIX}milk`, '1');
  // A restarted server begins with its snapshot, which lacks the claim.
  await east.saveSnapshot();
  await untilAccepted(shop, 'PUT', `${SHARES}?prefix=${PREFIX}&to=east`);
  await untilState(shop, PREFIX, 'east', 'current');
  east.crash();
  // On a slow line, much time passes between the election and the first commit.
  simulation.network.link(east.names, east.names, { latencyMs: [40, 50] });
  // With ACLs, the look-up of the token would already wait for the log.
  east.settings = { acl: { enabled: false } };
  await east.start();
  const answers: Answered[] = [];
  const writes: Promise<unknown>[] = [];
  const write = (target: string, body: unknown): void => {
    // A forwarded write would reach the leader too late, so each server gets its own.
    for (const agent of east.agents) {
      const asked = answerOf(agent, 'PUT', target, { token: ROOT, body });
      writes.push(asked.then((answer) => answers.push(answer)));
    }
  };
  for (let round = 0; round < 100; round++) {
    write(`/v1/kv/${PREFIX}local`, 'x');
    write('/v1/txn', [setOp(`${PREFIX}txn`, 'x')]);
    await simulation.run(40);
  }
  await simulation.settle(Promise.all(writes));
  expect(answers.filter(({ status }) => status === 200)).toEqual([]);
  expect(answers.some(({ text }) => text.includes('read-only replica'))).toBe(true);
  for (const site of [east, shop]) site.kill();
});
