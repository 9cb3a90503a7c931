/**
 * Resolves ACL tokens on agents that have no store, by calls to a server. Tokens, roles and
 * policies are cached, each for its configured time.
 */

import { type Authorizer, PolicyAuthorizer } from '../../acl/authorizer.ts';
import { ANONYMOUS_SECRET } from '../../acl/builtin.ts';
import { ACL_NOT_FOUND, namesUnknownToken, PERMISSION_DENIED } from '../../acl/errors.ts';
import { isExpired } from '../../acl/expiry.ts';
import { RulesError } from '../../acl/parse.ts';
import { refuseRootNames, TokenError } from '../../acl/store-tokens.ts';
import {
  type Answer,
  type DownPolicy,
  type Need,
  TokenCache,
  type TokenCacheOptions,
} from '../../acl/token-cache.ts';
import { rulesOf, tokenParts } from '../../acl/token-rules.ts';
import { textOf } from '../../base/errors/text.ts';
import { Memo } from '../../base/memoize.ts';
import type { ACLPolicy, ACLRole, ACLToken } from '../../model/acl/acl.ts';
import {
  ACLPolicyBatchGetRequest,
  ACLRoleBatchGetRequest,
  ACLTokenGetRequest,
  type ACLTokenResponse,
} from '../../model/acl/rpc.ts';
import type { QueryOptions } from '../../model/blocks.ts';
import { same } from '../../state/store/same.ts';
import { objectBytes } from '../../state/store/size.ts';
import { Cache, type SharedPart } from '../../world/cache.ts';
import type { Clock } from '../../world/world.ts';
import { LACKS_WITHDRAWAL } from '../errors.ts';
import type { RpcCaller, RpcMethod } from '../method.ts';
import { ACL_POLICY_RESOLVE, ACL_ROLE_RESOLVE, ACL_TOKEN_READ } from '../methods/acl.ts';

export type { DownPolicy } from '../../acl/token-cache.ts';

/** A policy takes about so many times the size of its record, together with its parsed rules. */
const PARSED_POLICY_FACTOR = 5;
/** How often the token is read again if its links change while they are being resolved. */
const READS_MAX = 5;

export interface RemoteTokensOptions
  extends Pick<TokenCacheOptions<Answer>, 'position' | 'extensionMaxMs'> {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly datacenter: string;
  /**
   * Set on a server of a secondary that asks its primary. That server enforces ACLs even if the
   * primary has them disabled.
   */
  readonly primaryDatacenter?: string;
  readonly defaultPolicy: 'allow' | 'deny';
  readonly downPolicy: DownPolicy;
  readonly tokenTtlMs: number;
  readonly roleTtlMs: number;
  readonly policyTtlMs: number;
}

/** A value that was read, and the time until which it is fresh. */
interface Part<Value> {
  readonly value: Value;
  readonly untilMs: number;
}

interface Rights extends Answer {
  readonly token: Part<ACLToken | null>;
  readonly roles: Part<readonly ACLRole[]>;
  readonly policies: Part<readonly ACLPolicy[]>;
  readonly authorizer: Authorizer;
}

type Sources = Pick<Rights, 'token' | 'roles' | 'policies'>;

export class RemoteTokens {
  readonly #options: RemoteTokensOptions;
  readonly #rights: TokenCache<Rights>;
  /**
   * The cached policies by ID. Tokens share one object for each policy, so that its rules are
   * compiled once.
   */
  readonly #shared = new Cache<string, ACLPolicy>('rights');

  constructor(options: RemoteTokensOptions) {
    this.#options = options;
    this.#rights = new TokenCache({
      ...options,
      sizeOf: sizeOfRights,
      extendedMs: options.tokenTtlMs,
      whenDisabled: options.primaryDatacenter === undefined ? 'follow' : 'go on',
      isUnknown: ({ token }) => token.value === null,
      isRefusal: (text) => text.includes(LACKS_WITHDRAWAL),
      ask: (secret, before, isDoubted) =>
        this.#read(secret, before && isDoubted ? expired(before) : before),
    });
  }

  /** Rejects with a `TokenError` for a token that is unknown or has expired. */
  async resolve(secret: string, need?: Need): Promise<Authorizer> {
    refuseRootNames(secret);
    const found = await this.#rights.of(secret === '' ? ANONYMOUS_SECRET : secret, need);
    if ('instead' in found) return found.instead;
    const token = found.token.value;
    if (token === null || isExpired(token, this.#options.clock))
      throw new TokenError(ACL_NOT_FOUND);
    return found.authorizer;
  }

  /** The accessor ID of a token that was just resolved; `''` if `down_policy` has decided. */
  async accessorOf(secret: string): Promise<string> {
    return (await this.tokenOf(secret))?.AccessorID ?? '';
  }

  /** `null` if the token is unknown, or if `down_policy` has decided. */
  async tokenOf(secret: string): Promise<ACLToken | null> {
    const found = await this.#rights.of(secret === '' ? ANONYMOUS_SECRET : secret);
    return 'instead' in found ? null : found.token.value;
  }

  /** Reads the token and everything that it links to, except the parts that are still fresh. */
  async #read(secret: string, kept: Rights | undefined): Promise<Rights> {
    let before = kept;
    for (let read = 1; ; read += 1) {
      try {
        return await this.#readOnce(secret, before);
      } catch (error) {
        const text = textOf(error);
        // The servers have answered, so `down_policy` must not decide: the rules may deny something.
        if (error instanceof RulesError) throw new TokenError(text, { cause: error });
        // The cached links are outdated, or the token was deleted.
        const isOld = text.endsWith(PERMISSION_DENIED) || namesUnknownToken(text);
        if (!isOld || read === READS_MAX) throw error;
        before = undefined;
      }
    }
  }

  async #readOnce(secret: string, before: Rights | undefined): Promise<Rights> {
    const { tokenTtlMs, roleTtlMs, policyTtlMs, datacenter, defaultPolicy } = this.#options;
    const token = await this.#part(before?.token, tokenTtlMs, () => this.#token(secret));
    const isSame = token.value?.ModifyIndex === before?.token.value?.ModifyIndex;
    const roles = await this.#part(isSame ? before?.roles : undefined, roleTtlMs, () =>
      this.#roles(secret, token.value),
    );
    const links = [token.value, ...roles.value].map((holder) => holder?.Policies ?? null);
    const isLinkedSame = isSame && roles === before?.roles;
    const policies = await this.#part(
      isLinkedSame ? before?.policies : undefined,
      policyTtlMs,
      () => this.#policies(secret, idsOf(links)),
    );
    const parts = { token, roles, policies };
    const freshUntilMs = Math.min(...Object.values(parts).map(({ untilMs }) => untilMs));
    if (token.value === null) return { ...parts, freshUntilMs, authorizer: NO_RIGHTS };
    // Unchanged rights stay the same object, because the agent's cache recognizes them by identity.
    if (before !== undefined && isSameSource(parts, before)) {
      return { ...parts, freshUntilMs, authorizer: before.authorizer };
    }
    const rules = rulesOf(
      tokenParts(token.value, datacenter, {
        role: (id) => roles.value.find(({ ID }) => ID === id),
        policy: (id) => policies.value.find(({ ID }) => ID === id),
      }),
    );
    return { ...parts, freshUntilMs, authorizer: new PolicyAuthorizer(rules, defaultPolicy) };
  }

  async #part<Value>(
    before: Part<Value> | undefined,
    ttlMs: number,
    read: () => Promise<Value>,
  ): Promise<Part<Value>> {
    const { clock } = this.#options;
    if (before !== undefined && clock.monotonic() < before.untilMs) return before;
    const value = await read();
    return { value, untilMs: clock.monotonic() + ttlMs };
  }

  #token(secret: string): Promise<ACLToken | null> {
    const { rpc, datacenter } = this.#options;
    return readToken(rpc, { secret, from: this.#asked, datacenter });
  }

  get #asked(): string {
    return this.#options.primaryDatacenter ?? this.#options.datacenter;
  }

  async #roles(secret: string, token: ACLToken | null): Promise<readonly ACLRole[]> {
    const RoleIDs = idsOf([token?.Roles ?? null]);
    if (RoleIDs.length === 0) return [];
    const { rpc } = this.#options;
    const request = ACLRoleBatchGetRequest.of({ ...asking(secret, this.#asked), RoleIDs });
    return (await linked(rpc, ACL_ROLE_RESOLVE, request)).Roles ?? [];
  }

  async #policies(secret: string, PolicyIDs: readonly string[]): Promise<readonly ACLPolicy[]> {
    if (PolicyIDs.length === 0) return [];
    const { rpc } = this.#options;
    const request = ACLPolicyBatchGetRequest.of({ ...asking(secret, this.#asked), PolicyIDs });
    const { Policies } = await linked(rpc, ACL_POLICY_RESOLVE, request);
    return (Policies ?? []).map((policy) => this.#share(policy));
  }

  #share(policy: ACLPolicy): ACLPolicy {
    const known = this.#shared.get(policy.ID);
    if (known?.ModifyIndex === policy.ModifyIndex && known.Rules === policy.Rules) return known;
    this.#shared.set(policy.ID, policy, 0, [memoryOfPolicy(policy)]);
    return policy;
  }
}

/** The same rights, none of whose parts is fresh. */
function expired({ token, roles, policies, authorizer }: Rights): Rights {
  const old = <Value>({ value }: Part<Value>): Part<Value> => ({ value, untilMs: 0 });
  const parts = { token: old(token), roles: old(roles), policies: old(policies) };
  return { ...parts, freshUntilMs: 0, authorizer };
}

const POLICY_MEMORY = new Memo<ACLPolicy, SharedPart>();

function memoryOfPolicy(policy: ACLPolicy): SharedPart {
  return POLICY_MEMORY.from(policy, '', () => ({
    bytes: PARSED_POLICY_FACTOR * objectBytes(policy),
  }));
}

function sizeOfRights({ token, roles, policies, authorizer }: Rights) {
  return {
    bytes: objectBytes([token, roles]),
    parts: [...policies.value.map(memoryOfPolicy), ...(authorizer.memory ?? [])],
  };
}

/** Reads what a token links to from any server, or from the leader if that one lacks the token. */
async function linked<Request extends QueryOptions, Reply>(
  rpc: RpcCaller,
  method: RpcMethod<Request, Reply>,
  request: Request,
): Promise<Reply> {
  try {
    return await rpc.call(method, request);
  } catch (error) {
    if (!namesUnknownToken(textOf(error))) throw error;
    return rpc.call(method, { ...request, AllowStale: false });
  }
}

function isSameSource(a: Sources, b: Sources): boolean {
  const rows = ({ token, roles, policies }: Sources) => [token.value, roles.value, policies.value];
  return same(rows(a), rows(b));
}

const NO_RIGHTS: Authorizer = new PolicyAuthorizer([], 'deny');

export interface TokenQuestion {
  readonly secret: string;
  /** Datacenter whose servers are called. */
  readonly from: string;
  /** Datacenter in which the token is used. */
  readonly datacenter: string;
}

/** The token with this secret; `null` if there is none. Rejects with any other error. */
export async function readToken(
  rpc: RpcCaller,
  { secret, from, datacenter }: TokenQuestion,
): Promise<ACLToken | null> {
  const which = { TokenID: secret, TokenIDType: 'secret' };
  const request = ACLTokenGetRequest.of({ ...asking(secret, from), ...which });
  const { Token, SourceDatacenter } = await latestToken(rpc, request);
  if (Token?.Local && SourceDatacenter !== datacenter) {
    const where = JSON.stringify(SourceDatacenter);
    throw new TokenError(`${PERMISSION_DENIED}: This is a local token in datacenter ${where}`);
  }
  return Token;
}

type TokenAnswer = Pick<ACLTokenResponse, 'Token' | 'SourceDatacenter' | 'KnownLeader'>;

/** A follower may not have a new token yet, so only the leader can say that there is none. */
async function latestToken(rpc: RpcCaller, request: ACLTokenGetRequest): Promise<TokenAnswer> {
  const stale = await rpc.call(ACL_TOKEN_READ, request).catch((error: unknown): TokenAnswer => {
    if (!namesUnknownToken(textOf(error))) throw error;
    return { Token: null, SourceDatacenter: request.Datacenter, KnownLeader: true };
  });
  if (stale.Token !== null || !stale.KnownLeader) return stale;
  // If the leader does not answer, the token stays unknown: `down_policy` must not let it in.
  return rpc.call(ACL_TOKEN_READ, { ...request, AllowStale: false }).catch(() => stale);
}

function asking(Token: string, Datacenter: string) {
  return { Token, Datacenter, AllowStale: true };
}

function idsOf(lists: readonly ACLToken['Policies'][]): readonly string[] {
  return [...new Set(lists.flatMap((links) => (links ?? []).map(({ ID }) => ID)))];
}
