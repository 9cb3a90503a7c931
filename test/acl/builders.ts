/** What the tests of rights share: callers with given rights, stored ACL objects, and error texts. */

import { expect } from 'vitest';
import { type Authorizer, type DefaultPolicy, PolicyAuthorizer } from '../../src/acl/authorizer.ts';
import { parseRules } from '../../src/acl/parse.ts';
import * as acl from '../../src/model/acl/acl.ts';
import {
  SystemMetadataEntry,
  SystemMetadataRequest,
} from '../../src/model/cluster/system-metadata.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import { StoreHarness } from '../support/store/store-harness.ts';

/** The date at which the clocks of these tests begin. */
export const START_S = 1_800_000_000;
export const START_MS = START_S * 1000;

export const ANONYMOUS_ID = '00000000-0000-0000-0000-000000000002';
export const MANAGEMENT_ID = '00000000-0000-0000-0000-000000000001';

/** A UUID with letters in it. */
export function uuid(number: number): string {
  return `abcdef00-0000-4000-8000-${String(number).padStart(12, '0')}`;
}

/** Links to the objects with these numbers. */
export function links(...numbers: readonly number[]): acl.ACLLink[] {
  return numbers.map((number) => ({ ID: uuid(number), Name: '' }));
}

/** A use of a templated policy. */
export function template(TemplateName: string, Name?: string, Datacenters: string[] | null = null) {
  const TemplateVariables = Name === undefined ? null : { Name };
  return acl.ACLTemplatedPolicy.of({ TemplateName, TemplateVariables, Datacenters });
}

/** The time so many seconds after the start. */
export function timeAt(seconds: number, nanoseconds = 0) {
  return { unixSeconds: START_S + seconds, nanoseconds, zoneMinutes: -1 };
}

export function withRules(text: string, byDefault: DefaultPolicy = 'deny'): PolicyAuthorizer {
  return new PolicyAuthorizer([parseRules(text)], byDefault);
}

/** A caller with nothing but these rights, such as `service:write web` or `mesh:read`. */
export function granted(...rights: readonly string[]): Authorizer {
  return {
    allowsByDefault: false,
    allows: (right, name = '') => rights.includes(`${right} ${name}`.trim()),
  };
}

/** Expects that a check passes with these rights, and fails without any one of them. */
export function expectNeeds(rights: readonly string[], check: (may: Authorizer) => boolean): void {
  expect(check(granted(...rights)), `with ${rights}`).toBe(true);
  for (const missing of rights) {
    const others = rights.filter((right) => right !== missing);
    expect(check(granted(...others)), `without ${missing}`).toBe(false);
  }
}

/** What `work` throws or rejects with. Fails if it succeeds. */
export async function errorOf(work: () => unknown): Promise<Error> {
  try {
    await work();
  } catch (error) {
    return error as Error;
  }
  throw new Error('expected a refusal, but the call has succeeded');
}

/** The whole text of the error of `work`, which must have this name. */
export async function refusalOf(name: string, work: () => unknown): Promise<string> {
  const error = await errorOf(work);
  expect(error.name, error.message).toBe(name);
  return error.message;
}

/** A store into which ACL objects are written as they are, like data of another version. */
export class AclStore extends StoreHarness {
  policy(number: number, Rules: string, more: Partial<acl.ACLPolicy> = {}): this {
    const Policies = [acl.ACLPolicy.of({ ID: uuid(number), Name: `p${number}`, Rules, ...more })];
    return this.#check(
      this.apply(COMMAND_TYPES.ACLPolicySet, acl.ACLPolicyBatchSetRequest, { Policies }),
    );
  }

  role(number: number, more: Partial<acl.ACLRole> = {}): this {
    const Roles = [acl.ACLRole.of({ ID: uuid(number), Name: `r${number}`, ...more })];
    const request = { Roles, AllowMissingLinks: true };
    return this.#check(this.apply(COMMAND_TYPES.ACLRoleSet, acl.ACLRoleBatchSetRequest, request));
  }

  /** Unless others are given, its accessor ID is `uuid(number)`, and its secret `s` and the number. */
  token(number: number, more: Partial<acl.ACLToken> = {}): this {
    const Tokens = [acl.ACLToken.of({ AccessorID: uuid(number), SecretID: `s${number}`, ...more })];
    const request = acl.ACLTokenBatchSetRequest.of({ Tokens, AllowMissingLinks: true });
    return this.#check(this.apply(COMMAND_TYPES.ACLTokenSet, acl.ACLTokenBatchSetRequest, request));
  }

  deleteToken(number: number): this {
    const request = { TokenIDs: [uuid(number)] };
    return this.#check(
      this.apply(COMMAND_TYPES.ACLTokenDelete, acl.ACLTokenBatchDeleteRequest, request),
    );
  }

  metadata(Key: string, Value: string): this {
    const Entry = SystemMetadataEntry.of({ Key, Value });
    const request = SystemMetadataRequest.of({ Op: 'upsert', Entry });
    return this.#check(this.apply(COMMAND_TYPES.SystemMetadata, SystemMetadataRequest, request));
  }

  #check(response: unknown): this {
    if (response instanceof Error) throw response;
    return this;
  }
}
