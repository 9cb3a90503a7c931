/**
 * Goal: the places that get a new key are exactly those that the commands have reported. Method: random
 * sequences of shares, ends, consents and refusals, with overlapping prefixes and patterns, and with
 * prefixes that become empty. The model knows nothing but what the commands print.
 * `test/server/shares/reported.test.ts` plays many more sequences, without agents.
 */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { drawCommand, PREFIXES, Reported } from '../../support/federation/reported-shares.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const STEPS = 30;

async function places(seed: number) {
  const scene = await SiteScene.of(seed);
  const west = await scene.add(scene.host('west-1', 'dials out'), 'name=west');
  const hosts = new Map<string, InvitedHost>([['west', west]]);
  for (const name of ['shop-1', 'shop-2']) hosts.set(name, await scene.site(name));
  await scene.eventually(() => scene.json(scene.hub, 'GET', '/v1/catalog/nodes?dc=west'));
  const at = (place: string, verb: 'GET' | 'PUT' | 'DELETE', key: string) =>
    scene.hub.ask(
      scene.token,
      verb,
      `/v1/kv/${key}?dc=${place}${key.endsWith('/') ? '&recurse' : ''}`,
      verb === 'PUT' ? '1' : undefined,
    );
  const run = async (line: string) => (await scene.run(scene.hub, `kv ${line}`)).text;
  return { scene, names: [...hosts.keys()], at, run };
}

test.each(seeds([1, 2], [3, 4, 5, 6]))(
  'new keys go where the commands have said, seed %i',
  LONG,
  async (seed) => {
    const { scene, names, at, run } = await places(seed);
    const random = createSeededRandom(`${seed} of the commands`);
    const pick = <T>(all: readonly T[]): T => all[Math.floor(random.float() * all.length)] as T;
    const [reported, story] = [new Reported(), [] as string[]];
    const seen = new Set<string>();
    for (const prefix of PREFIXES) await at('hub', 'PUT', `${prefix}first`);
    for (let step = 0; step < STEPS; step += 1) {
      const { prefix, line } = drawCommand(pick);
      // A key of its own makes a place refuse the next share of that prefix. A replica refuses the key.
      await at(pick(names), 'PUT', `${pick(PREFIXES)}own-${step}`);
      // A replica keeps the keys of a prefix that has become empty, until the operator agrees.
      if (random.chance(0.3)) {
        const emptied = pick([prefix, prefix, ...PREFIXES]);
        story.push(`$ kv delete -recurse ${emptied}\n`);
        await at('hub', 'DELETE', emptied);
        await scene.simulation.run(2 * SECOND_MS);
      }
      const text = await run(line);
      story.push(`$ kv ${line}\n${text}`);
      reported.read(text, prefix);
      await scene.simulation.run(SECOND_MS);
      for (const place of /are deleted in (.*)\.$/m.exec(text)?.[1]?.split(', ') ?? []) {
        const { status } = await at(place, 'GET', prefix);
        expect(status, `${prefix} in ${place} after\n${story.join('')}`).toBe(404);
      }
      const keys = PREFIXES.map((one) => `${one}new-${step}`);
      for (const key of keys) await at('hub', 'PUT', key);
      await scene.simulation.run(2 * SECOND_MS);
      for (const place of names) {
        for (const key of keys) {
          const has = (await at(place, 'GET', key)).status === 200;
          expect(has, `${key} in ${place} after\n${story.join('')}`).toBe(
            reported.gets(place, key),
          );
          seen.add(`${has} ${reported.waiting.size > 0}`);
        }
      }
    }
    expect([...seen]).toEqual(expect.arrayContaining(['true true', 'false true']));
  },
);

test('a consent adds no recipient, and a share that waits stops no other', LONG, async () => {
  const { scene, at, run } = await places(3);
  const arrives = (key: string) =>
    scene.eventually(async () => expect((await at('shop-1', 'GET', key)).status).toBe(200));
  await at('hub', 'PUT', 'cfg/vat/a');
  await run('share cfg/vat/ shop-*');
  await at('shop-1', 'PUT', 'cfg/printer');
  expect(await run('share cfg/ shop-*')).toContain('does not go yet to shop-1.');
  await at('hub', 'PUT', 'cfg/vat/b');
  await arrives('cfg/vat/b');
  expect((await at('shop-1', 'PUT', 'cfg/vat/own')).text).toContain('read-only replica');
  expect(await run('share -yes cfg/ shop-1')).toContain('now goes to shop-1.');
  await run('unshare cfg/vat/');
  expect(await run('unshare cfg/ shop-*')).toContain('no longer shared with shop-1, shop-2.');
  expect(await run('shares')).toBe('hub shares no keys, and gets none.\n');
});
