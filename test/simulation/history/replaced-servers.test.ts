/**
 * Goal: the history outlasts the servers that have recorded it, says so if it cannot be read, and has what
 * an operator does at an untrusted site.
 */

import { describe, expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { History } from '../../../src/model/history/entry.ts';
import { HISTORY_COPY } from '../../../src/rpc/methods/history.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { seeds } from '../../support/seeds.ts';
import { TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import { historyAt } from '../../support/two-datacenters/history.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const SERVERS = ['server1', 'server2', 'server3'];
const SHORT_LOG = {
  raft_snapshot_threshold: 5,
  raft_snapshot_interval: '3s',
  raft_trailing_logs: 2,
};

describe.each(seeds([1]))('seed %i', (seed) => {
  test('servers that begin without a history get it from the others', LONG, async () => {
    const sites = await TwoDatacenters.start({ seed, servers: 3, more: SHORT_LOG });
    const { simulation } = sites;
    const client = sites.agent('client1');
    const set = (at: number) => ({ KV: { Verb: 'set', Key: `app/${at}`, Value: btoa('first') } });
    await sites.root(client, 'PUT /v1/txn', [...Array(20).keys()].map(set));
    await sites.root(client, 'PUT /v1/operator/autopilot/configuration', { MaxTrailingLogs: 300 });
    for (let at = 0; at < 10; at++) await sites.root(client, 'PUT /v1/kv/app/0', at);
    await simulation.run(10 * SECOND_MS);
    const until = new Date(client.host.world.clock.now()).toISOString();
    await simulation.run(SECOND_MS);
    const story = () => historyAt(sites, 'client1', `dc=dc1&values&until=${until}`);
    const before = await story();
    // Each server observes an event at a time of its own, and one that is lost takes its times along.
    // The same goes for its start, below which its first writes are folded.
    const written = (entries: typeof before) =>
      entries.filter(({ SeenBy }) => !SeenBy).map(({ PartOf: _, ...entry }) => entry);
    const texts = [
      '20 keys below app/: created',
      'command operator autopilot set-config',
      'dc1 reaches dc2.',
    ];

    for (const name of SERVERS) {
      const agent = sites.agent(name);
      agent.end('kill');
      await simulation.settle(agent.host.world.disk.remove('/data/history'));
      agent.start();
      await simulation.run(45 * SECOND_MS);
    }
    const after = await story();
    expect(written(after)).toEqual(written(before));
    expect(after.map(({ Text }) => Text)).toEqual(expect.arrayContaining(texts));
    expect(after.filter(({ Name }) => Name === 'server3')).toContainEqual(
      expect.objectContaining({ Kind: 'server', SeenBy: 'server3' }),
    );
    const id = before.findLast(({ Name }) => Name === 'app/0')?.ID;
    await sites.root(client, `PUT /v1/history/undo?id=${id}`);
    expect(await sites.root(client, 'GET /v1/kv/app/0?raw')).toBe(8);

    // The first write of a new leader comes before any server has looked who leads.
    const address = await sites.root<string>(client, 'GET /v1/status/leader');
    const since = new Date(client.host.world.clock.now()).toISOString();
    const leader = sites.agents.find((one) => address.startsWith(`${one.address}:`));
    leader?.end('kill');
    const other = sites.agent(leader?.name === 'server1' ? 'server2' : 'server1');
    while ((await sites.ask(other, 'PUT /v1/kv/first', ROOT, 1)).status !== 200) {
      await simulation.run(10);
    }
    await simulation.run(3 * SECOND_MS);
    const told = await historyAt(sites, other.name, `dc=dc1&kind=leader,key&since=${since}`);
    expect(told.map(({ Text }) => Text).join()).toMatch(/is the leader of dc1.*key first: created/);
    leader?.start();
    await simulation.run(30 * SECOND_MS);

    const { rpc } = client.running?.context ?? expect.fail('client1 is down');
    await expect(simulation.settle(rpc.call(HISTORY_COPY, { Number: 0 }))).rejects.toThrow(
      'only servers of dc1 may copy its history',
    );

    const lone = sites.agent('server9');
    lone.end('kill');
    lone.host.disk.fault = ({ path }) => (path.includes('/history') ? 'EIO' : undefined);
    lone.start();
    await simulation.run(30 * SECOND_MS);
    expect(await sites.root<History>(lone, 'GET /v1/history?dc=dc2&kind=key')).toMatchObject({
      Entries: [{ Kind: 'gap', Text: expect.stringContaining('can read its history') }],
      Datacenters: [{ Unanswered: ['server9: its history cannot be read'] }],
    });
  });

  test('the hub records who has changed what at a site', LONG, async () => {
    const scene = await SiteScene.of(seed);
    const { hub } = scene;
    await scene.site('shop');
    await scene.json(hub, 'PUT', '/v1/kv/till/mode?dc=shop', 'a-stored-value');
    await scene.json(hub, 'GET', '/v1/kv/till/mode?dc=shop');
    await scene.json(hub, 'PUT', '/v1/history/undo?dc=shop&name=till/mode&at=1s&dry-run');
    await scene.json(hub, 'PUT', '/v1/operator/autopilot/configuration?dc=shop', {});
    await scene.simulation.run(SECOND_MS);
    const sent = async (token: string) => {
      const path = '/v1/history?kind=command&values';
      const { Entries } = await scene.json<History>(hub, 'GET', path, undefined, token);
      return Entries.filter(({ Text }) => Text.includes('sent to')).reverse();
    };
    const author = { Datacenter: 'hub', TokenName: 'Master Token', From: expect.any(String) };
    expect(await sent(scene.token)).toMatchObject([
      { Text: 'command sent to the site shop: KVS.Apply set till/mode', ...author },
      { Text: 'command sent to the site shop: operator autopilot set-config', ...author },
    ]);

    const Rules = 'operator = "read" key_prefix "" { policy = "read" }';
    const { ID } = await scene.json(hub, 'PUT', '/v1/acl/policy', { Name: 'reader', Rules });
    const { SecretID } = await scene.json(hub, 'PUT', '/v1/acl/token', { Policies: [{ ID }] });
    expect(await sent(SecretID)).toEqual([]);
  });
});
