/** The methods that read the bytes and round trips of the lines of sites and spokes. Any server answers, and asks the others. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import { CountedLines, CountedLinesRequest, PlaceLine } from '../../model/federation/line.ts';
import { RoundTrips, RoundTripsRequest } from '../../model/federation/round-trips.ts';
import { list } from '../../wire/msgpack/schema.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';

export const LINE_OF_SERVER: RpcMethod<CountedLinesRequest, CountedLines> = {
  name: 'Operator.ServerLines',
  request: CountedLinesRequest,
  reply: CountedLines,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'here', access: 'read' },
};

export const LINE_OF_DATACENTER: typeof LINE_OF_SERVER = {
  ...LINE_OF_SERVER,
  name: 'Operator.DatacenterLines',
  routing: { to: 'datacenter', access: 'read' },
};

export const LINE_LIST: RpcMethod<DCSpecificRequest, readonly PlaceLine[]> = {
  name: 'Operator.FederationLines',
  request: DCSpecificRequest,
  reply: list(PlaceLine),
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'datacenter', access: 'read' },
};

export const ROUND_TRIPS_OF_SERVER: RpcMethod<RoundTripsRequest, RoundTrips> = {
  name: 'Operator.ServerRoundTrips',
  request: RoundTripsRequest,
  reply: RoundTrips,
  effect: ONLY_READS,
  sinceProtocol: 2,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'here', access: 'read' },
};

export const ROUND_TRIPS: typeof ROUND_TRIPS_OF_SERVER = {
  ...ROUND_TRIPS_OF_SERVER,
  name: 'Operator.RoundTrips',
  routing: { to: 'datacenter', access: 'read' },
};
