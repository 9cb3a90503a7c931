/**
 * `/v1/acl/one-time-code`: hands a token to a browser without putting it in an address. Codes are
 * kept in the memory of the agent that has made them.
 */

import { ACL_DISABLED } from '../../../acl/errors.ts';
import { isAnonymous, isKnownCaller } from '../../../acl/known-caller.ts';
import * as input from '../../../model/json/input.ts';
import { object, str } from '../../../model/json/output.ts';
import type { HttpContext } from '../context.ts';
import {
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { requestToken } from '../options.ts';
import { changesNamed } from '../request-trace.ts';
import type { ExchangedCode, OneTimeCode } from '../watch/protocol.ts';
import { prefixedBody } from './body.ts';

const CODE_BYTES = 24;
const VALID_MS = 60_000;
/** At the first limit the oldest code of the token is dropped, at the second a new one is refused. */
const CODES_PER_TOKEN_MAX = 8;
const CODES_MAX = 1_024;
const NO_STORE = { 'Cache-Control': 'no-store' };

const exchangeInput = input.object({ Code: input.str }, { name: 'Exchange', unknown: 'refuse' });

const codeJson = object<OneTimeCode>({ Code: str, ExpiresAt: str });
const exchangedJson = object<ExchangedCode>({ SecretID: str });

export const ONE_TIME_CODE_ROUTES = routesOf(
  {
    'POST /v1/acl/one-time-code': {
      says: 'Makes a code that stands for the token, once and for a minute.',
      effect: changesNamed('a code for the token of the request'),
      reply: codeJson,
      handler: create,
    },
    'POST /v1/acl/one-time-code/exchange': {
      says: 'Exchanges such a code for its token.',
      effect: { does: 'read secrets', object: () => 'the token of a one-time code' },
      body: exchangeInput,
      reply: exchangedJson,
      handler: use,
    },
  },
  { writes: 'nothing' },
);

interface Kept {
  readonly secret: string;
  /** On the monotonic clock. */
  readonly untilMs: number;
}

/** By the cache of their agent. A simulated request has a cache of its own, and sees none. */
const CODES = new WeakMap<object, Map<string, Kept>>();

/** The codes that are still valid, the oldest first. */
function codesOf({ cache, clock, acls }: HttpContext): Map<string, Kept> {
  if (acls === undefined) throw new HttpError(401, ACL_DISABLED);
  const codes = CODES.get(cache) ?? new Map<string, Kept>();
  CODES.set(cache, codes);
  for (const [code, { untilMs }] of codes) {
    if (untilMs > clock.monotonic()) break;
    codes.delete(code);
  }
  return codes;
}

async function create(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const { acls, clock, random } = context;
  const codes = codesOf(context);
  // Never the agent's default token: callers may use it, but must not learn its secret.
  const secret = requestToken(http);
  if (isAnonymous(secret)) throw prefixedBadRequest('send the token that the code is to stand for');
  const rights = await acls?.resolve(secret);
  // Otherwise made-up tokens could take all places for codes.
  if (rights !== undefined && !isKnownCaller(secret, rights)) {
    throw new HttpError(503, 'no server can confirm the token now: try again when one answers');
  }
  const own = [...codes].filter(([, kept]) => kept.secret === secret);
  for (const [code] of own.slice(0, 1 - CODES_PER_TOKEN_MAX)) codes.delete(code);
  if (codes.size >= CODES_MAX) {
    throw new HttpError(429, `this agent has ${CODES_MAX} unused codes: try again in a minute`);
  }
  const made: OneTimeCode = {
    Code: Buffer.from(random.bytes(CODE_BYTES)).toString('base64url'),
    ExpiresAt: new Date(clock.now() + VALID_MS).toISOString(),
  };
  codes.set(made.Code, { secret, untilMs: clock.monotonic() + VALID_MS });
  return jsonAnswer(codeJson.text(made), NO_STORE);
}

async function use(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const { Code } = await prefixedBody(http, exchangeInput);
  const codes = codesOf(context);
  const kept = codes.get(Code);
  codes.delete(Code);
  if (kept === undefined) {
    throw new HttpError(
      403,
      'the code is used, too old, or of another agent: run "mobius ui" again',
    );
  }
  const exchanged: ExchangedCode = { SecretID: kept.secret };
  return jsonAnswer(JSON.stringify(exchanged), NO_STORE);
}
