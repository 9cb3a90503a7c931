/**
 * Keeps one link for each other datacenter, and passes on what concerns it. There is a link to each
 * datacenter in the WAN pool, and to each that ought to be there: the primary, and those with a
 * federation state that this server has not seen there.
 */

import { fromCallback, setup } from 'xstate';
import { sameValue } from '../../src/base/same-value.ts';
import { passiveDatacenters, passiveLink } from '../../src/federation/links/passive.ts';
import type { Link } from '../../src/federation/links/view.ts';
import { NO_PATHS, type PathsView } from '../../src/federation/paths/view.ts';
import { serverOfMember } from '../../src/model/cluster/consul-tags.ts';
import type { MembersView } from '../../src/model/cluster/member.ts';
import type { Message } from '../messages.ts';
import type { FederationStatesChanged } from './gateway-locator.types.ts';
import { linkMachine } from './link.ts';
import type { RemoteGossip } from './link.types.ts';

export interface LinksInput {
  readonly datacenter: string;
  readonly primaryDatacenter: string;
}

type ByDatacenter = ReadonlyMap<string, RemoteGossip>;

interface LinksContext extends LinksInput {
  readonly pool: ByDatacenter;
  /** Datacenters whose federation state has gateways. */
  readonly recorded: readonly string[];
  /** Datacenters with a member in the pool, even if it has left. */
  readonly listed: readonly string[];
  /**
   * Datacenters that were in the pool. The state of one that has left stays for an hour. After that
   * or a removal, it is forgotten here too: if it writes a state again, it ought to be in the pool.
   */
  readonly seen: ReadonlySet<string>;
  readonly paths: PathsView;
  readonly links: ByDatacenter;
  /** Those among them that have no actor. */
  readonly passive: ReadonlySet<string>;
}

export type LinksEvent =
  | Message<'gateways.changed' | 'link.doubted' | 'wan-members.changed' | 'paths.changed'>
  | FederationStatesChanged;

const NOT_IN_POOL: RemoteGossip = { servers: 0, lost: [] };

function poolOf(view: MembersView): ByDatacenter {
  const pool = new Map<string, RemoteGossip>();
  for (const member of view.members.values()) {
    const server = serverOfMember(member);
    if (server === null || member.status === 'left') continue;
    const { servers, lost } = pool.get(server.datacenter) ?? NOT_IN_POOL;
    const failed = member.status === 'failed' ? [server.shortName] : [];
    pool.set(server.datacenter, { servers: servers + 1, lost: [...lost, ...failed].sort() });
  }
  return pool;
}

function withNews(context: LinksContext, event: LinksEvent): LinksContext {
  if (event.type === 'wan-members.changed') {
    const listed = [...event.view.members.values()].map(({ tags }) => tags['dc'] ?? '');
    return withSeen({ ...context, pool: poolOf(event.view), listed });
  }
  if (event.type === 'paths.changed') return { ...context, paths: event.paths };
  if (event.type !== 'federation-states.changed') return context;
  const withGateways = event.records.filter(({ MeshGateways }) => MeshGateways?.length);
  const recorded = withGateways.map(({ Datacenter }) => Datacenter.toLowerCase());
  const { primaryDatacenter = context.primaryDatacenter } = event;
  return withSeen({ ...context, recorded, primaryDatacenter });
}

function withSeen(context: LinksContext): LinksContext {
  const { listed, recorded, seen } = context;
  return { ...context, seen: new Set([...listed, ...recorded.filter((name) => seen.has(name))]) };
}

function wanted(context: LinksContext): ByDatacenter {
  const { datacenter, primaryDatacenter, pool, recorded, seen } = context;
  const names = [primaryDatacenter, ...pool.keys(), ...recorded.filter((name) => !seen.has(name))];
  return new Map(
    names
      .filter((name) => name !== datacenter)
      .map((name) => [name, pool.get(name) ?? NOT_IN_POOL]),
  );
}

const idOf = (datacenter: string): string => `link.${datacenter}`;

const s = setup({
  types: { context: {} as LinksContext, events: {} as LinksEvent, input: {} as LinksInput },
  actors: { link: linkMachine, storeWatch: fromCallback(() => {}) },
  actions: {
    forget: (_, _params: { readonly datacenter: string }) => {},
    publish: (_, _params: { readonly links: readonly Omit<Link, 'sinceMs'>[] }) => {},
  },
});

function hasActor({ links, passive }: LinksContext, datacenter: string): boolean {
  return links.has(datacenter) && !passive.has(datacenter);
}

const note = s.assign(({ context, event }) => withNews(context, event));
const remember = s.assign(({ context }) => ({
  links: wanted(context),
  passive: passiveDatacenters(context.paths),
}));
const startAndStop = s.enqueueActions(({ context, enqueue }) => {
  const { datacenter: from, paths } = context;
  const links = wanted(context);
  const passive = passiveDatacenters(paths);
  for (const datacenter of context.links.keys()) {
    const had = hasActor(context, datacenter);
    if (links.has(datacenter) && had !== passive.has(datacenter)) continue;
    if (had) enqueue.stopChild(idOf(datacenter));
    enqueue({ type: 'forget', params: { datacenter } });
  }
  const told: Omit<Link, 'sinceMs'>[] = [];
  for (const [to, gossip] of links) {
    if (passive.has(to)) told.push(passiveLink({ from, to }, paths, gossip));
    else if (!hasActor(context, to)) {
      enqueue.spawnChild('link', { id: idOf(to), input: { from, to, gossip } });
    } else if (!sameValue(context.links.get(to), gossip)) {
      enqueue.sendTo(idOf(to), { type: 'gossip.changed', gossip });
    }
  }
  if (told.length > 0) enqueue({ type: 'publish', params: { links: told } });
});

/** Calls would stay on their connection through a relay after the direct path has returned. */
const tryNewPaths = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'paths.changed') return;
  for (const [to, { kind }] of event.paths.reports) {
    const before = context.paths.reports.get(to)?.kind ?? kind;
    if (before === kind || !hasActor(context, to)) continue;
    if (before !== 'none' && kind !== 'none') enqueue.sendTo(idOf(to), { type: 'path.replaced' });
    enqueue.sendTo(idOf(to), { type: before === 'none' ? 'gateways.changed' : 'connection.lost' });
  }
});

const adjust = [note, startAndStop, remember];

export const linksMachine = s.createMachine({
  id: 'links',
  description:
    'Keeps one link actor for each other datacenter, and passes on the news that concern it.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    pool: new Map(),
    recorded: [],
    listed: [],
    seen: new Set(),
    paths: NO_PATHS,
    links: new Map(),
    passive: new Set(),
  }),
  invoke: { src: 'storeWatch' },
  on: {
    'wan-members.changed': { actions: adjust },
    'federation-states.changed': { actions: adjust },
    'paths.changed': { actions: [tryNewPaths, ...adjust] },
    'gateways.changed': {
      actions: s.enqueueActions(({ context, enqueue }) => {
        for (const to of context.links.keys()) {
          if (hasActor(context, to)) enqueue.sendTo(idOf(to), { type: 'gateways.changed' });
        }
      }),
    },
    'link.doubted': {
      actions: s.enqueueActions(({ context, event, enqueue }) => {
        if (event.type !== 'link.doubted' || !hasActor(context, event.datacenter)) return;
        enqueue.sendTo(idOf(event.datacenter), { type: 'link.doubted' });
      }),
    },
  },
});
