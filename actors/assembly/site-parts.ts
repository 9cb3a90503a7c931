/** Untrusted sites on a server of `start`: the duties of the leader, the way in at the port, and warnings. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { diagnosisToken } from '../../src/acl/diagnosis.ts';
import { FailingHops } from '../../src/federation/gateway/failing-hops.ts';
import { hubIn } from '../../src/federation/sites/records.ts';
import { intentionsDefault } from '../../src/model/intention/default.ts';
import { serve } from '../../src/rpc/method.ts';
import { SITE_REMOVE } from '../../src/rpc/methods/sites.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { applyFor } from '../../src/server/history/authors.ts';
import { lostGrantWarnings } from '../../src/server/people/lost-grants.ts';
import { tellOfSites } from '../../src/server/secrets/exchange.ts';
import type { SecretsDeps } from '../../src/server/secrets/keeping.ts';
import { serveFarStreams } from '../../src/server/sites/far-streams.ts';
import { removeSite } from '../../src/server/sites/membership.ts';
import { createSitePort, type SitePort } from '../../src/server/sites/port.ts';
import { relayAddresses } from '../../src/server/sites/relays.ts';
import { linkWarnings, unreportedWarnings } from '../../src/server/sites/status.ts';
import { withLoggedCuts } from '../../src/world/cuts.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import { proxyLoginBy } from '../gateway/proxy-login.ts';
import { handleOf } from '../handles.ts';
import { callCollectorParts } from '../leader/call-collector.ts';
import { changeRequester } from '../server/record-owner.ts';
import { siteLinesDuty } from '../sites/site-lines.ts';
import type { SiteLinkDeps } from '../sites/site-link.ts';
import { createSitesActor } from '../sites/sites.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { PortDeps } from './endpoint-deps.ts';
import type { Foundation } from './foundation.ts';
import { replicationToken } from './foundation.ts';
import { moveDuties } from './move-parts.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

export interface SiteParts {
  readonly duties: readonly ChildSpec[];
  readonly port: SitePort | undefined;
}

/** Also adds the methods that remove a site, and that take the sites of other hubs. */
export function siteParts(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
  given: PortDeps,
  secrets: SecretsDeps | undefined,
): SiteParts {
  const { plan, world, views, bus, managed, tls } = base;
  base.metrics.gauges(() => base.lines.listGauges());
  if (managed === undefined || secrets === undefined) return { duties: [], port: undefined };
  const asking = {
    ...secrets,
    changeSecrets: changeRequester(bus, 'rpc-endpoints', 'secrets-record'),
  };
  const removal = serve(SITE_REMOVE, async (request, origin) => {
    const { signal } = origin;
    await secrets.barrier();
    const tell = (hub: string) => tellOfSites(asking, hub, signal);
    const { endShare } = given;
    const raftApply = applyFor(given, request, origin);
    return removeSite({ ...asking, raftApply, endShare, tell }, request);
  });
  const collector = callCollectorParts(base, given);
  for (const method of guardedAll(given, [removal, collector.method]))
    rpc.server.registry.add(method);
  const { store, raftApply, consensus, clock, random, datacenter } = given;
  const warn = limitedWarnings(base.log.child('sites'), clock);
  const network = withLoggedCuts(world.network, warn);
  const common = {
    ...{ store, clock, random, datacenter, network, node: plan.node.name },
    links: () => views.siteLinks,
    proxyLogin: proxyLoginBy(bus.postFor('proxy-dial')),
    logRefusal: (reason: string) => warn('refused a connection', reason, { reason }),
    relays: () => relayAddresses(views.lan),
  };
  const post = bus.postFor('sites');
  const ends: SiteLinkDeps = {
    ...{ ...common, raftApply, world },
    failing: new FailingHops<string>(clock, String),
    log: base.log.child('sites'),
    registry: rpc.server.registry,
    forwarder: rpc.router.forwarder,
    wanAddress: () => managed.record.wanAddress,
    diagnosisToken: () => diagnosisToken(base.tokens.secret('agent')),
    federationToken: () => replicationToken(base),
    byDefault: intentionsDefault(given),
    publish: base.own('siteLinks'),
    lineCounts: base.lines,
    memoryBytes: world.hostCores?.().memoryBytes,
    peeringOpened: (id, stream) => {
      if (!plan.connect.peering) return stream.destroy();
      const opened = { id, stream: handleOf(stream), address: stream.address, isFirst: false };
      post.send('peerings', { type: 'peer-stream.accepted', ...opened });
    },
  };
  const logic = createSitesActor(ends);
  for (const method of guardedAll(given, [serveFarStreams(ends)])) rpc.server.registry.add(method);
  const warnings = () => {
    const links = views.siteLinks;
    const isHub = links.size > 0 && hubIn(store.view()) === null;
    return [...linkWarnings(links), ...(isHub ? unreportedWarnings(links, clock.now()) : [])];
  };
  base.warnings.derive('sites', warnings, 'leader');
  const lostGrants = () =>
    lostGrantWarnings(store.view(), views.siteLinks, given.datacenter, clock.now());
  base.warnings.derive('guests', lostGrants, 'leader');
  base.metrics.gauges(() =>
    [...views.siteLinks].flatMap(([to, { isOnline, told }]) => [
      { name: 'federation.site.online', labels: { to }, value: Number(isOnline) },
      ...(isOnline && told && hubIn(store.view()) === null
        ? [{ name: 'federation.site.problems', labels: { to }, value: told.Problems.length }]
        : []),
    ]),
  );
  const fromPort = bus.postFor('site-port');
  const port = createSitePort({
    ...{ ...common, consensus, tls, world },
    failing: new FailingHops<string>(clock, String),
    listServers: () => raft.consensus.view().configuration.servers,
    proven: (name, key, offer) => {
      const { address } = offer;
      fromPort.send('sites', { type: 'site.proven', name, key, offer: handleOf(offer), address });
    },
  });
  base.warnings.derive('unknown-sites', port.listWarnings, 'leader');
  const lines = siteLinesDuty({
    ...{ ...common, raftApply, log: base.log.child('site-lines') },
    roundTrips: () => views.roundTrips,
    publish: base.own('roundTrips'),
  });
  const duties = [child('sites', logic), collector.duty, lines, ...moveDuties(base, rpc, given)];
  return { duties, port };
}
