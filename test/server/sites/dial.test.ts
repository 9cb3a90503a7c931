/** How a site finds its hub, and how each end proves who it is. TLS itself is left out. */

import { createHash, ECDH, hkdfSync, sign, X509Certificate } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { receiveMessage, sendMessage } from '../../../src/federation/joining/channel.ts';
import {
  AcceptedOffer,
  challenge,
  dialHub,
  siteKeyFrom,
} from '../../../src/federation/sites/handshake.ts';
import { type Hub, hubIn } from '../../../src/federation/sites/records.ts';
import { SiteChallenge, SiteProof, SiteVerdict } from '../../../src/model/federation/site.ts';
import { dialRound } from '../../../src/server/sites/dial.ts';
import type { SitePortDeps } from '../../../src/server/sites/port.ts';
import { parseSigningKey } from '../../../src/wire/tls/pki/keys.ts';
import { collect, settle, streamPair, type TestStream } from '../../support/world/stream-pair.ts';
import { NEVER } from '../shares/datacenter.ts';
import {
  HUB_CA,
  HUB_PLACE,
  Leader,
  notingLink,
  outcomeOf,
  SHOP_KEY,
  SHOP_KEY_PEM,
  WEST_CA,
} from './leader.ts';

const ADDRESS = '10.0.0.1:8443';
const AS_SITE = { alpn: ['mobius/site'], serverName: 'server.hub.consul' };
const OWN = { site: 'shop', keyPem: SHOP_KEY_PEM };

/** A hub that sends these messages, whatever the site says. */
const saying =
  (Refusal: string, Nonce: Uint8Array | null = new Uint8Array(32)) =>
  (stream: TestStream) => {
    sendMessage(stream, SiteChallenge, { Nonce });
    sendMessage(stream, SiteVerdict, { Refusal, Protocol: 0 });
  };

function dialing(accept: (stream: TestStream) => void) {
  const shop = new Leader('shop');
  const streams: TestStream[] = [];
  shop.listeners.set(ADDRESS, (stream) => {
    streams.push(stream);
    accept(stream);
  });
  return { shop, streams, offer: dialHub(shop.world, OWN, HUB_PLACE, ADDRESS) };
}

// A join that was cut off may be repeated by another release.
test('the key of a site is derived from that of its first authority, always in the same way', () => {
  const { d } = parseSigningKey(siteKeyFrom('authority')).key.export({ format: 'jwk' });
  expect(d).toBe(
    Buffer.from(hkdfSync('sha256', 'authority', '', 'mobius site key 0', 32)).toString('base64url'),
  );
});

// About one derivation in four billion gives a number that is too large for the curve.
test('the key of a site is that of the next round if the curve refuses the first', () => {
  const setting = vi.spyOn(ECDH.prototype, 'setPrivateKey').mockImplementationOnce(() => {
    throw new RangeError('Private key is not valid for specified curve');
  });
  try {
    const { d } = parseSigningKey(siteKeyFrom('authority')).key.export({ format: 'jwk' });
    const next = hkdfSync('sha256', 'authority', '', 'mobius site key 1', 32);
    expect(d).toBe(Buffer.from(next).toString('base64url'));
  } finally {
    setting.mockRestore();
  }
});

describe('a site that dials', () => {
  test('demands a certificate for the servers of its hub, and keeps what follows the verdict', async () => {
    const { shop, streams, offer } = dialing(saying(''));
    streams[0]?.write(Buffer.from('frames'));
    const { address, take, refuse } = await offer;
    const rest = collect(take());
    await settle();
    expect([address, `${rest.bytes()}`]).toEqual([ADDRESS, 'frames']);
    expect(shop.options).toEqual([
      {
        host: '10.0.0.1',
        port: 8443,
        timeoutMs: 4000,
        ifResolverFails: 'last-addresses',
        hasHeartbeat: true,
      },
      {
        ...{ caPem: [HUB_CA.certPem], verify: 'name', servername: 'server.hub.consul' },
        ...{ alpn: ['mobius/site'], minVersion: 'TLSv1.3', handshakeTimeoutMs: 10_000 },
      },
    ]);
    refuse('later');
    await settle();
    expect(streams[0]?.destroyed).toBe(true);
  });

  test.each([
    ...['unknown', 'removed', 'elsewhere', 'busy', 'later'].map((why) => [why, why]),
    ['of a later release', 'later'],
  ])('takes the refusal "%s" as "%s", and closes', async (sent, why) => {
    const { streams, offer } = dialing(saying(sent));
    await expect(offer).rejects.toMatchObject({
      name: 'LinkRefused',
      why,
      message: `the link was refused (${why})`,
    });
    await settle();
    expect(streams[0]?.destroyed).toBe(true);
  });

  test.each([null, new Uint8Array(31)])(
    'signs no challenge of another length (%#)',
    async (nonce) => {
      expect(await outcomeOf(dialing(saying('', nonce)).offer)).toBe(
        'the server there does not take sites',
      );
    },
  );

  test.each([{}, { tls: { client: { alpn: null, servername: null } } }])(
    'signs nothing without a certificate (%#)',
    async (options) => {
      const [near, far] = streamPair(options);
      const { world } = new Leader('shop');
      Object.assign(world.network, { connectTcp: async () => near });
      saying('')(far);
      expect(await outcomeOf(dialHub(world, OWN, HUB_PLACE, ADDRESS))).toBe(
        'the server there does not take sites',
      );
    },
  );

  test('waits ten seconds for a message, which has at most 512 bytes', async () => {
    const { shop, offer } = dialing(() => {});
    const outcome = outcomeOf(offer);
    await shop.clock.advance(10_000);
    expect(await outcome).toBe('no message within 10000 ms');
    expect(await outcomeOf(dialing(saying('x'.repeat(512))).offer)).toMatch(/exceeds 512$/);
  });
});

test.each([
  ['the name, the certificate and the challenge', {}, true],
  ['another name', { name: 'plant' }, false],
  ['the certificate of a host in the middle', { certPem: WEST_CA.certPem }, false],
  ['an earlier challenge', { nonce: new Uint8Array(32) }, false],
  ['nothing', null, false],
])(
  'a proof counts only with the present name, certificate and challenge: it signs %s',
  async (_, signs, counts) => {
    const hub = new Leader();
    const [near, far] = streamPair();
    const claim = challenge(hub, far, HUB_CA.certPem);
    const { Nonce } = await receiveMessage(near, SiteChallenge, {
      ...hub,
      bytesMax: 512,
      timeoutMs: 1,
    });
    const { name, certPem, nonce } = {
      name: 'shop',
      certPem: HUB_CA.certPem,
      nonce: Nonce ?? Buffer.of(),
      ...signs,
    };
    const hash = createHash('sha256').update(new X509Certificate(certPem).raw).digest();
    const signed = Buffer.concat([Buffer.from(`mobius site link\n${name}\n`), hash, nonce]);
    sendMessage(near, SiteProof, {
      Protocol: 0,
      Site: 'shop',
      Seen: null,
      Signature: signs && sign('sha256', signed, SHOP_KEY_PEM),
    });
    expect([(await claim).name, (await claim).isSignedBy(SHOP_KEY)]).toEqual(['shop', counts]);
  },
);

describe('a connection that waits for its verdict', () => {
  function waiting() {
    const [{ clock }, [near, far]] = [new Leader(), streamPair()];
    return { clock, near, far, offer: new AcceptedOffer(far, clock, { protocol: 1 }) };
  }

  test('is closed after ten seconds, unless it is taken', async () => {
    const [left, taken] = [waiting(), waiting()];
    expect([taken.offer.take(), taken.offer.address]).toEqual([
      taken.far,
      taken.far.remote.address,
    ]);
    for (const { clock } of [left, taken]) await clock.advance(10_000);
    expect([left.far.destroyed, taken.far.destroyed]).toEqual([true, false]);
  });

  test.each([
    ['sends more', (near: TestStream) => near.write(Buffer.of(1))],
    ['ends', (near: TestStream) => near.end()],
    ['closes', (near: TestStream) => near.destroy()],
  ])('stays open after a refusal until the site %s', async (_, act) => {
    const { clock, near, far, offer } = waiting();
    offer.refuse('busy');
    await settle();
    expect(far.destroyed).toBe(false);
    act(near);
    await settle();
    expect([far.destroyed, clock.armed]).toEqual([true, 0]);
  });
});

describe('the server port', () => {
  const verdictOf = (hub: Leader, more?: Partial<SitePortDeps>) =>
    outcomeOf(dialing((stream) => void hub.port(more).serve(stream, AS_SITE)).offer);

  test('hands over a site that has proved its key', async () => {
    const hub = new Leader().sites({ shop: { key: SHOP_KEY } });
    const proven: string[] = [];
    await verdictOf(hub, { proven: (site, key, offer) => proven.push(site, key) && offer.take() });
    expect(proven).toEqual(['shop', SHOP_KEY]);
    expect(hub.options).toEqual([
      {
        identity: HUB_CA,
        handshakeTimeoutMs: 10_000,
        alpn: ['mobius/site'],
        minVersion: 'TLSv1.3',
        sessions: 'none',
      },
    ]);
  });

  const OTHER_KEY = new X509Certificate(WEST_CA.certPem).publicKey
    .export({ type: 'spki', format: 'der' })
    .toString('base64');

  test.each([
    [{ plant: { key: SHOP_KEY } }, 'unknown'],
    [{ shop: { key: OTHER_KEY } }, 'unknown'],
    [{ shop: { key: OTHER_KEY, removed: true } }, 'unknown'],
    [{ shop: { key: SHOP_KEY, removed: true } }, 'removed'],
    [{ shop: { key: SHOP_KEY, hub: 'west' } }, 'elsewhere'],
  ])('refuses any other, and says why only to the owner of the key (%#)', async (sites, why) => {
    expect(await verdictOf(new Leader().sites(sites))).toBe(`the link was refused (${why})`);
  });

  test('of a new leader, which may lack a removal, admits nobody yet', async () => {
    const hub = new Leader().sites({ shop: { key: SHOP_KEY } });
    hub.consensusView.readyForConsistentReads = false;
    expect(await verdictOf(hub)).toBe('the link was refused (later)');
  });

  test('closes a connection whose handshake fails', async () => {
    const [, far] = streamPair();
    const port = new Leader().port({ tls: { incomingInsecure: () => undefined } });
    expect([await outcomeOf(port.serve(far, AS_SITE)), far.destroyed]).toEqual([
      'there is no certificate to serve',
      true,
    ]);
  });

  test('keeps 1,024 connections without a proof, and does not count those with one', async () => {
    const port = new Leader().sites({ shop: { key: SHOP_KEY } }).port();
    const admitted = dialing((stream) => void port.serve(stream, AS_SITE));
    await admitted.offer;
    const strangers = Array.from({ length: 1025 }, () => streamPair()[1]);
    for (const stream of strangers) void outcomeOf(port.serve(stream, AS_SITE));
    expect(
      [...admitted.streams, ...strangers].flatMap((one, at) => (one.destroyed ? at : [])),
    ).toEqual([1]);
  });

  test.each([
    [{ alpn: ['h2', 'mobius/site'], serverName: null }, true],
    [{ alpn: [], serverName: 'web.external.shop.consul' }, true],
    [{ alpn: [], serverName: '.external.shop.consul' }, true],
    [{ alpn: [], serverName: 'a.external.x.external.shop.consul' }, true],
    [{ alpn: [], serverName: 'web.external.peer.consul' }, false],
    [{ alpn: [], serverName: 'web.external.other.consul' }, false],
    [{ alpn: [], serverName: 'internal.shop.consul' }, false],
    [{ alpn: ['h2'], serverName: null }, false],
  ])('takes %j: %s', async (hello, isTaken) => {
    const hub = new Leader();
    await Promise.all([hub.peering('peer'), hub.peering('shop', 'mark')]);
    expect(hub.port().takes(hello)).toBe(isTaken);
  });

  test.each([
    ['10.0.0.2:8300', ['10.0.0.2:8300'], 'hello'],
    ['10.0.0.3:8300', ['10.0.0.3:8300'], undefined],
    ['', [], undefined],
  ])(
    'of a follower passes a connection unread to its leader %j',
    async (leaderAddress, dialed, passed) => {
      const [hub, [near, far]] = [new Leader(), streamPair()];
      Object.assign(hub.consensusView, { leading: false, leaderAddress });
      const got: ReturnType<typeof collect>[] = [];
      hub.listeners.set('10.0.0.2:8300', (stream) => got.push(collect(stream)));
      near.write(Buffer.from('hello'));
      await hub.port().serve(far, AS_SITE);
      await settle();
      expect([hub.dialed, got[0]?.bytes().toString(), far.destroyed]).toEqual([
        dialed,
        passed,
        !passed,
      ]);
    },
  );

  test.each([
    ['hub', 'shop', false, ['_/mesh']],
    ['hub', 'shop', true, []],
    ['hub', 'plant', false, []],
    ['shop', 'hub', false, ['_/mesh']],
    ['shop', 'plant', false, ['plant/mesh']],
  ])(
    'of %s sends a call for %s into the link, unless that is silent (%s)',
    async (own, owner, isSilent, expected) => {
      const [leader, [, far]] = [new Leader(own), streamPair()];
      const { link, opened } = notingLink({ isSilent });
      if (own === 'shop') leader.isSite();
      await leader.end(own === 'shop' ? 'hub' : 'shop', { link }).peering(owner, 'mark');
      await leader.port().serve(far, { alpn: [], serverName: `web.external.${owner}.consul` });
      expect([opened, far.destroyed]).toEqual([expected, expected.length === 0]);
    },
  );
});

describe('a round of dials', () => {
  const at = (...hosts: readonly number[]) => hosts.map((host) => `10.0.0.${host}:8443`);
  const WEST = { datacenter: 'west', addresses: at(8, 9), authority: WEST_CA.certPem };

  function siteWith(more: Partial<Hub>, hubs: Readonly<Record<number, string>> = {}) {
    const shop = new Leader('shop').isSite(more);
    const streams: TestStream[] = [];
    for (const [host, refusal] of Object.entries(hubs)) {
      shop.listeners.set(
        `10.0.0.${host}:8443`,
        (stream) => streams.push(stream) && saying(refusal)(stream),
      );
    }
    const random = { ...shop.random, uint32: () => 7 };
    const round = (failures = 0, signal = NEVER) =>
      dialRound({ ...shop, random }, failures, signal);
    return { shop, streams, round };
  }
  const THREE = { places: [WEST, { ...HUB_PLACE, addresses: at(1, 2, 3) }] };

  test('begins at a random gateway, tries each once and the given address last, and reports the last fault', async () => {
    const { shop, round } = siteWith(THREE);
    shop.setRow('members-hub-address', { address: at(4)[0] });
    expect(await round()).toMatchObject({
      cause: 'The hub hub does not answer at 10.0.0.4:8443 (connection refused).',
    });
    expect(shop.dialed).toEqual(at(2, 3, 1, 4));
  });

  test.each([
    ['', { address: at(3)[0] }],
    ['removed', { id: 'site.removed', cause: 'hub has removed this site.' }],
  ])('ends with the first verdict (%j)', async (refusal, outcome) => {
    const { shop, round } = siteWith(THREE, { 3: refusal });
    expect(await round()).toMatchObject(outcome);
    expect(shop.dialed).toEqual(at(2, 3));
  });

  test('says that no address is known', async () => {
    expect(await siteWith({ places: [{ ...HUB_PLACE, addresses: [] }] }).round(3)).toMatchObject({
      cause: 'The hub hub does not answer at any address (none is known).',
    });
  });

  test('fails without a record of the hub', async () => {
    for (const round of [
      siteWith({ places: [WEST] }).round(),
      dialRound(new Leader('shop'), 0, NEVER),
    ]) {
      expect(await outcomeOf(round)).toBe('shop has no record of its hub');
    }
  });

  test('that was stopped dials nothing', async () => {
    const { shop, round } = siteWith(THREE);
    await round(3, AbortSignal.abort());
    expect(shop.dialed).toEqual([]);
  });

  test.each([
    [2, '', at(1), 'hub'],
    [3, 'elsewhere', at(1, 9), 'hub'],
    [3, '', at(1, 9), 'west'],
  ])(
    'after %i failures, when another datacenter would answer %j, dials %j',
    async (failures, verdict, dialed, name) => {
      const { shop, streams, round } = siteWith({ places: [HUB_PLACE, WEST] }, { 9: verdict });
      expect(await round(failures)).toMatchObject({ id: 'site.hub-unreachable' });
      await settle();
      expect([shop.dialed, hubIn(shop.view)?.name]).toEqual([dialed, name]);
      expect(streams.every(({ destroyed }) => destroyed)).toBe(true);
    },
  );
});
