/** Goal: away from its hub, a site gets no trust domain but the one under which that hub knows it. */

import { expect, test } from 'vitest';
import { markOf } from '../../../src/federation/sites/records.ts';
import { TrustBundle } from '../../../src/model/peering/peering.ts';
import { SITE_RELAY } from '../../../src/rpc/methods/sites.ts';
import { bundleViolation } from '../../../src/server/peering/imported.ts';
import { serveFarStreams } from '../../../src/server/sites/far-streams.ts';
import { settlePeerings } from '../../../src/server/sites/peerings.ts';
import { peeringByName } from '../../../src/state/store/read/peering.ts';
import { Leader } from '../sites/leader.ts';

function claimAt({ view }: Leader, TrustDomain: string): string | null {
  const peering = peeringByName(view, 'kiosk');
  if (peering === undefined) throw new Error('kiosk has no peering');
  return bundleViolation(view, peering, TrustBundle.of({ TrustDomain }), 'later');
}

async function partnerOfKiosk(told: { readonly domain?: string }): Promise<Leader> {
  const shop = new Leader('shop').isSite({ partners: [{ name: 'kiosk', key: 'k', ...told }] });
  await settlePeerings(shop);
  return shop;
}

test('a partner takes only the domain that the hub has named', async () => {
  const shop = await partnerOfKiosk({ domain: 'kiosk.consul' });
  expect(claimAt(shop, 'plant.consul')).toContain('its hub has not confirmed');
  expect(claimAt(shop, 'kiosk.consul')).toBeNull();
  expect(claimAt(await partnerOfKiosk({ domain: '' }), 'plant.consul')).not.toBeNull();
});

test('a hub of protocol 1 names no domain, and its sites go on', async () => {
  expect(claimAt(await partnerOfKiosk({}), 'kiosk.consul')).toBeNull();
});

test('another datacenter takes only the domain that the hub has named', async () => {
  const cloud = new Leader('cloud').sites({ kiosk: {} });
  const named = { Site: 'kiosk', Mark: markOf('key of kiosk'), Domain: 'kiosk.consul' };
  const request = { ...SITE_RELAY.request.zero(), ...named, Step: 'open' };
  const origin = { remote: null, signal: new AbortController().signal };
  await serveFarStreams(cloud).handle(request, origin);
  expect(claimAt(cloud, 'plant.consul')).toContain('its hub has not confirmed');
  expect(claimAt(cloud, 'kiosk.consul')).toBeNull();
});
