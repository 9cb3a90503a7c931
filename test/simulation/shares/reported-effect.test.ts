/**
 * Goal: the places that get a new key are exactly those that the commands have reported. Method: random
 * sequences of shares, ends, consents and refusals, with overlapping prefixes and patterns. The model
 * knows nothing but what the commands print.
 */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const PREFIXES = ['cfg/', 'cfg/vat/', 'cfg/vat/eu/'];
const TARGETS = ['shop-1', 'shop-2', 'west', 'shop-*', '*'];
const STEPS = 25;

/** Pairs `PREFIX PLACE`: what the commands have said to be replicated, and to wait for a yes. */
class Reported {
  readonly going = new Set<string>();
  readonly waiting = new Set<string>();

  read(text: string): void {
    const said = /^(\S+) \(\d+ keys?[^)]*\) (now goes|already went|does not go yet) to (.*)\.$/gm;
    for (const [, prefix, verb, places = ''] of text.matchAll(said)) {
      for (const pair of places.split(', ').map((place) => `${prefix} ${place}`)) {
        if (verb !== 'does not go yet') this.waiting.delete(pair);
        (verb === 'does not go yet' ? this.waiting : this.going).add(pair);
      }
    }
    const ended = /^(\S+) \(\d+ keys?\) is no longer shared|^The share of (\S+) /m.exec(text);
    if (ended === null) return;
    const rows = [...text.matchAll(/^ {2}(\S+) \(\d+ keys?\) with (.*)$/gm)];
    const left = rows.flatMap(([, prefix, places = '']) =>
      places.split(', ').map((place) => `${prefix} ${place}`),
    );
    for (const pairs of [this.going, this.waiting]) {
      for (const pair of pairs) if (!left.includes(pair)) pairs.delete(pair);
    }
  }

  /** A share that waits for a yes needs none once a wider one has replaced the keys. */
  gets(place: string, key: string): boolean {
    const has = (pairs: Set<string>, prefix: string) => pairs.has(`${prefix} ${place}`);
    for (const prefix of PREFIXES.filter((one) => has(this.waiting, one))) {
      if (!PREFIXES.some((wider) => prefix.startsWith(wider) && has(this.going, wider))) continue;
      this.waiting.delete(`${prefix} ${place}`);
      this.going.add(`${prefix} ${place}`);
    }
    return PREFIXES.some((prefix) => key.startsWith(prefix) && has(this.going, prefix));
  }
}

async function places(seed: number) {
  const scene = await SiteScene.of(seed);
  const west = await scene.add(scene.host('west-1', 'dials out'), 'name=west');
  const hosts = new Map<string, InvitedHost>([['west', west]]);
  for (const name of ['shop-1', 'shop-2']) hosts.set(name, await scene.site(name));
  await scene.eventually(() => scene.json(scene.hub, 'GET', '/v1/catalog/nodes?dc=west'));
  const at = (place: string, verb: 'GET' | 'PUT', key: string) =>
    scene.hub.ask(scene.token, verb, `/v1/kv/${key}?dc=${place}`, verb === 'PUT' ? '1' : undefined);
  const run = async (line: string) => (await scene.run(scene.hub, `kv ${line}`)).text;
  return { scene, names: [...hosts.keys()], at, run };
}

test.each([1, 2])('new keys go where the commands have said, seed %i', LONG, async (seed) => {
  const { scene, names, at, run } = await places(seed);
  let state = seed * 7919;
  const pick = <T>(all: readonly T[]): T => {
    state = (state * 48_271) % 2_147_483_647;
    return all[state % all.length] as T;
  };
  const [reported, story] = [new Reported(), [] as string[]];
  const seen = new Set<string>();
  for (const prefix of PREFIXES) await at('hub', 'PUT', `${prefix}first`);
  for (let step = 0; step < STEPS; step += 1) {
    const [prefix, to] = [pick(PREFIXES), pick(TARGETS)];
    // A key of its own makes a place refuse the next share of that prefix. A replica refuses the key.
    await at(pick(names), 'PUT', `${pick(PREFIXES)}own-${step}`);
    const line = pick([
      `share ${prefix} ${to}`,
      `share ${prefix} ${to}`,
      `share -yes ${prefix} ${to}`,
      `unshare ${prefix} ${to}`,
      `unshare ${prefix}`,
    ]);
    const text = await run(line);
    story.push(`$ kv ${line}\n${text}`);
    reported.read(text);
    await scene.simulation.run(SECOND_MS);
    const keys = PREFIXES.map((one) => `${one}new-${step}`);
    for (const key of keys) await at('hub', 'PUT', key);
    await scene.simulation.run(2 * SECOND_MS);
    for (const place of names) {
      for (const key of keys) {
        const has = (await at(place, 'GET', key)).status === 200;
        expect(has, `${key} in ${place} after\n${story.join('')}`).toBe(reported.gets(place, key));
        seen.add(`${has} ${reported.waiting.size > 0}`);
      }
    }
  }
  expect([...seen]).toEqual(expect.arrayContaining(['true true', 'false true']));
});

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
