/**
 * What a call does: whether it reads, reads secrets or changes something, and which of its fields name
 * the object. Each method and each operation of the HTTP API declares that. The audit stream, the
 * commands in the history and the callers' addresses follow from it.
 *
 * Nothing of a request is recorded but what these functions return, so they never return a secret.
 * They also get requests that are refused, whose fields may be empty or absurd.
 */

import type { ACLToken } from '../model/acl/acl.ts';
import type { StoredChange } from '../model/history/change.ts';
import type { Scope } from '../model/history/scope.ts';

export type EffectKind = 'read' | 'read secrets' | 'change';

/** A line of the history about what a person has done. */
export interface Command extends Partial<Pick<StoredChange, 'Node' | 'Service' | 'Key'>> {
  /** As it is typed, without `mobius`. `Node`, `Service` and `Key` are what a reader must be allowed to read. */
  readonly Name: string;
  /** Its arguments. Empty ones are left out. */
  readonly words?: readonly Word[];
  /** Which writes are folded below it. Absent: none. */
  readonly scope?: Scope;
  /** For a command that an agent reports afterwards: how long ago it began. */
  readonly tookMs?: number;
  /** Set if a client repeats the call. Calls in a row that have the same value are one command. */
  readonly once?: string;
}

type Word = string | number | false | null | undefined;

/** `reply` is `undefined` if the call has failed, or if its reply cannot be believed. */
interface Naming<Request, Reply> {
  /** Names what the call is about. */
  object(request: Request, reply: Reply | undefined): string;
  /** The verb, for a method that has several. */
  op?(request: Request): string;
  /** The line in the history, for a call whose writes do not say what was done. */
  command?(request: Request, reply: Reply | undefined): Command | undefined;
}

interface Read<Request, Reply> extends Partial<Pick<Naming<Request, Reply>, 'object'>> {
  readonly does: 'read';
  /** Agents and servers make this call by themselves all day, so it is recorded only if it is refused. */
  readonly isRoutine?: true;
}

interface SecretRead<Request, Reply> extends Naming<Request, Reply> {
  readonly does: 'read secrets';
  /** Whether this reply has any. Absent: each has. */
  hasSecrets?(request: Request, reply: Reply): boolean;
}

interface Change<Request, Reply> extends Naming<Request, Reply> {
  readonly does: 'change';
  /** What this request does, if it may only list or plan. */
  instead?(request: Request): EffectKind | undefined;
  /** Why nothing was changed, for a method that says so in its reply. */
  failure?(request: Request, reply: Reply): string | undefined;
  /** The token that a login has created. The audit line names it in place of the request's token. */
  loggedInAs?(reply: Reply): ACLToken;
  /** As for a read. Only for what keeps a lease, a measurement or a copy current. */
  readonly isRoutine?: true;
}

export type Effect<Request, Reply> =
  Read<Request, Reply> | SecretRead<Request, Reply> | Change<Request, Reply>;

/** A method, or a call of another protocol. */
export interface Declared<Request = unknown, Reply = unknown> {
  readonly name: string;
  readonly effect: Effect<Request, Reply>;
}

/** Which of a server's limits on requests a call counts for. */
export type RequestKind = 'read' | 'write' | 'exempt';

export const ONLY_READS = { does: 'read' } as const;
export const ROUTINE_READ = { does: 'read', isRoutine: true } as const;

/** The `failure` of a comparison that has not matched. */
export const NOT_APPLIED = 'not applied';

/** What one call has done, or would have done. */
export function kindOfCall<Request, Reply>(
  effect: Effect<Request, Reply>,
  request: Request,
  reply: Reply | undefined,
): EffectKind {
  if (effect.does === 'change') return effect.instead?.(request) ?? 'change';
  if (effect.does === 'read' || reply === undefined) return effect.does;
  return effect.hasSecrets?.(request, reply) === false ? 'read' : 'read secrets';
}

export function failureOfCall<Request, Reply>(
  effect: Effect<Request, Reply>,
  request: Request,
  reply: Reply,
): string | undefined {
  return effect.does === 'change' ? effect.failure?.(request, reply) : undefined;
}

export function isRoutine(effect: Effect<unknown, unknown>): boolean {
  return effect.does !== 'read secrets' && effect.isRoutine === true;
}

/** The fields of an audit line that say what a call was about. */
export function namesOfCall<Request, Reply>(
  effect: Effect<Request, Reply>,
  request: Request,
  reply: Reply | undefined,
): { readonly Op: string; readonly Name: string } {
  const Op = effect.does === 'read' ? '' : (effect.op?.(request) ?? '');
  return { Op, Name: effect.object?.(request, reply) ?? '' };
}

/** Joins the words that are not empty. Pass a list of a request as it is: it may be too long to spread. */
export function phrase(...words: readonly (Word | readonly Word[])[]): string {
  return words.flat().filter(Boolean).join(' ');
}

/** Enough of an ID to name its object. The whole may be a secret, or one that was mistaken for an ID. */
export function idBeginning(id: string): string {
  return id.slice(0, 8);
}
