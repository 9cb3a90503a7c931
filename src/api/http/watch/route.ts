/** `POST /v1/watch`: many watches in one response. `protocol.ts` has its JSON. */

import { setMaxListeners } from 'node:events';
import type { Authorizer } from '../../../acl/authorizer.ts';
import { isAnonymous, isKnownCaller } from '../../../acl/known-caller.ts';
import { parseGoDuration } from '../../../base/go/duration.ts';
import { ObjectNumbers } from '../../../base/object-numbers.ts';
import { shortened } from '../../../base/text/detached.ts';
import { NS_PER_MS } from '../../../base/time.ts';
import * as input from '../../../model/json/input.ts';
import { pauseUnless } from '../../../world/pause.ts';
import type { HttpContext } from '../context.ts';
import { prefixedBody } from '../handlers/body.ts';
import { type AllRoutes, type InnerRead, innerReads } from '../inner-read.ts';
import { type HttpAnswer, type HttpRequest, prefixedBadRequest } from '../message.ts';
import { routesOf } from '../operation.ts';
import { requestToken, tokenOf } from '../options.ts';
import { parseQuery } from '../query.ts';
import { headBytes } from '../request-memory.ts';
import { onClosing, onDisconnect } from '../wait.ts';
import { budgetOf, type WatchHolder } from './budget.ts';
import { type FollowedRoute, follow } from './follow.ts';
import { WatchLines } from './lines.ts';
import { Outbox } from './outbox.ts';
import type { Watch, WatchRequest } from './protocol.ts';

const WATCHES_PER_STREAM_MAX = 256;
const ID_BYTES_MAX = 1_024;
const PATH_BYTES_MAX = 16 * 1024;
/** A watch with its blocking query, without its path and rows. */
const WATCH_BYTES = 16 * 1024;
const HEARTBEAT_MS = 5_000;
const HEARTBEAT = ['{}\n'];
/** How often the token is resolved again. */
const RIGHTS_MS = 1_000;
const RIGHTS_NUMBERS = new ObjectNumbers();
const WAIT_MS = { min: 1_000, usual: 60_000, max: 600_000 };

const HEADERS = {
  'Content-Type': 'application/x-ndjson',
  'Cache-Control': 'no-store',
  'X-Content-Type-Options': 'nosniff',
  // nginx would otherwise hold lines back.
  'X-Accel-Buffering': 'no',
};

const watchInput = input.object(
  { ID: input.str, Path: input.str, Index: input.uint },
  { name: 'Watch', unknown: 'refuse' },
);
const requestInput = input.object(
  { Watches: input.list(watchInput), Rights: input.bool },
  { name: 'WatchRequest', unknown: 'refuse' },
);

export function watchRoutes(all: AllRoutes) {
  const readsOf = innerReads(all);
  return routesOf({
    'POST /v1/watch': {
      says: 'Follows many reads over one connection, with changed rows only.',
      effect: 'of its calls',
      body: requestInput,
      reply: HEADERS['Content-Type'],
      writes: 'nothing',
      async handler(http, context): Promise<HttpAnswer> {
        const { Watches, Rights: namesRights } = await prefixedBody(http, requestInput);
        if (Watches === null) throw prefixedBadRequest('the body needs a list of "Watches"');
        const watches = checked({ Watches });
        http.hold?.(
          watches.reduce((sum, { Path }) => sum + WATCH_BYTES + headBytes(Path.length), 0),
        );
        const outbox = new Outbox();
        const over = new AbortController();
        const end = (): void => {
          over.abort();
          outbox.close();
        };
        const holder = {
          address: http.remoteAddress,
          watches: watches.length,
          // Resolving the token may take seconds, and is left to the stream.
          hasToken: context.acls === undefined || !isAnonymous(requestToken(http)),
          evict: end,
        };
        const release = budgetOf(context).takeWatches(holder);
        // The stream of a client that is gone may never be read.
        const cancel = onDisconnect(http, release);
        const ended = (): void => {
          cancel();
          release();
        };
        const chunks = stream({
          http,
          context,
          outbox,
          watches,
          holder,
          namesRights,
          over: over.signal,
          end,
          ended,
          read: readsOf(http, context),
        });
        const clientEnded = (): void => outbox.close();
        return { status: 200, headers: HEADERS, body: null, chunks, clientEnded };
      },
    },
  });
}

type CheckedWatch = Watch & FollowedRoute;

/** Throws an HttpError (400). */
function checked({ Watches }: WatchRequest): readonly CheckedWatch[] {
  if (Watches.length > WATCHES_PER_STREAM_MAX) {
    throw prefixedBadRequest(`a stream may have ${WATCHES_PER_STREAM_MAX} watches at most`);
  }
  const ids = new Set<string>();
  return Watches.map((watch) => {
    const refusal = (why: string) =>
      prefixedBadRequest(`watch ${JSON.stringify(shortened(watch.ID, 100))}: ${why}`);
    for (const [name, max] of [
      ['ID', ID_BYTES_MAX],
      ['Path', PATH_BYTES_MAX],
    ] as const) {
      if (Buffer.byteLength(watch[name]) > max)
        throw refusal(`${name} may have ${max} bytes at most`);
    }
    if (watch.ID === '' || ids.has(watch.ID)) throw refusal('each watch needs an ID of its own');
    ids.add(watch.ID);
    const [path = '', ...search] = watch.Path.split('?');
    if (!path.startsWith('/v1/')) throw refusal('Path must begin with /v1/');
    const query = parseQuery(search.join('?'));
    if (query === null) throw refusal('Path has an invalid % escape');
    const own = ['index', 'hash', 'token', 'pretty'].find((name) => query.has(name));
    if (own !== undefined) throw refusal(`Path must not have the parameter "${own}"`);
    const waitNs = query.has('wait') ? parseGoDuration(query.get('wait')) : null;
    const waitMs = waitNs === null ? WAIT_MS.usual : Math.ceil(waitNs / NS_PER_MS);
    if (query.has('wait') && (waitNs === null || waitMs < WAIT_MS.min || waitMs > WAIT_MS.max)) {
      throw refusal('"wait" must be a time from 1s to 10m');
    }
    return { ...watch, target: `${watch.Path}${search.length === 0 ? '?' : '&'}`, waitMs };
  });
}

interface Stream {
  readonly http: HttpRequest;
  readonly context: HttpContext;
  readonly outbox: Outbox;
  readonly watches: readonly CheckedWatch[];
  readonly holder: WatchHolder;
  /** Whether the client has asked for a `RightsLine`. */
  readonly namesRights: boolean;
  readonly read: InnerRead;
  /** Aborted by `end`. */
  readonly over: AbortSignal;
  readonly end: () => void;
  readonly ended: () => void;
}

/** Nothing runs before the first chunk is asked for. */
async function* stream(parts: Stream): AsyncGenerator<Uint8Array> {
  const { http, context, outbox, end } = parts;
  const { clock } = context;
  const cancels = [onDisconnect(http, end), onClosing(http.closing, end)];
  const beat = (): void => void outbox.send(HEARTBEAT);
  beat();
  void followAll(parts);
  let heartbeat = clock.setTimeout(beat, HEARTBEAT_MS);
  try {
    for await (const chunk of outbox.chunks()) {
      clock.clearTimeout(heartbeat);
      yield chunk;
      heartbeat = clock.setTimeout(beat, HEARTBEAT_MS);
    }
  } finally {
    end();
    clock.clearTimeout(heartbeat);
    for (const cancel of cancels) cancel();
    parts.ended();
  }
}

/** Reads everything again when the rights of the token change, which wakes no blocking query. */
async function followAll(parts: Stream): Promise<void> {
  const { http, context, outbox, holder, read, over } = parts;
  const { clock } = context;
  const watches = parts.watches.map((watch) => ({
    watch,
    lines: new WatchLines(watch, budgetOf(context)),
  }));
  let rights = await rightsOf(parts);
  while (!over.aborted) {
    if (context.acls !== undefined) {
      holder.hasToken = rights !== null && isKnownCaller(requestToken(http), rights);
    }
    if (parts.namesRights && rights !== null) {
      void outbox.send([`${JSON.stringify({ Rights: RIGHTS_NUMBERS.of(rights) })}\n`]);
    }
    const round = new AbortController();
    setMaxListeners(WATCHES_PER_STREAM_MAX, round.signal);
    const abort = (): void => round.abort();
    over.addEventListener('abort', abort, { once: true });
    const followed = watches.map(({ watch, lines }) =>
      follow(watch, { clock, read, outbox, lines }, round.signal),
    );
    const before = rights;
    while (!over.aborted && rights === before) {
      await pauseUnless(over, clock, RIGHTS_MS);
      rights = await rightsOf(parts);
    }
    over.removeEventListener('abort', abort);
    abort();
    await Promise.all(followed);
  }
  for (const { lines } of watches) lines.close();
}

/** `null` without ACLs, and for a token that is not known here; each read reports why. */
async function rightsOf({ http, context }: Stream): Promise<Authorizer | null> {
  try {
    return (await context.acls?.resolve(tokenOf(http, context.agent))) ?? null;
  } catch {
    return null;
  }
}
