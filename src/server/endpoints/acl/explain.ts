/**
 * `ACL.Explain`: checks a call for a token, and returns the rule behind each decision. The
 * requirements of the method are checked as for a real call. A read is also executed, to find what
 * would be filtered from its response. Nothing is written, and the caller gets only names that it
 * may see.
 */

import type { Authorizer, Right } from '../../../acl/authorizer.ts';
import { isRight } from '../../../acl/authorizer.ts';
import { ACL_NOT_FOUND } from '../../../acl/errors.ts';
import { Explainer, ruleSources } from '../../../acl/explain.ts';
import type { ACLToken } from '../../../model/acl/acl.ts';
import {
  type ACLExplainRequest,
  type ACLReason,
  ACLTokenGetRequest,
} from '../../../model/acl/rpc.ts';
import { unknownMethodText } from '../../../rpc/errors.ts';
import { RpcError, type RpcOrigin, type ServedMethod, serve } from '../../../rpc/method.ts';
import * as method from '../../../rpc/methods/acl.ts';
import { policyById, roleById } from '../../../state/store/index.ts';
import { REQUEST_LIMITS } from '../../../wire/msgpack/limits.ts';
import { decode } from '../../../wire/msgpack/schema.ts';
import { inTurns, type Steps } from '../../../world/turns.ts';
import type { Needs, ReadDeps, ServerAcls } from '../deps.ts';
import { queryMeta, readable } from '../read.ts';

const REASONS_MAX = 50;
/** Maximum number of recorded checks. For a long list, those of the first rows are enough. */
const QUESTIONS_MAX = 10_000;

type ExplainDeps = ReadDeps & Needs<'acls' | 'rpc'>;

export function explainEndpoints(
  deps: ExplainDeps,
  methods: readonly ServedMethod[],
): readonly ServedMethod[] {
  const { acls } = deps;
  if (acls === null) return [];
  const byName = new Map(methods.map((served) => [served.method.name, served]));
  return [
    serve(method.ACL_EXPLAIN, async (request, origin) => {
      await readable(deps, request);
      const token = await tokenOf(deps, acls, request);
      const questions = new Questions(explainerOf(deps, acls, token));
      for (const { Right, Name } of request.Questions ?? []) {
        if (!isRight(Right)) throw new RpcError(`there is no right ${JSON.stringify(Right)}`);
        questions.truthful.allows(Right, Name);
      }
      const served = byName.get(request.Method);
      if (request.Method !== '' && served === undefined) {
        throw new RpcError(unknownMethodText(request.Method));
      }
      const call = served === undefined ? {} : callOf(served, request);
      const may = request.AccessorID === '' ? questions.plain : await acls.resolve(request.Token);
      const trial = { call, questions, origin, caller: may };
      const Refused = served !== undefined && (await isRefused(deps, acls, served, trial));
      const { AccessorID, Description } = token;
      const { named, unnamed } = questions.reasons(may, textsIn([request.Questions, call]));
      return {
        ...{ AccessorID, Description, Refused, Reasons: named, Unnamed: unnamed },
        ...queryMeta(deps, 0),
      };
    }),
  ];
}

/** The token of the request, or the one that it names, wherever it is stored. */
async function tokenOf(
  deps: ExplainDeps,
  acls: ServerAcls,
  { AccessorID, Token }: ACLExplainRequest,
): Promise<ACLToken> {
  const found =
    AccessorID === '' ? await acls.tokenOf(Token) : await readToken(deps, AccessorID, Token);
  if (found === null) throw new RpcError(ACL_NOT_FOUND);
  return found;
}

async function readToken(
  { datacenter: Datacenter, rpc }: ExplainDeps,
  TokenID: string,
  Token: string,
): Promise<ACLToken | null> {
  const which = { Datacenter, TokenID, TokenIDType: 'accessor', AllowStale: true };
  const request = ACLTokenGetRequest.of({ ...which, Token });
  return (await rpc.call(method.ACL_TOKEN_READ, request)).Token;
}

function explainerOf(deps: ExplainDeps, acls: ServerAcls, token: ACLToken): Explainer {
  const view = deps.store.view();
  const sources = ruleSources(token, deps.datacenter, {
    policy: (id) => policyById(view, id).result ?? undefined,
    role: (id) => roleById(view, id).result ?? undefined,
  });
  return new Explainer(sources, acls.defaultPolicy);
}

/** Records the checks that are made for a token, without duplicates. */
class Questions {
  /** Decides by the token's rules. */
  readonly truthful: Authorizer;
  /** Allows everything, so that all required rights are checked and recorded. */
  readonly generous: Authorizer;
  readonly plain: Authorizer;
  readonly #explainer: Explainer;
  readonly #asked = new Map<string, readonly [Right, string]>();

  constructor(explainer: Explainer) {
    this.#explainer = explainer;
    this.plain = explainer.authorizer;
    const { allowsByDefault } = this.plain;
    const asked = (right: Right, name: string): void => {
      if (this.#asked.size < QUESTIONS_MAX) this.#asked.set(`${right} ${name}`, [right, name]);
    };
    this.truthful = {
      allowsByDefault,
      allows: (right, name = '') => {
        asked(right, name);
        return this.plain.allows(right, name);
      },
    };
    this.generous = {
      allowsByDefault,
      allows: (right, name = '') => {
        asked(right, name);
        return true;
      },
    };
  }

  /**
   * Refusals first. A name is shown if it is in the question, or if the token or the caller has the
   * right to it.
   */
  reasons(caller: Authorizer, known: ReadonlySet<string>) {
    const isShown = ([right, name]: readonly [Right, string]): boolean =>
      name === '' ||
      this.plain.allows(right, name) ||
      known.has(name) ||
      caller.allows(right, name);
    const asked = [...this.#asked.values()].sort(
      (a, b) => Number(this.plain.allows(...a)) - Number(this.plain.allows(...b)),
    );
    const visible = asked.filter(isShown);
    const named = visible.slice(0, REASONS_MAX).map(([Right, Name]): ACLReason => {
      const { allowed, source, rule, remedy } = this.#explainer.reasonFor(Right, Name);
      return { Right, Name, Allowed: allowed, Source: source, Rule: rule, Remedy: remedy };
    });
    const refusals = asked.filter((one) => !this.plain.allows(...one)).length;
    return { named, unnamed: refusals - named.filter(({ Allowed }) => !Allowed).length };
  }
}

function textsIn(value: unknown, found = new Set<string>()): ReadonlySet<string> {
  if (typeof value === 'string') found.add(value);
  else if (typeof value === 'object' && value !== null && !(value instanceof Uint8Array)) {
    for (const one of Object.values(value)) textsIn(one, found);
  }
  return found;
}

/** This request is outside the memory limit of open requests, so it may have fewer values. */
const EXPLAINED_LIMITS = { ...REQUEST_LIMITS, valuesMax: 65_536 };

/**
 * The request of the call. Without a body, an empty request with `Name` in all fields for names.
 */
function callOf({ method: { request } }: ServedMethod, { Body, Name }: ACLExplainRequest): object {
  if (Body !== null && Body.length > 0) return decode(request, Body, 0, EXPLAINED_LIMITS) as object;
  return about(request.zero(), Name) as object;
}

/** Text fields that do not name anything that rules apply to. */
const NO_NAMES = new Set(['Datacenter', 'Token', 'Op', 'Filter', 'Kind', 'TokenIDType', 'State']);

function about(value: unknown, name: string): unknown {
  if (typeof value === 'string') return name;
  if (value === null || typeof value !== 'object' || Array.isArray(value)) return value;
  const fields = Object.entries(value).map(([key, one]) => [
    key,
    NO_NAMES.has(key) ? one : about(one, name),
  ]);
  return Object.fromEntries(fields);
}

interface Trial {
  readonly call: object;
  readonly questions: Questions;
  readonly origin: RpcOrigin;
  readonly caller: Authorizer;
}

/** The fields of a read that select rows by their content, each with the value that selects all. */
const UNFILTERED = {
  Filter: '',
  NodeMetaFilters: null,
  TagFilter: false,
  ServiceAddress: '',
  HealthFilterType: 0,
};

/** The number of hidden rows that pass a filter would tell the caller what is in them. */
function unfilteredFor(caller: Authorizer, call: object): object {
  if (caller.allows('node:read-all') && caller.allows('service:read-all')) return call;
  return { ...call, ...UNFILTERED };
}

/**
 * Records no check of a key that the caller has not named and may not read. The right to list does
 * not suffice as a guard: a transaction reads a tree without it, and another token may have it.
 */
function withSecretKeys({ call, questions: { plain, truthful }, caller }: Trial): Authorizer {
  const known = textsIn(call);
  return {
    allowsByDefault: plain.allowsByDefault,
    allows: (right, name = '') => {
      const isSecret = right === 'key:read' && !known.has(name) && !caller.allows(right, name);
      return (isSecret ? plain : truthful).allows(right, name);
    },
  };
}

function listedPrefixOf({ rights }: ServedMethod['method']['needs'], call: object) {
  return rights?.(call, { keyListPolicy: true })?.find(([right]) => right === 'key:list')?.[1];
}

async function isRefused(
  deps: ExplainDeps,
  { settings }: ServerAcls,
  { method: { needs }, handle }: ServedMethod,
  trial: Trial,
): Promise<boolean> {
  const { call, questions, origin, caller } = trial;
  const demands = needs.rights === undefined ? [] : needs.rights(call, settings);
  if (demands === null) return false;
  const stored = deps.store.view();
  const { truthful, generous } = questions;
  needs.permits?.(call, generous, stored);
  const permitted =
    demands.map(([right, name]) => truthful.allows(right, name)).every(Boolean) &&
    (needs.permits?.(call, truthful, stored) ?? true);
  if (!permitted) return true;
  if ((needs.refused?.(call, truthful, stored) ?? null) !== null) return true;
  const isRead = 'AllowStale' in call;
  if (!isRead || needs.shown === undefined) return false;
  const read = { ...unfilteredFor(caller, call), MinQueryIndex: 0 };
  const may = withSecretKeys(trial);
  // The rule for the prefix says why keys are left out, whether or not there are any.
  const prefix = settings.keyListPolicy ? undefined : listedPrefixOf(needs, call);
  if (prefix !== undefined) truthful.allows('key:read', prefix);
  const shown = needs.shown(await handle(read, origin), may, read);
  if (typeof shown === 'object' && shown !== null && 'next' in shown) {
    await inTurns(shown as Steps<unknown>, deps.clock);
  }
  return false;
}
