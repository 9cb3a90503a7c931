/** Says whether the servers of this datacenter can store the ledger and the holders. */

import type { Needs } from '../endpoints/deps.ts';

/** Servers of Consul 1.8 know no system metadata, and would crash at such an entry of the log. */
export function storesOwnRows({ lanMembers }: Needs<'lanMembers'>): boolean {
  return [...(lanMembers?.('servers') ?? [])].every(
    ({ tags, status }) => tags['role'] !== 'consul' || status === 'left' || tags['ft_si'] === '1',
  );
}
