/**
 * What an operator has decided, as far as one datacenter knows it. The same symptom means something else
 * if it was ordered: a suspended shop gets no service, and a server that a recovery has left out is
 * silent. Each kind of problem says in its `heeds` which decisions change it, and `heed` of `found.ts`
 * applies that before anybody sees a remedy. `status/decisions.ts` reads the decisions from the store.
 */

/** A call from `source` in `datacenter`. `place` is empty for the nearest datacenter. */
export interface DecidedCall {
  readonly datacenter: string;
  readonly source: string;
  readonly service: string;
  readonly place: string;
}

/** What keeps a port of `reach` open: the command, a block of its host's configuration, or a fleet's file. */
export const PORT_OWNERS = ['command', 'host-file', 'fleet-file'] as const;

export type PortOwner = (typeof PORT_OWNERS)[number];

export interface Decisions {
  /** Whether the call comes from a site that the file of its hub suspends, and leads to that hub or through it. */
  suspends(call: DecidedCall): boolean;
  /** Whether this site or datacenter was removed from the federation. */
  hasRemoved(place: string): boolean;
  /** Whether this server is silent, and no longer in the raft group, as after a recovery with `peers.json`. */
  leavesOut(node: string): boolean;
  /** Whether a fleet's file owns the intentions of a service. Without `place`, the service runs here. */
  hasRulesInFile(service: string, place?: string): boolean;
  /** Whether a fleet's file lists this site, and so says what is exported to it. */
  hasSiteInFile(site: string): boolean;
  findPortOwner(call: DecidedCall): PortOwner;
}

/** The problem is only the effect of a decision, and this other kind describes it better. */
export interface Replacement {
  readonly becomes: 'calls.suspended' | 'server.left-out';
  readonly fields: Readonly<Record<string, string | boolean>>;
}
