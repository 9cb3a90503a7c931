/**
 * Goal: in datacenters that are idle for longer than leaves, intermediates and the root live, no
 * certificate in use has ever expired: those of services, of proxies and of client agents, at
 * servers and clients, in the primary and the secondary. Odd seeds cut the secondary off for a while.
 */

import { test } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../src/base/time.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { leadsTo, readCertificates, readChain } from '../../support/protocols/certificate-chain.ts';
import { seeds } from '../../support/seeds.ts';
import { type DatacenterAgent, TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import { Envoy } from '../../support/two-datacenters/followers.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const RUN_MS = 5 * HOUR_MS;
const LOOK_EVERY_MS = 9 * MINUTE_MS;
/** Of the time between two looks, agents run only this long: the rest takes no work. */
const AWAKE_MS = 40_000;
const CUT_MS = 2 * LOOK_EVERY_MS;
/** The shortest lifetimes that are allowed; gossip is slow, because it would take all the time. */
const SLOW_GOSSIP = { gossip_interval: '20s', probe_interval: '120s' };
const SETTINGS = { gossip_lan: SLOW_GOSSIP, gossip_wan: SLOW_GOSSIP, disable_coordinates: true };
const LIFETIMES = { leaf_cert_ttl: '1h', intermediate_cert_ttl: '3h', root_cert_ttl: '4h' };
const WEB = 'service_prefix "" { policy = "write" }\nnode_prefix "" { policy = "write" }';

/** A certificate in use with its chain, and the roots with which its owner verifies others. */
interface Held {
  readonly name: string;
  readonly chainPem: string;
  readonly rootsPem: string;
}

async function heldAt(
  sites: TwoDatacenters,
  at: DatacenterAgent,
  service: string,
  token: string,
): Promise<Held> {
  const { Roots } = await sites.root<{ Roots: { RootCert: string }[] }>(
    at,
    'GET /v1/agent/connect/ca/roots',
  );
  const { status, text } = await sites.ask(at, `GET /v1/agent/connect/ca/leaf/${service}`, token);
  sites.expectNone(status === 200 ? [] : [`${at.name} has no leaf of ${service}: ${text}`]);
  const rootsPem = Roots.map(({ RootCert }) => RootCert).join('\n');
  return { name: `${service} at ${at.name}`, chainPem: JSON.parse(text).CertPEM, rootsPem };
}

function heldBy(envoy: Envoy): Held {
  const pem = (field: string): string =>
    JSON.parse(RegExp(`"${field}":\\{"inlineString":("[^"]*")`).exec(envoy.view)?.[1] ?? '""');
  return { name: envoy.name, chainPem: pem('certificateChain'), rootsPem: pem('trustedCa') };
}

function refusals(all: readonly Held[], nowMs: number): readonly string[] {
  const verifiers = new Map(all.map((held) => [held.rootsPem, held.name]));
  return [...verifiers].flatMap(([rootsPem, verifier]) => {
    const roots = readCertificates(rootsPem);
    return all
      .filter(({ chainPem }) => !leadsTo(readChain(chainPem), roots, nowMs))
      .map(({ name, chainPem }) => {
        const ends = readCertificates(chainPem).map(({ validTo }) => validTo.slice(7, 15));
        return `${verifier} refuses ${name}, valid until ${ends.join(', ')}`;
      });
  });
}

test.each(seeds([1]))(
  'seed %i: no certificate in use expires',
  { timeout: 600_000 },
  async (seed) => {
    const sites = await TwoDatacenters.start({ seed, servers: 1, more: SETTINGS, ca: LIFETIMES });
    const { simulation, agents } = sites;
    const [user] = sites.users;
    const lasting = await sites.token(WEB);
    const brief = await sites.token(WEB, { ExpirationTTL: '5m' });
    await simulation.run(5_000);
    const envoys: Envoy[] = [];
    for (const at of agents) {
      // The certificate that callers share must outlive the token of the first one.
      await heldAt(sites, at, 'web', brief.secret);
      const sidecar = { Name: 'web', Port: 80, Connect: { SidecarService: {} } };
      await sites.root(at, 'PUT /v1/agent/service/register', sidecar);
      envoys.push(
        new Envoy(user, at, { proxy: 'web-sidecar-proxy', token: ROOT, form: 'changes' }),
      );
    }
    const cutAtMs = seed % 2 === 1 ? simulation.random.between(0, RUN_MS - HOUR_MS) : Infinity;

    for (let look = 0; simulation.nowMs < RUN_MS; look += 1) {
      for (const { host } of agents) host.freeze(LOOK_EVERY_MS - AWAKE_MS);
      await simulation.run(LOOK_EVERY_MS);
      const held = envoys.map(heldBy);
      for (const at of agents) {
        held.push(await heldAt(sites, at, 'web', lasting.secret));
        // Nobody has asked for this one for longer than it lives.
        if (look % 8 === 0) held.push(await heldAt(sites, at, 'seldom', lasting.secret));
      }
      sites.expectNone(refusals(held, user.world.clock.now()));
      // A client agent shows its certificate to its own clients, and to servers when it dials again.
      for (const at of agents.filter(({ isServer }) => !isServer)) {
        if (look % 4 === 3) simulation.network.reset(at.name, sites.hostsOf(at.dc));
        const request = { line: 'GET /v1/catalog/services', token: ROOT };
        const { status, text } = await simulation.settle(
          user.http2(at, request, [held[0]?.rootsPem ?? '']),
        );
        sites.expectNone(status === 200 ? [] : [`${at.name} over TLS: ${status} ${text}`]);
      }
      simulation.network.heal();
      if (cutAtMs < simulation.nowMs && simulation.nowMs < cutAtMs + CUT_MS) {
        simulation.network.partition(sites.hostsOf('dc1'), sites.hostsOf('dc2'));
        sites.note('the WAN is cut');
      }
    }
  },
);
