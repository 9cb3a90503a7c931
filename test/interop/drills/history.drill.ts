/**
 * Goal: a gateway is cut, a leader is killed, an intention is changed, and all is mended. After all
 * servers have restarted, `mobius history` tells that story in order, and `undo` takes back the intention
 * and a deletion of 10,000 keys. And the authors that mobius adds to Raft's entries and to RPC headers harm
 * neither Consul nor an earlier release.
 */

import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { History } from '../../../src/model/history/entry.ts';
import { earlierMobiusPeer, LAST_RELEASE } from '../earlier-builds.ts';
import { newerConsulPeer, pathOr } from '../peers/find.ts';
import {
  figure,
  killProgram,
  NETWORK,
  type Program,
  pause,
  temporaryFolder,
  until,
} from '../program.ts';
import { realAgent } from '../real-agent.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { wire } from './wire.ts';

const consul = pathOr('a group with Consul', newerConsulPeer());
const earlier = pathOr('a group with an earlier release', earlierMobiusPeer(LAST_RELEASE));
const hosts = new Hosts();

afterAll(() => hosts.close());

/** Resolves with an empty text if the request fails. */
async function ask(address: string, line: string, token = '', body?: string): Promise<string> {
  const [method = '', path] = line.split(' ');
  const request = {
    method,
    headers: { 'X-Consul-Token': token },
    signal: AbortSignal.timeout(20_000),
  };
  const answer = await fetch(`http://${address}:8500/v1/${path}`, {
    ...request,
    ...(body && { body }),
  }).catch(() => null);
  return answer?.ok ? answer.text() : '';
}

test('the history tells an incident in order, after all servers have restarted', {
  timeout: 900_000,
}, async () => {
  const names = ['hub-1', 'hub-2', 'hub-3', 'shop-1'];
  const addressOf = (name: string): string => `${NETWORK}.86.${names.indexOf(name) + 1}`;
  const [hub, shopAddress, door] = [hosts.host('hub-1'), addressOf('shop-1'), `${NETWORK}.86.9`];
  const programs = new Map<string, Program>();
  const start = async (name: string, flags = '') =>
    programs.set(name, await hosts.host(name).start(flags));
  const placed = (name: string): string => `-node=${name} -address=${addressOf(name)}`;
  const invited = async (what: string) => `-join=${await hub.output(`federation invite ${what}`)}`;
  const { cut, close } = wire(door, shopAddress);
  onTestFinished(close);
  await start('hub-1', `${placed('hub-1')} -datacenter=hub -wan-address=${addressOf('hub-1')}`);
  for (const name of ['hub-2', 'hub-3']) {
    await start(
      name,
      `${placed(name)} -wan-address=${addressOf(name)} ${await invited(`-server ${name}`)}`,
    );
  }
  const gateway = `-wan-address=${door}:8443 -gateway-address=${shopAddress}:8443`;
  await start('shop-1', `${placed('shop-1')} ${gateway} ${await invited('-trusted shop')}`);
  const token = hub.managementToken();
  const told = (name: string, part: string) =>
    until(part, READY_MS, async () =>
      (await ask(addressOf(name), 'GET history?kind=link&limit=1&dc=hub', token)).includes(part),
    );
  await untilReaches(addressOf('hub-1'), 'shop', token);
  await until('three voters', READY_MS, async () => {
    const peers = await ask(addressOf('hub-1'), 'GET operator/raft/configuration', token);
    return peers.match(/"Voter":true/g)?.length === 3;
  });
  await hub.output('intention create -allow till stock');
  await pause(3_000);
  const since = new Date().toISOString();

  cut(true);
  await told('hub-2', '"Name":"shop","Health":"critical"');
  await killProgram(programs.get('hub-1') as Program);
  await until('a write through the new leader', READY_MS, async () => {
    const line = 'PUT connect/intentions/exact?source=till&destination=stock';
    return (await ask(addressOf('hub-2'), line, token, '{"Action":"deny"}')) !== '';
  });
  await pause(3_000);
  await start('hub-1');
  cut(false);
  await untilReaches(addressOf('hub-2'), 'shop', token);
  await told('hub-2', 'hub reaches shop.');
  await pause(3_000);
  await Promise.all([...programs.values()].map((program) => killProgram(program)));
  await Promise.all(names.map((name) => start(name)));
  await untilReaches(addressOf('hub-1'), 'shop', token);

  const story = await hub.output(`history -since=${since}`);
  figure(story);
  // A long entry goes on in indented lines.
  const lines = story.replace(/\n +/g, ' ').split('\n');
  // The words for the lost link depend on how the first call after the cut has failed.
  const links = await ask(addressOf('hub-1'), `GET history?dc=hub&kind=link&since=${since}`, token);
  const lost = (JSON.parse(links) as History).Entries.at(-1);
  expect(lost).toMatchObject({ Name: 'shop', Health: expect.not.stringMatching('passing') });
  let at = lines.findIndex((line) => line.includes(`${lost?.Text}`));
  expect(at).toBeGreaterThanOrEqual(0);
  for (const event of [
    /hub-[23] is the leader of hub/,
    /intention till -> stock: allow -> deny +token .*, from 127\..* \d+$/,
    /The server hub-1 has started/,
    / hub reaches shop\./,
    /The server shop-1 has started/,
  ]) {
    at = lines.findIndex((line, place) => place >= at && event.test(line));
    expect(at, String(event)).toBeGreaterThanOrEqual(0);
  }
  const changes = lines.filter((line) => line.includes('allow -> deny'));
  expect(changes).toHaveLength(1);
  const id = changes[0]?.split(' ').at(-1);
  figure(await hub.output(`history ${id}`));
  figure(await hub.output(`history undo -yes ${id}`));
  expect(await hub.output('intention check till stock')).toBe('Allowed');

  // One command brings back 10,000 deleted keys, and keeps the one that was written since.
  for (let first = 0; first < 10_000; first += 125) {
    const operations = Array.from({ length: 125 }, (_, at) => ({
      KV: { Verb: 'set', Key: `till/${first + at}`, Value: btoa(`value ${first + at}`) },
    }));
    expect(await ask(addressOf('hub-1'), 'PUT txn', token, JSON.stringify(operations))).not.toBe(
      '',
    );
  }
  await hub.output('kv delete -recurse till/');
  await hub.output('kv put till/5 newer');
  const listed = await hub.output('history -prefix=till/ -limit=2');
  const [, deletion] = /10000 keys below till\/: deleted.* (\d+)$/m.exec(listed) ?? [];
  const undone = await hub.run(`history undo -yes ${deletion}`);
  expect([undone.code, undone.stdout]).toEqual([
    2,
    expect.stringContaining('Done: 9999 put back, 1 kept.'),
  ]);
  const keys: { Key: string; Value: string }[] = JSON.parse(
    await ask(addressOf('hub-2'), 'GET kv/till/?recurse', token),
  );
  expect(keys).toHaveLength(10_000);
  expect(keys.filter(({ Key, Value }) => atob(Value) !== `value ${Key.slice(5)}`)).toMatchObject([
    { Key: 'till/5', Value: btoa('newer') },
  ]);
});

test.skipIf(consul === null || earlier === null)(
  'Consul apply our entries and calls, and what Consul leads has no author',
  { timeout: 600_000 },
  async () => {
    const folder = temporaryFolder();
    const [ours, theirs, old] = [1, 2, 3].map((host) => `${NETWORK}.87.${host}`) as [
      string,
      string,
      string,
    ];
    const addresses = [ours, theirs, old];
    const settings = {
      server: true,
      bootstrap_expect: 3,
      retry_join: addresses,
      retry_interval: '1s',
    };
    const makers = [{}, { consul }, { build: earlier ?? undefined }];
    const programs = addresses.map((address, at) =>
      realAgent({
        node: `s${at}`,
        address,
        dataDir: join(folder.path, `s${at}`),
        settings,
        ...makers[at],
      }),
    );
    onTestFinished(async () => {
      await Promise.all(programs.map((program) => killProgram(program)));
      folder.remove();
    });
    for (const leader of addresses) {
      await until(`${leader} to lead`, READY_MS, async () => {
        const group = await ask(ours, 'GET operator/raft/configuration');
        const servers: readonly { ID: string; Address: string; Leader: boolean }[] =
          group === '' ? [] : JSON.parse(group).Servers;
        const [now = ours] = servers.find(({ Leader }) => Leader)?.Address.split(':') ?? [];
        const next = servers.find(({ Address }) => Address.startsWith(`${leader}:`));
        if (next?.Leader) return true;
        // A leader that runs Consul hands over only if one of Consul's agents asks.
        if (next) await ask(now, `POST operator/raft/transfer-leader?id=${next.ID}`);
        await pause(2_000);
        return false;
      });
      const entry = JSON.stringify({ Kind: 'service-defaults', Name: 'web', Meta: { leader } });
      await until(
        'an entry',
        READY_MS,
        async () => (await ask(ours, 'PUT config', '', entry)) !== '',
      );
      await until(
        'a key',
        READY_MS,
        async () => (await ask(ours, 'PUT kv/led-by', '', leader)) !== '',
      );
      if (leader === ours) {
        expect(
          await ask(ours, 'PUT operator/autopilot/configuration', '', '{"MaxTrailingLogs":300}'),
        ).not.toBe('');
        expect(await ask(ours, 'PUT history/erase?name=other')).toBe('');
        expect(await ask(ours, 'PUT kv/last', '', 'x')).not.toBe('');
      }
      for (const address of addresses) {
        await until(`the writes at ${address}`, READY_MS, async () => {
          const paths = [
            'kv/led-by?raw&stale',
            'config/service-defaults/web?stale',
            'kv/last?stale',
          ];
          const [key, found, last] = await Promise.all(
            paths.map((path) => ask(address, `GET ${path}`)),
          );
          return key === leader && found?.includes(leader) === true && last !== '';
        });
      }
    }
    const { Entries }: History = JSON.parse(
      await ask(ours, 'GET history?kind=key&name=led-by&values'),
    );
    expect(Entries.map(({ By, Old, New }) => [By, Old?.Text, New?.Text])).toEqual([
      ['caller', theirs, old],
      ['unknown', ours, theirs],
      ['caller', undefined, ours],
    ]);
  },
);
