/**
 * Finds out why a call to a service fails. It takes the same steps as the built-in sidecar, and
 * stops at the first that fails. The last step opens a real connection to the service, and sends
 * nothing. A call that works also gets its times.
 */

import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { blank, mobius } from '../../base/shell/command.ts';
import { advice, type Remedy, sentRemedy } from '../../base/shell/remedy.ts';
import { parseInstances } from '../../federation/gateway/answers.ts';
import { lanAddress, type ServiceInstance, weightOf } from '../../federation/gateway/instances.ts';
import { addressText } from '../../federation/gateway/routes.ts';
import { readIdentity } from '../../model/ca/identity.ts';
import { FROM } from '../../model/calls/addresses.ts';
import {
  ADDRESS_GONE,
  CallHop,
  EXPOSE_FROM_META,
  isSocket,
  type OwnSidecar,
  placeOf,
} from '../../model/catalog/own-sidecar.ts';
import { callerText } from '../../model/intention/caller.ts';
import { DESTINATIONS_KEY } from '../../model/peering/peer-destinations.ts';
import type { PeerAnswer } from '../../rpc/methods/sites.ts';
import { TIMES_ALPN } from '../../wire/calls/times.ts';
import { api } from '../../wire/http/api.ts';
import type { HttpClient } from '../../wire/http/client.ts';
import { discard } from '../../world/join.ts';
import { silentLog } from '../../world/log/log.ts';
import type { ByteStream, World } from '../../world/world.ts';
import { reachSettings } from '../own/reach-settings.ts';
import { isRefusal, ProxyAgentClient, type ProxyIdentity } from '../proxy/agent-client.ts';
import type { Destination } from '../proxy/destinations.ts';
import { UpstreamDialer } from '../proxy/dialer.ts';
import type { UpstreamSettings } from '../proxy/settings.ts';
import { FailedHop, type HopName } from './failed-hop.ts';
import { probeSidecar } from './probes.ts';
import { requireSameProtocol } from './protocols.ts';
import { exposeFor, missingPlaceRemedy } from './site-remedies.ts';
import { withStoppedService } from './stopped-behind-link.ts';
import { judgeTimes, type Probed } from './times.ts';
import { explainUnhealthy, startService } from './unhealthy.ts';
import { unseenNodes } from './unseen-nodes.ts';

const CONNECT_MS = 3_000;
/** How long the test connection must stay open. A sidecar without its service closes it sooner. */
const CLOSE_MS = 700;

export interface CallDeps {
  readonly world: Pick<World, 'network' | 'clock' | 'random'>;
  /** The client of the agent's HTTP API, with the token of the caller. */
  readonly client: Pick<HttpClient, 'expectOk'>;
  readonly node: string;
  readonly datacenter: string;
  /** The decision that applies if no intention matches. */
  readonly byDefault: 'allow' | 'deny';
}

export interface Call extends Pick<OwnSidecar, 'As' | 'Service' | 'Datacenter'> {
  /** The local ports that `mobius reach` has opened on this host for this call. */
  readonly ports: readonly OwnSidecar[];
  /** Set if `Datacenter` names a site, a hub or a cluster peer. */
  readonly peer?: PeerAnswer | undefined;
  /** In an untrusted site, for a call that names no place: its hub. */
  readonly hub?: string;
}

interface Walk extends CallDeps, Call {
  readonly agent: ProxyAgentClient;
  passed(hop: HopName, text: string): void;
}

export async function walkCall(deps: CallDeps, call: Call): Promise<readonly CallHop[]> {
  const hops: CallHop[] = [];
  const walk: Walk = {
    ...deps,
    ...call,
    agent: new ProxyAgentClient({ client: deps.client, clock: deps.world.clock, log: silentLog }),
    passed: (Hop, Text) => void hops.push(CallHop.of({ Hop, OK: true, Text, ...sentRemedy([]) })),
  };
  try {
    const identity = await certificate(walk);
    for (const port of call.ports) listener(walk, port);
    if (call.peer?.LinkFault)
      throw new FailedHop('link', call.peer.LinkFault, advice`${call.peer.LinkRemedy}`);
    const dialer = new UpstreamDialer({ ...walk, needsEnvoy: () => {} });
    const target = await nearestTarget(walk, dialer, identity);
    // A cluster peer does not tell which of its services are of UDP.
    if (target.peer === undefined || call.peer?.IsLinked)
      requireSameProtocol(call.ports, target.instances);
    const ifClosed = target.peer === undefined ? await intention(walk, target.service) : undefined;
    if (target.peer !== undefined) await peering(walk, target, target.peer);
    await gateway(walk, target);
    const { far, probed } = await sidecar(walk, target, dialer, identity);
    await service(walk, target, far, ifClosed);
    if (probed !== undefined) hops.push(...judgeTimes(target.service, probed));
  } catch (error) {
    if (!(error instanceof FailedHop)) throw error;
    hops.push(error.hop);
    if (call.peer?.IsLinked) return withStoppedService(walk.agent, call, hops);
  }
  return hops;
}

async function certificate(walk: Walk): Promise<ProxyIdentity> {
  const { As, Service, node, datacenter } = walk;
  try {
    const identity = await walk.agent.identity(As);
    walk.passed('certificate', `${node} has the certificate of ${As}`);
    return identity;
  } catch (error) {
    const text = `${node} gets no certificate for ${As}: ${textOf(error)}`;
    const permit = mobius('permit', { datacenter }, node, As);
    const reach = mobius('reach', { as: As }, Service, blank('PORT'));
    throw new FailedHop(
      'certificate',
      text,
      isRefusal(error)
        ? advice`Run ${permit} on a server and ${reach} here, or name a token of ${As}.`
        : advice`The servers of ${datacenter} do not sign. Run ${mobius('federation status')} on one.`,
    );
  }
}

function listener(walk: Walk, { State, ...place }: OwnSidecar): void {
  if (State === 'listening') {
    walk.passed('port', `${placeOf(place)} listens`);
    return;
  }
  if (State === ADDRESS_GONE) {
    const remedy = advice`Give the host that address again, or open the port at one that it has.`;
    throw new FailedHop('port', `this host lacks the address of ${placeOf(place)}`, remedy);
  }
  const freeing = isSocket(place.Host)
    ? advice`Make its directory writable for the agent, and stop the program or remove the file that has the path; the agent then takes it within seconds.`
    : advice`Stop the program that has the port; the agent then takes it within seconds.`;
  const remedy =
    State === 'port in use'
      ? freeing
      : advice`Try again in a moment. If it lasts, the log of the agent has the cause.`;
  throw new FailedHop('port', `${placeOf(place)} does not listen: ${State}`, remedy);
}

interface Target {
  readonly settings: UpstreamSettings;
  readonly destination: Destination;
  /** The service that the call reaches, after redirects and failover. */
  readonly service: string;
  /** The datacenter of that service, or such as `the peer NAME` for a place outside the federation. */
  readonly datacenter: string;
  readonly peer?: string;
  /** The instances of the service. For a cluster peer, these are its gateways. */
  readonly instances: readonly ServiceInstance[];
}

/**
 * Finds the service's healthy instances in the nearest datacenter that has some. If there is none,
 * it throws the failure of the nearest datacenter that has an unusable instance.
 */
async function nearestTarget(walk: Walk, dialer: UpstreamDialer, identity: ProxyIdentity) {
  const { Service, Datacenter, As, agent } = walk;
  const names =
    Datacenter === ''
      ? z.array(z.string()).parse(await agent.lookUp(api('GET /v1/catalog/datacenters')))
      : [Datacenter];
  const failures: FailedHop[] = [];
  const silent = new Map<string, FailedHop>();
  for (const [name, found] of names.map(
    (one) => [one, targetIn(walk, one, dialer, identity)] as const,
  )) {
    const target = await found;
    if (target instanceof FailedHop && target.hop.Hop === 'link') silent.set(name, target);
    if (target instanceof FailedHop) failures.push(target);
    else if (target !== undefined) {
      const healthy = `${target.instances.length} healthy in ${target.datacenter}`;
      const skipped = failures.map(({ message }) => `; passed over: ${message}`).join('');
      walk.passed('catalog', `${target.service} has ${healthy}${skipped}`);
      return target;
    }
  }
  const expose = mobius('expose', { allow: As }, Service, blank('PORT'));
  // A server that starts while it is cut off lists no other datacenter.
  const elsewhere =
    Datacenter === '' && names.length === 1
      ? advice` ${walk.datacenter} knows no other datacenter now: if there is one, ${mobius('federation status')} on a server says why.`
      : advice``;
  throw (
    failures.find(({ hop }) => hop.Hop !== 'link') ??
    (silent.size > 1 ? unreachable(walk, silent) : failures[0]) ??
    new FailedHop(
      'catalog',
      `${Service} has no instance with a sidecar in ${names.join(', ')}`,
      walk.hub
        ? missingPlaceRemedy(walk, walk.datacenter, walk.hub)
        : advice`Check the name, or run ${expose} on the host of the service.${elsewhere}`,
    )
  );
}

/** It is not known in which of the silent datacenters the service runs, so none is blamed alone. */
function unreachable({ Service, datacenter }: Walk, silent: ReadonlyMap<string, FailedHop>) {
  const names = [...silent.keys()].sort().join(', ');
  return new FailedHop(
    'link',
    `${Service} may run in ${names}, and ${datacenter} reaches none of these; no datacenter that answers has an instance`,
    advice`Run ${mobius('status')}: it names the cause.`,
  );
}

/**
 * Finds the target in one datacenter; `undefined` if it has no instance there. It never rejects.
 */
async function targetIn(
  walk: Walk,
  datacenter: string,
  dialer: UpstreamDialer,
  identity: ProxyIdentity,
): Promise<Target | FailedHop | undefined> {
  const call = { As: walk.As, Service: walk.Service, Datacenter: datacenter, Host: '', Port: 0 };
  const [settings] = reachSettings({ ...call, IsPeer: walk.peer !== undefined }).listeners;
  const upstream = dialer.upstream(settings, identity);
  const destinations = await upstream.latestDestinations(0);
  const destination = destinations.find(({ hops, isCutOff }) => hops.length > 0 && !isCutOff);
  const ofPeer = (destination ?? destinations[0])?.ofPeer;
  if (ofPeer !== undefined)
    return peerTarget(walk, ofPeer, settings, destination, destinations[0]?.lack ?? '');
  const { service = walk.Service, datacenter: dc = datacenter } = destination?.hops[0] ?? {};
  try {
    const body = await walk.agent.lookUp(api('GET /v1/health/connect/{service}', { service, dc }));
    const all = parseInstances(body);
    const instances = all.filter((one) => weightOf(one, false) > 0);
    if (destination !== undefined)
      return { settings, destination, service, datacenter: dc, instances };
    if (all.length === 0) return undefined;
    if (instances.length === 0) return await explainUnhealthy(walk.agent, service, dc, body);
    const text = [...destinations.map(({ lack }) => lack), ...upstream.problems].join('; ');
    return text.includes('no mesh gateway')
      ? new FailedHop('gateway', text, explained(walk, dc))
      : new FailedHop(
          'catalog',
          `the resolver of ${service} leads to no healthy instance: ${text}`,
          advice`See ${mobius('config read', { kind: 'service-resolver', name: service })}.`,
        );
  } catch (error) {
    return new FailedHop('link', `${dc} does not answer: ${textOf(error)}`, explained(walk, dc));
  }
}

async function peerTarget(
  walk: Walk,
  { peer, service }: NonNullable<Destination['ofPeer']>,
  settings: UpstreamSettings,
  destination: Destination | undefined,
  lack: string,
): Promise<Target | FailedHop> {
  const expose = exposeFor({ As: walk.As, Service: service }, walk.datacenter);
  const named =
    walk.peer === undefined
      ? []
      : advice` If ${service} is missing there, run ${expose} on its host in ${peer}, with the name that ${peer} has for this datacenter. ${walk.peer.Note}`;
  const remedy = walk.peer?.IsLinked
    ? advice`Run ${expose} on the host of ${service} in ${peer}. ${walk.peer.Note}`
    : advice`Run ${mobius('peering read', { name: peer })}, which shows what is imported, and any fault.${named}`;
  const word = !walk.peer?.IsLinked ? 'peer' : walk.peer.Hub === peer ? 'hub' : 'site';
  if (destination === undefined) return new FailedHop('catalog', lack, remedy);
  try {
    const body = await walk.agent.lookUp(
      api('GET /v1/health/connect/{service}', { service, peer }),
    );
    const instances = parseInstances(body).filter((one) => weightOf(one, false) > 0);
    return { settings, destination, service, datacenter: `the ${word} ${peer}`, peer, instances };
  } catch (error) {
    return new FailedHop(
      'catalog',
      `the imports of ${peer} cannot be read: ${textOf(error)}`,
      remedy,
    );
  }
}

const peeringRow = z.object({
  State: z.string(),
  StreamStatus: z.object({
    Fault: z.nullish(z.object({ ID: z.string(), Cause: z.string(), Remedy: z.string() })),
  }),
});

/**
 * Checks the peering for a call to an imported service. Calls do not use the peering's stream, so
 * this fails only if the local gateways refuse the peer's address. The peer's intentions cannot be
 * checked from here.
 */
async function peering(walk: Walk, { destination }: Target, name: string): Promise<void> {
  const row = await walk.agent.lookUp(api('GET /v1/peering/{name}', { name })).then(
    (body) => peeringRow.parse(body),
    // The token of a service need not have `peering:read`. The next hops are tried all the same.
    () => undefined,
  );
  if (row === undefined) return;
  const { Fault } = row.StreamStatus;
  if (Fault?.ID === 'peering.address-closed' && destination.throughGateways) {
    throw new FailedHop('peering', Fault.Cause, advice`${Fault.Remedy}`);
  }
  walk.passed('peering', `${name} is ${row.State}; its intentions cannot be checked from here`);
}

function explained({ datacenter }: Walk, to: string): Remedy {
  const command =
    to === datacenter
      ? mobius('federation status')
      : mobius('federation explain', {}, datacenter, to);
  return advice`Run ${command} on a server of ${datacenter}: it names the cause.`;
}

const intentionRow = z.object({
  SourceName: z.string(),
  SourcePeer: z.optional(z.string()),
  DestinationName: z.string(),
  Action: z.optional(z.string()),
});

/** Resolves with the likely cause, if the intention lets a built-in sidecar close the connection. */
async function intention(walk: Walk, name: string): Promise<FailedHop | undefined> {
  const { As, agent, byDefault } = walk;
  const body = await agent.lookUp(
    api('GET /v1/connect/intentions/match', { by: 'destination', name }),
  );
  const matches = z.record(z.string(), z.nullable(z.array(intentionRow))).parse(body)[name];
  const found = matches?.find((one) => !one.SourcePeer && [As, '*'].includes(one.SourceName));
  const by = found
    ? `the intention ${found.SourceName} => ${found.DestinationName}`
    : 'the default';
  const action = found ? found.Action : byDefault;
  const replace = found?.SourceName === As && found.DestinationName === name;
  const create = mobius('intention create', { replace }, As, name);
  if (action === 'allow') return void walk.passed('intention', `${As} may call ${name}, by ${by}`);
  if (!action) {
    walk.passed('intention', `${by} decides each request, which needs an Envoy`);
    const text = `the sidecar of ${name} has closed the connection, as a built-in one does for ${by}`;
    const remedy = advice`If ${As} may make every request, run ${create} with the management token. Otherwise give ${name} an Envoy.`;
    return new FailedHop('intention', text, remedy);
  }
  const expose = mobius('expose', { allow: As }, name, blank('PORT'));
  const other = replace ? [] : advice`, or ${expose} on the host of ${name}`;
  const remedy = advice`If it should, run ${create} with the management token${other}.`;
  throw new FailedHop('intention', `${As} may not call ${name}, by ${by}`, remedy);
}

async function gateway(walk: Walk, { destination, datacenter }: Target): Promise<void> {
  if (!destination.throughGateways) return;
  const problems: string[] = [];
  for (const { host, port } of destination.hops) {
    try {
      discard(await walk.world.network.connectTcp({ host, port, timeoutMs: CONNECT_MS }));
      return walk.passed('gateway', `${addressText({ host, port })} leads to ${datacenter}`);
    } catch (error) {
      problems.push(textOf(error));
    }
  }
  const remedy = advice`Start that gateway, or let ${walk.node} reach its port.`;
  throw new FailedHop('gateway', `no gateway takes the call: ${problems.join('; ')}`, remedy);
}

async function sidecar(
  walk: Walk,
  { settings, destination, service, datacenter, instances, peer: peerName }: Target,
  dialer: UpstreamDialer,
  identity: ProxyIdentity,
): Promise<{ readonly far: ByteStream; readonly probed: Probed | undefined }> {
  try {
    // A sidecar that tells no times, such as an Envoy, takes the first connection as the test call.
    const first = await dialer.dialOffering(TIMES_ALPN, settings, identity);
    const isTimed = first.tls?.alpn === TIMES_ALPN;
    const probed = isTimed ? await probeSidecar(walk.world.clock, first) : undefined;
    const far = isTimed ? await dialer.dial(settings, identity) : first;
    const peer = readIdentity(far.tls?.peer?.uris?.[0] ?? '');
    walk.passed('sidecar', `that of ${peer?.name} in ${peer?.datacenter} has proved its name`);
    return { far, probed };
  } catch (error) {
    const text = `no sidecar of ${service} in ${datacenter} answers: ${textOf(error)}`;
    const places = instances.map((one) => addressText(lanAddress(one))).join(', ');
    if (peerName !== undefined && walk.peer?.IsLinked) {
      const sites = mobius('federation sites');
      throw new FailedHop(
        'sidecar',
        text,
        advice`Check that ${service} is healthy in ${peerName}, and that ${sites} at the hub shows it online.`,
      );
    }
    if (peerName !== undefined) {
      const own = destination.throughGateways
        ? advice`Let the gateways here reach ${places}; they dial a name or a private address only if ${DESTINATIONS_KEY} of proxy-defaults lists it.`
        : advice`Let ${walk.node} reach ${places}.`;
      throw new FailedHop(
        'sidecar',
        text,
        advice`${own} Ask the operators of ${peerName} whether their gateway runs.`,
      );
    }
    const unseen = destination.isLocal ? await unseenNodes(walk.agent, instances) : '';
    if (unseen !== '') {
      const cause = `${unseen}, where ${service} runs, was not seen since the restart of the servers`;
      throw new FailedHop('sidecar', cause, advice`Start the agent of ${unseen}.`);
    }
    // The advice is about the last hop, to the sidecar: the gateways between the datacenters work,
    // since the catalog there was just read through them.
    const from = destination.throughGateways ? `the gateways of ${datacenter}` : walk.node;
    const mode =
      destination.throughGateways || destination.isLocal
        ? ''
        : ' Or go through gateways: set MeshGateway { Mode = "local" } in proxy-defaults.';
    throw new FailedHop('sidecar', text, advice`Let ${from} reach ${places}.${mode}`);
  }
}

async function service(walk: Walk, target: Target, far: ByteStream, ifClosed?: FailedHop) {
  const { clock } = walk.world;
  const takesIt = await new Promise<boolean>((resolve) => {
    clock.setTimeout(() => resolve(true), CLOSE_MS);
    far.listen({
      data: () => resolve(true),
      end: () => resolve(false),
      closed: () => resolve(false),
    });
  });
  // The test connection is ended in good order first, or the service would see a reset.
  far.end();
  clock.setTimeout(() => far.destroy(), CLOSE_MS);
  if (takesIt) return walk.passed('service', `${target.service} keeps the connection`);
  if (ifClosed !== undefined) throw ifClosed;
  const nodes = target.instances.map(({ Node }) => Node.Node).join(', ');
  const text = `the sidecar of ${target.service} has closed the connection at once`;
  const rules = suspectAddressRules(walk, target);
  if (target.peer !== undefined) {
    const caller = callerText({ Name: walk.As, Peer: walk.datacenter });
    const remedy = walk.peer?.IsLinked
      ? advice`In ${target.peer}, check that ${target.service} runs, and that ${mobius('intention check', {}, caller, target.service)} allows the call.`
      : advice`Ask the operators of ${target.peer} whether ${target.service} runs, and whether an intention with their name for this cluster in Peer allows ${walk.As}.`;
    throw new FailedHop('service', text, [...remedy, ...rules]);
  }
  const more = advice` If it does, the log of that sidecar says why it "refused a connection".`;
  throw new FailedHop('service', text, [
    ...startService(target.service, nodes, 'its port of 127.0.0.1'),
    ...more,
    ...rules,
  ]);
}

/** A program with rules by address hangs up on a caller that they lack. A peer's sidecars cannot be seen from here. */
function suspectAddressRules(
  { As, datacenter }: Walk,
  { service, instances, peer }: Target,
): Remedy {
  const isDialedAsCaller = ({ Service }: ServiceInstance) =>
    Service.Meta?.[EXPOSE_FROM_META] === FROM.caller;
  if (peer === undefined && !instances.some(isDialedAsCaller)) return [];
  const whois = mobius('whois', {}, callerText({ Name: As, Peer: datacenter }));
  return advice` ${service} itself may refuse the address of this caller, which is not 127.0.0.1. Run ${whois} where it runs, and let the program admit that address.`;
}
