/** What the watches of all kinds of proxies need. */

import type { CheckServiceNode, Node, NodeService } from '../../model/catalog.ts';
import type { ExposePath } from '../../model/service-parts.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import type { Sequence } from '../../wire/msgpack/sequence.ts';
import type { Log } from '../../world/log/log.ts';
import type { Clock, Random } from '../../world/world.ts';
import type { ProxyResources } from '../xds/envoy.ts';
import { SharedValues } from '../xds/shared-values.ts';
import type { IntentionsDefault } from '../xds/sidecar/state.ts';
import type { SharedReads } from './shared-reads.ts';

export interface WatchDeps {
  readonly reads: SharedReads;
  readonly rpc: RpcCaller;
  readonly datacenter: string;
  /** DNS domain without the trailing dot. */
  readonly domain: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Applies to connections that no intention matches. */
  readonly intentionsDefault: IntentionsDefault;
  /** Service checks come from this address or from the same host. */
  readonly agentAddress: string;
  /** Paths that the proxy exposes for the checks of its service. */
  readonly checkPaths: readonly ExposePath[];
}

/** Makes the configuration of a proxy from the current state. Throws when a setting is invalid. */
export type MakeResources = () => ProxyResources;

/**
 * Watches everything that the configuration of one registered proxy is made from. Calls `changed`
 * when all of it has arrived and after each change. Returns the function that ends the watch.
 */
export type ProxyWatch = (
  registration: NodeService,
  deps: WatchDeps,
  changed: (make: MakeResources) => void,
) => () => void;

/** An instance whose node and service are both present. */
type FullInstance = CheckServiceNode & {
  readonly Node: Node;
  readonly Service: NodeService;
};

const INSTANCES = new SharedValues<Sequence<CheckServiceNode>, readonly FullInstance[]>();

/** The instances with both a node and a service; the wire format allows either to be missing. */
export function instancesIn(nodes: Sequence<CheckServiceNode> | null): readonly FullInstance[] {
  if (nodes === null) return [];
  return INSTANCES.from(nodes, '', () =>
    [...nodes].filter((one): one is FullInstance => one.Node !== null && one.Service !== null),
  );
}
