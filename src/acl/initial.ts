/**
 * Creates the missing built-in ACL objects. A new leader of the primary datacenter does this first.
 */

import {
  ACLPolicyBatchSetRequest,
  type ACLToken,
  ACLTokenBatchSetRequest,
  ACLTokenBootstrapRequest,
} from '../model/acl/acl.ts';
import { policyHash } from '../model/acl/hash.ts';
import { randomUuid } from '../model/uuid.ts';
import { COMMAND_TYPES, type CommandType } from '../state/fsm/command-types.ts';
import { policyById, tokenBySecret } from '../state/store/read/acl.ts';
import type { StoreSource } from '../state/store/store.ts';
import { ACL_BOOTSTRAP_ROW } from '../state/store/write/acl.ts';
import type { Codec } from '../wire/msgpack/codec.ts';
import { goTimeFromUnixMs } from '../wire/msgpack/time.ts';
import type { Clock, Random } from '../world/world.ts';
import { ANONYMOUS_SECRET, anonymousToken, BUILTIN_POLICIES, managementToken } from './builtin.ts';

export interface InitialAclsDeps {
  readonly store: StoreSource;
  readonly raftApply: <Request>(
    type: CommandType,
    codec: Codec<Request>,
    request: Request,
  ) => Promise<unknown>;
  readonly clock: Clock;
  readonly random: Random;
  /** `acl.tokens.initial_management`; `''` if it is not set. */
  readonly initialManagement: string;
}

export async function writeInitialAcls(deps: InitialAclsDeps): Promise<void> {
  const { store, raftApply, clock } = deps;
  const Policies = BUILTIN_POLICIES.flatMap((builtin) => {
    const known = policyById(store.view(), builtin.ID).result;
    if (known !== null && grantsTheSame(known.Rules, builtin.Rules)) return [];
    const policy = { ...builtin, Name: known?.Name ?? builtin.Name };
    return [{ ...policy, Hash: policyHash(policy) }];
  });
  if (Policies.length > 0) {
    await raftApply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, { Policies });
  }
  await writeInitialManagement(deps);
  if (tokenBySecret(store.view(), ANONYMOUS_SECRET).result === null) {
    await setToken(deps, anonymousToken(goTimeFromUnixMs(clock.now())));
  }
}

/**
 * Later versions of Consul spell out two rights that `operator` implies. Their servers refuse any other
 * text after the log, so a leader that replaced it would leave them with different data.
 */
function grantsTheSame(stored: string, builtin: string): boolean {
  return stored.replace(/^(mesh|peering) = "write"\n/gm, '') === builtin;
}

/** Counts as the bootstrap if there has been none. */
async function writeInitialManagement(deps: InitialAclsDeps): Promise<void> {
  const { store, raftApply, clock, random, initialManagement } = deps;
  if (initialManagement === '') return;
  if (tokenBySecret(store.view(), initialManagement).result !== null) return;
  const Token = managementToken({
    accessor: randomUuid(random),
    secret: initialManagement,
    description: 'Master Token',
    createTime: goTimeFromUnixMs(clock.now()),
  });
  if (store.view().indexRow(ACL_BOOTSTRAP_ROW) !== undefined) {
    await setToken(deps, Token);
    return;
  }
  const request = { Token, ResetIndex: 0 };
  await raftApply(COMMAND_TYPES.ACLBootstrap, ACLTokenBootstrapRequest, request);
}

async function setToken({ raftApply }: InitialAclsDeps, token: ACLToken): Promise<void> {
  const request = ACLTokenBatchSetRequest.of({ Tokens: [token] });
  await raftApply(COMMAND_TYPES.ACLTokenSet, ACLTokenBatchSetRequest, request);
}
