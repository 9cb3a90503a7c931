/** One run of an HTTP check: a request, and the requests that follow redirects. */

import { textOf } from '../../../base/errors/text.ts';
import { credentialsOf, type HttpUrl, readGoUrl, shownUrl } from '../../../wire/http/go-url.ts';
import { type ProbeAnswer, type ProbeRequest, probeHttp } from '../../../wire/http/probe.ts';
import { probeHttp2 } from '../../../wire/http/probe-http2.ts';
import { openRoute, type Route } from '../../../wire/http/route.ts';
import { endpointText } from '../../../world/errors.ts';
import { pause } from '../../../world/pause.ts';
import type { ByteStream } from '../../../world/world.ts';
import type { ProbeRun } from '../../local/definitions.ts';
import { dial, type ProbeWorld, secured, TimeLimit } from './connect.ts';
import type { ProbeResult } from './result.ts';

type HttpRun = Extract<ProbeRun, { kind: 'http' }>;

const REDIRECTS_MAX = 10;
/** Time for a closed stream to report its end. */
const CLOSING_MS = 50;
const TOO_LATE = 'context deadline exceeded (Client.Timeout exceeded while awaiting headers)';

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
      output: `HTTP ${run.method} ${run.url}: ${answer.statusText} Output: ${text}`,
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
  let { method, body, header: given } = run;
  for (let redirects = 0; ; redirects++) {
    const route = await connect(deps, run, url, limit);
    const header = { ...route.header, ...credentialsOf(url, given), ...given };
    const request = { method, target: route.target, host: url.host, header, body };
    const answer = await ask(deps, limit.watch(route.stream), request, outputBytesMax, limit);
    const redirected = [301, 302, 303, 307, 308].includes(answer.status);
    if (!redirected || answer.location === null || run.redirects === 'report') return answer;
    if (limit.passed) throw new Error(TOO_LATE);
    if (redirects >= REDIRECTS_MAX) throw new Error(`stopped after ${REDIRECTS_MAX} redirects`);
    const next = readGoUrl(answer.location, url);
    if (!isWithin(next.hostname, url.hostname)) given = withoutSecrets(given);
    url = next;
    if (answer.status < 307 && method !== 'GET' && method !== 'HEAD') {
      method = 'GET';
      body = '';
    }
  }
}

/** In the version of HTTP that the server has chosen during the handshake. */
async function ask(
  { world }: ProbeWorld,
  stream: ByteStream,
  request: ProbeRequest,
  outputBytesMax: number,
  limit: TimeLimit,
): Promise<ProbeAnswer> {
  if (stream.tls?.alpn !== 'h2') return probeHttp(stream, request, outputBytesMax);
  const client = await world.network.http2Client(stream);
  limit.watch({ destroy: () => client.close() });
  return probeHttp2(client, request, outputBytesMax);
}

/** Whether `host` is `first` or a subdomain of it. */
function isWithin(host: string, first: string): boolean {
  return host === first || host.endsWith(`.${first}`);
}

/** Headers that are not sent on when a redirect leads to another domain. */
const SECRET_HEADERS = ['authorization', 'cookie', 'cookie2', 'www-authenticate'];

function withoutSecrets(header: HttpRun['header']): HttpRun['header'] {
  const kept = Object.entries(header).filter(
    ([name]) => !SECRET_HEADERS.includes(name.toLowerCase()),
  );
  return Object.fromEntries(kept);
}

async function connect(
  deps: ProbeWorld,
  run: HttpRun,
  url: HttpUrl,
  limit: TimeLimit,
): Promise<Route> {
  const { timeoutMs } = run;
  return openRoute(deps.world, url, {
    timeoutMs,
    dial: async (address, port) =>
      limit.watch(await dial(deps.world, endpointText({ address, port }), timeoutMs)),
    secure: (stream, host) => secured(deps, stream, host, run, ['h2', 'http/1.1']),
  });
}
