/** One run of an HTTP check: a request, and the requests that follow redirects. */

import { textOf } from '../../../base/errors/text.ts';
import { credentialsOf, type HttpUrl, readGoUrl, shownUrl } from '../../../wire/http/go-url.ts';
import { type ProbeAnswer, probeHttp } from '../../../wire/http/probe.ts';
import { probeHttp2 } from '../../../wire/http/probe-http2.ts';
import { openRoute, type Route } from '../../../wire/http/route.ts';
import { endpointText, TlsError } from '../../../world/errors.ts';
import { discard } from '../../../world/join.ts';
import { pause } from '../../../world/pause.ts';
import type { ProbeRun } from '../../local/definitions.ts';
import { dial, type ProbeWorld, secured, TimeLimit } from './connect.ts';
import type { ProbeResult } from './result.ts';

type HttpRun = Extract<ProbeRun, { kind: 'http' }>;

const REDIRECTS_MAX = 10;
/** Time for a closed stream to report its end. */
const CLOSING_MS = 50;
const TOO_LATE = 'context deadline exceeded (Client.Timeout exceeded while awaiting headers)';

/** Statuses that refuse a version of HTTP. 464 is not standard, but load balancers send it. */
const VERSION_REFUSALS = [426, 464, 505];
/** Statuses that may mean the same, from a server that has not agreed to HTTP/1.1 in its handshake. */
const VAGUE_REFUSALS = [400, 403];

export async function probeHttpCheck(
  deps: ProbeWorld,
  run: HttpRun,
  outputBytesMax: number,
): Promise<ProbeResult> {
  const limit = new TimeLimit(deps.world, run.timeoutMs, TOO_LATE);
  try {
    const answering = follow(deps, run, outputBytesMax, limit);
    const answer = await Promise.race([answering, limit.over]).catch((error: unknown) =>
      answerCutShort(deps, answering, error),
    );
    const text = answer.body.toString('utf8');
    return {
      status: statusOf(answer.status),
      output: `HTTP ${run.method} ${shownUrl(run.url)}: ${answer.statusText} Output: ${text}`,
    };
  } catch (error) {
    const text = textOf(error).replace(/^tls: handshake: /, 'tls: ');
    const method = run.method.charAt(0) + run.method.slice(1).toLowerCase();
    return { status: 'critical', output: `${method} "${shownUrl(run.url)}": ${text}` };
  } finally {
    limit.end();
  }
}

/**
 * The time limit closes the stream. If the headers had arrived, that ends a body which goes on for
 * ever, and the status still counts.
 */
async function answerCutShort(
  { world }: ProbeWorld,
  answering: Promise<ProbeAnswer>,
  error: unknown,
): Promise<ProbeAnswer> {
  const answer = await Promise.race([answering.catch(() => {}), pause(world.clock, CLOSING_MS)]);
  if (answer === undefined) throw error;
  return answer;
}

function statusOf(code: number): ProbeResult['status'] {
  if (code >= 200 && code < 300) return 'passing';
  return code === 429 ? 'warning' : 'critical';
}

async function follow(
  deps: ProbeWorld,
  run: HttpRun,
  outputBytesMax: number,
  limit: TimeLimit,
): Promise<ProbeAnswer> {
  let url = readGoUrl(run.url);
  let { method, body } = run;
  let given = withoutHeaders(run.header, FRAMING_HEADERS);
  for (let redirects = 0; ; redirects++) {
    const answer = await ask(
      deps,
      { ...run, method, body, header: given },
      url,
      outputBytesMax,
      limit,
    );
    const redirected = [301, 302, 303, 307, 308].includes(answer.status);
    if (!redirected || answer.location === null || run.redirects === 'report') return answer;
    if (limit.passed) throw new Error(TOO_LATE);
    if (redirects >= REDIRECTS_MAX) throw new Error(`stopped after ${REDIRECTS_MAX} redirects`);
    const next = readGoUrl(answer.location, url);
    if (!isWithin(next.hostname, url.hostname)) given = withoutHeaders(given, SECRET_HEADERS);
    if (next.hostname !== url.hostname) given = withoutHeaders(given, ['host']);
    url = next;
    if (answer.status < 307 && method !== 'GET' && method !== 'HEAD') {
      method = 'GET';
      body = '';
    }
  }
}

/** Asks in HTTP/1.1. If the server refuses that version, and offers HTTP/2, it is asked again in that. */
async function ask(
  deps: ProbeWorld,
  run: HttpRun,
  url: HttpUrl,
  outputBytesMax: number,
  limit: TimeLimit,
): Promise<ProbeAnswer> {
  const send = (route: Route, probe: typeof probeHttp): Promise<ProbeAnswer> => {
    const { method, body } = run;
    const header = { ...route.header, ...credentialsOf(url, run.header), ...run.header };
    const request = { method, target: route.target, host: url.host, header, body };
    return probe(limit.watch(route.stream), request, outputBytesMax);
  };
  const opening = connect(deps, run, url, limit, ['http/1.1']);
  const first = opening.then((route) => send(route, probeHttp));
  const answer = await first.catch(() => undefined);
  const isRefused = await opening.then(
    (route) => refusesHttp1(route, run.method, answer),
    (error: unknown) =>
      error instanceof TlsError && ['no-protocol', 'closed'].includes(error.failure),
  );
  if (!isRefused || limit.passed) return first;
  const second = await connect(deps, run, url, limit, ['h2']).catch(async (error: unknown) => {
    // If the first handshake has failed too, this one has come further, as to a bad certificate.
    await opening.catch(() => Promise.reject(error));
    return undefined;
  });
  if (second?.stream.tls?.alpn === 'h2') return send(second, probeHttp2);
  if (second !== undefined) discard(second.stream);
  return first;
}

/** `answer` is absent if the server has hung up, or has sent something that is not HTTP/1. */
function refusesHttp1(
  { stream: { tls } }: Route,
  method: string,
  answer: ProbeAnswer | undefined,
): boolean {
  if (tls === undefined) return false;
  const hasAgreed = tls.alpn === 'http/1.1';
  // A request that may have had an effect is not repeated.
  if (answer === undefined) return !hasAgreed || method === 'GET' || method === 'HEAD';
  return (
    VERSION_REFUSALS.includes(answer.status) ||
    (!hasAgreed && VAGUE_REFUSALS.includes(answer.status))
  );
}

/** Whether `host` is `first` or a subdomain of it. */
function isWithin(host: string, first: string): boolean {
  return host === first || host.endsWith(`.${first}`);
}

/** Headers that are not sent on when a redirect leads to another domain. */
const SECRET_HEADERS = ['authorization', 'cookie', 'cookie2', 'www-authenticate'];

/** Headers that follow from the body. As in Consul, those of the definition are not sent. */
const FRAMING_HEADERS = ['content-length', 'transfer-encoding'];

function withoutHeaders(header: HttpRun['header'], names: readonly string[]): HttpRun['header'] {
  const kept = Object.entries(header).filter(([name]) => !names.includes(name.toLowerCase()));
  return Object.fromEntries(kept);
}

async function connect(
  deps: ProbeWorld,
  run: HttpRun,
  url: HttpUrl,
  limit: TimeLimit,
  alpn: readonly string[],
): Promise<Route> {
  const { timeoutMs } = run;
  return openRoute(deps.world, url, {
    timeoutMs,
    dial: async (address, port) =>
      limit.watch(await dial(deps.world, endpointText({ address, port }), timeoutMs)),
    secure: (stream, host) => secured(deps, stream, host, run, alpn),
  });
}
