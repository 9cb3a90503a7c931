/**
 * Goal: in every role, whatever has a lifetime is renewed while nothing else changes. Nothing is
 * written, no root is replaced, no leader changes and no call fails: each of these makes its
 * owner look again, and would hide a missing timer. The test itself only watches.
 *
 * Elsewhere: `auto-config.test.ts` has the certificate of `auto_config`, `vault-token.test.ts` the
 * token for Vault, and `certificate-lifetimes.test.ts` the root.
 */

import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { startConnectProxyProcess } from '../../../actors/mesh/connect-proxy-process.ts';
import type { AskAgent } from '../../../src/agent/locks/kv-client.ts';
import { Lock } from '../../../src/agent/locks/lock.ts';
import { Semaphore } from '../../../src/agent/locks/semaphore.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { ProxyAgentClient } from '../../../src/mesh/proxy/agent-client.ts';
import { proxyRegistration } from '../../../src/mesh/proxy/registration.ts';
import { inboundSettings } from '../../../src/mesh/proxy/settings.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { TlsClientOptions } from '../../../src/world/world.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { readCertificates } from '../../support/protocols/certificate-chain.ts';
import { seeds } from '../../support/seeds.ts';
import { type DatacenterAgent, TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import { Envoy, Reader } from '../../support/two-datacenters/followers.ts';
import { createSimulatedClient } from '../../support/whole/agent-client.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const LIMIT = { timeout: 600_000 };
/** Gossip would take all the time. */
const SLOW = { gossip_interval: '60s', probe_interval: '300s' };
const QUIET = { gossip_lan: SLOW, gossip_wan: SLOW, disable_coordinates: true };
/** The shortest that are allowed. The root lives for years. */
const LIFETIMES = { leaf_cert_ttl: '1h', intermediate_cert_ttl: '3h' };
/** Past the end of the second leaf, and past the half of the intermediate. */
const RUN_MS = 2 * HOUR_MS;
const LOOK_EVERY_MS = 4 * MINUTE_MS;
/** Naps spare the work of each idle second. They are too short for any call to time out. */
const [NAP_MS, AWAKE_MS] = [4_800, 200];
const SIDECAR_PORT = 22_000;

type Trust = Pick<TlsClientOptions, 'caPem' | 'identity'>;

function clientOf({ running, host }: DatacenterAgent) {
  const atWork = running && { context: running.context, gone: new AbortController().signal };
  return createSimulatedClient(() => atWork, host.world.clock, ROOT);
}

/** A built-in sidecar of `db`. One that registers itself must keep its check passing. */
function startSidecar(at: DatacenterAgent, how: 'registered' | 'unregistered'): void {
  const { world } = at.host;
  const own = { host: at.address, port: SIDECAR_PORT };
  const listeners = [inboundSettings(own, { ...own, port: 8500 })];
  startConnectProxyProcess({
    ...{ world, log: silentLog },
    agent: new ProxyAgentClient({ client: clientOf(at), clock: world.clock, log: silentLog }),
    source: { service: 'db', listeners, omitted: [] },
    ...(how === 'registered' && { registration: proxyRegistration('db', '', own) }),
  });
}

/** Returns the end of each certificate in the chain that something uses now. */
type Holder = () => Promise<readonly number[]>;

const endsOf = (pem: string) => readCertificates(pem).map(({ validTo }) => Date.parse(validTo));

/** Rejects unless the chain that is shown at this port leads to the roots of the mesh. */
async function shownAt(sites: TwoDatacenters, at: DatacenterAgent, port: number, trust: Trust) {
  const { network } = sites.users[0].world;
  const plain = await network.connectTcp({ host: at.address, port, timeoutMs: 5_000 });
  const limits = { minVersion: 'TLSv1.2', handshakeTimeoutMs: 5_000 } as const;
  const secured = await network.tlsClient(plain, { ...trust, ...limits, verify: 'chain' });
  secured.destroy();
  return [secured.tls?.peer?.validToMs ?? 0];
}

async function holdersAt(
  sites: TwoDatacenters,
  at: DatacenterAgent,
): Promise<readonly [string, Holder][]> {
  const [user] = sites.users;
  const holders: [string, Holder][] = [];
  for (const Kind of ['connect-proxy', 'ingress-gateway', 'terminating-gateway']) {
    const proxying = Kind === 'connect-proxy' && { Proxy: { DestinationServiceName: 'web' } };
    const Name = Kind;
    await sites.root(at, 'PUT /v1/agent/service/register', { Kind, Name, Port: 1, ...proxying });
    const envoy = new Envoy(user, at, { proxy: Name, token: ROOT, form: 'changes' });
    const chain = /"certificateChain":\{"inlineString":("[^"]*")/;
    holders.push([
      `Envoy as ${Kind}`,
      async () => endsOf(JSON.parse(chain.exec(envoy.view)?.[1] ?? '""')),
    ]);
  }
  const reader = new Reader(user, at, { target: '/v1/agent/connect/ca/leaf/app?', token: ROOT });
  holders.push([
    'a program that waits for its leaf',
    async () => endsOf(JSON.parse(reader.view).CertPEM),
  ]);
  if (!at.isServer) {
    startSidecar(at, 'unregistered');
    const { Roots } = await sites.root<{ Roots: { RootCert: string }[] }>(
      at,
      'GET /v1/connect/ca/roots',
    );
    const trust = (): Trust => {
      const { CertPEM: certPem, PrivateKeyPEM: keyPem } = JSON.parse(reader.view);
      return { caPem: Roots.map(({ RootCert }) => RootCert), identity: { certPem, keyPem } };
    };
    holders.push(['the built-in sidecar', () => shownAt(sites, at, SIDECAR_PORT, trust())]);
    holders.push(['the agent, by auto_encrypt', () => shownAt(sites, at, 8501, trust())]);
  }
  return holders.map(([name, holder]) => [`${name} at ${at.name}`, holder]);
}

test.each(seeds([1]))('seed %i: the certificates of the mesh', LIMIT, async (seed) => {
  const sites = await TwoDatacenters.start({ seed, servers: 1, more: QUIET, ca: LIFETIMES });
  const { simulation, agents, users } = sites;
  const primary = sites.agent('server1');
  const Listeners = [{ Port: 8080, Protocol: 'tcp', Services: [{ Name: 'web' }] }];
  for (const [Kind, more] of [
    ['ingress-gateway', { Listeners }],
    ['terminating-gateway', { Services: [{ Name: 'outside' }] }],
  ] as const) {
    await sites.root(primary, 'PUT /v1/config', { Kind, Name: Kind, ...more });
  }
  for (const Datacenter of ['dc1', 'dc2']) {
    const outside = {
      Datacenter,
      Node: 'far',
      Address: '10.8.0.1',
      Service: { Service: 'outside' },
    };
    await sites.root(primary, 'PUT /v1/catalog/register', outside);
  }
  const holders: (readonly [string, Holder])[] = [];
  for (const at of agents) holders.push(...(await holdersAt(sites, at)));

  while (simulation.nowMs < RUN_MS) {
    for (let passedMs = 0; passedMs < LOOK_EVERY_MS; passedMs += NAP_MS + AWAKE_MS) {
      for (const { host } of agents) host.freeze(NAP_MS);
      await simulation.run(NAP_MS + AWAKE_MS);
    }
    const nowMs = users[0].world.clock.now();
    for (const [name, holder] of holders) {
      const leftMs = (await simulation.settle(holder())).map((endMs) => endMs - nowMs);
      const isGood = leftMs.length > 0 && leftMs.every((ms) => ms > MINUTE_MS);
      sites.expectNone(isGood ? [] : [`the certificates of ${name} end in [${leftMs}] ms`]);
    }
  }
  const path = 'GET /v1/agent/connect/ca/leaf/late';
  const { CertPEM } = await sites.root<{ CertPEM: string }>(sites.agent('client9'), path);
  const [, intermediateEndMs = 0] = endsOf(CertPEM);
  expect(intermediateEndMs - users[0].world.clock.now()).toBeGreaterThan(2 * HOUR_MS);
});

test.each(seeds([1]))(
  'seed %i: the sessions of locks, and the checks of sidecars',
  LIMIT,
  async (seed) => {
    const sites = await TwoDatacenters.start({ seed, servers: 1, more: QUIET });
    const { simulation } = sites;
    const { signal } = new AbortController();
    const lost: string[] = [];
    for (const at of sites.agents) {
      startSidecar(at, 'registered');
      const client = clientOf(at);
      const ask: AskAgent = ({ path, query = {}, ...request }) => {
        const given = Object.entries(query).filter(([, value]) => value);
        const search = given.map(([name, value]) => (value === true ? name : `${name}=${value}`));
        return client.request({ ...request, path: `${path}?${search.join('&')}` });
      };
      const { clock } = at.host.world;
      const options = { ask, clock, sessionName: at.name, waitMs: 0, retries: 0 };
      for (const claim of [
        new Lock(`lock/${at.name}`, options),
        new Semaphore(`semaphore/${at.name}`, { ...options, limit: 2 }),
      ]) {
        expect(await simulation.settle(claim.acquire(signal))).toBe(true);
        void claim.lost(signal).then(() => lost.push(`${claim.constructor.name} at ${at.name}`));
      }
    }
    const checks = async () => [
      ...(await sites.root<object[]>(sites.agent('server1'), 'GET /v1/health/checks/db-proxy')),
      ...(await sites.root<object[]>(sites.agent('server9'), 'GET /v1/health/checks/db-proxy')),
    ];
    await simulation.run(20 * SECOND_MS);
    const before = await checks();
    expect(before).toMatchObject(Array(4).fill({ Status: 'passing' }));
    await simulation.run(2 * MINUTE_MS);
    expect(lost).toEqual([]);
    // With their indexes: none has failed in between.
    expect(await checks()).toEqual(before);
    for (const name of ['server1', 'server9']) {
      expect(await sites.root(sites.agent(name), 'GET /v1/session/list')).toHaveLength(4);
    }
  },
);

test.each(seeds([1]))('seed %i: the certificates of nodes of `start`', LIMIT, async (seed) => {
  const simulation = createSimulation({ seed });
  const leader = new InvitedHost(simulation, 'east-1', '10.1.0.11', 'gateway');
  const follower = new InvitedHost(simulation, 'east-2', '10.1.0.12', 'gateway');
  const client = new InvitedHost(simulation, 'app', '10.1.0.20', 'none');
  const secondary = new InvitedHost(simulation, 'west-1', '10.2.0.11', 'gateway');
  const token = await leader.found('east', MINUTE_MS);
  await follower.join(await leader.invite(token, 'name=east-2&kind=server'));
  await client.join(await leader.invite(token, 'name=app&kind=client'));
  await secondary.join(await leader.invite(token, 'name=west'));
  for (let look = 0; look < 22; look += 1) {
    await simulation.run(5 * SECOND_MS);
    for (const { name, files, host } of [leader, follower, client, secondary]) {
      const { validTo } = new X509Certificate(await simulation.settle(files.read('certificate')));
      expect(Date.parse(validTo) - host.world.clock.now(), name).toBeGreaterThan(5 * SECOND_MS);
    }
  }
});
