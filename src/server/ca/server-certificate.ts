/**
 * A server's own certificate from the mesh's CA, with the names that Consul gives it. Every server
 * has the CA's key or its way to Vault, so this needs no token and no leader, and writes nothing.
 */

import { commonName } from '../../model/ca/identity.ts';
import { isVault } from '../../model/ca/provider-config.ts';
import { caConfiguration, caRoots } from '../../state/store/read/small-tables.ts';
import { createSerial } from '../../wire/tls/pki/certificate.ts';
import { sequence, taggedBytes } from '../../wire/tls/pki/der.ts';
import { addressBytes } from '../../wire/tls/pki/ip-bytes.ts';
import { createKey } from '../../wire/tls/pki/keys.ts';
import { dnsName } from '../../wire/tls/pki/name-constraints.ts';
import { createRequest } from '../../wire/tls/pki/request.ts';
import { attribute, extension, OID, uriName } from '../../wire/tls/pki/x509.ts';
import type { TlsIdentity } from '../../world/world.ts';
import { type AuthorityDeps, activeRoot, signingMaterial } from './authority.ts';
import { TRUST_DOMAIN } from './certificates.ts';
import { IP_TAG, issueLeaf, periodFrom } from './leaf.ts';
import { chainFromVault } from './vault/leaf.ts';

/** Rejects if the datacenter cannot sign yet. */
export async function signServerCertificate(
  deps: AuthorityDeps & { readonly datacenter: string },
  primary: boolean,
): Promise<TlsIdentity> {
  const { store, clock, random, datacenter } = deps;
  const config = caConfiguration(store.view()).result;
  const root = activeRoot(caRoots(store.view()).result);
  if (config === null || root === undefined) throw new Error('the mesh has no CA yet');
  const host = `${config.ClusterID}.${TRUST_DOMAIN}`;
  const names = [
    dnsName(`server.${datacenter}.peering.${host}`),
    // For proxies on the same host.
    dnsName('localhost'),
    ...['127.0.0.1', '::1'].map((address) => taggedBytes(IP_TAG, addressBytes(address))),
    uriName(`spiffe://${host}/agent/server/dc/${datacenter}`),
  ];
  const name = commonName({ kind: 'agent', host, datacenter, name: 'server' });
  const subject = sequence(attribute(OID.commonName, name));
  const key = createKey(random);
  if (isVault(config)) {
    const request = createRequest(subject, key, [
      extension(OID.subjectAltName, sequence(...names)),
    ]);
    const chain = await chainFromVault(deps, config, root, request);
    return { certPem: chain.join(''), keyPem: key.pem };
  }
  const material = signingMaterial(deps, primary);
  // Random and long, so that it is none of those that the leader counts.
  const serial = createSerial(random);
  const leaf = issueLeaf(
    { spki: key.spki, subject, names },
    material,
    serial,
    periodFrom(clock.now(), material),
  );
  return { certPem: leaf + material.chain.join(''), keyPem: key.pem };
}
