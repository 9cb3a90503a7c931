/**
 * A client agent relays short reads: a server makes the body of the response, and the agent passes it
 * on without decoding it. The agent still reads the request, applies its settings and writes the
 * headers, and the server sees a usual call (`rpc/reply-forms.ts`). So the relay cannot change what a
 * request means, or what its caller may see.
 */

import { isMemoizing, memoize, memoized } from '../../base/memoize.ts';
import { type JsonOutput, partsOf, shortTextOf } from '../../model/json/output.ts';
import type { RpcMethod } from '../../rpc/method.ts';
import {
  askingForForm,
  type FormBody,
  type FormedReply,
  type FormMaker,
} from '../../rpc/reply-forms.ts';
import type { HttpContext } from './context.ts';
import { BUFFER_BYTES, isQuickToPack, isWorthPacking, packNow, trimBuffer } from './gzip-bodies.ts';
import { type HttpAnswer, type HttpRequest, jsonAnswer } from './message.ts';
import { isGzipAccepted } from './options.ts';

/** A server's one thread serves all agents, so the JSON of longer lists is left to each of them. */
const ROWS_MAX = 64;
const RELAYED_CHARACTERS_MAX = 64 * 1024;

/** Describes a response with status 200 whose body follows from one list of the reply alone. */
interface RelayDescription<Request, Reply, Row> {
  readonly rpc: RpcMethod<Request, Reply>;
  /** Names the body among those of its method. Agents of other releases use it, so it keeps its meaning. */
  readonly form: string;
  /** The list. The agent answers by itself unless it is an array with at least one row. */
  readonly rows: (reply: NoInfer<Reply>) => Iterable<Row> | null | undefined;
  /** The rows that the response has. Absent: all. */
  readonly select?: (rows: readonly Row[]) => readonly Row[];
  readonly json: JsonOutput<readonly NoInfer<Row>[]>;
  /** Whether this is the response to a request. Absent: to each request of the operation. */
  readonly suits?: (http: HttpRequest, context: HttpContext) => boolean;
}

/** What a server needs to make the bodies. */
export interface ServedRelay {
  readonly method: string;
  readonly makers: ReadonlyMap<string, FormMaker>;
}

export interface Relay<Request, Reply> extends ServedRelay {
  /** The method to call for this request; `undefined` if its response is another one. */
  methodFor(
    http: HttpRequest,
    context: HttpContext,
  ): RpcMethod<Request, Reply | FormedReply> | undefined;
}

export function describeRelay<Request, Reply, Row>(
  described: RelayDescription<Request, Reply, Row>,
): Relay<Request, Reply> {
  const { rpc, form, suits } = described;
  const gzipForm = `${form} gzip`;
  const [plain, gzip] = [askingForForm(rpc, form), askingForForm(rpc, gzipForm)];
  return {
    method: rpc.name,
    makers: new Map([
      [form, createMaker(described, 'plain')],
      [gzipForm, createMaker(described, 'gzip')],
    ]),
    methodFor(http, context) {
      if (suits?.(http, context) === false) return undefined;
      return mayPack(http) ? gzip : plain;
    },
  };
}

/** The agent indents the text for `?pretty`, and compresses nothing whose encoding an operator has set. */
function mayPack({ headers, query, guards }: HttpRequest): boolean {
  if (query.has('pretty') || guards?.responseHeaders?.['Content-Encoding'] !== undefined)
    return false;
  return isGzipAccepted(headers['accept-encoding']);
}

/** The response for a body that a server has made. */
export function relayedAnswer(
  { content, isCompressed }: FormBody,
  headers: Readonly<Record<string, string>>,
): HttpAnswer {
  const answer = jsonAnswer(content, headers);
  return isCompressed ? { ...answer, isCompressed } : answer;
}

/** The body of a cached reply is cached with it. Only such a body is worth the server's time for gzip. */
function createMaker<Request, Reply, Row>(
  { rows: rowsOf, select, json }: RelayDescription<Request, Reply, Row>,
  packing: 'plain' | 'gzip',
): FormMaker {
  const make: FormMaker = (reply) => {
    const rows = rowsOf(reply as Reply);
    if (!Array.isArray(rows) || rows.length === 0 || rows.length > ROWS_MAX) return undefined;
    const known = memoized(rows, make) as FormBody | 'too long' | undefined;
    if (known !== undefined) return known === 'too long' ? undefined : known;
    const text = composeUnlessLong(json, select?.(rows) ?? rows);
    if (text === undefined) {
      memoize(rows, make, 'too long', 0);
      return undefined;
    }
    if (!isMemoizing(rows)) return { content: text, isCompressed: false };
    const isCompressed = packing === 'gzip' && isWorthPacking(text) && isQuickToPack(text);
    const content = trimBuffer(isCompressed ? packNow(text) : Buffer.from(text));
    const body = { content, isCompressed };
    memoize(rows, make, body, BUFFER_BYTES + content.length);
    return body;
  };
  return make;
}

function composeUnlessLong<T>(json: JsonOutput<T>, value: T): string | undefined {
  let text = shortTextOf(json, value);
  if (text === undefined) {
    text = '';
    for (const part of partsOf(json, value)) {
      text += part;
      if (text.length > RELAYED_CHARACTERS_MAX) break;
    }
  }
  return text.length > RELAYED_CHARACTERS_MAX ? undefined : text;
}
