/**
 * Resolves tokens on a server of a secondary datacenter. If global tokens are replicated, the local
 * store decides. Otherwise the token is read from the primary, and its policies and roles from the
 * local store. A new secondary has none of them, and reads all from the primary.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { ANONYMOUS_SECRET } from '../../acl/builtin.ts';
import { ACL_NOT_FOUND } from '../../acl/errors.ts';
import { isExpired } from '../../acl/expiry.ts';
import { refuseRootNames, type StoreTokens, TokenError } from '../../acl/store-tokens.ts';
import { type Answer, type DownPolicy, type Found, TokenCache } from '../../acl/token-cache.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import { hasJoined } from '../../state/fsm/primary-join.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { objectBytes } from '../../state/store/size.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { aclPoliciesTable, aclTokensTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Clock } from '../../world/world.ts';
import type { RpcCaller } from '../method.ts';
import { RemoteTokens, readToken } from './remote-tokens.ts';

export interface SecondaryTokensOptions {
  readonly own: StoreTokens;
  readonly store: StoreSource;
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly datacenter: string;
  readonly primaryDatacenter: string;
  readonly defaultPolicy: 'allow' | 'deny';
  readonly downPolicy: DownPolicy;
  readonly tokenTtlMs: number;
  /** The setting `acl.enable_token_replication`. */
  readonly replicatesTokens: boolean;
  /** The position of the latest withdrawal that the primary has announced. */
  readonly position?: () => number;
}

interface Known extends Answer {
  readonly token: ACLToken | null;
}

/** Whether the store has ever contained a token. */
export function hasTokens(reader: StoreReader): boolean {
  return maxIndex(reader, aclTokensTable.name) > 0;
}

export class SecondaryTokens {
  readonly #options: SecondaryTokensOptions;
  readonly #known: TokenCache<Known>;
  readonly #beforeFirstCopy: RemoteTokens;

  constructor(options: SecondaryTokensOptions) {
    this.#options = options;
    const { tokenTtlMs: ttlMs } = options;
    this.#beforeFirstCopy = new RemoteTokens({ ...options, roleTtlMs: ttlMs, policyTtlMs: ttlMs });
    this.#known = new TokenCache({
      ...options,
      sizeOf: (known) => ({ bytes: objectBytes(known) }),
      extendedMs: options.tokenTtlMs,
      // A server with ACLs keeps enforcing them, even if others report that they have none.
      whenDisabled: 'go on',
      isUnknown: ({ token }) => token === null,
      ask: (secret) => this.#ask(secret),
    });
  }

  /** Throws or rejects with a `TokenError` for a token that is unknown or has expired. */
  resolve(secret: string): Authorizer | Promise<Authorizer> {
    // No policy is replicated yet. The primary must resolve the token, or nobody could set the
    // replication token through the API.
    if (maxIndex(this.#options.store.view(), aclPoliciesTable.name) === 0) {
      return this.#beforeFirstCopy.resolve(secret);
    }
    if (this.#decidesAlone()) return this.#options.own.resolve(secret);
    return this.#resolveRemotely(secret);
  }

  /**
   * Whether tokens are resolved from the local store alone. This is not possible before the store
   * has a token. A datacenter that has not joined its primary yet continues with its own tokens.
   */
  #decidesAlone(): boolean {
    const { store, replicatesTokens, primaryDatacenter } = this.#options;
    const view = store.view();
    return hasTokens(view) && (replicatesTokens || !hasJoined(view, primaryDatacenter));
  }

  /**
   * The token of a request with this secret; `null` if it is unknown or has expired. Rejects if the
   * token cannot be read, so that `down_policy` decides.
   */
  async tokenOf(secret: string): Promise<ACLToken | null> {
    if (this.#decidesAlone()) return this.#options.own.tokenOf(secret);
    const found = await this.#find(secret);
    if (!('instead' in found)) return found.token;
    const { primaryDatacenter, downPolicy } = this.#options;
    const reason = `the token cannot be read from ${primaryDatacenter}`;
    throw new TokenError(`${reason}: acl.down_policy ${JSON.stringify(downPolicy)} decides`);
  }

  async #resolveRemotely(secret: string): Promise<Authorizer> {
    refuseRootNames(secret);
    const found = await this.#find(secret);
    if ('instead' in found) return found.instead;
    if (found.token === null) throw new TokenError(ACL_NOT_FOUND);
    return this.#options.own.rightsOf(found.token);
  }

  async #find(secret: string): Promise<Found<Pick<Known, 'token'>>> {
    const found = await this.#known.of(secret === '' ? ANONYMOUS_SECRET : secret);
    if ('instead' in found || found.token === null) return found;
    return isExpired(found.token, this.#options.clock) ? { token: null } : found;
  }

  async #ask(secret: string): Promise<Known> {
    const { rpc, clock, datacenter, primaryDatacenter, tokenTtlMs } = this.#options;
    const token = await readToken(rpc, { secret, from: primaryDatacenter, datacenter });
    return { token, freshUntilMs: clock.monotonic() + tokenTtlMs };
  }
}
