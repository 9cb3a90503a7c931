/**
 * Adds the lineage to a server: the methods that it answers, the leader's duty `lineage-watch`, and
 * the warnings. `src/federation/lineage/README.md` explains how a revert is noticed.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { watchFormerAuthorities } from '../../src/federation/lineage/former-authority.ts';
import { readStamp } from '../../src/federation/lineage/stamp.ts';
import { listGapWarnings } from '../../src/federation/lineage/warnings.ts';
import { lineageIn } from '../../src/federation/replication/identity.ts';
import { findNeighbourKind, placesIn } from '../../src/federation/sites/places.ts';
import { runsOnlyMobius } from '../../src/federation/support.ts';
import { PLACE_KINDS, type Place } from '../../src/model/federation/place-kinds.ts';
import { SiteRequest } from '../../src/model/federation/site.ts';
import { NO_LEADER } from '../../src/rpc/errors.ts';
import { type RpcCaller, RpcError, serve } from '../../src/rpc/method.ts';
import { OPERATOR_ACCEPT_REVERT } from '../../src/rpc/methods/federation-change.ts';
import { LINEAGE_COMPARE, type LineageQuestion } from '../../src/rpc/methods/lineage.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { leadingCurrent } from '../../src/server/endpoints/read.ts';
import { serveComparisons } from '../../src/server/lineage/answering.ts';
import { checkPulls } from '../../src/server/lineage/checked-pull.ts';
import { makeStampFor } from '../../src/server/lineage/compare.ts';
import { acceptRevert, describeRefusal } from '../../src/server/lineage/consent.ts';
import { NO_ROUNDS, type RoundDeps, runRound } from '../../src/server/lineage/rounds.ts';
import type { PullFrom } from '../../src/server/shares/replica.ts';
import { callSite } from '../../src/server/sites/calls.ts';
import { joinedPrimary } from '../../src/state/store/read/small-tables.ts';
import type { Stamp } from '../../src/wire/lineage-stamp.ts';
import { decode, encode } from '../../src/wire/msgpack/schema.ts';
import { untilNextBeat } from '../../src/world/pause.ts';
import { within } from '../../src/world/within.ts';
import type { World } from '../../src/world/world.ts';
import { periodicDuty } from '../leader/periodic-duty.ts';
import { type CallerOf, changeRequester } from '../server/record-owner.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { PortDeps } from './endpoint-deps.ts';
import type { Foundation } from './foundation.ts';
import type { PrimaryParts } from './primary-parts.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

const LOOK_MS = 2 * SECOND_MS;
const ANSWER_MS = 10 * SECOND_MS;
/** A longer answer of a site is not decoded. The longest valid one has less than half of this. */
const ANSWER_BYTES_MAX = 16 * 1024;

export interface LineageParts {
  readonly duty: ChildSpec;
  /** Makes the stamp for the answers to one replica of shared keys. */
  readonly stampFor: (replica: string) => Promise<Stamp | undefined>;
  readonly checkPulls: (pull: PullFrom) => PullFrom;
}

interface Server {
  readonly base: Foundation;
  readonly raft: ConsensusParts;
  readonly rpc: ServerRpcParts;
  readonly endpoints: PortDeps;
  readonly primary: Pick<PrimaryParts, 'isEpochRecorded'>;
}

/** Also adds the methods to those that the server answers. */
export function lineageParts(server: Server): LineageParts {
  const { base, rpc, endpoints } = server;
  const serving = makeDeps(server, 'rpc-endpoints');
  const { store, datacenter } = serving;
  const methods = [
    serveComparisons(serving),
    serve(OPERATOR_ACCEPT_REVERT, async (request, { signal }) => {
      await server.raft.consensus.barrier();
      return acceptRevert({ warnings: base.warnings, ...serving }, request, signal);
    }),
  ];
  for (const method of guardedAll(endpoints, methods)) rpc.server.registry.add(method);
  const listWarnings = () => listGapWarnings(store.view(), datacenter, describeRefusal(serving));
  base.warnings.derive('lineage', listWarnings, 'leader');
  return {
    stampFor: (replica) => makeStampFor(serving, replica, []),
    checkPulls: (pull) => checkPulls(makeDeps(server, 'key-sharing'), pull),
    duty: makeWatch(makeDeps(server, 'lineage-watch')),
  };
}

/** Lets the server's port and its dials notice an image from before a rotation. */
export function withAuthorityWatch(base: Foundation): Foundation {
  const { plan, managed, fsm, views, warnings } = base;
  if (managed === undefined || fsm === undefined) return base;
  const { datacenter } = plan;
  const deps = { datacenter, store: fsm.store, clock: base.world.clock, views, warnings };
  const watch = (world: World) => ({
    ...world,
    network: watchFormerAuthorities(world.network, deps),
  });
  return { ...base, world: watch(base.world), clusterWorld: watch(base.clusterWorld) };
}

function makeWatch(deps: RoundDeps): ChildSpec {
  const { clock, log } = deps;
  return periodicDuty('lineage-watch', {
    intervalMs: LOOK_MS,
    pauseMs: () => untilNextBeat(clock, LOOK_MS),
    memory: NO_ROUNDS,
    run: (last, signal) => runRound(deps, last, signal),
    failed: (error, failures) => {
      if (failures === 1) log.warn('cannot compare histories, will retry', { error });
    },
  });
}

function makeDeps(
  server: Server,
  caller: CallerOf<'charter-record'>,
): RoundDeps & { readonly rpc: RpcCaller } {
  const { base, raft, rpc, endpoints, primary } = server;
  const { role, views } = base;
  const { store, consensus, raftApply } = raft;
  const { datacenter } = base.plan;
  const { clock } = base.world;
  const changeCharter = changeRequester(base.bus, caller, 'charter-record');
  const listPlaces = () => placesIn(store.view(), datacenter, rpc.router.view().datacenters);
  // A lineage from before the join would make a secondary look like a former primary.
  const isEnabled = (): boolean =>
    runsOnlyMobius(views.lan, datacenter) &&
    (role.isPrimary || lineageIn(store.view()) !== null || Boolean(joinedPrimary(store.view())));
  const stampNow = (asked: readonly string[]): Stamp | undefined => {
    const { servers } = consensus.view().configuration;
    return readStamp(store.view(), { datacenter, servers, asked, atMs: clock.now() });
  };
  return {
    ...{ datacenter, store, clock, role, raftApply, changeCharter, listPlaces, isEnabled },
    host: base.host,
    log: base.log.child('lineage'),
    rpc: rpc.router.forwarder,
    findLink: (place) => findLink(base, place),
    listConnected: () => listConnected(base, listPlaces()),
    ask: (question) => within(clock, ANSWER_MS, (late) => askNeighbour(server, question, late)),
    peekStamp: () => (primary.isEpochRecorded() ? stampNow([]) : undefined),
    makeStamp: async (asked) => {
      await leadingCurrent(endpoints);
      if (!isEnabled()) return undefined;
      if (!primary.isEpochRecorded()) {
        await consensus.barrier();
        await changeCharter('begin-epoch', {});
      }
      if (!primary.isEpochRecorded()) throw new RpcError(NO_LEADER);
      return stampNow(asked);
    },
  };
}

function findLink({ views }: Foundation, { name, kind }: Place): number | undefined {
  if (PLACE_KINDS[kind].way === 'link') {
    const end = views.siteLinks.get(name);
    return end?.isOnline ? end.sinceMs : undefined;
  }
  const link = views.links.get(name);
  return link?.state === 'up' || link?.state === 'degraded' ? link.sinceMs : undefined;
}

/**
 * The places that have connected since this server started, and the nodes that are alive now. A
 * closed link still has its last address and the time of its last answer.
 */
function listConnected({ views }: Foundation, places: readonly Place[]) {
  const members = [...(views.lan?.members.values() ?? [])];
  return {
    places: places
      .map(({ name }) => name)
      .filter((name) => views.siteLinks.get(name)?.address || views.links.get(name)?.lastSuccessMs),
    nodes: members.filter(({ status }) => status === 'alive').map(({ name }) => name),
  };
}

/** The forwarder passes only the calls of operators on to an untrusted site, so its link is used directly. */
async function askNeighbour(
  { base, raft, rpc }: Server,
  question: LineageQuestion,
  signal: AbortSignal,
) {
  const { Datacenter: name } = question;
  if (PLACE_KINDS[findNeighbourKind(raft.store.view(), name)].isTrusted) {
    return rpc.router.forwarder.call(LINEAGE_COMPARE, question, signal);
  }
  const request = encode(LINEAGE_COMPARE.request, question);
  const call = SiteRequest.of({ Site: name, Method: LINEAGE_COMPARE.name, Body: request });
  const { Body } = await callSite(base.views.siteLinks, call, signal);
  if (Body.length <= ANSWER_BYTES_MAX) return decode(LINEAGE_COMPARE.reply, Body);
  throw new Error(`the answer of ${name} has more than ${ANSWER_BYTES_MAX} bytes`);
}
