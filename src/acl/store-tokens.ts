/**
 * Resolves tokens from this server's own store. The compiled rights of a token are cached until the
 * token, or any policy or role, changes. Tokens with the same policies share the compiled rights.
 */

import { ObjectNumbers } from '../base/object-numbers.ts';
import type { ACLPolicy, ACLToken } from '../model/acl/acl.ts';
import { maxIndex } from '../state/store/index-rows.ts';
import { objectBytes } from '../state/store/size.ts';
import type { StoreSource } from '../state/store/store.ts';
import { nameKey } from '../state/store/table.ts';
import { aclPoliciesTable, aclRolesTable, aclTokensTable } from '../state/store/tables.ts';
import type { StoreReader } from '../state/store/view.ts';
import { Cache } from '../world/cache.ts';
import type { Log } from '../world/log/log.ts';
import type { Clock } from '../world/world.ts';
import { type Authorizer, type DefaultPolicy, PolicyAuthorizer } from './authorizer.ts';
import { ANONYMOUS_ACCESSOR, ANONYMOUS_SECRET } from './builtin.ts';
import { ACL_NOT_FOUND, ROOT_ACL } from './errors.ts';
import { expires, isExpired } from './expiry.ts';
import { doubtsAbout } from './parse.ts';
import { templateKey } from './templates.ts';
import { NO_PARTS, rulesOf, syntaxOf, type TokenParts, tokenParts } from './token-rules.ts';

const ACL_TABLES = [aclTokensTable, aclPoliciesTable, aclRolesTable];

export interface StoreTokensOptions {
  readonly store: StoreSource;
  readonly clock: Clock;
  readonly datacenter: string;
  readonly defaultPolicy: DefaultPolicy;
  /** Gets a warning for each policy with a part that has no effect, when it is first used. */
  readonly log?: Log;
}

/** The reason why a token grants nothing at all. */
export class TokenError extends Error {
  override readonly name = 'TokenError';
}

interface Resolved {
  readonly token: ACLToken;
  readonly policiesIndex: number;
  readonly rolesIndex: number;
  /** A restore, and a withdrawal in memory, change rows without raising an index. */
  readonly restores: number;
  readonly authorizer: Authorizer;
}

export class StoreTokens {
  readonly #options: StoreTokensOptions;
  readonly #resolved = new Cache<string, Resolved>('rights');
  readonly #compiled = new Cache<string, Authorizer>('rights');
  /** The rights by `#tables`, without those of tokens that expire. */
  readonly #current = new Cache<string, Authorizer>('rights');
  readonly #examined = new WeakSet<ACLPolicy>();
  /** The rows of `ACL_TABLES` at the last use. A view shares those that no write has changed. */
  #tables: readonly unknown[] = [];
  #viewNumber = 0;

  constructor(options: StoreTokensOptions) {
    this.#options = options;
  }

  /** Throws a `TokenError` for a token that is unknown or has expired. */
  resolve(secret: string): Authorizer {
    const known = this.#currentRights().get(secret);
    if (known !== undefined) return known;
    refuseRootNames(secret);
    const token = this.tokenOf(secret);
    if (token !== null) {
      const rights = this.rightsOf(token);
      if (!expires(token)) this.#current.set(secret, rights, 0, rights.memory);
      return rights;
    }
    // Until the leader has written the anonymous token, it counts as a token without rights.
    if (secret === '' || secret === ANONYMOUS_SECRET) return this.#compile(NO_PARTS, 'anonymous');
    throw new TokenError(ACL_NOT_FOUND);
  }

  /** Whether the token is in this store, and has not expired. */
  has(secret: string): boolean {
    return this.#currentRights().get(secret) !== undefined || this.tokenOf(secret) !== null;
  }

  /** The token of a request with this secret; `null` if it is unknown or has expired. */
  tokenOf(secret: string): ACLToken | null {
    const { store, clock } = this.#options;
    const token = store.view().first(aclTokensTable, secret === '' ? ANONYMOUS_SECRET : secret);
    return token === undefined || isExpired(token, clock) ? null : token;
  }

  /**
   * The rights of a token by the policies and roles in this store, wherever the token itself is
   * stored.
   */
  rightsOf(token: ACLToken): Authorizer {
    const reader = this.#options.store.view();
    const named = token.SecretID;
    const policiesIndex = maxIndex(reader, aclPoliciesTable.name);
    const rolesIndex = maxIndex(reader, aclRolesTable.name);
    const known = this.#resolved.get(named);
    const holds =
      known?.token === token &&
      known.policiesIndex === policiesIndex &&
      known.rolesIndex === rolesIndex &&
      known.restores === reader.restores;
    if (holds) return known.authorizer;
    const authorizer = this.#authorizerOf(token, reader);
    const resolved = { token, policiesIndex, rolesIndex, restores: reader.restores, authorizer };
    this.#resolved.set(named, resolved, objectBytes(token), authorizer.memory);
    return authorizer;
  }

  #currentRights(): Cache<string, Authorizer> {
    const { number, trees } = this.#options.store.view();
    if (this.#viewNumber === number) return this.#current;
    this.#viewNumber = number;
    if (ACL_TABLES.some(({ slot }, at) => trees[slot] !== this.#tables[at])) {
      this.#tables = ACL_TABLES.map(({ slot }) => trees[slot]);
      this.#current.clear();
    }
    return this.#current;
  }

  #authorizerOf(token: ACLToken, reader: StoreReader): Authorizer {
    const parts = tokenParts(token, this.#options.datacenter, {
      policy: (id) => reader.first(aclPoliciesTable, nameKey(id)),
      role: (id) => reader.first(aclRolesTable, nameKey(id)),
    });
    return this.#compile(parts, setKey(parts, token));
  }

  #compile(parts: TokenParts, key: string): Authorizer {
    const known = this.#compiled.get(key);
    if (known !== undefined) return known;
    const authorizer = new PolicyAuthorizer(rulesOf(parts), this.#options.defaultPolicy);
    this.#compiled.set(key, authorizer, 0, authorizer.memory);
    for (const policy of parts.policies) this.#warnOnce(policy);
    return authorizer;
  }

  /** Such policies are refused now, but come from older data, or from servers of Consul. */
  #warnOnce(policy: ACLPolicy): void {
    const { log } = this.#options;
    if (log === undefined || this.#examined.has(policy)) return;
    this.#examined.add(policy);
    const [problem] = doubtsAbout(policy.Rules, syntaxOf(policy));
    if (problem === undefined) return;
    log.warn('a part of an ACL policy has no effect: correct its rules', {
      policy: policy.Name,
      problem,
    });
  }
}

/** The accessor ID of the token with this secret; `''` if the store does not have it. */
export function accessorIn(reader: StoreReader, secret: string): string {
  if (secret === '' || secret === ANONYMOUS_SECRET) return ANONYMOUS_ACCESSOR;
  return reader.first(aclTokensTable, secret)?.AccessorID ?? '';
}

/** Whether old versions of Consul gave fixed rights to this secret. */
export function isRootName(secret: string): boolean {
  return secret === 'allow' || secret === 'deny' || secret === 'manage';
}

export function refuseRootNames(secret: string): void {
  if (isRootName(secret)) throw new TokenError(ROOT_ACL);
}

/**
 * A cache key: two sets of parts with the same key have the same rules. It has no rules in it,
 * because V8 gives all long texts of one length the same hash.
 */
function setKey(
  { policies, services, nodes, templates, legacy }: TokenParts,
  token: ACLToken,
): string {
  const texts = legacy === '' ? policies : [...policies, token];
  const numbers = texts.map((row) => NUMBERS.of(row));
  return JSON.stringify([numbers, services, nodes, templates.map(templateKey)]);
}

/** Rows of the store are immutable, so the same object has the same rules. */
const NUMBERS = new ObjectNumbers();
