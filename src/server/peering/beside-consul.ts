/**
 * Provides what servers of Consul need from servers of mobius in the same Raft group, so that the
 * group can accept cluster peers whichever of them leads.
 */

import { isLinked } from '../../federation/sites/records.ts';
import type { Warning } from '../../federation/status/warnings.ts';
import { warning } from '../../federation/status/warnings.ts';
import type { CASignRequest } from '../../model/ca/connect-ca.ts';
import { requestedIdentity } from '../../model/ca/identity.ts';
import { serverOfMember, type Tags } from '../../model/cluster/consul-tags.ts';
import type { Member } from '../../model/cluster/member.ts';
import { dials } from '../../model/peering/peering.ts';
import { randomUuid } from '../../model/uuid.ts';
import { writeText } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { peerings } from '../../state/store/read/peering.ts';
import { systemMetadata } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Needs } from '../endpoints/deps.ts';
import { isSecret } from './accept.ts';

/**
 * The key of the system metadata that holds Consul's server management token. A server of Consul
 * needs that token to request the certificate with which it accepts cluster peers.
 */
const SERVER_TOKEN = ROWS.serverToken.name;

function hasConsulServer(members: Iterable<Member>): boolean {
  return [...members].some((member) => {
    const server = member.status === 'alive' ? serverOfMember(member) : null;
    return server !== null && !server.isMobius && server.grpcTlsPort > 0;
  });
}

export function acceptsPeers(reader: StoreReader): boolean {
  return peerings(reader).result.some((one) => !dials(one) && !isLinked(one));
}

/**
 * Whether this signing request is from a server of Consul that wants its certificate for cluster
 * peers, using the server management token. Consul gives that token all rights; here it gets only
 * that certificate, and only in a group with servers of Consul.
 */
export function isConsulServerAsking(
  { store, lanMembers }: Needs<'store' | 'lanMembers'>,
  { CSR, Token }: CASignRequest,
): boolean {
  const stored = systemMetadata(store.view(), SERVER_TOKEN).result?.Value ?? '';
  return (
    isSecret(Token, stored) &&
    requestedIdentity(CSR)?.kind === 'server' &&
    hasConsulServer(lanMembers?.('servers') ?? [])
  );
}

/**
 * Stores the server token if it is missing, as it is when no server of Consul has led since ACLs
 * were enabled.
 */
export async function provideServerToken(
  deps: Needs<'store' | 'lanMembers' | 'raftApply' | 'random'>,
): Promise<void> {
  if (systemMetadata(deps.store.view(), SERVER_TOKEN).result !== null) return;
  if (!hasConsulServer(deps.lanMembers?.('servers') ?? [])) return;
  await writeText(deps.raftApply, ROWS.serverToken, randomUuid(deps.random));
}

/**
 * The gossip tags of this server with `grpc_tls_port` set to its server port; `null` if they can
 * stay. A leader of Consul announces only servers with that tag, so peers would never find a later
 * leader that lacks it.
 */
export function tagsForPeers(own: Member, members: Iterable<Member>): Tags | null {
  if (own.tags['grpc_tls_port'] !== undefined || !hasConsulServer(members)) return null;
  return { ...own.tags, grpc_tls_port: own.tags['port'] ?? '' };
}

/**
 * Warns that peers may not know this server: its tag came too late for tokens and streams that a
 * leader of Consul had already made.
 */
export function portWarnings(
  reader: StoreReader,
  node: string,
  servers: readonly Member[],
): readonly Warning[] {
  const { port, grpc_tls_port = port } = servers.find(({ name }) => name === node)?.tags ?? {};
  if (grpc_tls_port !== port || !hasConsulServer(servers) || !acceptsPeers(reader)) return [];
  return [warning('peering.server-without-port', { node })];
}
