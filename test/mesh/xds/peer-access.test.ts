/** Goal: the name of a peer's trust domain shuts out nobody else, and lets it pose as nobody else. */

import { expect, it } from 'vitest';
import { oneDomainOnly } from '../../../src/mesh/xds/sidecar/peer-access.ts';

interface Principal {
  readonly andIds?: { readonly ids: readonly Principal[] };
  readonly orIds?: { readonly ids: readonly Principal[] };
  readonly authenticated?: { readonly principalName: { prefix?: string; contains?: string } };
}

function matches({ andIds, orIds, authenticated }: Principal, names: readonly string[]): boolean {
  if (andIds) return andIds.ids.every((one) => matches(one, names));
  if (orIds) return orIds.ids.some((one) => matches(one, names));
  const { prefix = '', contains = '' } = authenticated?.principalName ?? {};
  return names.some((name) => name.startsWith(prefix) && name.includes(contains));
}

const OWN = '3f.consul';
const PEERS = ['3', '3f.consul.example', '3a.consul'];

it.each([
  [[OWN], false],
  ...PEERS.map((domain): [string[], boolean] => [[domain], false]),
  [['3', OWN], true],
  [['3', '3a.consul'], true],
])('a certificate for %j is refused: %s', (domains, isRefused) => {
  const peers = PEERS.map((TrustDomain) => ({ PeerName: TrustDomain, TrustDomain, RootPEMs: [] }));
  const [filter] = JSON.parse(JSON.stringify(oneDomainOnly(peers, [OWN, ...PEERS])));
  const principals: Principal[] = filter.typedConfig.rules.policies['two-trust-domains'].principals;
  const names = domains.map((domain) => `spiffe://${domain}/ns/default/dc/dc1/svc/web`);
  expect(principals.some((one) => matches(one, names))).toBe(isRefused);
});
