/**
 * Goal: under crashes, changes of leader, installed snapshots and failing disks, each acknowledged write
 * is in the history once, with its author and the right old value, and no refused one is.
 * Method: two users write values that are all different, so each value names its write.
 */

import { expect, test } from 'vitest';
import type { HistoryEntry } from '../../../src/model/history/entry.ts';
import { pause } from '../../../src/world/pause.ts';
import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import { seeds } from '../../support/seeds.ts';
import { TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import { historyAt } from '../../support/two-datacenters/history.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const SERVERS = ['server1', 'server2', 'server3'];
const KEYS = ['app/a', 'app/b', 'app/c/d', 'hidden/e'];
const FAULTS = 5;
/** A server that was away for some seconds then needs a snapshot. */
const SHORT_LOG = {
  raft_snapshot_threshold: 20,
  raft_snapshot_interval: '3s',
  raft_trailing_logs: 5,
};

function pick<Item>(random: SeededRandom, items: readonly Item[]): Item {
  return items[random.uint32() % items.length] as Item;
}

interface Write {
  readonly value: string;
  readonly outcome: 'done' | 'refused' | 'unknown';
  readonly author: { readonly Token: string; readonly From: string };
  readonly fromMs: number;
  readonly toMs: number;
}

async function writeUntil(
  sites: TwoDatacenters,
  at: 0 | 1,
  token: { secret: string; accessor: string },
  over: () => boolean,
) {
  const [user, random] = [sites.users[at], sites.simulation.random.fork(`writer${at}`)];
  const { clock } = user.world;
  const writes: Write[] = [];
  while (!over()) {
    const agent = sites.agent(pick(random, [...SERVERS, 'client1', 'client9']));
    const send = (line: string, body?: unknown) =>
      user.http1(agent, { line: `${line}dc=dc1`, token: token.secret, body, timeoutMs: 3_000 });
    const [key, value, fromMs] = [pick(random, KEYS), `v${at}-${writes.length}`, clock.now()];
    if (random.chance(0.1))
      await send(`DELETE /v1/kv/${pick(random, ['app/?recurse&', `${key}?`])}`);
    const { status, text } = await send(
      `PUT /v1/kv/${key}?${random.chance(0.2) ? 'cas=0&' : ''}`,
      value,
    );
    const isRefused = status === 403 || (status === 200 && text.trim() === 'false');
    const outcome = isRefused ? 'refused' : status === 200 ? 'done' : 'unknown';
    const author = { Token: token.accessor, From: user.address };
    writes.push({ value, outcome, author, fromMs, toMs: clock.now() });
    await pause(clock, random.between(20, 200));
  }
  return writes;
}

async function playFault(sites: TwoDatacenters, random: SeededRandom): Promise<void> {
  const kind = pick(random, ['kill', 'crash', 'crash', 'disk', 'wipe', 'all'] as const);
  const hit = (kind === 'all' ? SERVERS : [pick(random, SERVERS)]).map((name) => sites.agent(name));
  sites.note(`${kind} of ${hit.map(({ name }) => name).join()}`);
  for (const agent of hit) {
    if (kind === 'disk' || kind === 'wipe') {
      agent.host.disk.fault = ({ path }) => (path.includes('/history') ? 'ENOSPC' : undefined);
    } else agent.end(kind === 'kill' ? 'kill' : 'crash');
  }
  await sites.simulation.run(random.between(1_000, 9_000));
  for (const agent of hit) {
    // Without its disk, the server loses what it has in memory.
    if (kind === 'wipe') agent.end('kill');
    agent.host.disk.fault = undefined;
    agent.start();
  }
  await sites.simulation.run(random.between(6_000, 9_000));
}

/** The times between which a gap says that changes may be missing. */
function timesOf({ Text }: HistoryEntry): readonly number[] {
  return (Text.match(/\d{4}-\S+Z/g) ?? []).map(Date.parse);
}

function wrongIn(entries: readonly HistoryEntry[], writes: readonly Write[]): readonly string[] {
  const wrong: string[] = [];
  const gaps = entries.filter(({ Kind }) => Kind === 'gap').map(timesOf);
  for (const { value, outcome, author, fromMs, toMs } of writes) {
    const found = entries.filter(({ New }) => New?.Text === JSON.stringify(value));
    const isInGap = gaps.some(([from = 0, to = 0]) => fromMs <= to && toMs >= from);
    const counts = { done: isInGap ? [0, 1] : [1], refused: [0], unknown: [0, 1] }[outcome];
    if (!counts.includes(found.length))
      wrong.push(`${value} is ${outcome}, and listed ${found.length} times`);
    for (const { Token, From } of found) {
      if (Token !== author.Token || From !== author.From)
        wrong.push(`${value} is by ${Token} from ${From}`);
    }
  }
  const values = new Map<string, string | undefined>(KEYS.map((key) => [key, undefined]));
  for (const { Kind, Name, ID, Old, New } of entries) {
    if (Kind === 'gap') values.clear();
    else if (values.has(Name) && values.get(Name) !== Old?.Text) {
      wrong.push(`#${ID} says that ${Name} was ${Old?.Text}, not ${values.get(Name)}`);
    }
    values.set(Name, New?.Text);
  }
  return wrong;
}

test.each(seeds([1]))(
  'seed %i: each acknowledged write is in the history once',
  { timeout: 600_000 },
  async (seed) => {
    const sites = await TwoDatacenters.start({ seed, servers: 3, more: SHORT_LOG });
    const all = await sites.token('key_prefix "" { policy = "write" }', { Description: 'deploy' });
    const few = await sites.token('key_prefix "app/" { policy = "write" }');
    await sites.simulation.run(2_000);
    let isOver = false;
    const writing = Promise.all(
      [all, few].map((token, at) => writeUntil(sites, at as 0 | 1, token, () => isOver)),
    );
    const random = sites.simulation.random.fork('faults');
    for (let fault = 0; fault < FAULTS; fault++) await playFault(sites, random);
    isOver = true;
    const writes = (await sites.simulation.settle(writing)).flat();
    await sites.eventually(120_000, async () => {
      const answers = [];
      for (const name of SERVERS)
        answers.push(
          await sites.ask(sites.agent(name), 'GET /v1/history?dc=dc1&limit=1', all.secret),
        );
      return answers
        .filter(({ status, text }) => status !== 200 || text.includes('Unanswered'))
        .map(({ text }) => text);
    });

    const asked = 'kind=key&all&values&dc=dc1&limit=97';
    const entries = await historyAt(sites, 'server1', asked);
    sites.expectNone(wrongIn(entries, writes));
    const done = writes.filter(({ outcome }) => outcome === 'done');
    expect(entries.length).toBeGreaterThan(0.8 * done.length);
    expect(done.length).toBeGreaterThan(50);
    for (const name of ['server2', 'server3'])
      expect(await historyAt(sites, name, asked)).toEqual(entries);

    const seen = JSON.stringify(
      await historyAt(sites, 'client1', 'all&values&limit=500', few.secret),
    );
    expect(seen).toContain(few.accessor);
    for (const text of [
      'hidden/',
      'deploy',
      all.accessor,
      '10.9.0.1',
      'policy-',
      'server1',
      'client1',
    ]) {
      expect(seen).not.toContain(text);
    }
  },
);
