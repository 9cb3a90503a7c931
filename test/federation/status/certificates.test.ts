import { expect, it } from 'vitest';
import { DAY_MS, MINUTE_MS } from '../../../src/base/time.ts';
import {
  certificateStatus,
  configuredLifetimes,
  invalidity,
} from '../../../src/federation/status/certificates.ts';
import { createCa } from '../../../src/wire/tls/pki/certificate.ts';
import { createNodeRandom } from '../../../src/world/node/random.ts';
import { testCa, testCertificate } from '../../support/protocols/tls-files.ts';

const OWNER = { datacenter: 'west', node: 'west-1' };

function judged(lifeMs: number, leftMs: number) {
  const life = { kind: 'server', subject: '', fromMs: 0, untilMs: lifeMs } as const;
  return certificateStatus(life, OWNER, lifeMs - leftMs);
}

it.each([
  [365 * DAY_MS, 31 * DAY_MS, 'passing'],
  [365 * DAY_MS, 30 * DAY_MS, 'warning'],
  [365 * DAY_MS, 7 * DAY_MS + 1, 'warning'],
  [365 * DAY_MS, 7 * DAY_MS, 'critical'],
  [MINUTE_MS, 20_000, 'passing'],
  [MINUTE_MS, 15_000, 'warning'],
  [MINUTE_MS, 3_000, 'critical'],
])('a certificate that lives %i ms, %i ms before its end, is %s', (lifeMs, leftMs, health) => {
  expect(judged(lifeMs, leftMs).Health).toBe(health);
});

it('names a certificate that is not valid, and the command that makes a new one', () => {
  expect(judged(DAY_MS, -1).Fault).toMatchObject({
    Cause: 'The certificate of west-1 in west expired at 1970-01-02T00:00:00Z.',
    Remedy: expect.stringContaining('mobius tls cert create -server -dc west -node west-1'),
  });
  expect(judged(DAY_MS, 2 * DAY_MS).Fault?.ID).toBe('certificate.not-yet-valid');
});

it('says how to replace a root of the mesh that a wrong clock has dated ahead', () => {
  const life = { kind: 'mesh-root', subject: '', fromMs: DAY_MS, untilMs: 9 * DAY_MS } as const;
  expect(certificateStatus(life, OWNER, 0).Fault?.Remedy).toContain(
    'mobius federation rotate -mesh-ca',
  );
});

it('recommends no command to a server that renews its certificate', () => {
  const life = { kind: 'server', subject: '', fromMs: 0, untilMs: DAY_MS } as const;
  const { Fault } = certificateStatus(life, { ...OWNER, renews: true }, DAY_MS - 1);
  expect(Fault?.Remedy).toMatch(/^west-1 renews it by itself/);
});

it('of all trusted CAs, watches only the one that has signed', () => {
  const old = createCa({ days: 1 }, { random: createNodeRandom(), nowMs: 0 });
  const identity = testCertificate('server.west.consul');
  const lifetimes = configuredLifetimes({ caPem: [old.certPem + testCa.certPem], identity });
  const days = lifetimes.map(({ kind, untilMs }) => [
    kind,
    Math.round((untilMs - Date.now()) / DAY_MS),
  ]);
  expect(days).toEqual([
    ['server', 1],
    ['ca', 2],
  ]);
});

it('gives links the fault of a certificate only when it is not valid', () => {
  const material = { caPem: [testCa.certPem], identity: testCertificate('server.west.consul') };
  const idAt = (days: number) => invalidity(material, OWNER, Date.now() + days * DAY_MS)?.id;
  expect([-1, 0.9, 1.1].map(idAt)).toEqual([
    'certificate.not-yet-valid',
    undefined,
    'certificate.expired',
  ]);
});
