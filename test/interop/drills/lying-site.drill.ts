// A host with the key of a site sends endless and oversized data to a hub with a heap of 256 MB. The hub
// must go on writing, and another site must keep its calls and its shared keys throughout.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { textOf } from '../../../src/base/errors/text.ts';
import { NodeFolder } from '../../../src/federation/joining/node-folder.ts';
import { dialHub, siteKeyFrom } from '../../../src/federation/sites/handshake.ts';
import { LINK_LIMITS, LINK_RESUMPTION } from '../../../src/federation/sites/limits.ts';
import { SiteLink, type StreamKind } from '../../../src/federation/sites/link.ts';
import { KeeperRequest } from '../../../src/model/federation/backup.ts';
import { PageRequest, SitePullRequest } from '../../../src/model/kv/key-share.ts';
import { KEY_SHARE_SITE_PULL } from '../../../src/rpc/methods/key-share.ts';
import { SITE_KEEP, SITE_REPORT } from '../../../src/rpc/methods/sites.ts';
import { EMPTY_DIGEST } from '../../../src/server/shares/tally.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { encodeRequest, encodeResponse } from '../../../src/wire/rpc/headers.ts';
import { ResumableStreams } from '../../../src/wire/tunnel/resumable.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import type { ByteStream } from '../../../src/world/world.ts';
import { residentMib } from '../../bench/gossip/usage.ts';
import {
  crowded,
  ENDLESS_METRICS,
  SWELLING_REPLIES,
} from '../../support/federation/site-replies.ts';
import { hostileMessages } from '../hostile-peer-messages.ts';
import { figure, killProgram, NETWORK, pause, until } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const at = (number: number): string => `${NETWORK}.${90 + number}.1`;
const [HUB, PLANT] = [at(1), at(2)];
const [STOCK, TILL] = [15_491, 15_492];
const LIE_MS = 5_000;
const MIB = 1024 * 1024;

const world = createNodeWorld();
const hosts = new Hosts();
const stock = createServer((_, reply) => reply.end('stock'));
afterAll(async () => {
  stock.close();
  await hosts.close();
});

interface Liar {
  readonly link: SiteLink;
  /** Aborted when the lie has lasted long enough. */
  readonly signal: AbortSignal;
  /** Answers the calls of the hub's operators. */
  answer: Uint8Array;
}

/** Keeps `count` streams open. Each gets `first` and then `rest` without end, and is never read. */
async function flood(liar: Liar, kind: StreamKind, count: number, first: Uint8Array, rest = first) {
  const open = new Set<ByteStream>();
  while (!liar.signal.aborted) {
    for (let more = count - open.size; more > 0; more--) {
      const stream = liar.link.open(kind);
      if (stream instanceof Error) break;
      stream.listen({ data: () => {}, closed: () => void open.delete(stream) });
      stream.pause();
      open.add(stream);
      stream.write(first);
    }
    for (const stream of open) if (stream.bufferedBytes === 0) stream.write(rest);
    await pause(20);
  }
}

const request = (ServiceMethod: string, body: Uint8Array) =>
  encodeRequest({ ServiceMethod, Seq: 1 }, body);
const Page = PageRequest.of({ Prefix: 'prices/', Digest: EMPTY_DIGEST });
const PAGE = encode(SitePullRequest, SitePullRequest.of({ Replica: 'plant', Page }));
const ENDLESS = Buffer.from('db001f0000', 'hex');
const ZEROS = Buffer.alloc(64 * 1024);

function lies(ask: (path: string) => Promise<Response>) {
  const calls = (liar: Liar, method: string, body: Uint8Array) =>
    flood(liar, 'calls', 2 * LINK_LIMITS.calls, request(method, body));
  const Request = KeeperRequest.of({
    ...{ Op: 'write', Owner: 'plant', Name: 'plant-20260101T000000Z-1.snap.age' },
    ...{ Bytes: 2 ** 40, Data: Buffer.alloc(MIB) },
  });
  const replies = (count: number) => async (liar: Liar) => {
    const header = { ServiceMethod: 'KVS.List', Seq: 1, Error: '' };
    liar.answer = encodeResponse(header, crowded('Entries', count, 0x80));
    const operator = async () => {
      while (!liar.signal.aborted) await (await ask('kv/?recurse&dc=shop')).arrayBuffer();
    };
    await Promise.all([1, 2, 3, 4].map(operator));
  };
  const swelling = Object.entries({ ...SWELLING_REPLIES, 'endless metrics': ENDLESS_METRICS }).map(
    ([what, { method, path, bytes }]) => {
      // Encoding can block this process for seconds, in which an open link would count as silent.
      const answer = encodeResponse({ ServiceMethod: method.name, Seq: 1, Error: '' }, bytes());
      const lie = async (liar: Liar) => {
        liar.answer = answer;
        expect(await (await ask(path)).text(), what).toMatch(/shop is refused|reason="failed"/);
      };
      return [what, lie] as const;
    },
  );
  return Object.entries<(liar: Liar) => Promise<unknown>>({
    ...Object.fromEntries(swelling),
    'requests that never end': (liar) =>
      flood(liar, 'calls', 500, request(SITE_REPORT.name, ENDLESS), ZEROS),
    'reports with two million names': (liar) =>
      flood(liar, 'calls', 3, request(SITE_REPORT.name, crowded('Wanted', 2_000_000, 0xa0))),
    'pulls with 50,000 reports': (liar) =>
      calls(liar, KEY_SHARE_SITE_PULL.name, crowded('Reports', 50_000, 0x80)),
    'pages under the name of another, never read': (liar) =>
      calls(liar, KEY_SHARE_SITE_PULL.name, PAGE),
    'backups under the name of another': (liar) =>
      flood(
        liar,
        'calls',
        3,
        request(SITE_KEEP.name, encode(SITE_KEEP.request, { Datacenter: 'hub', Request })),
      ),
    'connections that name no service': (liar) =>
      flood(
        liar,
        'mesh',
        LINK_LIMITS.streams,
        Buffer.from('160301400001', 'hex'),
        Uint8Array.of(0),
      ),
    'connections with endless data': (liar) => flood(liar, 'mesh', 500, ZEROS),
    'replies with 30 million keys': replies(30_000_000),
    'replies with 100,000 keys': replies(100_000),
    'the hostile messages of a peer': async ({ link }) => {
      for (const [, , frames] of hostileMessages()) {
        const stream = link.open('peering');
        if (stream instanceof Error) throw stream;
        stream.listen({ data: () => {}, end: () => stream.destroy() });
        for (const frame of frames()) stream.write(frame);
        await until('the end of the messages', READY_MS, () => stream.bufferedBytes === 0);
        await pause(600);
      }
    },
  });
}

/** Of a process's main thread (proc(5): `utime` and `stime`, in hundredths of a second). */
function cpuMs(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/task/${pid}/stat`, 'utf8');
  const [utime, stime] = stat.replace(/.*\) /s, '').split(' ').slice(11, 13);
  return 10 * (Number(utime) + Number(stime));
}

test('a site that lies changes nothing for the others', async () => {
  const hub = hosts.host('hub', ['env', 'NODE_OPTIONS=--max-old-space-size=256']);
  const [plant, shop] = [hosts.host('plant'), hosts.host('shop')];
  const { child, lines } = await hub.start(
    `-datacenter=hub -address=${HUB} -gateway-address=${HUB}:8443 -wan-address=${HUB}:8443`,
  );
  const pid = child.pid ?? 0;
  const invited = async (name: string) =>
    `-join=${await hub.output(`federation invite -untrusted ${name}`)}`;
  await plant.start(`${await invited('plant')} -address=${PLANT}`);
  await killProgram(await shop.start(`${await invited('shop')} -address=${at(3)}`));
  const askAt = (address: string, token: string) => (path: string, body?: string) =>
    fetch(`http://${address}:8500/v1/${path}`, {
      ...(body !== undefined && { method: 'PUT', body }),
      headers: { 'X-Consul-Token': token },
    });
  const [atHub, atPlant] = [
    askAt(HUB, hub.managementToken()),
    askAt(PLANT, plant.managementToken()),
  ];
  for (let key = 0; key < 8; key++) await atHub(`kv/prices/${key}`, 'x'.repeat(200_000));
  await hub.output('kv share prices/ plant shop');
  await once(stock.listen(STOCK, '127.0.0.1'), 'listening');
  await hub.output(`expose -allow=till@plant,till@shop stock ${STOCK}`);
  await plant.output(`reach -as=till stock.hub ${TILL}`);
  const call = () =>
    fetch(`http://127.0.0.1:${TILL}`, { headers: { connection: 'close' } }).then(
      (one) => one.text(),
      textOf,
    );
  await until('a first call', READY_MS, async () => (await call()) === 'stock');
  const linkOfPlant = async () =>
    JSON.parse(await (await atHub('operator/federation/sites')).text())[0];
  const before = await linkOfPlant();

  const files = (host: typeof hub) => new NodeFolder(world.disk, join(host.folder, 'mobius-data'));
  const own = { site: 'shop', keyPem: siteKeyFrom(await files(shop).read('authorityKey')) };
  const place = { datacenter: 'hub', addresses: [], authority: await files(hub).read('authority') };
  const dial = (): ReturnType<typeof dialHub> =>
    dialHub(world, own, place, `${HUB}:8443`).catch(() => pause(200).then(dial));

  let price = 0;
  for (const [what, lie] of lies(atHub)) {
    const opened = (stream: ByteStream): void =>
      stream.listen({ data: () => void stream.write(liar.answer) });
    const connection = (await dial()).take();
    const write = connection.write.bind(connection);
    let sentBytes = 0;
    connection.write = (chunk) => {
      sentBytes += chunk.length;
      return write(chunk);
    };
    const link = new SiteLink({
      ...{ connection, side: 'dialer', clock: world.clock },
      listener: { opened, silenceChanged: () => {}, closed: () => {} },
      resumable: { streams: new ResumableStreams(world, LINK_RESUMPTION), peer: 'hub' },
    });
    const liar: Liar = { link, signal: AbortSignal.timeout(LIE_MS), answer: new Uint8Array(0) };
    let isOver = false;
    const lying = lie(liar).finally(() => {
      isOver = true;
    });
    const most = { waitMs: 0, mib: 0 };
    while (!isOver) {
      // The time for which the hub has worked, since a busy machine delays it too.
      const beganMs = cpuMs(pid);
      expect(await (await atHub('kv/prices/milk', `${++price}`)).text(), what).toBe('true');
      most.waitMs = Math.max(most.waitMs, cpuMs(pid) - beganMs);
      most.mib = Math.max(most.mib, Math.round(residentMib(pid)));
      const hasPrice = async () =>
        (await (await atPlant('kv/prices/milk?raw')).text()) === `${price}`;
      await until(`the price at the other site, during ${what}`, READY_MS, hasPrice);
      expect(await call(), what).toBe('stock');
    }
    await lying;
    link.close('the lie is over');
    figure(
      `${what}, ${Math.round(sentBytes / 1024)} KiB: a write has waited for at most ${most.waitMs} ms of work; ${most.mib} MiB resident`,
    );
    expect.soft(most.waitMs, what).toBeLessThan(1_000);
  }
  expect(await linkOfPlant()).toMatchObject({
    Name: 'plant',
    State: 'online',
    Since: before.Since,
  });
  expect(lines.filter((line) => /crashed|heap limit/.test(line))).toEqual([]);
  expect(child.exitCode).toBeNull();
});
