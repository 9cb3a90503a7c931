/**
 * Finds out what one request of the HTTP API has done, for the audit stream. An operation that passes
 * the request on to a server does what that call does, so the trace watches the calls of its handler.
 */

import type { JsonInput } from '../../model/json/input.ts';
import { type Effect, type EffectKind, kindOfCall, namesOfCall, phrase } from '../../rpc/effect.ts';
import { askBy, callerBy, type RpcCaller } from '../../rpc/method.ts';
import { after, caught } from '../../world/maybe-promise.ts';
import type { Query } from './query.ts';

/** What the effect of an operation may name. */
export interface Sent {
  /** What the path has in place of its `{…}`. */
  readonly name: string;
  readonly query: Query;
  /** The decoded JSON; `undefined` unless the handler has read it. */
  readonly body: unknown;
}

/** An operation has the effect of its method, or one of its own. `of its calls`: it reads other routes. */
export type Effectful =
  | { readonly effect: Effect<Sent, never> | 'of its calls' }
  | { readonly effect?: undefined; readonly rpc: { readonly effect: Pick<AnyEffect, 'does'> } };

type AnyEffect = Effect<unknown, unknown>;

export interface Done {
  readonly kind: EffectKind;
  readonly Op: string;
  readonly Name: string;
}

interface Served {
  readonly operation: Effectful & { readonly verb: string };
  readonly name: string;
}

/** The most that a request of this operation does. */
export function kindOfOperation(operation: Effectful): EffectKind {
  if (operation.effect === undefined) return operation.rpc.effect.does;
  return operation.effect === 'of its calls' ? 'read secrets' : operation.effect.does;
}

export class RequestTrace {
  body: unknown;
  /** The last call of a method that changes something, and of one that reads; secrets outweigh the rest. */
  #change: Done | undefined;
  #read: Done | undefined;
  #isOver = false;
  readonly #late: (done: Done) => void;

  /** `late` is called for each read of secrets after the answer has begun, as in a stream. */
  constructor(late: (done: Done) => void) {
    this.#late = late;
  }

  /** The same caller, whose calls count as this request's. */
  watching(rpc: RpcCaller): RpcCaller {
    return callerBy((method, request, by, hops) => {
      const asked = () =>
        hops ? rpc.call(method, request, by, hops) : askBy(rpc, method, request, by);
      const failed = (error: unknown): never => {
        if (method.effect.does === 'change') this.#note(method.effect, request, undefined);
        throw error;
      };
      return after(caught(asked, failed), (reply) => {
        this.#note(method.effect, request, reply);
        return reply;
      });
    }, rpc);
  }

  end({ operation, name }: Served, query: Query, hasSucceeded: boolean): Done {
    this.#isOver = true;
    const { effect, verb } = operation;
    if (typeof effect === 'object')
      return doneBy(effect, { name, query, body: this.body }, undefined);
    if (this.#change !== undefined) return this.#change;
    // A write may end before its call, or after a look at what it is to replace.
    const isWrite = verb !== 'GET' && kindOfOperation(operation) === 'change';
    const isGivenUp = isWrite && !(hasSucceeded && this.#read !== undefined);
    return { Op: '', Name: '', kind: 'read', ...this.#read, ...(isGivenUp && { kind: 'change' }) };
  }

  #note<Request, Reply>(effect: Effect<Request, Reply>, request: Request, reply?: Reply): void {
    if (this.#isOver && effect.does !== 'read secrets') return;
    const done = doneBy(effect, request, reply);
    if (this.#isOver) {
      if (done.kind === 'read secrets') this.#late(done);
    } else if (effect.does === 'change') this.#change = done;
    else if (this.#read?.kind !== 'read secrets') this.#read = done;
  }
}

function doneBy<Request, Reply>(
  effect: Effect<Request, Reply>,
  request: Request,
  reply: Reply | undefined,
): Done {
  return { kind: kindOfCall(effect, request, reply), ...namesOfCall(effect, request, reply) };
}

/** The effect of an operation that changes the `what` which its path names. */
export function changesNamed(what: string): Effect<Sent, never> {
  return { does: 'change', object: ({ name }) => phrase(what, name) };
}

/** The effect of an operation whose body names the object. `_input` is what its handler decodes. */
export function changesByBody<Body>(
  _input: JsonInput<Body>,
  object: (body: Body | undefined, name: string) => string,
): Effect<Sent, never> {
  return { does: 'change', object: ({ body, name }) => object(body as Body | undefined, name) };
}
