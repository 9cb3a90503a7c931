/**
 * Goal: what a site holds opens nothing at its hub or at another site, a site that lies changes nothing
 * for the others, and a removed one gets nothing. The test plays a host with a copy of a site's disk.
 */

import { createPrivateKey } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import type { ApiRoute } from '../../../src/api/http/operation.ts';
import { HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';
import { textOf } from '../../../src/base/errors/text.ts';
import { SECOND_MS } from '../../../src/base/time.ts';
import { dialHub, siteKeyFrom } from '../../../src/federation/sites/handshake.ts';
import { LINK_LIMITS } from '../../../src/federation/sites/limits.ts';
import { SiteLink, type StreamKind } from '../../../src/federation/sites/link.ts';
import { KeeperRequest } from '../../../src/model/federation/backup.ts';
import { HubNews, SiteReport } from '../../../src/model/federation/site.ts';
import { PageRequest, PullReply, SitePullRequest } from '../../../src/model/kv/key-share.ts';
import { exportedName } from '../../../src/model/peering/peering.ts';
import { exchangeOnce } from '../../../src/rpc/client/one-shot.ts';
import { isUnknownMethod } from '../../../src/rpc/errors.ts';
import type { RpcMethod } from '../../../src/rpc/method.ts';
import { KEY_SHARE_SITE_PULL } from '../../../src/rpc/methods/key-share.ts';
import { SITE_KEEP, SITE_REPORT } from '../../../src/rpc/methods/sites.ts';
import { STATUS_PING } from '../../../src/rpc/methods/status.ts';
import { WITHDRAWAL_DEVICES } from '../../../src/rpc/methods/withdrawals.ts';
import { decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { encodeResponse } from '../../../src/wire/rpc/headers.ts';
import type { ByteStream, Disk } from '../../../src/world/world.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();

const LONG = { timeout: 600_000 };
const MADE_UP = '5f1c09a2-7be4-4a11-8a11-0123456789ab';

type AnyMethod = RpcMethod<unknown, unknown>;

const modules = await Promise.all(
  readdirSync(new URL('../../../src/rpc/methods', import.meta.url)).map(
    (file) => import(`../../../src/rpc/methods/${file.slice(0, -3)}.ts`),
  ),
);
const METHODS = modules
  .flatMap((module) => Object.values<Partial<AnyMethod>>(module))
  .filter((one): one is AnyMethod => one.request !== undefined && one.name !== undefined);

async function allBytes(disk: Disk, path = '/data'): Promise<Buffer> {
  if ((await disk.inspect(path)).kind === 'file') return Buffer.from(await disk.readFile(path));
  const parts: Buffer[] = [];
  for (const name of await disk.list(path)) parts.push(await allBytes(disk, `${path}/${name}`));
  return Buffer.concat(parts);
}

/** A secret as text, and as the bytes that the text stands for, also in the other usual encodings. */
function formsOf(text: string, encoding: 'hex' | 'base64'): readonly Buffer[] {
  const bytes = Buffer.from(text.replaceAll('-', ''), encoding);
  const texts = [text, btoa(text).slice(0, -4), bytes.toString('hex'), bytes.toString('base64url')];
  return [bytes, ...texts.map((one) => Buffer.from(one))];
}

/** The tokens, the gossip key, and the first line and the number of each private key of a datacenter. */
async function secretsOf(scene: SiteScene, at: InvitedHost) {
  const text = (await scene.simulation.settle(allBytes(at.host.world.disk))).toString('latin1');
  const pems = text
    .replaceAll('\\n', '\n')
    .match(/-----BEGIN [A-Z ]*PRIVATE KEY-----[\w+/=\n]+-----END [A-Z ]*PRIVATE KEY-----/g);
  const keys = [...new Set(pems)].flatMap((pem) => {
    const { d = '' } = createPrivateKey(pem).export({ format: 'jwk' });
    return [pem.split('\n')[1]?.slice(0, 60) ?? '', Buffer.from(d, 'base64url').toString('base64')];
  });
  const listed = await scene.own<{ SecretID: string }[]>(at, 'GET', '/v1/acl/tokens');
  const tokens = listed.map(({ SecretID }) => SecretID).filter((one) => one !== 'anonymous');
  const [ring] = await scene.own(at, 'GET', '/v1/operator/keyring');
  expect([new Set(keys).size > 4, tokens.length > 3]).toEqual([true, true]);
  const all = [
    ...tokens.flatMap((one) => formsOf(one, 'hex')),
    ...[...keys, ...Object.keys(ring.Keys)].flatMap((one) => formsOf(one, 'base64')),
  ];
  return { tokens, all };
}

/** Every operation of the HTTP API, with a name where it takes one. */
const OPERATIONS = HTTP_ROUTE_TABLE.routes
  .flatMap((route) => (route as ApiRoute).operations)
  .map(({ verb, template, rpc, parameters }) => ({
    ...{ verb: verb as 'GET', path: template.replace(/\{\w+\}/g, 'x') },
    isOfServers:
      !/^\/v1\/agent\/|\/datacenters$/.test(template) && (rpc ?? parameters?.['dc']) !== undefined,
  }));

/** The operations on servers that succeed for `dc`, although they cannot have reached it. */
async function servedFor(at: InvitedHost, token: string, dc: string): Promise<readonly string[]> {
  const served: string[] = [];
  for (const { verb, path } of OPERATIONS.filter(({ isOfServers }) => isOfServers)) {
    const body = path.startsWith('/v1/config') ? '{"Kind":"service-defaults","Name":"a"}' : '{}';
    const { status } = await at.ask(token, verb, `${path}?dc=${dc}`, body);
    if (status < 400) served.push(`${verb} ${path}`);
  }
  return served;
}

/** Collects all that a host reads from the TLS connections that it dials. */
function tap({ host }: InvitedHost): readonly Buffer[] {
  const { network } = host.world;
  const [received, tlsClient] = [[] as Buffer[], network.tlsClient.bind(network)];
  vi.spyOn(network, 'tlsClient').mockImplementation(async (plain, options) => {
    const stream = await tlsClient(plain, options);
    const listen = stream.listen.bind(stream);
    stream.listen = (listener) =>
      listen({
        data: (chunk) => {
          received.push(Buffer.from(chunk));
          listener.data(chunk);
        },
        end: () => listener.end?.(),
        drain: () => listener.drain?.(),
        closed: (error) => listener.closed?.(error),
      });
    return stream;
  });
  return received;
}

/** Another host, with the files of a site. */
async function copyOf(scene: SiteScene, site: InvitedHost) {
  const { simulation, hub } = scene;
  const { world } = scene.host('copy', 'none').host;
  const read = (at: InvitedHost, file: 'authority' | 'authorityKey' | 'certificate' | 'key') =>
    simulation.settle(at.files.read(file));
  const keyPem = siteKeyFrom(await read(site, 'authorityKey'));
  const place = { datacenter: 'hub', addresses: [], authority: await read(hub, 'authority') };
  const dial = (name: string) =>
    dialHub(world, { site: name, keyPem }, place, `${hub.address}:8443`);
  const tls = {
    caPem: [],
    verify: 'none',
    minVersion: 'TLSv1.2',
    handshakeTimeoutMs: 5_000,
  } as const;
  const identity = { certPem: await read(site, 'certificate'), keyPem: await read(site, 'key') };
  return {
    verdict: (name: string) => simulation.settle(dial(name).then(() => 'admitted', textOf)),
    /** Whether a server answers a ping from the site's own server certificate. */
    isServed: (at: InvitedHost, port: number, servername: string, protocol: string) =>
      simulation.settle(
        world.network
          .connectTcp({ host: at.address, port, timeoutMs: SECOND_MS })
          .then((plain) =>
            world.network.tlsClient(plain, { ...tls, identity, servername, alpn: [protocol] }),
          )
          .then((stream) => exchangeOnce(stream, world.clock, STATUS_PING, {}))
          .then(
            () => true,
            () => false,
          ),
        120 * SECOND_MS,
      ),
    /** Calls `stock` with a certificate of the site's mesh at the hub's public port, past the link. */
    async callPastLink() {
      const leaf = await scene.own(site, 'GET', '/v1/agent/connect/ca/leaf/till');
      const { TrustDomain } = await scene.json(hub, 'GET', '/v1/connect/ca/roots');
      const own = {
        identity: { certPem: leaf.CertPEM, keyPem: leaf.PrivateKeyPEM },
        servername: exportedName('stock', 'shop', TrustDomain),
      };
      const call = { isOpen: true };
      const over = (): void => {
        call.isOpen = false;
      };
      world.network
        .connectTcp({ host: hub.address, port: 8443, timeoutMs: SECOND_MS })
        .then((plain) => world.network.tlsClient(plain, { ...tls, ...own }))
        .then((stream) => stream.listen({ data: () => {}, end: over, closed: over }), over);
      await simulation.run(SECOND_MS);
      return call;
    },
    async link(name: string, opened: (stream: ByteStream) => void = () => {}) {
      const connection = (await simulation.settle(dial(name))).take();
      const listener = { opened, silenceChanged: () => {}, closed: () => {} };
      const link = new SiteLink({ connection, side: 'dialer', clock: world.clock, listener });
      const limits = { signal: new AbortController().signal, timeoutMs: 20 * SECOND_MS };
      const open = (kind: StreamKind, party?: string) => link.open(kind, party) as ByteStream;
      return {
        open,
        call: (method: AnyMethod | { name: string }, body: Uint8Array) =>
          simulation.settle(link.call(method.name, body, limits)),
        /** Whether anything behind the hub answers a TLS handshake for this name. */
        connects: (servername: string, party?: string, alpn: readonly string[] = []) =>
          simulation.settle(
            world.network
              .tlsClient(open('mesh', party), { ...tls, identity, servername, alpn })
              .then(
                () => true,
                () => false,
              ),
          ),
      };
    },
  };
}

describe.each(seeds([1]))('seed %i', (seed) => {
  test("a hub's gateway forwards no stranger into the link of a site", LONG, async () => {
    const scene = await SiteScene.of(seed);
    const { hub, simulation } = scene;
    const shop = await scene.site('shop');
    await scene.serve(hub, 5432);
    await scene.connectBothWays(shop, 'shop', 1631);
    const { TrustDomain } = await scene.own(shop, 'GET', '/v1/connect/ca/roots');
    const servername = `printer.default.default.hub.external.${TrustDomain}`;
    const leaf = await scene.json(hub, 'GET', '/v1/agent/connect/ca/leaf/office');
    const identity = { certPem: leaf.CertPEM, keyPem: leaf.PrivateKeyPEM };
    const tls = { caPem: [], verify: 'none', minVersion: 'TLSv1.2' } as const;
    const reachesSidecar = ({ host: { world } }: InvitedHost) =>
      simulation.settle(
        world.network
          .connectTcp({ host: hub.address, port: 8443, timeoutMs: SECOND_MS })
          .then((plain) =>
            world.network.tlsClient(plain, {
              ...tls,
              identity,
              servername,
              handshakeTimeoutMs: 5_000,
            }),
          )
          .then(
            () => true,
            () => false,
          ),
      );
    const far = new InvitedHost(simulation, 'far', '203.0.113.9', 'none');
    expect([await reachesSidecar(hub), await reachesSidecar(far)]).toEqual([true, false]);

    // A list of the gateways of peers opens no link, but the catalog does.
    const Config = { peer_destinations: ['gateway.partner.example'] };
    await scene.json(hub, 'PUT', '/v1/config', { Kind: 'proxy-defaults', Name: 'global', Config });
    await simulation.run(10 * SECOND_MS);
    expect(await reachesSidecar(far)).toBe(false);
    await scene.json(hub, 'PUT', '/v1/catalog/register', { Node: 'far', Address: far.address });
    await scene.eventually(async () => expect(await reachesSidecar(far)).toBe(true));
  });

  test(
    'a copy of all that a site has held opens nothing, and nothing at all once it is removed',
    LONG,
    async () => {
      const scene = await SiteScene.of(seed);
      const { hub, simulation } = scene;
      const plant = await scene.site('plant');
      const shop = scene.host('shop-1', 'dials out');
      const received = tap(shop);
      await scene.site('shop', shop);
      await scene.serve(hub, 5432);
      await scene.connectBothWays(shop, 'shop', 1631);
      await scene.json(hub, 'PUT', '/v1/kv/private', 'only for the hub');
      await scene.json(hub, 'PUT', '/v1/kv/greeting?dc=shop', 'from an operator');
      for (const [prefix, to] of [
        ['prices/', 'shop'],
        ['wages/', 'plant'],
      ]) {
        await scene.json(hub, 'PUT', `/v1/kv/${prefix}a`, `shared with the ${to}`);
        await scene.json(hub, 'PUT', `/v1/operator/kv-shares?prefix=${prefix}&to=${to}`);
      }
      await scene.eventually(() => scene.own(shop, 'GET', '/v1/kv/prices/a'));
      await scene.eventually(() => scene.own(plant, 'GET', '/v1/kv/wages/a'));
      for (const { verb, path } of OPERATIONS.filter(
        (one) => one.isOfServers && one.verb === 'GET',
      ))
        await hub.ask(scene.token, verb, `${path}?dc=shop`);
      await scene.json(hub, 'GET', '/v1/federation/status?dc=shop');
      const self = await hub.ask(scene.token, 'GET', '/v1/acl/token/self?dc=shop');
      expect([self.status, self.text]).toEqual([403, expect.stringContaining('never sent')]);
      const Rules = 'operator = "write"\nkey_prefix "" { policy = "write" }';
      const { ID } = await scene.json(hub, 'PUT', '/v1/acl/policy', { Name: 'weak', Rules });
      const weak = (await scene.json(hub, 'PUT', '/v1/acl/token', { Policies: [{ ID }] })).SecretID;
      for (const token of [weak, ''])
        expect((await hub.ask(token, 'GET', '/v1/kv/greeting?dc=shop')).status).toBe(403);

      const held = Buffer.concat([
        ...received,
        await simulation.settle(allBytes(shop.host.world.disk)),
      ]);
      for (const text of ['from an operator', 'shared with the shop'])
        expect(Buffer.concat(received).includes(text)).toBe(true);
      const foreign = [
        ...(await secretsOf(scene, hub)).all,
        ...(await secretsOf(scene, plant)).all,
      ];
      const secrets = [...foreign, 'only for the hub', 'shared with the plant', 'wages/'];
      expect(secrets.filter((secret) => held.includes(secret)).map(String)).toEqual([]);

      const [{ tokens }, root] = [await secretsOf(scene, shop), await scene.tokenOf(shop)];
      for (const at of [hub, plant]) {
        for (const token of tokens)
          expect((await at.ask(token, 'GET', '/v1/acl/token/self')).status).toBe(403);
      }
      for (const at of [hub, plant]) {
        for (const { verb, path } of OPERATIONS) {
          const status = async (token: string) => (await at.ask(token, verb, path, '{}')).status;
          expect(await status(root), `${verb} ${path}`).toBe(await status(MADE_UP));
        }
      }
      for (const dc of ['hub', 'plant']) expect(await servedFor(shop, root, dc), dc).toEqual([]);
      for (const [verb, path] of [
        ['GET', '/v1/kv/private'],
        ['PUT', '/v1/config'],
      ] as const) {
        const body = verb === 'PUT' ? '{"Kind":"service-defaults","Name":"web"}' : '';
        expect((await shop.ask(root, verb, `${path}?dc=hub`, body)).text).toContain(
          'this is an untrusted site',
        );
      }

      const copy = await copyOf(scene, shop);
      for (const protocol of [
        'consul/rpc-single',
        'mobius/rpc-single',
        'mobius/tunnel',
        'mobius/join',
      ]) {
        expect(await copy.isServed(hub, 8443, 'server.hub.consul', protocol), protocol).toBe(false);
      }
      expect(await copy.isServed(plant, 8300, 'server.plant.consul', 'consul/rpc-single')).toBe(
        false,
      );
      expect(await copy.isServed(shop, 8300, 'server.shop.consul', 'consul/rpc-single')).toBe(true);
      for (const name of ['plant', 'hub', 'kiosk'])
        expect(await copy.verdict(name)).toContain('unknown');
      for (let tries = 0; tries < 8; tries += 1)
        expect(await copy.verdict('shop')).toContain('busy');
      expect((await scene.statusOf('shop'))?.Cause).toContain('Two hosts dial');

      const calls = [
        await scene.connect(shop, 15_432),
        await scene.connect(hub, 1631),
        await copy.callPastLink(),
      ];
      expect(calls.map(({ isOpen }) => isOpen)).toEqual([true, true, true]);
      await scene.json(hub, 'PUT', `${PATH}/remove?name=shop&replace`);
      await simulation.run(SECOND_MS);
      expect(calls.map(({ isOpen }) => isOpen)).toEqual([false, false, false]);
      expect(await copy.callPastLink()).toEqual({ isOpen: false });
      const receivedBefore = received.length;
      await scene.json(hub, 'PUT', '/v1/kv/prices/a', 'after the removal');
      await simulation.run(20 * SECOND_MS);
      expect(Buffer.concat(received.slice(receivedBefore)).includes('prices/')).toBe(false);
      expect([await copy.verdict('shop'), await scene.call(shop, 15_432)]).toEqual([
        expect.stringContaining('removed'),
        '',
      ]);
      expect(await scene.json(hub, 'GET', '/v1/health/service/printer?peer=shop')).toEqual([]);
      expect(await scene.json(hub, 'GET', '/v1/peerings')).toMatchObject([{ Name: 'plant' }]);

      const successor = await scene.site('shop', scene.host('shop-7', 'dials out'));
      expect(await copy.verdict('shop')).toContain('unknown');
      await scene.own(successor, 'PUT', '/v1/agent/reach/15432', {
        As: 'till',
        Service: 'stock',
        Datacenter: 'hub',
      });
      await scene.reaches(successor, 15_432, hub);
      expect(await scene.call(shop, 15_432)).toBe('');
    },
  );

  test('a site that lies gets only its own, and changes nothing for the others', LONG, async () => {
    const scene = await SiteScene.of(seed, { 'backup.keeper_max_mb': 64 });
    const { hub, simulation } = scene;
    const [plant, shop] = [await scene.site('plant'), await scene.site('shop')];
    await scene.serve(hub, 5432);
    await scene.connectBothWays(plant, 'plant', 1631);
    await scene.serve(hub, 5433);
    await scene.json(hub, 'PUT', '/v1/agent/expose/menu', { Port: 5433, Allow: ['till@shop'] });
    const domainOf = async (at: InvitedHost) =>
      (await scene.own(at, 'GET', '/v1/connect/ca/roots')).TrustDomain;
    const [ofHub, ofPlant] = [await domainOf(hub), await domainOf(plant)];
    const copy = await copyOf(scene, shop);
    shop.crash();
    await simulation.run(5 * SECOND_MS);
    // While the site is off, an operation that succeeds for it has acted on the hub.
    expect(await servedFor(hub, scene.token, 'shop')).toEqual([]);
    expect((await hub.ask(scene.token, 'GET', '/v1/operator/keyring?dc=Shop')).text).toContain(
      'run it on a host of "shop"',
    );
    await scene.json(hub, 'GET', '/v1/operator/keyring?dc=elsewhere');
    let answer = (stream: ByteStream): void => stream.listen({ data: () => {} });
    const link = await copy.link('shop', (stream) => answer(stream));

    const served: string[] = [];
    for (const method of METHODS) {
      const outcome = await link
        .call(method, encode(method.request, method.request.zero()))
        .catch(textOf);
      if (
        typeof outcome !== 'string' ||
        !(isUnknownMethod(outcome) || outcome.includes("can't find service"))
      ) {
        served.push(method.name);
      }
    }
    expect(METHODS.length).toBeGreaterThan(150);
    const marked = METHODS.filter(({ forSites }) => forSites).map(({ name }) => name);
    expect(served.sort()).toEqual([...marked, SITE_REPORT.name].sort());
    expect(marked.sort()).toEqual([
      KEY_SHARE_SITE_PULL.name,
      'Lineage.Compare',
      SITE_KEEP.name,
      'Withdrawal.Devices',
    ]);

    await scene.json(hub, 'PUT', '/v1/kv/wages/anna', '1');
    await scene.json(hub, 'PUT', '/v1/operator/kv-shares?prefix=wages/&to=plant');
    const pull = (Page: PageRequest | null) => {
      const asPlant = SitePullRequest.of({ Replica: 'plant', Token: scene.token, Page });
      return link.call(KEY_SHARE_SITE_PULL, encode(SitePullRequest, asPlant));
    };
    expect(decode(PullReply, await pull(null)).Offers).toEqual([]);
    await expect(pull(PageRequest.of({ Prefix: 'wages/' }))).rejects.toThrow(
      'not shared with shop',
    );

    const To = { Host: '', Port: 443 };
    const list = { Ports: [], Devices: [{ Service: 'xray', To, At: [], Check: '', Allow: [] }] };
    for (const site of ['plant', 'shop']) {
      const prefix = `fleet/groups/${site}/`;
      await scene.json(hub, 'PUT', `/v1/operator/kv-shares?prefix=${prefix}&to=${site}`);
      await scene.json(hub, 'PUT', `/v1/kv/${prefix}ports`, list);
    }
    const { request, reply } = WITHDRAWAL_DEVICES;
    const asked = encode(request, { ...request.zero(), Groups: ['plant', 'shop'] });
    const { Devices } = decode(reply, await link.call(WITHDRAWAL_DEVICES, asked));
    expect(Devices.map(({ Group }) => Group)).toEqual(['shop']);

    const Request = KeeperRequest.of({
      Op: 'write',
      Owner: 'plant',
      Name: 'plant-20260101T000000Z-1.snap.age',
      Bytes: 1,
      Data: Uint8Array.of(1),
    });
    await expect(
      link.call(SITE_KEEP, encode(SITE_KEEP.request, { Datacenter: 'hub', Request })),
    ).rejects.toThrow('only encrypted backups of shop');
    const report = SiteReport.of({
      Problems: Array(99).fill('\u001b[2J'.repeat(999)),
      Wanted: ['plant', 'kiosk'],
    });
    const news = decode(HubNews, await link.call(SITE_REPORT, encode(SiteReport, report)));
    expect(news.Partners).toEqual([]);
    const told = JSON.stringify((await scene.statusOf('shop'))?.Problems);
    expect([told.length < 3_000, told.includes('"\\u001b')]).toEqual([true, false]);

    expect(await link.connects(`menu.default.default.shop.external.${ofHub}`)).toBe(true);
    expect(
      await link.connects(`menu.default.default.shop.external.${ofHub}`, undefined, [
        'mobius/tunnel',
      ]),
    ).toBe(false);
    for (const name of [
      'server.hub.consul',
      `stock.default.hub.internal.${ofHub}`,
      `stock.default.default.plant.external.${ofHub}`,
      `stock.default.default.shop.external.${ofHub}`,
      `printer.default.default.hub.external.${ofPlant}`,
    ]) {
      for (const party of [undefined, 'plant', 'hub'])
        expect(await link.connects(name, party), name).toBe(false);
    }

    // A length without end, as the answer to an operator, as a request, and in the peering's stream.
    const endless = Buffer.concat([
      Buffer.from('db7fffffff', 'hex'),
      Buffer.alloc(LINK_LIMITS.replyBytes / 32),
    ]);
    const header = { ServiceMethod: 'KVS.Get', Seq: 1, Error: '' };
    for (const body of [endless, Buffer.from('dd00ffffff', 'hex'), Buffer.from('c1', 'hex')]) {
      answer = (stream) =>
        stream.listen({ data: () => stream.write(encodeResponse(header, body)) });
      expect((await hub.ask(scene.token, 'GET', '/v1/kv/a?dc=shop')).status).toBe(500);
    }
    await expect(link.call(SITE_REPORT, endless)).rejects.toThrow();
    const closed = new Set<number>();
    const count = LINK_LIMITS.streams - 200;
    for (let at = 0; at < count; at += 1) {
      const stream = link.open((['peering', 'calls', 'mesh'] as const)[at % 3] ?? 'news');
      stream.listen({ data: () => {}, end: () => stream.end(), closed: () => void closed.add(at) });
      stream.write(endless.subarray(at % 2, 64));
    }
    expect(await scene.call(plant, 15_432)).toBe(hub.name);
    await simulation.run(15 * SECOND_MS);
    expect(count - closed.size).toBeLessThanOrEqual(2 * LINK_LIMITS.calls + 1);
    expect(await scene.call(hub, 1631)).toBe(plant.name);
    expect(await scene.statusOf('plant')).toMatchObject({ Healthy: true });
  });
});
