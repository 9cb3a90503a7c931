/** Goal: each documented CA setting is read, and all others are rejected with Consul's texts. */

import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../src/base/time.ts';
import {
  authorityViolation,
  configInFile,
  readProviderConfig,
} from '../../../src/model/ca/provider-config.ts';
import type { OpaqueMap } from '../../../src/model/opaque.ts';
import { RATE_LIMITED, RequestLimit } from '../../../src/server/ca/request-limit.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

it('accepts the names of agent files and of the API', () => {
  const inFile = {
    private_key: 'key',
    root_cert: 'root',
    private_key_type: 'rsa',
    private_key_bits: '4096',
    leaf_cert_ttl: '24h',
    intermediate_cert_ttl: '2400h',
    root_cert_ttl: '9000h',
    rotation_period: '720h',
    csr_max_per_second: 0,
    csr_max_concurrent: 2,
  };
  const stored = configInFile([inFile]);
  expect(Object.keys(stored)).toEqual([
    'PrivateKey',
    'RootCert',
    'PrivateKeyType',
    'PrivateKeyBits',
    'LeafCertTTL',
    'IntermediateCertTTL',
    'RootCertTTL',
    'RotationPeriod',
    'CSRMaxPerSecond',
    'CSRMaxConcurrent',
  ]);
  expect(readProviderConfig(stored)).toEqual({
    privateKey: 'key',
    rootCert: 'root',
    keyKind: { type: 'rsa', bits: 4096 },
    leafLifetimeMs: 24 * HOUR_MS,
    intermediateLifetimeMs: 2400 * HOUR_MS,
    rootLifetimeMs: 9000 * HOUR_MS,
    rotationMs: 720 * HOUR_MS,
    requestsPerSecond: 0,
    requestsAtOnce: 2,
  });
});

it.each<[OpaqueMap, string]>([
  [{ leaf_cert_ttl: '30m' }, 'leaf cert TTL must be greater or equal than 1h0m0s'],
  [{ leaf_cert_ttl: '8761h' }, 'leaf cert TTL must be less than 8760h0m0s'],
  [
    { leaf_cert_ttl: '1h', intermediate_cert_ttl: '2h' },
    'Intermediate Cert TTL must be greater or equal than 3h',
  ],
  [
    { intermediate_cert_ttl: '100h' },
    'Intermediate Cert TTL must be greater or equal than 3 * LeafCertTTL (>=216h0m0s).',
  ],
  [{ private_key_type: 'dsa' }, "private key type must be either 'ec' or 'rsa'"],
  [{ private_key_bits: 255 }, 'EC key length must be one of (224, 256, 384, 521) bits'],
  [{ private_key_type: 'rsa' }, 'RSA key length must be 2048 or 4096 bits'],
  [{ root_cert: 'x' }, 'must provide a private key when providing a root cert'],
  [{ leaf_cert_ttl: 'soon' }, 'time: invalid duration "soon"'],
  [{ cluster_id: 'mine' }, 'cluster_id was supplied but was not a valid UUID'],
  [{ leaf_ttl: '24h' }, 'the CA provider "consul" has no setting "leaf_ttl"'],
])('rejects %j', (config, text) => {
  expect(authorityViolation('consul', config)).toContain(text);
});

it('reports why other providers are not supported', () => {
  expect(authorityViolation('aws-pca', {})).toContain('"aws-pca" is not supported');
});

it('signs at the configured rate, and rejects requests that would wait for long', async () => {
  const clock = new ManualClock();
  const limit = new RequestLimit(clock);
  const rate = { requestsPerSecond: 10, requestsAtOnce: 0 };
  const outcomes = Array.from({ length: 10 }, () =>
    limit.run(rate, async () => clock.monotonic()).catch((error: Error) => error.message),
  );
  await clock.advance(1000);
  const settled = await Promise.all(outcomes);
  expect(settled.filter((outcome) => outcome === RATE_LIMITED)).toHaveLength(4);
  expect(settled.slice(0, 6)).toEqual([0, 100, 200, 300, 400, 500]);
});

it('signs at most the configured number at a time', async () => {
  const clock = new ManualClock();
  const limit = new RequestLimit(clock);
  const one = { requestsPerSecond: 0, requestsAtOnce: 1 };
  let finish = (): void => {};
  const first = limit.run(one, () => new Promise<void>((resolve) => (finish = resolve)));
  const second = limit.run(one, async () => 'signed');
  const third = limit.run(one, async () => 'signed').catch((error: Error) => error.message);
  await clock.advance(100);
  finish();
  await first;
  await clock.advance(10);
  expect(await second).toBe('signed');
  expect(await third).toBe('signed');
  void limit.run(one, () => new Promise<void>(() => {}));
  const late = limit.run(one, async () => 'signed').catch((error: Error) => error.message);
  await clock.advance(600);
  expect(await late).toBe(RATE_LIMITED);
});

it('lets no caller keep others from the rate, and keeps that rate', async () => {
  const clock = new ManualClock();
  const limit = new RequestLimit(clock);
  const ask = (caller: string) =>
    limit
      .run({ requestsPerSecond: 10, requestsAtOnce: 0 }, async () => clock.monotonic(), caller)
      .catch(() => 'refused');
  const greedy = Promise.all(Array.from({ length: 7 }, () => ask('eve')));
  const others = Promise.all(['ann', 'bob', 'ann', 'eve', 'ann'].map(ask));
  await clock.advance(1000);
  expect(await others).toEqual([500, 400, 300, 'refused', 'refused']);
  expect(await greedy).toEqual([0, 100, 200, 'refused', 'refused', 'refused', 'refused']);
});
