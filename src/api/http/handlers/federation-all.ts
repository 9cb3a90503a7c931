/** `/v1/federation/all/…`: one read in every datacenter. */

import { parseGoDuration } from '../../../base/go/duration.ts';
import { NS_PER_MS } from '../../../base/time.ts';
import { any, int, list, object, omit, str } from '../../../model/json/output.ts';
import { pauseUnless } from '../../../world/pause.ts';
import { anySignal } from '../../../world/signals.ts';
import type { Clock } from '../../../world/world.ts';
import {
  type AllRoutes,
  bodyOf,
  failureFrom,
  failureOf,
  type InnerRead,
  innerReads,
} from '../inner-read.ts';
import { HttpError, type HttpRequest, jsonAnswer, prefixedBadRequest } from '../message.ts';
import { routesOf } from '../operation.ts';
import { queryIndex } from '../options.ts';
import { ignoredParameters, text, withIgnored } from '../parameters.ts';
import { headBytes, REQUEST_BYTES } from '../request-memory.ts';
import { whileOpen } from '../wait.ts';
import type { DatacenterAnswer, ReadFailure } from '../watch/protocol.ts';

const PATH = '/v1/federation/all/';
const TIMEOUT_MS = { usual: 5_000, max: 60_000 };
/** The answers of all datacenters together. */
const BYTES_MAX = 256 * 1024 * 1024;
/** Routes that take no `dc`: each datacenter would be listed with the answer of this agent. */
const LOCAL =
  /^(agent\/|event\/|openapi|federation\/(all|changes|explain)|history$|(catalog|coordinate)\/datacenters|operator\/(keyring|primary-join))/;
/** Parameters that are not passed on. */
const OWN = ['timeout', 'pretty', 'token', 'index', 'wait'];

export function allDatacentersRoutes(all: AllRoutes) {
  const readsOf = innerReads(all);
  return routesOf({
    'GET /v1/federation/all/{route}': {
      says: 'Makes a read in every datacenter, with the parameters of that route.',
      effect: 'of its calls',
      parameters: { timeout: text('How long to wait: `5s` unless given, at most `1m`.') },
      passesParameters: true,
      reply: list(
        object({
          Datacenter: str,
          Value: omit(any),
          Error: omit(object({ Status: int, Message: str })),
        }),
      ),
      async handler(http, context, route) {
        const { target, ignored } = targetOf(http, route, all);
        const timeoutMs = timeoutOf(http);
        const reads = { read: readsOf(http, context), clock: context.clock, timeoutMs, bytes: 0 };
        const items = await whileOpen(http, async (over) => {
          const names = await datacenters(reads.read, over);
          http.hold?.(names.length * (REQUEST_BYTES + headBytes(target.length)));
          return Promise.all(names.map((name) => itemOf(name, target, reads, over)));
        });
        return withIgnored(jsonAnswer(`[${items.join(',')}]`), ignored);
      },
    },
  });
}

/** The path and query of the read, up to the value of `dc`, and its parameters without effect. Throws an HttpError. */
function targetOf(http: HttpRequest, route: string, all: AllRoutes) {
  const match = all().match(`/v1/${route}`);
  if (match.kind !== 'route' || !match.route.methods.includes('GET')) {
    throw new HttpError(404, `/v1/${route} is no read. Example: ${PATH}catalog/services`);
  }
  if (LOCAL.test(route)) throw prefixedBadRequest(`/v1/${route} cannot be read by datacenter`);
  if (http.query.has('dc')) throw prefixedBadRequest('this route reads all datacenters: omit "dc"');
  if (queryIndex(http) > 0) throw prefixedBadRequest('this route does not block: use /v1/watch');
  const passed = http.query.pairs().filter(([name]) => !OWN.includes(name));
  const path = route.split('/').map(encodeURIComponent).join('/');
  return {
    target: `/v1/${path}?${new URLSearchParams([...passed, ['dc', '']])}`,
    ignored: ignoredParameters(match.route, http).filter((name) => !OWN.includes(name)),
  };
}

function timeoutOf({ query }: HttpRequest): number {
  if (!query.has('timeout')) return TIMEOUT_MS.usual;
  const timeoutMs = (parseGoDuration(query.get('timeout')) ?? 0) / NS_PER_MS;
  if (timeoutMs > 0 && timeoutMs <= TIMEOUT_MS.max) return timeoutMs;
  throw prefixedBadRequest('"timeout" must be a time of up to 1m, such as 5s');
}

async function datacenters(read: InnerRead, signal: AbortSignal): Promise<readonly string[]> {
  const answer = await read('/v1/catalog/datacenters', signal);
  const failure = failureOf(answer);
  if (failure !== null) throw new HttpError(failure.Status, failure.Message);
  const names: readonly string[] = JSON.parse((await bodyOf(answer, signal)).toString());
  return names.toSorted();
}

interface Reads {
  readonly read: InnerRead;
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** Of the answers so far. */
  bytes: number;
}

/** The JSON of one `DatacenterAnswer`. The value is not parsed, which would round large numbers. */
async function itemOf(
  Datacenter: string,
  target: string,
  reads: Reads,
  over: AbortSignal,
): Promise<string> {
  const failed = (failure: ReadFailure) =>
    JSON.stringify({ Datacenter, Error: failure } satisfies DatacenterAnswer);
  const done = new AbortController();
  const signal = anySignal(over, done.signal);
  try {
    const answer = await Promise.race([
      reads.read(target + encodeURIComponent(Datacenter), signal),
      pauseUnless(signal, reads.clock, reads.timeoutMs),
    ]);
    if (answer === undefined) {
      return failed({ Status: 504, Message: `no answer for ${reads.timeoutMs / 1000}s` });
    }
    const failure = failureOf(answer);
    if (failure !== null) return failed(failure);
    const json = await bodyOf(answer, signal);
    reads.bytes += json.length;
    if (reads.bytes > BYTES_MAX) {
      return failed({ Status: 413, Message: `the answers have more than ${BYTES_MAX} bytes` });
    }
    return `{"Datacenter":${JSON.stringify(Datacenter)},"Value":${json.toString().trim()}}`;
  } catch (error) {
    return failed(failureFrom(error));
  } finally {
    done.abort();
  }
}
