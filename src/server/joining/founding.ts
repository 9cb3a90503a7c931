/** What the first server of a datacenter writes when it leads for the first time. */

import type { ManagedNode } from '../../federation/joining/node-folder.ts';
import { writeDatacenterAccess } from './access-writes.ts';
import type { JoinDeps } from './host.ts';
import { storeAuthority, storedAuthority } from './records.ts';

/** The CA comes last: with it in the store, the founding is complete. */
export async function writeFounding(deps: JoinDeps, { record, files }: ManagedNode): Promise<void> {
  if (!record.founding || storedAuthority(deps.store.view(), 'agent-ca') !== undefined) return;
  const authority = await files.authority();
  if (authority === undefined) throw new Error(`${files.path('authority')} is missing`);
  // The primary has written these objects for an invited datacenter.
  if (record.invitation === '') {
    const secrets = {
      AgentToken: record.agentToken,
      GatewayToken: (await files.read('gatewayToken')).trim(),
      ReplicationToken: record.replicationToken,
    };
    await writeDatacenterAccess(deps, { ...record, authorityPem: authority.certPem, secrets });
  }
  await storeAuthority(deps.raftApply, 'agent-ca', authority);
}
