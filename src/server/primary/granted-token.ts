/**
 * Creates a replication token for the former primary after a move. A datacenter that has always
 * been the primary may have none, and needs one as a secondary.
 */

import { REPLICATION_RULES } from '../../federation/problems/remedies.ts';
import {
  ACLPolicy,
  ACLPolicyBatchSetRequest,
  ACLToken,
  ACLTokenBatchSetRequest,
} from '../../model/acl/acl.ts';
import { policyHash, tokenHash } from '../../model/acl/hash.ts';
import type { Move } from '../../model/federation/charter.ts';
import { randomUuid } from '../../model/uuid.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import type { RaftApply } from '../../state/fsm/raft-apply.ts';
import { policies, tokenByAccessor } from '../../state/store/read/acl.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import type { Clock, Random } from '../../world/world.ts';

const POLICY_NAME = 'former-primary-replication';
const RULES = Object.values(REPLICATION_RULES).join('\n');

interface GrantDeps {
  readonly store: StoreSource;
  readonly raftApply: RaftApply;
  readonly clock: Clock;
  readonly random: Random;
}

/** Creates the token under the accessor ID that the move names first, unless that token exists. */
export async function grantToken(deps: GrantDeps, { From, Tokens }: Move): Promise<void> {
  const { store, raftApply, clock, random } = deps;
  const [AccessorID] = Tokens;
  if (AccessorID === undefined || tokenByAccessor(store.view(), AccessorID).result !== null) return;
  const { ID, Name } = await replicationPolicy(deps);
  const token = ACLToken.of({
    AccessorID,
    SecretID: randomUuid(random),
    Description: `Replication token of the former primary ${From}`,
    Policies: [{ ID, Name }],
    CreateTime: goTimeFromUnixMs(clock.now()),
  });
  const request = ACLTokenBatchSetRequest.of({ Tokens: [{ ...token, Hash: tokenHash(token) }] });
  await raftApply(COMMAND_TYPES.ACLTokenSet, ACLTokenBatchSetRequest, request);
}

async function replicationPolicy({ store, raftApply, random }: GrantDeps): Promise<ACLPolicy> {
  const all = policies(store.view()).result;
  const known = all.find(({ Name, Rules }) => Name.startsWith(POLICY_NAME) && Rules === RULES);
  if (known !== undefined) return known;
  const ID = randomUuid(random);
  const isTaken = all.some(({ Name }) => Name.toLowerCase() === POLICY_NAME);
  const policy = ACLPolicy.of({
    ID,
    Name: isTaken ? `${POLICY_NAME}-${ID}` : POLICY_NAME,
    Description: 'Lets a former primary datacenter copy the present one',
    Rules: RULES,
  });
  const Policies = [{ ...policy, Hash: policyHash(policy) }];
  await raftApply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, { Policies });
  return policy;
}
