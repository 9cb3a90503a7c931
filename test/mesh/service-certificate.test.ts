/** Goal: a service's certificate is renewed before it expires, and after a change of the CA key. */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { DAY_MS } from '../../src/base/time.ts';
import { signService, whenDue } from '../../src/mesh/service-certificate.ts';
import { SharedReads } from '../../src/mesh/watch/shared-reads.ts';
import { CARoot, IndexedCARoots, IssuedCert } from '../../src/model/ca/connect-ca.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { hexPairs, sequence } from '../../src/wire/tls/pki/der.ts';
import { type CreatedKey, createKey } from '../../src/wire/tls/pki/keys.ts';
import { readRequest } from '../../src/wire/tls/pki/request.ts';
import { attribute, issue, keyIdOf, keyIds, OID } from '../../src/wire/tls/pki/x509.ts';
import { silentLog } from '../../src/world/log/log.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { ManualClock } from '../support/world/manual-clock.ts';

const { random } = createNodeWorld();

/** Servers that sign for three days, by a clock that is `aheadMs` ahead. */
function servers(clock: ManualClock, aheadMs: number) {
  const signers = [createKey(random), createKey(random)];
  const subject = sequence(attribute(OID.commonName, 'authority'));
  const waiting: (() => void)[] = [];
  const state = { generation: 0, index: 1 };
  const rpc: RpcCaller = {
    async call(method, request) {
      const { CSR = '', MinQueryIndex = 0 } = request as { CSR?: string; MinQueryIndex?: number };
      const signer = signers[state.generation] as CreatedKey;
      if (method.name === 'ConnectCA.Sign') {
        const { spki, uris } = readRequest(CSR);
        const nowMs = clock.now() + aheadMs;
        const validity = { notBeforeMs: nowMs, notAfterMs: nowMs + 3 * DAY_MS };
        const extensions = keyIds(keyIdOf({ spki }), keyIdOf(signer));
        const names = { serial: Uint8Array.of(1), issuer: subject, subject };
        const certificate = { ...names, ...validity, extensions, ownerSpki: spki, signer };
        return IssuedCert.of({ CertPEM: issue(certificate), ServiceURI: uris[0] ?? '' }) as never;
      }
      if (MinQueryIndex >= state.index) await new Promise<void>((wake) => waiting.push(wake));
      const SigningKeyID = hexPairs(keyIdOf(signers[state.generation] as CreatedKey));
      return IndexedCARoots.of({
        ActiveRootID: 'root',
        Roots: [CARoot.of({ ID: 'root', SigningKeyID })],
        TrustDomain: 'x.consul',
        Index: state.index,
      }) as never;
    },
  };
  const rotate = (): void => {
    state.generation = 1;
    state.index += 1;
    for (const wake of waiting.splice(0)) wake();
  };
  return { rpc, rotate };
}

async function held(ageMs = 0, aheadMs = 0) {
  const clock = new ManualClock();
  const { rpc, rotate } = servers(clock, aheadMs);
  const deps = {
    rpc,
    reads: new SharedReads(rpc, clock, silentLog),
    datacenter: 'dc1',
    clock,
    random,
  };
  const { signal } = new AbortController();
  const certificate = await signService(deps, 'web', signal);
  if (ageMs > 0) await clock.advance(ageMs);
  let due = false;
  void whenDue(deps, certificate, signal).then(() => {
    due = true;
  });
  await clock.advance(0);
  return { clock, rotate, certificate, isDue: () => due };
}

it('has the identity of the service, and a matching key', async () => {
  const { certificate } = await held();
  expect(certificate.ServiceURI).toBe('spiffe://x.consul/ns/default/dc/dc1/svc/web');
  const key = createPrivateKey(certificate.PrivateKeyPEM);
  expect(new X509Certificate(certificate.CertPEM).checkPrivateKey(key)).toBe(true);
});

it('is renewed well before it expires', async () => {
  const { clock, isDue } = await held();
  await clock.advance(1.7 * DAY_MS);
  expect(isDue()).toBe(false);
  await clock.advance(1.1 * DAY_MS);
  expect(isDue()).toBe(true);
});

it('is renewed within half a minute after a change of the CA key', async () => {
  const { clock, rotate, isDue } = await held();
  await clock.advance(60_000);
  expect(isDue()).toBe(false);
  rotate();
  await clock.advance(30_000);
  expect(isDue()).toBe(true);
});

it('is renewed only after a rest if it is overdue when it arrives', async () => {
  const { clock, isDue } = await held(4 * DAY_MS);
  await clock.advance(4_000);
  expect(isDue()).toBe(false);
  await clock.advance(1_000);
  expect(isDue()).toBe(true);
});

it('is requested again if the clock that has signed it was ahead', async () => {
  const { clock, isDue } = await held(0, DAY_MS);
  await clock.advance(29_000);
  expect(isDue()).toBe(false);
  await clock.advance(1_000);
  expect(isDue()).toBe(true);
});
