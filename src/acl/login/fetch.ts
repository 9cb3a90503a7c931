/** HTTP requests to an identity provider. */

import { textOf } from '../../base/errors/text.ts';
import { type ProbeAnswer, probeHttp } from '../../wire/http/probe.ts';
import { openRoute, type Route } from '../../wire/http/route.ts';
import { readSystemRoots } from '../../wire/tls/system-roots.ts';
import { guardedDisk } from '../../world/guarded-disk.ts';
import { pause } from '../../world/pause.ts';
import type { ByteStream, TimerId } from '../../world/world.ts';
import { type LoginDeps, LoginError } from './auth-method.ts';

const ANSWER_MS_MAX = 10_000;
const ANSWER_BYTES_MAX = 1024 * 1024;
const REQUESTS_MAX = 5;
const REDIRECTS = [301, 302, 303, 307, 308];
/** Kubernetes' usual answer under load, with the seconds to wait in `Retry-After`. */
const TOO_MANY = 429;
/** A client waits for the login meanwhile. */
const BUSY_MS_MAX = 5_000;
const SERVER_ERROR = 500;
const RETRY_MS = 500;

export interface ProviderRequest {
  readonly url: string;
  /**
   * PEM text of the CAs that the provider's certificate is verified by; `''`: those of this host.
   */
  readonly caPem: string;
  readonly header?: Readonly<Record<string, string>>;
  /** If present, it is sent by POST, as a form or as JSON; otherwise the request is a GET. */
  readonly body?: unknown;
}

export interface ProviderAnswer {
  readonly status: number;
  readonly statusText: string;
  readonly text: string;
}

/**
 * Follows the redirects of a request without credentials, but not from https to http, and asks
 * again when the provider is busy. Rejects with a `LoginError` if there is no response in time.
 */
export async function askProvider(
  deps: LoginDeps,
  request: ProviderRequest,
): Promise<ProviderAnswer> {
  const mayMove = request.header === undefined && request.body === undefined;
  let url = urlOf(request.url);
  for (let requests = 1; ; requests += 1) {
    const { status, statusText, body, location, retryAfter } = await askOnce(deps, request, url);
    const next = mayMove && REDIRECTS.includes(status) ? redirectOf(url, location) : undefined;
    const isRetried = status >= SERVER_ERROR && requests <= (deps.retriesMax ?? 0);
    const askedMs = status === TOO_MANY ? Number(retryAfter ?? Number.NaN) * 1000 : Number.NaN;
    const busyMs = isRetried ? RETRY_MS * requests : askedMs;
    if (requests === REQUESTS_MAX || (next === undefined && !(busyMs <= BUSY_MS_MAX))) {
      return { status, statusText, text: body.toString('utf8') };
    }
    if (next === undefined) await pause(deps.clock, busyMs);
    else url = next;
  }
}

function redirectOf(from: URL, location: string | null): URL | undefined {
  if (location === null || !URL.canParse(location, from.href)) return undefined;
  const to = new URL(location, from);
  return to.protocol === 'https:' || to.protocol === from.protocol ? to : undefined;
}

async function askOnce(deps: LoginDeps, request: ProviderRequest, url: URL): Promise<ProbeAnswer> {
  const open: { stream?: ByteStream } = {};
  let timer: TimerId | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = deps.clock.setTimeout(() => {
      open.stream?.destroy();
      reject(new Error(`no answer in ${ANSWER_MS_MAX / 1000} s`));
    }, ANSWER_MS_MAX);
  });
  const answered = async (): Promise<ProbeAnswer> => {
    const route = await connected(deps, url, request.caPem, open);
    open.stream = route.stream;
    const { body } = request;
    const isForm = body instanceof URLSearchParams;
    const header = {
      Accept: 'application/json',
      'User-Agent': 'mobius',
      ...(isForm && { 'Content-Type': 'application/x-www-form-urlencoded' }),
      ...request.header,
    };
    const asked = {
      method: body === undefined ? 'GET' : 'POST',
      target: route.target,
      host: url.host,
      header: {
        ...route.header,
        ...Object.fromEntries(Object.entries(header).map(([name, value]) => [name, [value]])),
      },
      body: isForm ? String(body) : (JSON.stringify(body) ?? ''),
    };
    return probeHttp(open.stream, asked, ANSWER_BYTES_MAX);
  };
  try {
    return await Promise.race([answered(), late]);
  } catch (cause) {
    const verb = request.body === undefined ? 'Get' : 'Post';
    throw new LoginError(`${verb} "${request.url}": ${textOf(cause)}`, { cause });
  } finally {
    if (timer !== undefined) deps.clock.clearTimeout(timer);
  }
}

function urlOf(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url;
  throw new LoginError(`${JSON.stringify(text)} is no URL of http or https`);
}

/** Sets `open.stream` as soon as there is one, for the time limit. */
function connected(
  { world, clock }: LoginDeps,
  url: URL,
  caPem: string,
  open: { stream?: ByteStream },
): Promise<Route> {
  const disk = guardedDisk({ disk: world.disk, clock }, 'roots of this host', 'brief');
  return openRoute({ ...world, disk }, url, {
    timeoutMs: ANSWER_MS_MAX,
    dial: async (host, port) => {
      open.stream = await world.network.connectTcp({ host, port, timeoutMs: ANSWER_MS_MAX });
      return open.stream;
    },
    secure: async (stream, host) =>
      world.network.tlsClient(stream, {
        caPem: caPem === '' ? await readSystemRoots(disk) : [caPem],
        servername: host,
        verify: 'name',
        minVersion: 'TLSv1.2',
        handshakeTimeoutMs: ANSWER_MS_MAX,
      }),
  });
}
