/**
 * Checks the token of a new share for its replicas. They write the keys without any token, so the
 * source must ask whether the caller could have written them there itself.
 */

import { type DefaultPolicy, PolicyAuthorizer } from '../../acl/authorizer.ts';
import { rulesOf, tokenParts } from '../../acl/token-rules.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import { nameKey } from '../../state/store/table.ts';
import { aclPoliciesTable, aclRolesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { covers, type Share } from './records.ts';

/** Stands for a datacenter that joins later. No policy that is limited to datacenters names it. */
const LATER = '(later)';

interface Source {
  readonly datacenter: string;
  readonly reader: StoreReader;
  readonly defaultPolicy: DefaultPolicy;
  /** The datacenters and sites that may be replicas now. */
  readonly others: readonly string[];
}

/** Why a token that may write the prefix in the source may not share it so; empty if it may. */
export function tokenRefusal(
  { datacenter, reader, defaultPolicy, others }: Source,
  token: ACLToken,
  share: Pick<Share, 'prefix' | 'to'>,
): string {
  const why = 'a share writes keys in other datacenters';
  if (token.Local) return `${why}, so it needs a global token, and this one is local`;
  const partsIn = (place: string) =>
    tokenParts(token, place, {
      policy: (id) => reader.first(aclPoliciesTable, nameKey(id)),
      role: (id) => reader.first(aclRolesTable, nameKey(id)),
    });
  // Only policies give rights to keys, and most tokens have the same ones everywhere.
  const policiesIn = (place: string): string =>
    partsIn(place)
      .policies.map(({ ID }) => ID)
      .join();
  const sufficient = new Set([policiesIn(datacenter)]);
  const hasPattern = share.to.some((name) => name.includes('*'));
  for (const place of [
    ...others.filter((name) => covers(reader, share, name)),
    ...(hasPattern ? [LATER] : []),
  ]) {
    const policies = policiesIn(place);
    if (sufficient.has(policies)) continue;
    const may = new PolicyAuthorizer(rulesOf(partsIn(place)), defaultPolicy);
    if (!may.allows('key:write-prefix', share.prefix)) {
      const where = place === LATER ? 'those that join later, which a pattern covers' : place;
      return `${why}, and the policies of this token do not let it write the whole prefix in ${where}`;
    }
    sufficient.add(policies);
  }
  return '';
}
