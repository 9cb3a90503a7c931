/** Goal: a gateway in a process of its own admits tunnels only by what its agent has really answered. */

import { X509Certificate } from 'node:crypto';
import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { barredIn } from '../../../src/federation/members/barred.ts';
import { followedTrust } from '../../../src/federation/paths/followed-trust.ts';
import { UnexpectedStatusError } from '../../../src/wire/http/client.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { MemberRecord } from '../../support/federation/member-record.ts';

async function beside(answer: object, caPem: readonly string[] = []) {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'gateway', addresses: ['10.0.0.1'] }).world;
  const asked: unknown[] = [];
  const expectOk = async (...request: unknown[]) => {
    asked.push(request);
    if (answer instanceof Error) throw answer;
    return { status: 200, headers: {}, body: Buffer.from(JSON.stringify(answer)) };
  };
  const [log, ended] = [createMemoryLog(), new AbortController()];
  const material = async () => ({ caPem, identity: { certPem: '', keyPem: '' } });
  const agent = { client: { expectOk, request: expectOk }, clock, log };
  const trust = followedTrust(agent, material, ended.signal);
  await simulation.run(SECOND_MS);
  const refusal = trust.refusal({ alpn: null, servername: null }, 'west');
  return { simulation, trust, asked, log, ended, refusal, expulsions: trust.expulsions?.() };
}

test.each([new UnexpectedStatusError(500, 'No cluster leader'), new Error('connection refused')])(
  'all tunnels are refused while the agent fails with %s',
  async (error) => {
    expect(await beside(error)).toMatchObject({
      refusal: 'the gateway waits for its agent to say who is a member',
      expulsions: [],
      log: { lines: [] },
    });
  },
);

test('an agent without the list causes a warning, and bars nobody', async () => {
  expect(await beside(new UnexpectedStatusError(404, ''))).toMatchObject({
    refusal: undefined,
    expulsions: [],
    log: { lines: [{ text: 'tunnels check no membership: the agent or a server has no record' }] },
  });
});

test('after an expulsion, a certificate that cannot be read is refused', async () => {
  const expelled = { Datacenter: 'west', Authorities: null, Servers: ['s'] };
  const Expelled = [
    { ...expelled, Key: 'a', PublicKey: '' },
    { ...expelled, Key: 'b', PublicKey: 'p' },
  ];
  expect(await beside({ Removed: null, Expelled })).toMatchObject({
    refusal: expect.stringContaining('the certificate cannot be checked'),
    expulsions: [
      { Datacenter: 'west', Key: 'a', Seal: null },
      { Key: 'b', Seal: { PublicKey: 'p', Authorities: [], Servers: ['s'] } },
    ],
  });
});

test('any server may answer, and nothing is asked or logged after the end', async () => {
  const { simulation, asked, log, ended } = await beside({ Removed: null, Expelled: null });
  expect(JSON.stringify(asked[0])).toContain('stale');
  ended.abort();
  asked.length = 0;
  await simulation.run(2 * MINUTE_MS);
  expect([asked, log.lines]).toEqual([[], []]);
});

test('an agent that does not answer is asked again and again', async () => {
  const { asked } = await beside(new Error('connection refused'));
  expect(asked.length).toBeGreaterThan(2);
});

test('asking an agent without the list each minute leaves no listeners behind', async () => {
  const { simulation, ended } = await beside(new UnexpectedStatusError(404, ''));
  const before = getEventListeners(ended.signal, 'abort').length;
  await simulation.run(3 * MINUTE_MS);
  expect(getEventListeners(ended.signal, 'abort')).toHaveLength(before);
});

test('after the expulsion of a server, a certificate without a pass never counts as that of a client', async () => {
  const east = await MemberRecord.found();
  await east.expel();
  const { Barred } = barredIn(east.state.view, 'west').result;
  const { trust } = await beside(Barred, [east.authority.certPem]);
  await trust.material();
  const { raw: der } = new X509Certificate(east.sign('forged', 'client', east.key().spki));
  const peer = { commonName: '', dnsNames: [], fingerprint: '', extendedKeyUsage: [], der };
  expect(trust.refusal({ alpn: null, servername: null, peer }, 'east')).toBe(
    'the certificate is not that of a member, and a node was expelled from east',
  );
});
