/** A stream in a forwarding worker that is not joined yet, and does what the parent orders. */

import { toError } from '../../../base/errors/text.ts';
import { resetAfterWrites } from '../../join.ts';
import type { ByteStream, Network } from '../../world.ts';
import { failureOf, type StreamOrder, type StreamReport } from './worker-messages.ts';

export interface SteeredDeps {
  readonly network: Pick<Network, 'tlsClient' | 'tlsServer'>;
  send(report: StreamReport): void;
  forget(stream: number): void;
}

export class SteeredStream {
  stream: ByteStream;
  readonly #id: number;
  readonly #deps: SteeredDeps;
  #isListening = false;
  #isDropped = false;
  #writesWaiting = 0;

  constructor(deps: SteeredDeps, id: number, stream: ByteStream) {
    this.#deps = deps;
    this.#id = id;
    this.stream = stream;
  }

  follow(order: StreamOrder): void {
    const [{ network, forget }, { stream }] = [this.#deps, this];
    if (order.kind === 'tls-client') this.#secure(network.tlsClient(stream, order.options));
    else if (order.kind === 'tls-server') this.#secure(network.tlsServer(stream, order.options));
    else if (order.kind === 'unshift') stream.unshift(order.bytes);
    else if (order.kind === 'read') this.#listened().resume();
    else if (order.kind === 'end') this.#listened().end();
    else if (order.kind === 'reset-after-writes') resetAfterWrites(this.#listened());
    else if (order.kind === 'write') {
      this.#writesWaiting += 1;
      if (this.#listened().write(order.bytes)) this.#drained();
    } else {
      this.#isDropped = true;
      forget(this.#id);
      stream[order.kind]();
    }
  }

  #secure(handshake: Promise<ByteStream>): void {
    const secured = (secure: ByteStream): void => {
      this.stream = secure;
      if (this.#isDropped) secure.destroy();
      else this.#deps.send({ kind: 'secured', stream: this.#id, tls: secure.tls });
    };
    handshake.then(secured, (error: unknown) => this.#closed(toError(error)));
  }

  /** Only when it is needed: a stream that has had a listener can no longer lend its chunks. */
  #listened(): ByteStream {
    if (this.#isListening) return this.stream;
    this.#isListening = true;
    const [stream, { send }] = [this.#id, this.#deps];
    this.stream.listen({
      data: (chunk) => {
        this.stream.pause();
        send({ kind: 'data', stream, bytes: chunk });
      },
      end: () => send({ kind: 'end', stream }),
      broken: () => send({ kind: 'broken', stream }),
      drain: () => this.#drained(),
      closed: (error) => this.#closed(error),
    });
    this.stream.pause();
    return this.stream;
  }

  #drained(): void {
    for (; this.#writesWaiting > 0; this.#writesWaiting -= 1) {
      this.#deps.send({ kind: 'drained', stream: this.#id });
    }
  }

  #closed(error: Error | undefined): void {
    this.#deps.forget(this.#id);
    this.#deps.send({ kind: 'closed', stream: this.#id, failure: error && failureOf(error) });
  }
}
