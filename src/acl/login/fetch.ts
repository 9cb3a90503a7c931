/** One HTTP request to an identity provider. */

import { textOf } from '../../base/errors/text.ts';
import { type ProbeAnswer, probeHttp } from '../../wire/http/probe.ts';
import { readSystemRoots } from '../../wire/tls/system-roots.ts';
import type { ByteStream, TimerId } from '../../world/world.ts';
import { type LoginDeps, LoginError } from './auth-method.ts';

const ANSWER_MS_MAX = 10_000;
const ANSWER_BYTES_MAX = 1024 * 1024;

export interface ProviderRequest {
  readonly url: string;
  /**
   * PEM text of the CAs that the provider's certificate is verified by; `''`: those of this host.
   */
  readonly caPem: string;
  readonly header?: Readonly<Record<string, string>>;
  /** If present, it is sent by POST; otherwise the request is a GET. */
  readonly body?: unknown;
}

export interface ProviderAnswer {
  readonly status: number;
  readonly statusText: string;
  readonly text: string;
}

/** Redirects are not followed. Rejects with a `LoginError` if there is no response in time. */
export async function askProvider(
  deps: LoginDeps,
  request: ProviderRequest,
): Promise<ProviderAnswer> {
  const url = urlOf(request.url);
  const open: { stream?: ByteStream } = {};
  let timer: TimerId | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = deps.clock.setTimeout(() => {
      open.stream?.destroy();
      reject(new Error(`no answer in ${ANSWER_MS_MAX / 1000} s`));
    }, ANSWER_MS_MAX);
  });
  const answered = async (): Promise<ProbeAnswer> => {
    open.stream = await connected(deps, url, request.caPem);
    const { body } = request;
    const header = { Accept: 'application/json', 'User-Agent': 'mobius', ...request.header };
    const asked = {
      method: body === undefined ? 'GET' : 'POST',
      target: `${url.pathname}${url.search}`,
      host: url.host,
      header: Object.fromEntries(Object.entries(header).map(([name, value]) => [name, [value]])),
      body: body === undefined ? '' : JSON.stringify(body),
    };
    return probeHttp(open.stream, asked, ANSWER_BYTES_MAX);
  };
  try {
    const { status, statusText, body } = await Promise.race([answered(), late]);
    return { status, statusText, text: body.toString('utf8') };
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

async function connected({ world }: LoginDeps, url: URL, caPem: string): Promise<ByteStream> {
  const secure = url.protocol === 'https:';
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const port = Number(url.port) || (secure ? 443 : 80);
  const stream = await world.network.connectTcp({ host, port, timeoutMs: ANSWER_MS_MAX });
  if (!secure) return stream;
  return world.network.tlsClient(stream, {
    caPem: caPem === '' ? await readSystemRoots(world.disk) : [caPem],
    servername: host,
    verify: 'name',
    minVersion: 'TLSv1.2',
    handshakeTimeoutMs: ANSWER_MS_MAX,
  });
}
