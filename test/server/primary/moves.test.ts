/** What `federation promote`, `remove` and `admit` print, ask and refuse, on simulated servers. */

import { expect, test } from 'vitest';
import type { Query } from '../../../src/cli/agent-api.ts';
import type { Session } from '../../../src/cli/federation-change/session.ts';
import { admit, promote, remove } from '../../../src/cli/federation-change/verbs.ts';
import { MoveScene, type Name } from '../../simulation/moves/scene.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { aclSettings } from '../../support/federation/wan-datacenter.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

interface Typed {
  /** What the operator types on a terminal. Absent: there is none. */
  readonly answers?: string[];
  readonly token?: string;
}

/** Resolves with all output, and the error if there is one. */
function command(scene: MoveScene, at: Name, line: string, { answers, token }: Typed = {}) {
  const words = line.split(' ');
  let text = '';
  const send = (method: string, path: string, query: Query = {}) => {
    const pairs = Object.entries(query).filter(([, value]) => value);
    const target = `${path}?${pairs.map((pair) => pair.join('=')).join('&')}`;
    return scene.send(at, method, target, undefined, token);
  };
  const bodyOf = (method: string) => async (path: string, query?: Query) => {
    const answer = await send(method, path, query);
    if (answer.status !== 200) throw new Error(answer.text);
    return Buffer.from(answer.text);
  };
  const print = (more: string | Buffer): void => {
    text += more;
  };
  const session: Session = {
    note: () => {},
    api: {
      get: bodyOf('GET'),
      put: bodyOf('PUT'),
      post: bodyOf('POST'),
      delete: bodyOf('DELETE'),
      ask: async ({ method, path, query }) => {
        const { status, text: body } = await send(method, path, query);
        return { status, headers: {}, body: Buffer.from(body) };
      },
    },
    clock: scene.clock,
    flags: { bool: (name) => words.includes(`-${name}`) },
    terminal: {
      out: print,
      err: print,
      environment: {},
      readInput: async () => Buffer.of(),
      ask:
        answers &&
        (async (question) => {
          print(`${question}\n`);
          return answers.shift() ?? '';
        }),
    },
    verb: words[0] as Session['verb'],
    name: words.at(-1) ?? '',
  };
  const verbs = { promote, admit, remove: () => remove(session, scene.simulation.random) };
  const done = verbs[session.verb as keyof typeof verbs](session).catch((error) =>
    print(`FAILS: ${error.message}`),
  );
  return scene.simulation.settle(done).then(() => text);
}

const primaryOf = async (scene: MoveScene, at: Name) =>
  (await scene.sites[at].json<{ Primary: string }>('GET', '/v1/federation/status')).Primary;

test('a move is planned, refused, agreed to, and survives a restore', {
  timeout: 600_000,
}, async () => {
  const scene = new MoveScene(1, 'quick');
  const { east, west, north } = scene.sites;
  const other = '5ec2e700-0000-4000-8000-00000000000b';
  west.settings = {
    acl: aclSettings({ agent: ROOT, replication: ROOT, initial_management: other }),
  };
  await scene.start();
  await east.json('PUT', '/v1/acl/policy', { Name: 'operator', Rules: 'operator = "write"' });
  const weak = await east.json<{ SecretID: string }>('PUT', '/v1/acl/token', {
    Policies: [{ Name: 'operator' }],
  });
  const run = (line: string, typed?: Typed) => command(scene, 'north', line, typed);

  expect(await run('promote -plan west')).toMatch(/^Steps:\n {2}- west makes a new CA root/);
  expect(await run('promote west')).toMatch(/FAILS: .*no terminal.*-yes/);
  expect(await run('promote west', { answers: ['\n'] })).toMatch(/FAILS: Nothing was changed\.$/);
  expect(await run('promote -yes west', { token: weak.SecretID })).toContain('acl:write');
  expect(await run('promote -yes south')).toContain('It has east, north, west.');
  expect(await run('promote -yes east')).toBe('east is the primary already.\n');
  expect(await run('promote -force -yes west')).toContain('east answers. Without -force');
  expect(await run('remove -yes east')).toContain('east is the primary. Make another');
  expect(await run('admit south')).toContain('south was not removed');
  const typo = await north.ask('PUT', '/v1/operator/federation/promote?name=west&plan=yes');
  expect(typo.status).toBe(400);
  expect(await east.json('GET', '/v1/operator/federation/progress')).toMatchObject({ Phase: '' });

  const before = await west.saveSnapshot();
  const violations = () => [east, west, north].flatMap((site) => site.logged('warn', 'error'));
  const earlier = violations();
  expect(await run('promote west', { answers: ['Y\r\n'] })).toMatch(/\nwest is the primary\.\n$/);
  expect(violations()).toEqual(earlier);
  expect((await west.ask('PUT', '/v1/acl/bootstrap', { token: '' })).status).toBe(403);
  expect((await west.ask('GET', '/v1/acl/token/self', { token: other })).status).toBe(403);
  expect(await east.json('GET', '/v1/acl/replication')).toMatchObject({
    SourceDatacenter: 'west',
    ReplicationType: 'tokens',
  });

  await west.restoreSnapshot(before);
  await scene.untilWhole(['east', 'west', 'north'], 'west');
  await east.restart();
  expect(await primaryOf(scene, 'east')).toBe('west');
});

test('a removal names what is left, and deletes only the tokens of that datacenter', {
  timeout: 600_000,
}, async () => {
  const scene = new MoveScene(1, 'quick');
  const { east, west } = scene.sites;
  const acl = aclSettings({ agent: ROOT, replication: ROOT });
  west.settings = { acl: { ...acl, enable_token_replication: false } };
  for (const site of Object.values(scene.sites)) await site.start();
  await scene.untilWhole(['east', 'north'], 'east');
  await scene.simulation.run(5000);
  const token = (Description: string, ...places: string[]) =>
    east.json('PUT', '/v1/acl/token', {
      Description,
      NodeIdentities: places.map((Datacenter) => ({ NodeName: 'one', Datacenter })),
    });
  await token('of north', 'north');
  await token('of both', 'north', 'west');
  const Failover = { '*': { Datacenters: ['north'] } };
  await east.json('PUT', '/v1/config', { Kind: 'service-resolver', Name: 'db', Failover });
  const run = (line: string, typed?: Typed) => command(scene, 'west', line, typed);

  expect(await run('promote -yes west')).toContain('west does not replicate tokens');
  const text = await run('remove north', { answers: ['y', 'y', 'n'] });
  expect(text).toMatch(
    /These name north, and stay as they are: service-resolver db, token \S+\.\n/,
  );
  expect(text).toMatch(/Tokens that were made for north:\n {2}- \S+ of north\n\n/);
  expect(text).toContain('north is removed.\nIts tokens are deleted: 1.');
  expect(text).toContain('later: mobius federation remove -replace-gossip-key north');
  const left = await east.json<{ Description: string }[]>('GET', '/v1/acl/tokens');
  expect(left.map(({ Description }) => Description).filter((one) => one.startsWith('of'))).toEqual([
    'of both',
  ]);
  expect(await run('remove -yes north')).toContain('north is removed.');
  expect(await run('admit north')).toContain('north is admitted');
  await scene.untilWhole(['east', 'north'], 'east');
});

test('a move whose target is lost after the offer ends by force', {
  timeout: 600_000,
}, async () => {
  const scene = new MoveScene(1, 'quick');
  const { east, west } = scene.sites;
  await scene.start();
  await scene.begin('east', 'promote?name=west');
  const isReleased = () => east.log.lines.some(({ fields }) => fields['phase'] === 'released');
  await scene.simulation.runUntil(isReleased, 10_000);
  west.crash();
  const write = () =>
    east.ask('PUT', '/v1/config', { body: { Kind: 'service-defaults', Name: 'a' } });
  expect((await write()).text).toContain('is moving, and nothing was written');
  expect(await command(scene, 'east', 'remove -yes north')).toContain('promote west" is under way');
  expect(await command(scene, 'east', 'promote west')).toContain('promote -force east');
  expect(await command(scene, 'east', 'promote -force -yes east')).toContain(
    'east is the primary.',
  );
  expect((await write()).status).toBe(200);
  await west.start();
  await scene.untilWhole(['east', 'west', 'north'], 'east');
});

test('a primary that has lost its disk is replaced, and steps down', {
  timeout: 600_000,
}, async () => {
  const scene = new MoveScene(1, 'quick');
  const { east, west } = scene.sites;
  await scene.start();
  await east.json('PUT', '/v1/config', { Kind: 'service-defaults', Name: 'kept' });
  await scene.simulation.run(2000);
  await east.replaceDisks();
  await east.start();
  await west.until('the refusal', () => west.logged('error').join().includes('replicates nothing'));
  expect(await command(scene, 'west', 'promote -force -yes west')).toContain(
    'west is the primary.',
  );
  await east.until('its new role', async () => (await primaryOf(scene, 'east')) === 'west');
  await scene.untilWhole(['west', 'north'], 'west');
  await west.json('GET', '/v1/config/service-defaults/kept');
});
