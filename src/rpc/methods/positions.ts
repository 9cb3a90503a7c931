/** The method with which a server gets the withdrawals that its store lacks. */

import { RightsComparison, RightsDifference } from '../../model/withdrawals/position.ts';
import { ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

/**
 * The handler demands the certificate of a server, or else a token with `acl:write`. No server passes the
 * call on, so the certificate is that of the caller.
 */
export const WITHDRAWAL_COMPARE: RpcMethod<RightsComparison, RightsDifference> = {
  name: 'Withdrawal.Compare',
  request: RightsComparison,
  reply: RightsDifference,
  effect: ROUTINE_READ,
  limitedAs: 'exempt',
  sinceProtocol: 2,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
};
