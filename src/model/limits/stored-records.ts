/**
 * All that callers can store, by the name that the manual gives it. The reference of limits and the
 * test of worst values are made from this table.
 */

import type { Codec } from '../../wire/msgpack/codec.ts';
import { ACLAuthMethod, ACLBindingRule, ACLPolicy, ACLRole, ACLToken } from '../acl/acl.ts';
import { ACLLoginParams } from '../acl/rpc.ts';
import { CAConfiguration } from '../ca/connect-ca.ts';
import { AgentCheckRegistration, AgentServiceRegistration } from '../catalog/agent-registration.ts';
import { Node, RegisterRequest } from '../catalog/catalog.ts';
import { Coordinate } from '../catalog/coordinate.ts';
import { AutopilotConfig } from '../cluster/operator.ts';
import { ENTRY_RECORDS } from '../config-entry/kinds.ts';
import { Intention } from '../intention/intention.ts';
import { DirEntry } from '../kv/kv.ts';
import { Session } from '../kv/session.ts';
import { PeeringDescription } from '../peering/peer-name.ts';
import { PreparedQuery } from '../prepared-query/prepared-query.ts';

export const STORED_RECORDS: ReadonlyMap<string, Codec<unknown>> = new Map<string, Codec<unknown>>([
  ['service of an agent', AgentServiceRegistration],
  ['check of an agent', AgentCheckRegistration],
  ['registration in the catalog', RegisterRequest],
  ['node in a transaction', Node],
  ['coordinate', Coordinate],
  ['key', DirEntry],
  ['session', Session],
  ['prepared query', PreparedQuery],
  ['intention', Intention],
  ['token', ACLToken],
  ['policy', ACLPolicy],
  ['role', ACLRole],
  ['auth method', ACLAuthMethod],
  ['binding rule', ACLBindingRule],
  ['login', ACLLoginParams],
  ['peering', PeeringDescription],
  ['configuration of the CA', CAConfiguration],
  ['configuration of autopilot', AutopilotConfig],
  ...ENTRY_RECORDS,
]);
