/** Routes for the bootstrap of a raft cluster, the leader's duties, coordinates and comparisons. */

import type { Concealed } from '../../src/base/concealed.ts';
import type { LinksLook } from '../../src/federation/overview/trials.ts';
import type { Coordinate } from '../../src/model/catalog/coordinate.ts';
import type {
  DataComparison,
  DataRepair,
  RepairRequest,
} from '../../src/model/cluster/comparison.ts';
import type { CompareOrder } from '../../src/server/comparison/compare.ts';
import type { Replacement } from '../../src/state/fsm/fsm.ts';
import type { TlsIdentity } from '../../src/world/world.ts';
import type { Handle } from '../handle.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

export interface ServerMessages {
  /** The sidecars of `expose` and `reach` on this host have changed. */
  'own-sidecars.changed': Record<never, never>;
  'server-certificate.issued': { readonly identity: Concealed<TlsIdentity> };
  /** Coordinates to write to the store with the next batch. */
  'coordinates.update': { readonly coordinates: readonly Coordinate[] };
  /** Orders hold a token, and answers the names of records, so both are concealed. */
  'data.compare': {
    readonly order: Concealed<CompareOrder>;
    readonly reply: Reply<Concealed<DataComparison>>;
  };
  'data.repair': {
    readonly order: Concealed<RepairRequest>;
    readonly reply: Reply<Concealed<DataRepair>>;
  };
  /** The status is being read, so the trials of links that are due may run. */
  'trials.wanted': { readonly look: LinksLook };
  /** The same, and answered when no trial runs. */
  'trials.await': { readonly look: LinksLook; readonly reply: Reply<null> };
  /** Exchange the state for that of another server, at the same index. */
  'state.adopt': { readonly replacement: Handle<Replacement>; readonly reply: Reply<null> };
}

export const SERVER_ROUTES = [
  {
    from: 'rpc-endpoints',
    type: 'trials.await',
    to: 'link-trials',
    why: 'a new question for the status waits briefly for the trials of links',
  },
  {
    from: 'rpc-endpoints',
    type: 'trials.wanted',
    to: 'link-trials',
    why: 'links are tried again while a client waits for a change of the status',
  },
  {
    from: 'gossip.lan',
    type: 'lan-members.changed',
    to: 'raft-bootstrap',
    why: 'whether `bootstrap_expect` servers have joined',
  },
  {
    from: 'raft',
    type: 'raft.changed',
    to: 'raft-bootstrap',
    why: 'a raft group exists already',
  },
  {
    from: 'gossip.lan',
    type: 'lan-members.changed',
    to: 'member-reconciler',
    why: 'members become nodes of the catalog and servers of raft',
  },
  {
    from: 'agent',
    type: 'coordinates.update',
    to: 'coordinate-batcher',
    why: 'coordinates are written in batches',
  },
  {
    from: 'server-certificate',
    type: 'server-certificate.issued',
    to: 'proxy-streams',
    why: 'the gRPC port with TLS serves it, unless a certificate is configured',
  },
  {
    from: 'gossip.lan',
    type: 'lan-keys.changed',
    to: 'backups',
    why: 'a restore needs the present gossip key',
  },
  {
    from: 'own-sidecars',
    type: 'own-sidecars.changed',
    to: 'backups',
    why: 'a restore sets up the same sidecars',
  },
  {
    from: 'gossip.lan',
    type: 'lan-members.changed',
    to: 'backup-mirror',
    why: 'a server that joins or returns may have other kept backups',
  },
  {
    from: 'rpc-endpoints',
    type: 'data.compare',
    to: 'data-comparison',
    why: 'an operator asks whether the servers hold the same data',
  },
  {
    from: 'rpc-endpoints',
    type: 'data.repair',
    to: 'data-comparison',
    why: 'an operator gives this server the data of another',
  },
  { from: 'data-comparison', type: 'state.adopt', to: 'fsm', why: 'the last step of a repair' },
] as const satisfies readonly RouteShape[];
