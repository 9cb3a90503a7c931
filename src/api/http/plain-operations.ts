/** Operations that are one call of an RPC method, and need no handler of their own. */

import type { DCSpecificRequest, QueryMeta, QueryOptions } from '../../model/blocks.ts';
import type { JsonInput } from '../../model/json/input.ts';
import { bool, type JsonOutput, via } from '../../model/json/output.ts';
import type { RpcMethod } from '../../rpc/method.ts';
import type { HttpContext } from './context.ts';
import { decodedBody } from './handlers/body.ts';
import { longAnswer } from './long-list.ts';
import { badRequest, emptyAnswer, type HttpRequest, jsonAnswer } from './message.ts';
import type { Description, Operation } from './operation.ts';
import { plainRequest, written } from './options.ts';
import { ASK, CACHED, DC, READ } from './parameters.ts';
import { type Answerer, answerRead, type Read } from './read.ts';

export interface Asked<Body = undefined> {
  readonly http: HttpRequest;
  readonly context: HttpContext;
  /** What the path has in place of its `{…}`. */
  readonly name: string;
  readonly body: Body;
}

/** A request without the fields that are filled in for it, unless it has its own. */
type Fields<Request, Common extends PropertyKey> = Omit<Request, Common> & Partial<Request>;

type PlainRead<Request extends QueryOptions, Reply extends QueryMeta, Shown> = Description &
  Pick<Read<Request, Reply>, 'failedMeta' | 'consistency' | 'cached' | 'relays'> & {
    readonly rpc: RpcMethod<Request, Reply>;
    readonly fields: (asked: Asked) => NoInfer<Fields<Request, keyof QueryOptions | 'Datacenter'>>;
    readonly reply: JsonOutput<Shown>;
    /** The part of the reply that is shown. */
    readonly shows: (
      reply: NoInfer<Reply>,
      http: HttpRequest,
      context: HttpContext,
    ) => NoInfer<Shown> | undefined;
    /** The answer if `shows` finds nothing. Absent: an empty 404. */
    readonly none?: Answerer<NoInfer<Reply>>;
  };

/** A read that can block. It has the parameters of all such reads, besides its own. */
export function read<Request extends QueryOptions, Reply extends QueryMeta, Shown>(
  described: PlainRead<Request, Reply, Shown>,
): Operation {
  const { rpc, fields, reply: output, shows, none, failedMeta, consistency, cached } = described;
  const plan: Read<Request, Reply> = {
    method: rpc,
    failedMeta,
    consistency,
    cached,
    relays: described.relays,
    request: ({ datacenter, options }, http, context, name) => {
      const own = fields({ http, context, name, body: undefined });
      // In place, because a copy takes V8 longer than everything else for a small response.
      return Object.assign(options, { Datacenter: datacenter }, own) as unknown as Request;
    },
    answer: (reply, headers, clock, http, context) => {
      const found = shows(reply, http, context);
      if (found !== undefined) return longAnswer(output, found, headers, clock);
      return none?.(reply, headers, clock, http, context) ?? emptyAnswer(404);
    },
  };
  return {
    ...described,
    parameters: { ...READ, ...(cached !== undefined && CACHED), ...described.parameters },
    handler: (http, context, name) => answerRead(http, context, plan, name),
  };
}

interface PlainCall<Request, Reply, Body> extends Description {
  readonly rpc: RpcMethod<Request, Reply>;
  readonly body?: JsonInput<Body>;
  /** How the 400 for a body that cannot be read begins, if not as usual. */
  readonly unreadable?: string;
  readonly fields: (
    asked: Asked<NoInfer<Body>>,
  ) => NoInfer<Fields<Request, 'Datacenter' | 'Token'>>;
  readonly reply?: JsonOutput<NoInfer<Reply>>;
}

/** A write, or another call that takes `dc` and the token of the request. */
export function call<Request, Reply, Body = undefined>(
  described: PlainCall<Request, Reply, Body>,
): Operation {
  const { rpc, body: input, unreadable, fields, reply: output } = described;
  return {
    ...described,
    parameters: { ...DC, ...described.parameters },
    async handler(http, context, name) {
      const body = (input && (await decodedBody(http, input, unreadable))) as Body;
      const request = Object.assign(written(http, context), fields({ http, context, name, body }));
      const reply = await context.rpc.call(rpc, request as Request, http.signal);
      return output === undefined ? emptyAnswer() : jsonAnswer(output.text(reply));
    },
  };
}

/** A read that has a consistency mode, but does not block. */
export function ask<Reply>(
  described: Omit<PlainCall<DCSpecificRequest, Reply, undefined>, 'fields'>,
): Operation {
  const fields = ({ http, context }: Asked) => plainRequest(http, context);
  return call({ ...described, parameters: ASK, fields });
}

/** The reply of a write that has nothing to report but its success. */
export const TRUE: JsonOutput<unknown> = via(() => true, bool);

/** For a name that is checked after the parameters of a read; throws an HttpError (400). */
export function given(name: string, what: string): string {
  if (name === '') throw badRequest(`Missing ${what}`);
  return name;
}
