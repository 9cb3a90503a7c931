/**
 * Goal: away from its hub, a site gets no trust domain but the one under which that hub knows it. No peer
 * brings a root with which Envoy fails other callers.
 */

import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { markOf } from '../../../src/federation/sites/records.ts';
import { TrustBundle } from '../../../src/model/peering/peering.ts';
import { SITE_RELAY } from '../../../src/rpc/methods/sites.ts';
import { bundleViolation, readBundle } from '../../../src/server/peering/imported.ts';
import { serveFarStreams } from '../../../src/server/sites/far-streams.ts';
import { settlePeerings } from '../../../src/server/sites/peerings.ts';
import { peeringByName } from '../../../src/state/store/read/peering.ts';
import {
  childrenOf,
  type Der,
  decodeDer,
  encodeDer,
  sequence,
} from '../../../src/wire/tls/pki/der.ts';
import { encodePem } from '../../../src/wire/tls/pki/pem.ts';
import { attribute, OID } from '../../../src/wire/tls/pki/x509.ts';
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

function importRoots(RootPEMs: readonly string[]): TrustBundle {
  return readBundle(
    'kiosk',
    TrustBundle.encode(TrustBundle.of({ TrustDomain: 'kiosk.consul', RootPEMs })),
  );
}

/** A public root in which the field at this position is replaced. */
function rootWith(position: number, field: string): string {
  const [content, ...rest] = childrenOf(
    decodeDer(new X509Certificate(rootCertificates[0] ?? '').raw),
  );
  const fields = childrenOf(content as Der).with(position, field as Der);
  return encodePem('CERTIFICATE', encodeDer(sequence(sequence(...fields), ...rest)));
}

test('the roots of all public authorities are taken', () => {
  for (const pem of rootCertificates) expect(importRoots([pem]).RootPEMs).toEqual([pem]);
});

test('names that would fill the handshakes of Envoy are refused', () => {
  const root = rootWith(5, sequence(attribute(OID.commonName, 'x'.repeat(1_000))));
  expect(importRoots([root]).RootPEMs).toHaveLength(1);
  expect(() => importRoots(Array(8).fill(root))).toThrow('the names of its roots');
});

// OpenSSL reads each of these, and Envoy 1.40 then rejects the whole listener.
test.each([
  ['version 4', 0, '\xa0\x03\x02\x01\x03'],
  ['extensions in version 1', 0, ''],
  ['a length in two bytes', 1, '\x02\x81\x01\x01'],
  ['a broken text as parameter', 2, '\x30\x08\x06\x03\x2a\x03\x04\x0c\x01\xff'],
  ['a 13th month', 4, '\x30\x1e\x17\x0d201301000000Z\x17\x0d400101000000Z'],
  ['a 31st of February', 4, '\x30\x1e\x17\x0d200231000000Z\x17\x0d400101000000Z'],
  ['an empty part of a name', 5, '\x30\x02\x31\x00'],
])('a root with %s is refused', (_, position, field) => {
  expect(() => importRoots([rootWith(position, field)])).toThrow('the form of RFC 5280');
});
