/** The LAN pool as an actor: all agents of one datacenter. */

import type { PoolConfig } from '../../machines/gossip/config.ts';
import type { poolMachine } from '../../machines/gossip/pool.ts';
import type { ReceivedQuery } from '../../machines/gossip/serf-requests.ts';
import { type Post, type Route, receiversOf } from '../../machines/routes.ts';
import type { MembersView } from '../../src/model/cluster/member.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { World } from '../../src/world/world.ts';
import { saveRequest } from '../agent/agent-files.ts';
import { createPoolActor, type PoolDeps, type PoolFiles } from './pool.ts';

/** Actors that can receive the LAN members. `listeners` has those that run on this agent. */
export type LanListener = Extract<Route, { from: 'gossip.lan'; type: 'lan-members.changed' }>['to'];

/** Receivers of coordinates and of changed keys. The bus skips those that do not run on this agent. */
const COORDINATE_LISTENERS = receiversOf('gossip.lan', 'coordinates.changed');
const KEY_LISTENERS = receiversOf('gossip.lan', 'lan-keys.changed');

/** These read only the servers of a view, and the number of its members. */
const READ_NO_CLIENTS: ReadonlySet<LanListener> = new Set([
  'backup-mirror',
  'coordinate-sender',
  'directory-upkeep',
  'federation-support',
  'flood-joiner',
  'membership',
  'local-services',
  'position-announcer.lan',
  'position-watch.group',
  'raft-bootstrap',
  'rpc-router',
  'secrets-keeper',
]);

/** The listeners for which `view` has news. In a small pool, these are all. */
export function concerned(
  listeners: readonly LanListener[],
  last: MembersView | undefined,
  view: MembersView,
): readonly LanListener[] {
  const isOfClients =
    last?.digest !== undefined &&
    last.digest.servers === view.digest?.servers &&
    last.members.size === view.members.size;
  return isOfClients ? listeners.filter((name) => !READ_NO_CLIENTS.has(name)) : listeners;
}

export interface LanGossipDeps extends Pick<PoolDeps, 'keysChanged'> {
  readonly world: World;
  readonly post: Post<'gossip.lan'>;
  readonly log: Log;
  readonly config: PoolConfig;
  readonly files: PoolFiles;
  readonly listeners: readonly LanListener[];
  /** For programs that answer serf queries. The agent does not use it. */
  readonly queriesReceived?: (queries: readonly ReceivedQuery[]) => void;
}

/** Start it with the input of `loadPoolInput` and the systemId `gossip.lan`. */
export function createLanGossipActor(deps: LanGossipDeps): typeof poolMachine {
  const { post, listeners } = deps;
  const transport = 'socket-transport.lan';
  let last: MembersView | undefined;
  return createPoolActor({
    ...deps,
    keysChanged: (ring) => {
      deps.keysChanged?.(ring);
      for (const to of KEY_LISTENERS) post.send(to, { type: 'lan-keys.changed' });
    },
    streamUndecryptable: (address) => {
      post.send('secrets-keeper', { type: 'lan-stream.undecryptable', address });
    },
    outputs: {
      sendPackets: (packets) => post.send(transport, { type: 'packets.send', packets }),
      openStream: (id, to, timeoutMs) =>
        post.send(transport, { type: 'stream.open', id, to, timeoutMs }),
      publish: (view) => {
        for (const to of concerned(listeners, last, view)) {
          post.send(to, { type: 'lan-members.changed', view });
        }
        last = view;
      },
      publishCoordinates: (view) => {
        for (const to of COORDINATE_LISTENERS) post.send(to, { type: 'coordinates.changed', view });
      },
      saveKeys: (path, ring) => post.ask(...saveRequest({ kind: 'gossip keys', path, ring })),
      deliverEvents: (events) =>
        post.send('agent', { type: 'user-events.received', pool: 'lan', events }),
      deliverQueries: (queries) => deps.queriesReceived?.(queries),
    },
  });
}
