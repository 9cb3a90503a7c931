/**
 * Makes a survey for `federation explain`: this server tries every path that it knows to another
 * datacenter, all at once, and records what it observes. `verdict.ts` judges the result.
 */

import { textOf } from '../../base/errors/text.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import type { MembersView } from '../../model/cluster/member.ts';
import {
  type PathProbe,
  type ServerProfile,
  Survey,
} from '../../model/federation/federation-explain.ts';
import { DIAL_KINDS, type Dialer } from '../../rpc/dialer.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { FEDERATION_COPIES } from '../../rpc/methods/federation-explain.ts';
import { STATUS_LEADER } from '../../rpc/methods/status.ts';
import { federationStates } from '../../state/store/read/small-tables.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { pause } from '../../world/pause.ts';
import { isDiscovery } from '../gateway-address.ts';
import type { PathsView } from '../paths/view.ts';
import { type GossipKeys, probeGossip } from './gossip-probe.ts';
import { type PathToProbe, probePath } from './probe.ts';
import { gatewayObservation, serverNames, serversIn } from './profile.ts';
import { probeToken, type TokenSettings } from './token-probe.ts';
import { tracePath } from './trace.ts';
import { type Call, Walk, type WalkDeps } from './walk.ts';

export const SURVEY_MS = 5_500;

/** Limit of the gateways, and of the servers, that are tried. */
const PATHS_MAX = 8;

/** How much longer the paths that are not needed may take; a firewall may close them on purpose. */
const SPARE_PATHS_MS = 300;

export interface SurveyDeps extends WalkDeps {
  readonly store: StoreSource;
  /** Dials the servers of a federation without gateways. */
  readonly dialer: Dialer;
  /** Calls the leader of the local datacenter. */
  readonly rpc: RpcCaller;
  readonly primaryGateways: readonly string[];
  profile(): ServerProfile;
  wan(): MembersView | undefined;
  paths?(): PathsView;
  gossip(): GossipKeys;
  token(): TokenSettings;
  /** Unix time since which calls to the datacenter fail; 0 if they do not. */
  downSinceMs(datacenter: string): number;
}

/** What is known about the path to `To` before any connection. */
export function knownAbout(deps: SurveyDeps, To: string): Survey {
  const Self = deps.profile();
  const states = federationStates(deps.store.view()).result;
  const names = [
    ...states.map((s) => s.Datacenter),
    ...serversIn(deps.wan()).map((s) => s.datacenter),
  ];
  const state = states.find(({ Datacenter }) => Datacenter.toLowerCase() === To);
  return Survey.of({
    Self,
    To,
    Datacenters: [
      ...new Set([Self.Datacenter, Self.Primary, ...names].map((n) => n.toLowerCase())),
    ].sort(),
    Gateways: (state?.MeshGateways ?? []).map(gatewayObservation),
    Members: serverNames(deps.wan(), To),
    DownSinceMs: deps.downSinceMs(To),
    Way: deps.paths?.().reports.get(To) ?? null,
  });
}

/**
 * The paths to try. The `usual` ones go through the local gateways, and the `direct` ones straight
 * to the gateways of the other datacenter.
 */
export function pathsTo(deps: SurveyDeps, known: Survey) {
  const { Self, To: to } = known;
  const paths = (
    source: PathToProbe['source'],
    addresses: readonly string[],
  ): readonly PathToProbe[] =>
    [...new Set(addresses)]
      .filter((via) => via !== '' && !isDiscovery(via))
      .slice(0, PATHS_MAX)
      .map((via) => ({ from: Self.Datacenter, to, via, source, node: '' }));
  if (!Self.ThroughGateways) return { usual: plainPaths(deps, known), direct: [] };
  const local = Self.Gateways.filter((one) => one.ExposesServers && !one.Blocked).map(
    (one) => one.Lan,
  );
  // With a wrong `primary_datacenter`, these addresses lead to a datacenter of an unknown name.
  const isNamed = to === Self.Primary || !known.Datacenters.includes(to);
  const configured = isNamed ? deps.primaryGateways : [];
  const own = Self.Gateways.map(({ Lan }) => Lan);
  // If the datacenter is reached through a tunnel or a relay, the addresses of its gateways are not
  // meant to answer.
  const isDialed = known.Way === null || known.Way.kind === 'direct';
  const published = (isDialed ? known.Gateways : [])
    .filter(({ ExposesServers }) => ExposesServers)
    .map(({ Wan }) => Wan)
    .filter((address) => !own.includes(address) && !configured.includes(address));
  return {
    usual: paths('catalog', local),
    direct: [...paths('primary_gateways', configured), ...paths('federation state', published)],
  };
}

function plainPaths({ dialer, wan }: SurveyDeps, { Self, To: to }: Survey): readonly PathToProbe[] {
  return serversIn(wan())
    .filter(({ datacenter }) => datacenter === to)
    .slice(0, PATHS_MAX)
    .map(({ shortName: node, address, port, isMobius }) => ({
      from: Self.Datacenter,
      to,
      via: joinHostPort(address, port),
      source: 'WAN pool',
      node: '',
      explains: isMobius,
      dial: () =>
        dialer.dial({ datacenter: to, node, address: { address, port }, kind: 'rpc-single' }),
    }));
}

/** Makes the survey. It never rejects, and ends within `SURVEY_MS`. */
export async function survey(deps: SurveyDeps, to: string): Promise<Survey> {
  const known = knownAbout(deps, to);
  const { usual, direct } = pathsTo(deps, known);
  const walk = new Walk(deps, SURVEY_MS);
  const spare = new Walk(deps, SURVEY_MS);
  let beyond: Promise<Partial<Survey>> | undefined;
  let servers: Promise<readonly PathProbe[]> | undefined;
  let back: Promise<string> | undefined;
  const probe = async (on: Walk, path: PathToProbe): Promise<PathProbe> => {
    const seen = await probePath(on, path, () => {
      beyond ??= probeBeyond(deps, walk, known, path);
      if (path.source === 'catalog') servers ??= probeServers(walk, known, path);
    });
    if (seen.Failed === '' && seen.Peer === null) back ??= callBack(walk, path);
    return seen;
  };
  const directly = needsDirect(deps, known, usual).then((needed) =>
    Promise.all((needed ? direct : []).map((path) => probe(spare, path))),
  );
  const copying = copyingOf(deps, walk, known);
  const probes = await Promise.all(usual.map((path) => probe(walk, path)));
  if (probes.length > 0 && probes.every(({ Failed }) => Failed === '')) {
    await Promise.race([directly, pause(deps.world.clock, SPARE_PATHS_MS)]);
    spare.end();
  }
  const Probes = [...probes, ...(await directly), ...((await servers) ?? [])];
  const CallBack = (await back) ?? '';
  const all = { ...known, ...(await beyond), Probes, Copying: await copying, CallBack };
  walk.end();
  spare.end();
  return all;
}

/**
 * Servers dial only the gateways of the primary themselves. Those of other datacenters are tried
 * where the local gateway gives no reasons, since that is all that can be seen from outside.
 */
async function needsDirect(
  deps: SurveyDeps,
  { Self, To, Datacenters }: Survey,
  usual: readonly PathToProbe[],
) {
  if (To === Self.Primary || !Datacenters.includes(To)) return true;
  const gateways = usual.filter(({ source }) => source === 'catalog');
  if (gateways.length === 0) return false;
  const traces = await Promise.all(
    gateways.map(({ from, via }) =>
      tracePath(deps.world, { from, via, serverName: null, timeoutMs: 1_500 }),
    ),
  );
  return traces.every(({ notes }) => notes.length === 0);
}

/** Probes each server of the other datacenter by its name, if there are several. */
function probeServers(
  walk: Walk,
  { Members }: Survey,
  path: PathToProbe,
): Promise<readonly PathProbe[]> {
  const named = Members.length > 1 ? Members.slice(0, PATHS_MAX) : [];
  return Promise.all(named.map(({ Node }) => probePath(walk, { ...path, node: Node }, () => {})));
}

/** Tries gossip and the replication token, on a path that has led to a server. */
async function probeBeyond(deps: SurveyDeps, walk: Walk, known: Survey, path: PathToProbe) {
  const token = async (): Promise<Partial<Survey>> => {
    if (path.to !== known.Self.Primary) return {};
    const call = await callsTo(walk, path);
    return probeToken(call, { primary: path.to, clock: deps.world.clock }, deps.token());
  };
  const [Gossip, observed] = await Promise.all([
    path.dial === undefined ? probeGossip(walk, path, deps.gossip()) : '',
    // Without an answer the token counts as not tried; the other probes show why.
    token().catch(() => ({})),
  ]);
  return { Gossip, ...observed };
}

/** Calls on a new connection to any server on this path. */
export async function callsTo(walk: Walk, { via, to, dial, explains }: PathToProbe): Promise<Call> {
  const opening = dial?.() ?? walk.open(via, to, DIAL_KINDS['rpc-single'].alpn);
  return walk.callsOn(await walk.keep(opening), explains);
}

/**
 * Asks a server of the other datacenter to forward a call back to this one. Any server does that,
 * though perhaps on a connection that it opened long ago.
 */
async function callBack(walk: Walk, path: PathToProbe): Promise<string> {
  const call = await callsTo(walk, path).catch(() => undefined);
  if (call === undefined) return '';
  const request = DCSpecificRequest.of({ Datacenter: path.from });
  return call(STATUS_LEADER, request).then(() => 'answered', textOf);
}

async function copyingOf({ rpc }: SurveyDeps, walk: Walk, { Self }: Survey) {
  if (!Self.HasLeader) return null;
  const request = DCSpecificRequest.of({ Datacenter: Self.Datacenter });
  // The leader may be a Consul, which does not have the method.
  return walk.within(rpc.call(FEDERATION_COPIES, request)).catch(() => null);
}
