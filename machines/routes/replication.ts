/**
 * Messages that end the pause of the leader's duties that depend on the primary datacenter, and the
 * reports of those duties. They run only on a leader, and most only in a secondary; elsewhere the
 * messages to them are dropped.
 */

import type { CopyReport, ReportTime } from '../../src/federation/replication/copies.ts';
import { fromEach, type RouteShape, toEach } from './shape.ts';

export interface ReplicationMessages {
  /** The link to the present primary answers again. */
  'primary.recovered': object;
  /** One of the agent's own tokens has another secret. */
  'tokens.changed': object;
  /** A reload has read the certificates again. */
  'certificates.reloaded': object;
  /** An operator has agreed to the join, or the known primary answers again. */
  'replication.released': object;
  /** How the copying of a kind of record goes. */
  'copy.reported': { readonly report: CopyReport } & ReportTime;
  /** From now on all servers support federation states. */
  'federation-states.supported': object;
}

const OF_FEDERATION_STATES = ['federation-replicator', 'federation-anti-entropy'] as const;
const HELD_BY_JOIN = [
  ...OF_FEDERATION_STATES,
  'config-replicator',
  'acl-policy-replicator',
  'acl-role-replicator',
  'acl-token-replicator',
  'connect-ca',
] as const;
const ALL = [...HELD_BY_JOIN, 'primary-join'] as const;
const REPORTERS = ALL.filter((name) => name !== 'federation-anti-entropy');

export type CopyReporter = (typeof REPORTERS)[number];

export const REPLICATION_ROUTES = [
  ...fromEach(REPORTERS, {
    type: 'copy.reported',
    to: 'copies',
    why: 'one owner keeps the state of all copies, for the status and the checks',
  }),
  ...toEach(ALL, {
    from: 'links',
    type: 'primary.recovered',
    why: 'the primary answers again: try at once instead of after the pause',
  }),
  ...toEach([...ALL, 'local-services'], {
    from: 'agent',
    type: 'tokens.changed',
    why: 'the new token may have rights that the old one lacked: try at once',
  }),
  ...toEach(ALL, {
    from: 'reload',
    type: 'certificates.reloaded',
    why: 'the primary may accept a new certificate: try at once',
  }),
  ...toEach(HELD_BY_JOIN, {
    from: 'copies',
    type: 'replication.released',
    why: 'the answers of the primary are no longer refused: try at once',
  }),
  ...toEach(OF_FEDERATION_STATES, {
    from: 'federation-support',
    type: 'federation-states.supported',
    why: 'federation states are neither read nor written before',
  }),
] as const satisfies readonly RouteShape[];
