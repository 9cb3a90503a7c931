/** The duties with which a leader withdraws certificates, and spreads the ledger of withdrawals. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Needs, WriteDeps } from '../../src/server/endpoints/deps.ts';
import type { StoredAcls } from '../agent/acls.ts';
import { holderReviewDuty } from '../leader/holder-review.ts';
import { ledgerExchangeDuty } from '../leader/ledger-exchange.ts';
import { changeRequester } from '../server/record-owner.ts';
import { type Foundation, replicationToken } from './foundation.ts';

/** Without ACLs anybody can get any certificate, so there is nothing to withdraw. */
export function withdrawalDuties(
  base: Foundation,
  endpoints: WriteDeps & Needs<'rpc' | 'lanMembers' | 'connect'>,
  acls: StoredAcls | null,
  others: () => readonly string[],
): readonly ChildSpec[] {
  if (acls === null) return [];
  const deps = { ...endpoints, log: base.log.child('withdrawals') };
  return [
    holderReviewDuty({ ...deps, rightsOf: (token) => acls.own.rightsOf(token) }),
    ledgerExchangeDuty({
      ...deps,
      others,
      endShare: (share) =>
        changeRequester(base.bus, 'ledger-exchange', 'share-record')('end', share),
      role: base.role,
      token: () => replicationToken(base),
      primaryCalls: base.managed !== undefined,
    }),
  ];
}
