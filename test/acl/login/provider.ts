/** An identity provider in memory, with a clock that the test moves, and the JWTs that it signs. */

import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import type { LoginDeps } from '../../../src/acl/login/auth-method.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import type { ConnectOptions, Network, TlsClientOptions } from '../../../src/world/world.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { streamPair, type TestStream } from '../../support/world/stream-pair.ts';
import { refusalOf, START_MS } from '../builders.ts';

export interface Response {
  readonly status?: string;
  readonly header?: string;
  /** Anything but a text is sent as JSON. */
  readonly body?: unknown;
}

export class Provider {
  readonly clock = new ManualClock(START_MS);
  /** By path. A list is used up to its last item. Other paths get 404. */
  readonly responses: Record<string, Response | Response[] | 'silence'>;
  /** The whole text of each request. */
  readonly requests: string[] = [];
  readonly dials: ConnectOptions[] = [];
  /** They are only recorded: the streams are not encrypted. */
  readonly handshakes: TlsClientOptions[] = [];
  readonly streams: TestStream[] = [];
  readonly deps: LoginDeps;

  constructor(responses: Provider['responses'] = {}) {
    this.responses = responses;
    const network: Pick<Network, 'connectTcp' | 'tlsClient'> = {
      connectTcp: async (options) => this.#accept(options),
      tlsClient: async (stream, options) => {
        this.handshakes.push(options);
        return stream;
      },
    };
    const world = { network: network as Network, disk: createMemoryDisk() };
    this.deps = { world, clock: this.clock };
  }

  #accept(options: ConnectOptions): TestStream {
    if (options.host === 'down.test') throw new Error('connection refused');
    const [client, server] = streamPair();
    this.dials.push(options);
    this.streams.push(client);
    server.listen({ data: (chunk) => this.#answer(Buffer.from(chunk).toString(), server) });
    return client;
  }

  #answer(request: string, server: TestStream): void {
    this.requests.push(request);
    const known = this.responses[request.split(' ')[1] ?? ''] ?? { status: '404 Not Found' };
    if (known === 'silence') return;
    const next = Array.isArray(known) ? (known.length > 1 ? known.shift() : known[0]) : known;
    const { status = '200 OK', header = 'Server: test', body = '' } = next ?? {};
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    server.write(Buffer.from(`HTTP/1.1 ${status}\r\n${header}\r\n\r\n${text}`));
    server.end();
  }
}

export class Signer {
  readonly pem: string;
  readonly jwk: object;
  readonly #key: KeyObject;
  readonly #algorithm: string;

  constructor(algorithm: 'EdDSA' | 'RS256' = 'EdDSA') {
    const { publicKey, privateKey } =
      algorithm === 'EdDSA'
        ? generateKeyPairSync('ed25519')
        : generateKeyPairSync('rsa', { modulusLength: 2048 });
    this.pem = publicKey.export({ format: 'pem', type: 'spki' }).toString();
    this.jwk = publicKey.export({ format: 'jwk' });
    this.#key = privateKey;
    this.#algorithm = algorithm;
  }

  jwt(claims: unknown, header: object = {}): string {
    const signed = [{ alg: this.#algorithm, ...header }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    const hash = this.#algorithm === 'EdDSA' ? null : 'sha256';
    return `${signed}.${sign(hash, Buffer.from(signed), this.#key).toString('base64url')}`;
  }
}

/** The text that a client gets when `work` fails. */
export function loginRefusal(work: () => unknown): Promise<string> {
  return refusalOf('LoginError', work);
}

/** A variable in a template. */
export function variable(name: string): string {
  return `\${${name}}`;
}
