/** Goal: of all senders, claimed origins and server names, a gateway forwards exactly those of its table. */

import { expect, test } from 'vitest';
import type { PeerTarget } from '../../../src/federation/gateway/peer-routes.ts';
import {
  type SiteArrival,
  SiteBoundary,
  type SiteRules,
} from '../../../src/federation/sites/tunnels/rules.ts';

const PLACES = ['hub', 'shop', 'plant', 'kiosk', 'spoke'];
const nameOf = (caller: string, owner: string) =>
  `db.default.default.${caller}.external.${owner}.consul`;
const place = (name: string, ...partners: readonly string[]) => ({
  ...{ name, domain: `${name}.consul`, hasTunnels: true, keys: [], partners },
});

/** Lists what is forwarded for a sender, as `ORIGIN as CALLER to OWNER`. All of `db` is exported. */
function listForwarded(
  datacenter: string,
  rules: SiteRules,
  kind: SiteArrival['kind'],
  sender: string,
) {
  const peerTargets = new Map<string, PeerTarget>(
    PLACES.map((caller) => [nameOf(caller, datacenter), { local: 'db' }]),
  );
  const boundary = new SiteBoundary(rules, {
    datacenter,
    trustDomain: `${datacenter}.consul`,
    peerTargets,
  });
  const judge = (origin: string, serverName: string) =>
    boundary.judge(
      { kind, place: sender, visited: [`${origin}/1`, `${sender}/2`] },
      { serverName, alpn: [] },
    );
  return PLACES.flatMap((origin) => {
    for (const name of PLACES.flatMap((one) => [
      `server.${one}.consul`,
      `db.default.${one}.internal.${one}.consul`,
    ]))
      expect(judge(origin, name), name).toBeTypeOf('string');
    return PLACES.flatMap((caller) =>
      PLACES.flatMap((owner) => {
        const call = judge(origin, nameOf(caller, owner));
        if (typeof call === 'string') return [];
        expect([call.from, call.to ?? datacenter, boundary.mayGoOn(call)]).toEqual([
          origin,
          owner,
          true,
        ]);
        // A caller of this datacenter may send any name of the other end, which judges it.
        return origin === datacenter && caller !== origin
          ? []
          : `${origin} as ${caller} to ${owner}`;
      }),
    );
  });
}

const AT_HUB = {
  places: [place('shop', 'plant'), place('plant', 'shop'), place('kiosk')],
  siblings: [],
};
const HUB = { name: 'hub', authority: '', addresses: [], admitted: [], linkedAtMs: 0 };
const AT_SHOP = { hub: HUB, places: [place('hub'), place('plant')], siblings: [] };

test.each([
  ['shop', ['shop as shop to hub', 'shop as shop to plant']],
  ['kiosk', ['kiosk as kiosk to hub']],
  ['spoke', []],
  ['hub', []],
])('at a hub, the site %s calls only under its own name', (site, expected) => {
  expect(listForwarded('hub', AT_HUB, 'site', site)).toEqual(expected);
});

test('at a site, the hub brings calls of itself and of partners, and none is passed on', () => {
  expect(listForwarded('shop', AT_SHOP, 'hub', 'hub')).toEqual([
    'hub as hub to shop',
    'plant as plant to shop',
  ]);
});

test('a sibling only has calls passed on', () => {
  expect(listForwarded('hub', AT_HUB, 'sibling', 'hub')).toEqual([
    ...['hub as hub to shop', 'hub as hub to plant', 'hub as hub to kiosk'],
    ...['shop as shop to plant', 'plant as plant to shop'],
  ]);
  expect(listForwarded('shop', AT_SHOP, 'sibling', 'shop')).toEqual([
    'shop as shop to hub',
    'shop as shop to plant',
  ]);
});

test('a suspended site is refused in a tunnel and through the link', () => {
  const places = [{ ...place('shop'), isSuspended: true }, place('plant')];
  const peerTargets = new Map(PLACES.map((caller) => [nameOf(caller, 'hub'), { local: 'db' }]));
  const own = { datacenter: 'hub', trustDomain: 'hub.consul', peerTargets };
  const boundary = new SiteBoundary({ places, siblings: [] }, own);
  const verdicts = ['shop', 'plant', 'kiosk'].map((site) => {
    const serverName = nameOf(site, 'hub');
    const arrival = { kind: 'site', place: site, visited: [`${site}/1`] } as const;
    const inLink = boundary.findLinkCall(serverName);
    const inTunnel = boundary.judge(arrival, { serverName, alpn: [] });
    return [typeof inTunnel !== 'string', inLink && boundary.mayGoOn(inLink)];
  });
  // The last is no site, and so none of the boundary's business if it comes as an ordinary peer.
  expect(verdicts).toEqual([
    [false, false],
    [true, true],
    [false, undefined],
  ]);
});
