/**
 * The certificate that identifies a service in the mesh. The key is generated here and passed only
 * to the service; it never leaves this host. The servers sign the certificate, which is renewed
 * long before it expires.
 */

import { renewInMs } from '../agent/certificate.ts';
import { DCSpecificRequest } from '../model/blocks.ts';
import { commonName, identityUri, type MeshIdentity } from '../model/ca/identity.ts';
import { isSuperseded, ROOT_CHANGE_SPREAD_MS } from '../model/ca/signer.ts';
import type { IssuedCert } from '../model/connect-ca.ts';
import { CASignRequest } from '../model/connect-ca.ts';
import type { RpcCaller } from '../rpc/method.ts';
import { CONNECT_CA_ROOTS, CONNECT_CA_SIGN } from '../rpc/methods/connect-ca.ts';
import { sequence } from '../wire/tls/pki/der.ts';
import { createKey } from '../wire/tls/pki/keys.ts';
import { dnsName } from '../wire/tls/pki/name-constraints.ts';
import { createRequest } from '../wire/tls/pki/request.ts';
import { attribute, extension, OID, uriName } from '../wire/tls/pki/x509.ts';
import type { Clock, Random } from '../world/world.ts';

const POLL_NS = 600e9;

export interface CertificateDeps {
  readonly rpc: RpcCaller;
  readonly datacenter: string;
  readonly clock: Clock;
  readonly random: Random;
  /** Must have write permission for the service; absent = anonymous. */
  readonly token?: string;
}

/**
 * Creates a key and requests its certificate, which is also valid for the DNS names in `hosts`.
 * Rejects if the datacenter has no authority yet.
 */
export async function signService(
  deps: CertificateDeps,
  service: string,
  signal: AbortSignal,
  hosts: readonly string[] = [],
): Promise<IssuedCert> {
  const { rpc, datacenter, random } = deps;
  const read = DCSpecificRequest.of({ Datacenter: datacenter });
  const { TrustDomain } = await rpc.call(CONNECT_CA_ROOTS, read, signal);
  const identity: MeshIdentity = { kind: 'service', host: TrustDomain, datacenter, name: service };
  const key = createKey(random);
  const subject = sequence(attribute(OID.commonName, commonName(identity)));
  const names = extension(
    OID.subjectAltName,
    sequence(...hosts.map(dnsName), uriName(identityUri(identity))),
  );
  const request = CASignRequest.of({
    Datacenter: datacenter,
    CSR: createRequest(subject, key, [names]),
    Token: deps.token ?? '',
  });
  const issued = await rpc.call(CONNECT_CA_SIGN, request, signal);
  return { ...issued, PrivateKeyPEM: key.pem };
}

/**
 * Resolves when the certificate should be replaced: because of its age, or because the CA key
 * changed.
 */
export async function whenDue(
  { rpc, datacenter, clock, random }: CertificateDeps,
  { CertPEM }: IssuedCert,
  signal: AbortSignal,
): Promise<void> {
  const over = new AbortController();
  const ended = AbortSignal.any([signal, over.signal]);
  const old = wait(clock, renewInMs(CertPEM, clock.now(), random), ended);
  const replaced = (async (): Promise<void> => {
    let index = 0;
    while (!ended.aborted) {
      const read = { MinQueryIndex: index, MaxQueryTime: POLL_NS, AllowStale: true };
      const request = DCSpecificRequest.of({ Datacenter: datacenter, ...read });
      const roots = await rpc.call(CONNECT_CA_ROOTS, request, ended);
      if (isSuperseded(CertPEM, roots)) break;
      index = roots.Index;
    }
    await wait(clock, random.float() * ROOT_CHANGE_SPREAD_MS, ended);
  })();
  try {
    await Promise.race([old, replaced]);
  } finally {
    over.abort(new Error('the certificate is renewed'));
    // The abort rejects the other promise; that is expected.
    replaced.catch(() => {});
  }
}

function wait(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clock.clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.setTimeout(end, ms);
    signal.addEventListener('abort', end);
  });
}
