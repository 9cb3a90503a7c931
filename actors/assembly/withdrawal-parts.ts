/** The duties with which a leader withdraws certificates and spreads the ledger, and the methods that report the effect. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { listCopies } from '../../src/federation/replication/copies.ts';
import type { ACLToken } from '../../src/model/acl/acl.ts';
import type { Needs, WriteDeps } from '../../src/server/endpoints/deps.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { effectEndpoints } from '../../src/server/endpoints/withdrawals.ts';
import type { HostsDeps } from '../../src/server/withdrawals/silent-hosts.ts';
import type { StoredAcls } from '../agent/acls.ts';
import { intentionExpiryDuty } from '../leader/expiry.ts';
import { holderReviewDuty } from '../leader/holder-review.ts';
import { ledgerExchangeDuty } from '../leader/ledger-exchange.ts';
import { changeRequester } from '../server/record-owner.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

/** Also adds the methods to the server. */
export function withdrawalDuties(
  base: Foundation,
  { server }: ServerRpcParts,
  endpoints: WriteDeps &
    Needs<'rpc' | 'lanMembers' | 'acls' | 'connect' | 'clockCheck'> &
    Pick<HostsDeps, 'status'>,
  { acls, others }: { readonly acls: StoredAcls | null; readonly others: () => readonly string[] },
): readonly ChildSpec[] {
  const isPrimary = () => base.role.isPrimary;
  const token = () => replicationToken(base);
  const deps = { ...endpoints, others, isPrimary, token, log: base.log.child('withdrawals') };
  const rightsOf = acls ? (held: ACLToken) => acls.own.rightsOf(held) : undefined;
  const methods = effectEndpoints({
    ...deps,
    rightsOf,
    copies: () => listCopies(base.views.copies, base.world.clock.monotonic()),
    siteLinks: () => base.views.siteLinks,
  });
  for (const method of guardedAll(endpoints, methods)) server.registry.add(method);
  const expiry = [intentionExpiryDuty(deps)];
  // Without ACLs anybody can get any certificate, so there is nothing to withdraw.
  if (rightsOf === undefined) return expiry;
  return [
    ...expiry,
    holderReviewDuty({ ...deps, rightsOf }),
    ledgerExchangeDuty({
      ...deps,
      endShare: (share) =>
        changeRequester(base.bus, 'ledger-exchange', 'share-record')('end', share),
      role: base.role,
      primaryCalls: base.managed !== undefined,
    }),
  ];
}
