/** Opens the way for one HTTP request: to its server, or through the proxy of the environment. */

import { textOf } from '../../base/errors/text.ts';
import type { ByteStream, ProxyLogin, World } from '../../world/world.ts';
import { readSystemRoots } from '../tls/system-roots.ts';
import type { HttpUrl } from './go-url.ts';
import { readProxyAddress } from './proxy-address.ts';
import { hostOf, portOf, proxyFor } from './proxy-choice.ts';

const HEAD_BYTES_MAX = 64 * 1024;
const STATUS_BYTES = 'HTTP/1.1 407'.length;

export type RouteWorld = Pick<World, 'network' | 'disk' | 'proxies'>;

export interface RouteOptions {
  readonly timeoutMs: number;
  /** Takes the place of the environment's proxy, for every host. */
  readonly proxy?: URL | undefined;
  /** Connects to the server, or to the proxy. The caller destroys the stream at its time limit. */
  readonly dial: (host: string, port: number) => Promise<ByteStream>;
  /** Starts TLS with the server. Called for `https` only. */
  readonly secure: (stream: ByteStream, host: string) => Promise<ByteStream>;
}

export interface Route {
  readonly stream: ByteStream;
  /** For the request line: a proxy needs the whole URL. */
  readonly target: string;
  /** Headers that the proxy needs. */
  readonly header: Readonly<Record<string, readonly string[]>>;
}

/** The proxy has refused the login that it was given. Repeating it could lock the account. */
export class ProxyLoginRefused extends Error {}

export async function openRoute(
  world: RouteWorld,
  url: HttpUrl,
  options: RouteOptions,
): Promise<Route> {
  const proxy = options.proxy ?? proxyFor(url, world.proxies);
  const target = `${url.pathname}${url.search}`;
  const shared = proxy && sharedLoginOf(world, proxy);
  const refusal = shared && (await shared.findRefusal());
  if (refusal) throw new ProxyLoginRefused(refusal);
  const stream =
    proxy === undefined
      ? await options.dial(hostOf(url), portOf(url))
      : await reachProxy(world, proxy, options);
  if (url.protocol === 'https:') {
    if (proxy !== undefined) await tunnel(stream, url, proxy, shared);
    return { stream: await options.secure(stream, hostOf(url)), target, header: {} };
  }
  if (proxy === undefined) return { stream, target, header: {} };
  const login = loginOf(proxy);
  const header = login === undefined ? {} : { 'Proxy-Authorization': [login] };
  const watched = shared ? watchingAnswer(stream, proxy, shared) : stream;
  return { stream: watched, target: `${url.protocol}//${url.host}${target}`, header };
}

/** The pause of the process is for one account. A refusal of another one must not stop its requests. */
function sharedLoginOf({ proxies }: RouteWorld, proxy: URL): ProxyLogin | undefined {
  const main = readProxyAddress(proxies?.https || proxies?.http || '');
  const isSame = main?.host === proxy.host && loginOf(main) === loginOf(proxy);
  return isSame && loginOf(proxy) !== undefined ? proxies?.login : undefined;
}

/** Without `CONNECT`, the proxy judges the login in its answer to the request itself. */
function watchingAnswer(stream: ByteStream, proxy: URL, shared: ProxyLogin): ByteStream {
  let head: string | undefined = '';
  const look = (chunk: Uint8Array): void => {
    if (head === undefined) return;
    head += Buffer.from(chunk.subarray(0, STATUS_BYTES)).toString('latin1');
    if (head.length < STATUS_BYTES) return;
    if (!/^HTTP\/1\.[01] 407/.test(head)) shared.reportAccepted();
    else shared.reportRefused(`proxy ${proxy.host}: 407: ${loginAdvice(proxy, '')}`);
    head = undefined;
  };
  return {
    ...{ local: stream.local, remote: stream.remote },
    get bufferedBytes() {
      return stream.bufferedBytes;
    },
    listen: (listener) =>
      stream.listen({
        data: (chunk) => {
          look(chunk);
          listener.data(chunk);
        },
        end: () => listener.end?.(),
        drain: () => listener.drain?.(),
        closed: (error) => listener.closed?.(error),
      }),
    unshift: (chunk) => stream.unshift(chunk),
    write: (chunk) => stream.write(chunk),
    end: () => stream.end(),
    destroy: (error) => stream.destroy(error),
    reset: (error) => stream.reset(error),
    pause: () => stream.pause(),
    resume: () => stream.resume(),
  };
}

async function reachProxy(
  { network, disk }: RouteWorld,
  proxy: URL,
  { dial, timeoutMs }: RouteOptions,
): Promise<ByteStream> {
  try {
    const stream = await dial(hostOf(proxy), portOf(proxy));
    if (proxy.protocol !== 'https:') return stream;
    return await network.tlsClient(stream, {
      caPem: await readSystemRoots(disk),
      servername: hostOf(proxy),
      verify: 'name',
      minVersion: 'TLSv1.2',
      handshakeTimeoutMs: timeoutMs,
    });
  } catch (cause) {
    throw new Error(`proxyconnect tcp: ${textOf(cause)}`, { cause });
  }
}

function loginOf({ username, password }: URL): string | undefined {
  if (username === '' && password === '') return undefined;
  const pair = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return `Basic ${Buffer.from(pair).toString('base64')}`;
}

/** `head` is that of the proxy's refusal. */
function loginAdvice(proxy: URL, head: string): string {
  const offers = head.match(/^proxy-authenticate:.*/gim) ?? [];
  if (offers.length > 0 && !offers.some((line) => /[:,]\s*basic\b/i.test(line))) {
    return 'it takes no Basic login, and HTTPS_PROXY can give no other kind, such as NTLM';
  }
  return loginOf(proxy) === undefined
    ? 'give HTTPS_PROXY a login, as in http://USER:PASSWORD@HOST:PORT'
    : 'check the login in HTTPS_PROXY, where a % before two hex digits must be written as %25';
}

/** Resolves when the proxy has connected the stream to the server (RFC 9110, 9.3.6). */
function tunnel(
  stream: ByteStream,
  url: HttpUrl,
  proxy: URL,
  shared: ProxyLogin | undefined,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const fail = (why: string, Failure: new (text: string) => Error = Error): void => {
      const error = new Failure(`proxy ${proxy.host}: ${why}`);
      if (error instanceof ProxyLoginRefused) shared?.reportRefused(error.message);
      reject(error);
      stream.destroy();
    };
    let head = '';
    stream.listen({
      data: (chunk) => {
        head += Buffer.from(chunk).toString('latin1');
        if (head.length > HEAD_BYTES_MAX) return fail('its headers are too long');
        // Nothing follows the head, since a TLS server sends nothing before its client does.
        if (!/\n\r?\n/.test(head)) return;
        const status = /^HTTP\/1\.[01] (\d{3}.*)/.exec(head)?.[1];
        if (status?.startsWith('2')) {
          shared?.reportAccepted();
          resolve();
        } else if (status?.startsWith('407')) {
          fail(
            `${status}: ${loginAdvice(proxy, head)}`,
            loginOf(proxy) ? ProxyLoginRefused : Error,
          );
        } else fail(status ?? 'malformed HTTP response');
      },
      end: () => fail('it has closed the connection'),
      closed: (error) => fail(error?.message ?? 'no answer'),
    });
    const authority = `${url.hostname}:${portOf(url)}`;
    const login = loginOf(proxy);
    const lines = [`CONNECT ${authority} HTTP/1.1`, `Host: ${authority}`];
    if (login !== undefined) lines.push(`Proxy-Authorization: ${login}`);
    stream.write(Buffer.from(`${lines.join('\r\n')}\r\n\r\n`));
  });
}
