/**
 * What each command in the log does. A command is a type byte and one msgpack value. Its result is
 * always a value: a refusal is a `StoreError`.
 */

import {
  ACLAuthMethodBatchDeleteRequest,
  ACLAuthMethodBatchSetRequest,
  ACLBindingRuleBatchDeleteRequest,
  ACLBindingRuleBatchSetRequest,
  ACLPolicyBatchDeleteRequest,
  ACLPolicyBatchSetRequest,
  ACLRoleBatchDeleteRequest,
  ACLRoleBatchSetRequest,
  ACLTokenBatchDeleteRequest,
  ACLTokenBatchSetRequest,
  ACLTokenBootstrapRequest,
} from '../../model/acl/acl.ts';
import { CALeafRequest, CARequest } from '../../model/ca/connect-ca.ts';
import { DeregisterRequest, RegisterRequest } from '../../model/catalog/catalog.ts';
import { Coordinates } from '../../model/catalog/coordinate.ts';
import { type ManualAddressesResponse, ServiceVirtualIP } from '../../model/catalog/virtual-ip.ts';
import { AutopilotSetConfigRequest } from '../../model/cluster/operator.ts';
import { SystemMetadataRequest } from '../../model/cluster/system-metadata.ts';
import { ConfigEntryRequest } from '../../model/config-entry/config-entry.ts';
import { FederationStateRequest } from '../../model/federation/federation-state.ts';
import { IntentionRequest } from '../../model/intention/intention.ts';
import { KVSRequest, TombstoneRequest } from '../../model/kv/kv.ts';
import { SessionRequest } from '../../model/kv/session.ts';
import { TxnRequest, type TxnResponse } from '../../model/kv/txn.ts';
import { PreparedQueryRequest } from '../../model/prepared-query/prepared-query.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { any } from '../../wire/msgpack/schema.ts';
import { messageBody } from '../../wire/protobuf.ts';
import type { StoreError, Transaction } from '../store/transaction.ts';
import * as acl from '../store/write/acl.ts';
import { refuse } from '../store/write/errors.ts';
import * as peering from '../store/write/peering.ts';
import { writePeeringSecrets } from '../store/write/peering-secrets.ts';
import { deregister, register } from '../store/write/registration.ts';
import { applyResourceOperation } from '../store/write/resource.ts';
import { updateCoordinates } from '../store/write/small-tables.ts';
import { applyTxn } from '../store/write/txn.ts';
import { assignManualAddresses } from '../store/write/virtual-ip.ts';
import { COMMAND_TYPES, type CommandType } from './command-types.ts';
import * as operations from './operations.ts';

/** The result of a command. */
export type CommandResult =
  null | boolean | number | string | TxnResponse | ManualAddressesResponse;

/** The state machine's response to one log entry. */
export type FsmResponse = CommandResult | StoreError | ChunkedResponse;

/** The response to the last piece of a command that was split. */
export class ChunkedResponse {
  readonly response: CommandResult | StoreError;

  constructor(response: CommandResult | StoreError) {
    this.response = response;
  }
}

export interface Command {
  readonly type: CommandType;
  readonly body: Codec<unknown>;
  readonly apply: (tx: Transaction, body: unknown) => CommandResult;
}

function command<T>(
  type: CommandType,
  body: Codec<T>,
  apply: (tx: Transaction, body: T) => CommandResult | undefined,
): Command {
  return {
    type,
    body: body as Codec<unknown>,
    apply: (tx, value) => apply(tx, value as T) ?? null,
  };
}

const LEGACY_ACL_REMOVED = 'legacy ACL command has been removed with the legacy ACL system';

const COMMANDS: readonly Command[] = [
  command(COMMAND_TYPES.Register, RegisterRequest, (tx, body) => {
    register(tx, body);
    return null;
  }),
  command(COMMAND_TYPES.Deregister, DeregisterRequest, (tx, body) => {
    deregister(tx, body);
    return null;
  }),
  command(COMMAND_TYPES.KVS, KVSRequest, operations.applyKVS),
  command(COMMAND_TYPES.Session, SessionRequest, operations.applySession),
  command(COMMAND_TYPES.ACL, any, () => refuse(LEGACY_ACL_REMOVED)),
  command(COMMAND_TYPES.Tombstone, TombstoneRequest, operations.applyTombstone),
  command(COMMAND_TYPES.CoordinateBatchUpdate, Coordinates, (tx, body) => {
    updateCoordinates(tx, body ?? []);
    return null;
  }),
  command(COMMAND_TYPES.PreparedQuery, PreparedQueryRequest, operations.applyPreparedQuery),
  command(COMMAND_TYPES.Txn, TxnRequest, (tx, body) => applyTxn(tx, body.Ops ?? [])),
  command(COMMAND_TYPES.Autopilot, AutopilotSetConfigRequest, operations.applyAutopilot),
  command(COMMAND_TYPES.Intention, IntentionRequest, operations.applyIntention),
  command(COMMAND_TYPES.ConnectCA, CARequest, operations.applyConnectCA),
  command(COMMAND_TYPES.ConnectCALeaf, CALeafRequest, operations.applyConnectCALeaf),
  command(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, operations.applyConfigEntry),
  command(COMMAND_TYPES.FederationState, FederationStateRequest, operations.applyFederationState),
  command(COMMAND_TYPES.SystemMetadata, SystemMetadataRequest, operations.applySystemMetadata),
  command(COMMAND_TYPES.ACLBootstrap, ACLTokenBootstrapRequest, (tx, body) => {
    acl.bootstrapTokens(tx, body.Token, body.ResetIndex);
    return null;
  }),
  command(COMMAND_TYPES.ACLTokenSet, ACLTokenBatchSetRequest, (tx, body) => {
    acl.setTokens(tx, body.Tokens ?? [], {
      cas: body.CAS,
      allowMissingLinks: body.AllowMissingLinks,
      prohibitUnprivileged: body.ProhibitUnprivileged,
      fromReplication: body.FromReplication,
    });
    return null;
  }),
  command(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, (tx, body) => {
    acl.deleteTokens(tx, body.TokenIDs ?? []);
    return null;
  }),
  command(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, (tx, body) => {
    acl.setPolicies(tx, body.Policies ?? []);
    return null;
  }),
  command(COMMAND_TYPES.ACLPolicyDelete, ACLPolicyBatchDeleteRequest, (tx, body) => {
    acl.deletePolicies(tx, body.PolicyIDs ?? []);
    return null;
  }),
  command(COMMAND_TYPES.ACLRoleSet, ACLRoleBatchSetRequest, (tx, body) => {
    acl.setRoles(tx, body.Roles ?? [], { allowMissingLinks: body.AllowMissingLinks });
    return null;
  }),
  command(COMMAND_TYPES.ACLRoleDelete, ACLRoleBatchDeleteRequest, (tx, body) => {
    acl.deleteRoles(tx, body.RoleIDs ?? []);
    return null;
  }),
  command(COMMAND_TYPES.ACLBindingRuleSet, ACLBindingRuleBatchSetRequest, (tx, body) => {
    acl.setBindingRules(tx, body.BindingRules ?? []);
    return null;
  }),
  command(COMMAND_TYPES.ACLBindingRuleDelete, ACLBindingRuleBatchDeleteRequest, (tx, body) => {
    acl.deleteBindingRules(tx, body.BindingRuleIDs ?? []);
    return null;
  }),
  command(COMMAND_TYPES.ACLAuthMethodSet, ACLAuthMethodBatchSetRequest, (tx, body) => {
    acl.setAuthMethods(tx, body.AuthMethods ?? []);
    return null;
  }),
  command(COMMAND_TYPES.ACLAuthMethodDelete, ACLAuthMethodBatchDeleteRequest, (tx, body) => {
    acl.deleteAuthMethods(tx, body.AuthMethodNames ?? []);
    return null;
  }),
  command(COMMAND_TYPES.PeeringWrite, messageBody, peering.writePeering),
  command(COMMAND_TYPES.PeeringDelete, messageBody, peering.deletePeering),
  command(COMMAND_TYPES.PeeringTerminateByID, messageBody, peering.terminatePeering),
  command(COMMAND_TYPES.PeeringTrustBundleWrite, messageBody, peering.writeTrustBundle),
  command(COMMAND_TYPES.PeeringTrustBundleDelete, messageBody, peering.deleteTrustBundle),
  command(COMMAND_TYPES.PeeringSecretsWrite, messageBody, writePeeringSecrets),
  command(COMMAND_TYPES.RaftLogVerifierCheckpoint, any, () => null),
  command(COMMAND_TYPES.ResourceOperation, messageBody, applyResourceOperation),
  command(COMMAND_TYPES.UpdateVirtualIP, ServiceVirtualIP, assignManualAddresses),
];

const BY_TYPE: ReadonlyMap<number, Command> = new Map(COMMANDS.map((c) => [c.type, c]));

/** The command of a type, without the flag; undefined for an unknown type. */
export function commandOf(type: number): Command | undefined {
  return BY_TYPE.get(type);
}
