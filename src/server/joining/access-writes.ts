/** Writes the policies and tokens of a joining host. Each function can be repeated. */

import {
  authorityPolicy,
  DISCOVERY_POLICY,
  gatewayPolicy,
  type PolicyContent,
  REPLICATION_POLICY,
  type TokenUse,
  tokenDescription,
} from '../../federation/joining/access.ts';
import { ACLPolicy, ACLPolicyBatchSetRequest, ACLToken } from '../../model/acl.ts';
import { policyHash } from '../../model/acl-hash.ts';
import type { Grant } from '../../model/invitation.ts';
import { randomUuid } from '../../model/uuid.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { policyByName, tokens } from '../../state/store/read/acl.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { newToken, storedToken } from '../endpoints/acl/tokens.ts';
import type { Needs } from '../endpoints/deps.ts';

type TokenDeps = Needs<'datacenter' | 'store' | 'raftApply' | 'clock' | 'random'>;

export type Tokens = Pick<Grant, 'AgentToken' | 'GatewayToken' | 'ReplicationToken'>;

export interface NewDatacenter {
  readonly datacenter: string;
  /** Its first server. */
  readonly node: string;
  readonly authorityPem: string;
  /** Secrets that are in use already; absent: new ones. */
  readonly secrets?: Tokens;
}

/** In the primary. It gets a replication token too, for the day when it becomes a secondary. */
export async function writeDatacenterAccess(
  deps: TokenDeps,
  { datacenter, node, authorityPem, secrets }: NewDatacenter,
): Promise<Tokens> {
  const link = async (content: PolicyContent) => {
    // An operator may have adapted the rules.
    const { ID } =
      policyByName(deps.store.view(), content.Name).result ?? (await writePolicy(deps, content));
    return { ID, Name: '' };
  };
  const AgentToken = await writeToken(deps, datacenter, `agent ${node}`, {
    NodeIdentities: [{ NodeName: node, Datacenter: datacenter }],
    SecretID: secrets?.AgentToken ?? '',
  });
  const GatewayToken = await writeToken(deps, datacenter, 'gateway', {
    Policies: [await link(gatewayPolicy(datacenter)), await link(DISCOVERY_POLICY)],
    SecretID: secrets?.GatewayToken ?? '',
  });
  const ReplicationToken = await writeToken(deps, datacenter, 'replication', {
    Policies: [await link(REPLICATION_POLICY)],
    SecretID: secrets?.ReplicationToken ?? '',
  });
  await writePolicy(deps, authorityPolicy(datacenter, authorityPem));
  return { AgentToken, GatewayToken, ReplicationToken };
}

/** A local token, so that a secondary can add nodes while the primary is away. */
export function writeNodeToken(deps: TokenDeps, node: string): Promise<string> {
  const NodeIdentities = [{ NodeName: node, Datacenter: deps.datacenter }];
  return writeToken(deps, deps.datacenter, `agent ${node}`, { NodeIdentities, Local: true });
}

export function allTokens(reader: StoreReader): readonly ACLToken[] {
  return tokens(reader, { local: true, global: true, policy: '', role: '', method: '' }).result;
}

/** Resolves with the secret. */
async function writeToken(
  deps: TokenDeps,
  datacenter: string,
  use: TokenUse,
  content: Partial<ACLToken>,
): Promise<string> {
  const view = deps.store.view();
  const wanted = ACLToken.of({ ...content, Description: tokenDescription(datacenter, use) });
  const known = allTokens(view).find(
    ({ Description, Local }) => Description === wanted.Description && Local === wanted.Local,
  );
  return (known ?? (await storedToken(deps, newToken(deps, view, wanted)))).SecretID;
}

export async function writePolicy(deps: TokenDeps, content: PolicyContent): Promise<ACLPolicy> {
  const ID = policyByName(deps.store.view(), content.Name).result?.ID ?? randomUuid(deps.random);
  const policy = ACLPolicy.of({ ...content, ID });
  const Policies = [{ ...policy, Hash: policyHash(policy) }];
  await deps.raftApply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, { Policies });
  return policy;
}
