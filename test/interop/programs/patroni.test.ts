/**
 * Patroni manages three PostgreSQL servers with a lock in our KV store, as its users run it: one
 * leads, the others follow, and another takes over on request or when the leader crashes. The same
 * with a real Consul, if there is one.
 */

import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { type Maker, MixedDatacenter } from '../mixed-datacenter.ts';
import { LOCK_TTL_S, Member, PYTHON, SCOPE } from '../patroni/member.ts';
import { givenConsulPeer, pathOr, presentPeer, pythonPackages } from '../peers/find.ts';
import { figure, NETWORK, temporaryFolder, until } from '../program.ts';

const WHAT = 'PostgreSQL kept by Patroni';
const PACKAGES = pathOr(
  WHAT,
  pythonPackages('patroni[consul]==4.1.5 psycopg[binary]==3.3.10', PYTHON),
);
const POSTGRES = pathOr(WHAT, presentPeer('postgres'));
const CONSUL = pathOr(`${WHAT} on a real Consul`, givenConsulPeer());
const MAKERS: readonly Maker[] = CONSUL === null ? ['mobius'] : ['mobius', 'consul'];
const STEP_LIMIT_MS = 120_000;

const temporary = temporaryFolder();
afterAll(() => temporary.remove());

describe.skipIf(PACKAGES === null || POSTGRES === null).each(MAKERS)('Patroni on %s', (maker) => {
  const subnet = 60 + MAKERS.indexOf(maker);
  let datacenter: MixedDatacenter;
  let members: readonly Member[] = [];
  afterAll(async () => {
    await Promise.all(members.map((member) => member.kill()));
    await datacenter?.stop();
  });

  /** Resolves to the leader, once all of `live` are up and follow it. */
  const settled = async (live: readonly Member[], than?: Member): Promise<Member> => {
    let leader: Member | undefined;
    const what = `${live.length} members follow a leader`;
    await until(what, STEP_LIMIT_MS, async () => {
      const [first] = live;
      const seen = (await first?.cluster()) ?? [];
      const names = live.map(({ name }) => name);
      const well = seen.filter(
        ({ name, state }) => names.includes(name) && /running|streaming/.test(state),
      );
      leader = live.find(({ name }) =>
        well.some((one) => one.name === name && one.role === 'leader'),
      );
      const follow = well.filter(({ role, state }) => role === 'replica' && state === 'streaming');
      return leader !== undefined && leader !== than && follow.length === live.length - 1;
    }).catch((error: unknown) => {
      throw new Error(
        `${error}\n${live.map(({ output }) => output.slice(-2_000)).join('\n---\n')}`,
      );
    });
    return leader as Member;
  };

  const timed = async <T>(what: string, work: () => Promise<T>): Promise<T> => {
    const startedAt = performance.now();
    const result = await work();
    figure(`${maker}: ${what} after ${((performance.now() - startedAt) / 1000).toFixed(1)} s`);
    return result;
  };

  test('creates a cluster, switches over, and survives a crash of the leader', {
    timeout: 4 * STEP_LIMIT_MS,
  }, async () => {
    datacenter = await MixedDatacenter.start({
      consul: CONSUL ?? '',
      subnet,
      servers: [maker],
      clients: [],
      security: 'open',
    });
    const agent = datacenter.servers[0]?.address ?? '';
    members = [1, 2, 3].map(
      (number) =>
        new Member({
          name: `pg${number}`,
          address: `${NETWORK}.${subnet}.${20 + number}`,
          agent: `${agent}:8500`,
          folder: join(temporary.path, `${maker}-${number}`),
          packages: PACKAGES ?? '',
          binaries: dirname(realpathSync(POSTGRES ?? '')),
        }),
    );
    for (const member of members) member.start();
    const first = await timed('one leads, two follow', () => settled(members));
    await first.sql('create table t (n int)');
    await first.sql('insert into t values (1)');

    const second = await timed('switched over', async () => {
      await first.switchOver(first.name);
      return settled(members, first);
    });
    await second.sql('insert into t values (2)');

    await second.kill();
    const rest = members.filter((member) => member !== second);
    const third = await timed(
      `the leader was killed (lock of ${LOCK_TTL_S} s), another leads`,
      () => settled(rest),
    );
    expect(await third.sql('select n from t order by n')).toBe('[[1], [2]]');
    await third.sql('insert into t values (3)');

    second.start();
    await timed('the killed one follows', () => settled(members));
    expect(await second.sql('select count(*) from t')).toBe('[[3]]');
    const primary = await datacenter.servers[0]?.json<readonly unknown[]>(
      `/v1/health/service/${SCOPE}?tag=primary&passing`,
    );
    expect(primary).toMatchObject([{ Service: { ID: expect.stringContaining(third.name) } }]);
  });
});
