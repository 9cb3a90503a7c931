/** The methods that read the bytes on the lines of sites and spokes. Any server answers, and asks the others. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import { CountedLines, CountedLinesRequest, PlaceLine } from '../../model/federation/line.ts';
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
