/** A program on a simulated host that calls agents over their sockets. */

import { textOf } from '../../../src/base/errors/text.ts';
import type { ByteStream, Http2Client, TlsClientOptions, World } from '../../../src/world/world.ts';
import { exchange } from '../protocols/dns-fixture.ts';
import { type Asking, questionBytes, type Told, toldBy } from '../protocols/dns-messages.ts';

const PORTS = { server: 8300, http: 8500, https: 8501, grpc: 8502 } as const;
const DIAL_MS = 5_000;
/** The first bytes of a connection to the server port. */
const TYPE = { tls: 3, grpc: 8 } as const;

export interface Place {
  readonly name: string;
  readonly dc: string;
  readonly address: string;
}

export interface Request {
  /** Method and target, as in `GET /v1/kv/a`. */
  readonly line: string;
  readonly token: string;
  readonly body?: unknown;
  /** Default 30 s. */
  readonly timeoutMs?: number;
}

export interface Answer {
  /** 0 when the connection has failed; `text` then says why. */
  readonly status: number;
  readonly text: string;
  readonly index: number;
}

interface RawRead {
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly over: 'http1' | 'http2';
}

interface RawAnswer {
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: Uint8Array;
}

type Trust = Pick<TlsClientOptions, 'caPem' | 'identity'>;

export class User {
  readonly world: World;
  readonly address: string;
  readonly #trust: Trust;

  constructor(world: World, address: string, trust: Trust) {
    this.world = world;
    this.address = address;
    this.#trust = trust;
  }

  /** Never rejects. */
  http1(at: Place, { line, token, body, timeoutMs }: Request): Promise<Answer> {
    return this.#limited(timeoutMs, async (opened) => {
      const stream = await this.#dial(at, PORTS.http);
      opened(() => stream.destroy());
      const text = bodyText(body);
      const headers = `Host: ${at.address}\r\nX-Consul-Token: ${token}\r\nContent-Length: ${Buffer.byteLength(text)}`;
      stream.write(Buffer.from(`${line} HTTP/1.1\r\n${headers}\r\n\r\n${text}`));
      return answerOn(stream);
    });
  }

  /** The same over TLS and HTTP/2. With `roots`, the agent's certificate must lead to one of them. */
  http2(at: Place, request: Request, roots?: readonly string[]): Promise<Answer> {
    return this.#limited(request.timeoutMs, async (opened) => {
      const trust = { caPem: [...this.#trust.caPem, ...(roots ?? [])], alpn: ['h2'] };
      const verify = roots === undefined ? 'none' : 'chain';
      const stream = await this.#secure(await this.#dial(at, PORTS.https), { ...trust, verify });
      const client = await this.world.network.http2Client(stream);
      opened(() => client.close());
      const [method = '', path = ''] = request.line.split(' ');
      const head = { ':method': method, ':path': path, ':authority': at.address };
      const { headers, body } = await client.request(
        { ...head, 'x-consul-token': request.token },
        Buffer.from(bodyText(request.body)),
      );
      const [status, index] = [headers[':status'], headers['x-consul-index']];
      return { status: Number(status ?? 0), index: Number(index ?? 0), text: String(body) };
    });
  }

  /** A read with any headers. The response has all of its own, in lower case, and `:status`. */
  async exchange(at: Place, { target, headers, over }: RawRead): Promise<RawAnswer> {
    if (over === 'http2') {
      const trust = { caPem: this.#trust.caPem, alpn: ['h2'], verify: 'none' } as const;
      const stream = await this.#secure(await this.#dial(at, PORTS.https), trust);
      const client = await this.world.network.http2Client(stream);
      const head = { ':method': 'GET', ':path': target, ':authority': at.address, ...headers };
      return client.request(head, Buffer.alloc(0)).finally(() => client.close());
    }
    const stream = await this.#dial(at, PORTS.http);
    const lines = Object.entries({ Host: at.address, Connection: 'close', ...headers });
    const head = lines.map(([name, value]) => `${name}: ${value}\r\n`).join('');
    stream.write(Buffer.from(`GET ${target} HTTP/1.1\r\n${head}\r\n`));
    const chunks: Uint8Array[] = [];
    await new Promise<void>((end) => {
      stream.listen({ data: (chunk) => chunks.push(chunk), end, closed: () => end() });
    });
    stream.destroy();
    return rawAnswerIn(Buffer.concat(chunks).toString('latin1'));
  }

  /** `undefined`: no answer in ten seconds. */
  async dns(at: Place, asking: Asking): Promise<Told | undefined> {
    const way = { from: this.address, to: at.address };
    const answer = await exchange(this.world, questionBytes(asking), way);
    return answer === null ? undefined : toldBy(answer);
  }

  /** A connection to the port for proxies. */
  async xdsClient(at: Place): Promise<Http2Client> {
    return this.world.network.http2Client(await this.#dial(at, PORTS.grpc));
  }

  /** A gRPC connection to the server port, as Consul's client agents open it. */
  async serverClient(at: Place): Promise<Http2Client> {
    const plain = await this.#dial(at, PORTS.server);
    plain.write(Uint8Array.of(TYPE.tls));
    const stream = await this.#secure(plain, { ...this.#trust, verify: 'chain' });
    stream.write(Uint8Array.of(TYPE.grpc));
    return this.world.network.http2Client(stream);
  }

  #dial({ address }: Place, port: number): Promise<ByteStream> {
    return this.world.network.connectTcp({ host: address, port, timeoutMs: DIAL_MS });
  }

  #secure(stream: ByteStream, options: Trust & Pick<TlsClientOptions, 'verify'>) {
    const limits = { minVersion: 'TLSv1.2', handshakeTimeoutMs: DIAL_MS } as const;
    return this.world.network.tlsClient(stream, { ...limits, ...options });
  }

  async #limited(
    timeoutMs: number | undefined,
    ask: (opened: (close: () => void) => void) => Promise<Answer>,
  ): Promise<Answer> {
    const { clock } = this.world;
    let close = (): void => {};
    const timer = clock.setTimeout(() => close(), timeoutMs ?? 30_000);
    try {
      return await ask((given) => {
        close = given;
      });
    } catch (error) {
      return { status: 0, text: textOf(error), index: 0 };
    } finally {
      clock.clearTimeout(timer);
      close();
    }
  }
}

function bodyText(body: unknown): string {
  return body === undefined ? '' : JSON.stringify(body);
}

function answerOn(stream: ByteStream): Promise<Answer> {
  return new Promise((resolve, reject) => {
    let received = '';
    const lost = (error?: Error): void => reject(error ?? new Error('no answer'));
    stream.listen({
      data: (chunk) => {
        received += Buffer.from(chunk).toString('latin1');
        const answer = answerIn(received);
        if (answer !== undefined) resolve(answer);
      },
      end: lost,
      closed: lost,
    });
  });
}

/** `undefined` while the answer is incomplete. */
function answerIn(received: string): Answer | undefined {
  const end = received.indexOf('\r\n\r\n');
  if (end < 0) return undefined;
  const [head, rest] = [received.slice(0, end), received.slice(end + 4)];
  const number = (name: string): number => Number(RegExp(`\n${name}: (\\d+)`, 'i').exec(head)?.[1]);
  const text = /chunked/i.test(head) ? joinedChunks(rest) : rest;
  if (text === undefined || text.length < number('Content-Length')) return undefined;
  return { status: Number(head.slice(9, 12)), text, index: number('X-Consul-Index') || 0 };
}

function rawAnswerIn(received: string): RawAnswer {
  const { status, text = '' } = answerIn(received) ?? {};
  const [, ...lines] = received.slice(0, received.indexOf('\r\n\r\n')).split('\r\n');
  const fields = lines.map((line) => {
    const colon = line.indexOf(': ');
    return [line.slice(0, colon).toLowerCase(), line.slice(colon + 2)];
  });
  const headers = { ...Object.fromEntries(fields), ':status': status };
  return { headers, body: Buffer.from(text, 'latin1') };
}

function joinedChunks(body: string): string | undefined {
  let text = '';
  for (let at = 0; body.includes('\r\n', at);) {
    const from = body.indexOf('\r\n', at) + 2;
    const length = Number.parseInt(body.slice(at, from), 16);
    if (length === 0) return text;
    text += body.slice(from, from + length);
    at = from + length + 2;
  }
  return undefined;
}
