/** The input, the events and the context of the chart `paths`. */

import type { Offers } from '../../src/federation/paths/open-tunnels.ts';
import type { StuckConnection } from '../../src/federation/paths/stuck-connections.ts';
import type { PathTable } from '../../src/federation/paths/table.ts';
import type { GatewayEndpoint, Topology } from '../../src/federation/paths/topology.ts';
import type { AdmissionReport } from './admission.ts';
import type { PathChosen } from './path.ts';
import type { EndpointChanged, Failure } from './tunnel.ts';

export interface PathsInput extends Pick<PathTable, 'id' | 'dialsOut' | 'isCopy' | 'topology'> {
  /** A random number from 0 to 1, by which the pauses between dials differ among gateways. */
  readonly spread: number;
}

export interface PathsContext {
  readonly table: PathTable;
  readonly spread: number;
  /** The relay whose address this gateway publishes as its own, if it only dials out. */
  readonly relay: GatewayEndpoint | undefined;
}

export type PathsEvent =
  // From the gateway.
  | { readonly type: 'topology.changed'; readonly topology: Topology }
  | { readonly type: 'leave' | 'close' }
  // From the children.
  | AdmissionReport
  | EndpointChanged
  | PathChosen
  // From the other ends of the tunnels.
  | { readonly type: 'offers.received'; readonly tunnel: number; readonly offers: Offers }
  | { readonly type: 'tunnel.leaving'; readonly tunnel: number }
  // From the forwarded connections. `address` is the `host:port` that could not be dialed.
  | {
      readonly type: 'connection.failed';
      readonly to: string;
      readonly address: string;
      readonly failure: Failure;
    }
  /** The answer to `markStuck`, if some connections should end. `group` numbers them together. */
  | { readonly type: 'connections.marked'; readonly group: number }
  /** The answer to `measureMarked`: those of the group that are still stuck `overdueMs` after their first grace. */
  | {
      readonly type: 'connections.measured';
      readonly group: number;
      readonly overdueMs: number;
      readonly stuck: readonly StuckConnection[];
    }
  // The chart raises these itself.
  | { readonly type: 'grace.ended'; readonly group: number }
  | { readonly type: 'table.changed' | 'endpoints.replaced' };
