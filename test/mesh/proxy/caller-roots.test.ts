import { expect, test } from 'vitest';
import { chooseCallerRoots } from '../../../src/mesh/proxy/caller-roots.ts';
import { exportedName } from '../../../src/model/peering/peering.ts';

function choose(sites: number, serverName: string | null): readonly string[] {
  const peers = Array.from({ length: sites }, (_, at) => `shop-${at + 1}`).map((PeerName) => ({
    ...{ PeerName, TrustDomain: `${PeerName}.consul`, RootPEMs: [`root of ${PeerName}`] },
  }));
  return chooseCallerRoots({ rootsPem: ['own root'], peers }, serverName);
}

test.each([2, 16, 1_000])('a site hears of no root of the other %i', (sites) => {
  expect(choose(sites, exportedName('db', 'shop-1', 'hub.consul'))).toEqual([
    'own root',
    'root of shop-1',
  ]);
});

test.each([null, 'db.default.hub.internal.hub.consul', exportedName('db', 'kiosk', 'hub.consul')])(
  'no root of a site can disturb the handshake for the name %s',
  (serverName) => {
    expect(choose(2, serverName)).toEqual(['own root']);
    expect(choose(1_000, serverName)).toEqual(['own root']);
  },
);
