/** The methods by which a datacenter is promoted, removed or admitted again. */

import { Standing, StandingRequest } from '../../model/standing.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

/** Between leaders, which have no token for each other. */
export const STATUS_STANDING: RpcMethod<StandingRequest, Standing> = {
  name: 'Status.Standing',
  request: StandingRequest,
  reply: Standing,
  needs: NOTHING,
  routing: { to: 'leader', access: 'read' },
};
