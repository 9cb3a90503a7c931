/**
 * The three kinds of ACL objects that secondaries replicate from the primary datacenter, as data,
 * and how differences are written. Each kind is copied by itself, so links between them may be broken
 * for a moment, except those of a new object (`acl-links.ts`).
 */

import { HIDDEN_SECRET, RESERVED_PREFIX } from '../../acl/builtin.ts';
import { withoutEmptyVariables } from '../../acl/template-copies.ts';
import {
  type ACLPolicy,
  ACLPolicyBatchDeleteRequest,
  ACLPolicyBatchSetRequest,
  type ACLRole,
  ACLRoleBatchDeleteRequest,
  ACLRoleBatchSetRequest,
  type ACLToken,
  ACLTokenBatchDeleteRequest,
  ACLTokenBatchSetRequest,
} from '../../model/acl/acl.ts';
import {
  ACLPolicyBatchGetRequest,
  ACLPolicyListRequest,
  ACLRoleListRequest,
  ACLTokenBatchGetRequest,
  ACLTokenListRequest,
} from '../../model/acl/rpc.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/acl.ts';
import { COMMAND_TYPES, type CommandType } from '../../state/fsm/command-types.ts';
import { policies, roles, tokens } from '../../state/store/read/acl.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import type { GoTime } from '../../wire/msgpack/time.ts';
import { type Difference, difference } from './difference.ts';

type AclKindName = 'policies' | 'roles' | 'tokens';

/** How the primary datacenter is called. */
export interface PrimaryAcls {
  readonly rpc: RpcCaller;
  readonly datacenter: string;
  /** The replication token. */
  readonly token: string;
}

/** The fields by which two versions of an object are compared. */
interface Version {
  readonly ModifyIndex: number;
  readonly Hash: Uint8Array | null;
  /** Only tokens have one. */
  readonly CreateTime?: GoTime;
  /** The hash of a token does not cover its name. */
  readonly Name?: string;
}

/** One command for the state machine. */
export interface Write {
  readonly type: CommandType;
  readonly codec: Codec<unknown>;
  readonly request: unknown;
}

export interface AclKind<Listed extends Version, Row extends Version> {
  readonly one: 'policy' | 'role' | 'token';
  readonly many: AclKindName;
  readonly id: (row: Listed | Row) => string;
  /** Shown to operators. Never contains a secret. */
  readonly title: (row: Row) => string;
  readonly local: (reader: StoreReader) => readonly Row[];
  /** Returns all objects of the primary as soon as its index is above `MinQueryIndex`. */
  readonly list: (
    primary: PrimaryAcls,
    MinQueryIndex: number,
    signal: AbortSignal,
  ) => Promise<{ readonly index: number; readonly rows: readonly Listed[] }>;
  /** Reads the listed objects in full. */
  readonly whole: (
    primary: PrimaryAcls,
    listed: readonly Listed[],
    signal: AbortSignal,
  ) => Promise<readonly Row[]>;
  /** Whether `local` must be deleted before `row` is written, although both have the same ID. */
  readonly replaces?: (row: Row, local: Row) => boolean;
  /** Approximate size of the object in the log. */
  readonly bytes: (row: Row) => number;
  readonly removal: (ids: readonly string[]) => Write;
  readonly update: (rows: readonly Row[]) => Write;
}

const FIXED_BYTES = 100;
const LINK_BYTES = 40;

function write<Request>(type: CommandType, codec: Codec<Request>, request: Request): Write {
  return { type, codec: codec as Codec<unknown>, request };
}

function asking({ datacenter, token }: PrimaryAcls) {
  return { Datacenter: datacenter, Token: token, AllowStale: true };
}

type ListedPolicy = Pick<ACLPolicy, 'ID' | 'Name' | 'ModifyIndex' | 'Hash'>;

export const REPLICATED_POLICIES: AclKind<ListedPolicy, ACLPolicy> = {
  one: 'policy',
  many: 'policies',
  id: ({ ID }) => ID,
  title: ({ Name }) => Name,
  local: (reader) => policies(reader).result,
  list: async (primary, MinQueryIndex, signal) => {
    const request = ACLPolicyListRequest.of({ ...asking(primary), MinQueryIndex });
    const reply = await primary.rpc.call(method.ACL_POLICY_LIST, request, signal);
    return { index: reply.Index, rows: reply.Policies ?? [] };
  },
  whole: async (primary, listed, signal) => {
    const PolicyIDs = listed.map(({ ID }) => ID);
    const request = ACLPolicyBatchGetRequest.of({ ...asking(primary), PolicyIDs });
    return (await primary.rpc.call(method.ACL_POLICY_BATCH_READ, request, signal)).Policies ?? [];
  },
  bytes: ({ Rules, Description }) => FIXED_BYTES + Rules.length + Description.length,
  removal: (PolicyIDs) =>
    write(COMMAND_TYPES.ACLPolicyDelete, ACLPolicyBatchDeleteRequest, { PolicyIDs }),
  update: (Policies) => write(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, { Policies }),
};

/** The list already contains complete roles. */
export const REPLICATED_ROLES: AclKind<ACLRole, ACLRole> = {
  one: 'role',
  many: 'roles',
  id: ({ ID }) => ID,
  title: ({ Name }) => Name,
  local: (reader) => roles(reader, '').result,
  list: async (primary, MinQueryIndex, signal) => {
    const request = ACLRoleListRequest.of({ ...asking(primary), MinQueryIndex });
    const reply = await primary.rpc.call(method.ACL_ROLE_LIST, request, signal);
    return { index: reply.Index, rows: (reply.Roles ?? []).map(withoutEmptyVariables) };
  },
  whole: async (_, listed) => listed,
  bytes: ({ Description, ...holder }) => FIXED_BYTES + Description.length + linkBytes(holder),
  removal: (RoleIDs) => write(COMMAND_TYPES.ACLRoleDelete, ACLRoleBatchDeleteRequest, { RoleIDs }),
  update: (Roles) => {
    const request = { Roles, AllowMissingLinks: true };
    return write(COMMAND_TYPES.ACLRoleSet, ACLRoleBatchSetRequest, request);
  },
};

type ListedToken = Pick<ACLToken, 'AccessorID' | keyof Version>;

/** Global tokens, including expired ones. Local tokens are valid only where they were created. */
export const REPLICATED_TOKENS: AclKind<ListedToken, ACLToken> = {
  one: 'token',
  many: 'tokens',
  id: ({ AccessorID }) => AccessorID,
  title: ({ AccessorID, Description }) => `${AccessorID} (${Description})`,
  local: (reader) =>
    tokens(reader, { local: false, global: true, policy: '', role: '', method: '' }).result,
  list: async (primary, MinQueryIndex, signal) => {
    const which = { IncludeGlobal: true, IncludeLocal: false };
    const request = ACLTokenListRequest.of({ ...asking(primary), ...which, MinQueryIndex });
    const reply = await primary.rpc.call(method.ACL_TOKEN_LIST, request, signal);
    return { index: reply.Index, rows: reply.Tokens ?? [] };
  },
  whole: async (primary, listed, signal) => {
    const AccessorIDs = listed.map(({ AccessorID }) => AccessorID);
    const request = ACLTokenBatchGetRequest.of({ ...asking(primary), AccessorIDs });
    const reply = await primary.rpc.call(method.ACL_TOKEN_BATCH_READ, request, signal);
    const found = reply.Tokens ?? [];
    if (reply.Redacted || found.some(({ SecretID }) => SecretID === HIDDEN_SECRET)) {
      throw new Error(
        'failed to retrieve unredacted tokens - replication token in use does not grant acl:write',
      );
    }
    return found.map(withoutEmptyVariables);
  },
  replaces: (token, local) => token.SecretID !== local.SecretID,
  bytes: ({ Description, Rules, ...holder }) =>
    FIXED_BYTES + Description.length + Rules.length + linkBytes(holder),
  removal: (TokenIDs) =>
    write(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs }),
  update: (Tokens) => {
    const how = { AllowMissingLinks: true, FromReplication: true };
    const request = ACLTokenBatchSetRequest.of({ Tokens, ...how });
    return write(COMMAND_TYPES.ACLTokenSet, ACLTokenBatchSetRequest, request);
  },
};

type Holder = Pick<
  ACLRole,
  'Policies' | 'ServiceIdentities' | 'NodeIdentities' | 'TemplatedPolicies'
> &
  Partial<Pick<ACLToken, 'Roles'>>;

function linkBytes(holder: Holder): number {
  const { Policies, Roles, ServiceIdentities, NodeIdentities, TemplatedPolicies } = holder;
  const links = [Policies, Roles, ServiceIdentities, NodeIdentities, TemplatedPolicies];
  return links.reduce((sum, some) => sum + (some?.length ?? 0) * LINK_BYTES, 0);
}

/**
 * Compares the hashes of objects that the primary changed after `lastIndex`, and of tokens also the
 * creation time: a token that was deleted and created again with the same accessor ID has the same
 * hash, but another secret.
 */
export function aclDifference<Listed extends Version, Row extends Version>(
  kind: AclKind<Listed, Row>,
  remote: readonly Listed[],
  local: readonly Row[],
  lastIndex: number,
): Difference<Listed, Row> {
  const { gone, changed } = difference({
    // Tokens from before Consul 1.4 have no accessor ID until their leader has assigned one.
    remote: remote.filter((row) => kind.id(row) !== ''),
    local: local.filter((row) => kind.id(row) !== ''),
    remoteKey: kind.id,
    localKey: kind.id,
    differs: ({ ModifyIndex, Hash, CreateTime, Name }, own) =>
      ModifyIndex > lastIndex &&
      (!Buffer.from(Hash ?? []).equals(own.Hash ?? Buffer.of()) ||
        Name !== own.Name ||
        !isSameTime(CreateTime, own.CreateTime)),
  });
  // Built-in objects may be changed, but never deleted.
  return { gone: gone.filter((row) => !kind.id(row).startsWith(RESERVED_PREFIX)), changed };
}

function isSameTime(a: GoTime | undefined, b: GoTime | undefined): boolean {
  return a?.unixSeconds === b?.unixSeconds && a?.nanoseconds === b?.nanoseconds;
}
