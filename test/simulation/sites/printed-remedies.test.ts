/**
 * Goal: where the remedy of a problem is a command, that command ends the problem as it is printed.
 * All problems are made one after the other in one federation. `quiet-calls.test.ts` has those of calls.
 */

import { beforeAll, expect, test } from 'vitest';
import { receivedRemedy, remedyText } from '../../../src/base/shell/remedy.ts';
import { DAY_MS } from '../../../src/base/time.ts';
import { readInvitation } from '../../../src/federation/joining/invitation.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import { cure } from './remedies.ts';
import { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

let scene: SiteScene;
let hub: InvitedHost;
let west: InvitedHost;

beforeAll(async () => {
  scene = await SiteScene.of(1, { 'backup.enabled': true });
  hub = scene.hub;
  west = scene.host('west-1', 'gateway');
  west.settings.set('backup.keeper_max_mb', 64);
  await scene.add(west, 'kind=datacenter&name=west');
  await scene.eventually(() => scene.json(hub, 'GET', '/v1/catalog/nodes?dc=west'));
});

const node = (name: string) => scene.add(scene.host(name, 'none'), `kind=client&name=${name}`);

async function must(on: InvitedHost, line: string): Promise<void> {
  expect(await scene.run(on, line)).toMatchObject({ exit: 0 });
}

async function explained(query: string): Promise<string> {
  const { id, remedy, remedyParts } = await scene.json(
    hub,
    'GET',
    `/v1/federation/explain?${query}`,
  );
  // The command and the page show only the parts.
  expect(remedyText(receivedRemedy(remedyParts))).toBe(remedy);
  return id;
}

test('backups that are kept nowhere else', () => cure(scene, 'backup.no-copy:hub'));

test('a service and a node in maintenance, the node when it is stopped, and the key that it knows', async () => {
  const app = await node('app-1');
  await scene.eventually(() =>
    scene.json(app, 'PUT', '/v1/agent/service/register', { Name: 'web' }),
  );
  await must(app, 'maint -enable -service=web');
  await cure(scene, 'service.maintenance:hub:web', { on: app });
  await must(app, 'maint -enable');
  await cure(scene, 'node.maintenance:hub:app-1', { on: app });
  await app.stop();
  await cure(scene, 'node.stopped:hub:app-1', { confirms: true });
  await cure(scene, 'expelled.secrets:hub:app-1', { confirms: true });
});

test('a node that is gone for good', async () => {
  (await node('app-2')).kill();
  await cure(scene, 'node.offline:hub:app-2', { confirms: true });
});

test('a gateway that is gone for good', async () => {
  const Meta = { 'consul-wan-federation': '1' };
  const Check = { TTL: '24h', Status: 'critical' };
  const gone = {
    Name: 'spare',
    Kind: 'mesh-gateway',
    Address: '10.1.0.99',
    Port: 8443,
    Meta,
    Check,
  };
  await scene.eventually(() => scene.json(west, 'PUT', '/v1/agent/service/register', gone));
  await cure(scene, 'gateway.down:west:west-1', { on: west });
});

test('a peer that has ended the peering', async () => {
  const acme = scene.host('acme-1', 'gateway');
  const token = await acme.found('acme', 90 * DAY_MS);
  await scene.eventually(async () => {
    const offer = await scene.json(acme, 'POST', '/v1/peering/token', { PeerName: 'hub' }, token);
    await scene.json(hub, 'POST', '/v1/peering/establish', { PeerName: 'acme', ...offer });
  });
  await scene.eventually(async () =>
    expect(await scene.json(hub, 'GET', '/v1/peering/acme')).toMatchObject({ State: 'ACTIVE' }),
  );
  await scene.json(acme, 'DELETE', '/v1/peering/hub', undefined, token);
  await cure(scene, 'peering.ended:hub:acme');
  acme.kill();
  await scene.json(hub, 'POST', '/v1/peering/token', { PeerName: 'bank' });
  expect(await explained('to=bank')).toBe('peering.inactive');
  await must(hub, 'peering delete -name=bank');
});

test('a site that is lost', async () => {
  const shop = await scene.site('shop');
  expect(await explained('from=west&to=shop')).toBe('site.not-hub');
  shop.kill();
  await scene.eventually(async () => expect(await explained('to=shop')).toBe('site.link'));
  await cure(scene, 'site.offline:hub:shop', { commands: [1], confirms: true });
});

test('a datacenter without a spare server', async () => {
  await scene.add(scene.host('hub-2', 'gateway'), 'kind=server&name=hub-2');
  const afterwards = (output: string) =>
    scene.host('hub-3', 'gateway').join(readInvitation(output.split('\n')[0] ?? ''));
  await cure(scene, 'spare.server:hub', { values: { NAME: 'hub-3' }, afterwards });
});
