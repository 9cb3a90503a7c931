/** The programs of a simulated host that stand for services, and those that call them. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { pause } from '../../../../src/world/pause.ts';
import type { SimulatedHost } from '../../../../src/world/simulated/simulation.ts';
import type { ByteStream, Clock, Endpoint } from '../../../../src/world/world.ts';
import type { HeldCall } from '../stage.ts';

export const CALL_MS = 5 * SECOND_MS;
/** A served port answers this byte with its line once more. No other caller sends it. */
export const ASK_AGAIN = 0x05;
/** The line of a served port, which follows the answer to CONNECT on a port for all services. */
const GREETING = /^(?:HTTP\/1.1 200.*?\r\n\r\n)?([\w-]+)\n/s;
/** The datagrams of a flow grow by this step, and stay within one packet. */
const DATAGRAM_STEP = 500;
const DATAGRAM_BYTES_MAX = 1_200;

/** `Host` in stage.ts describes its methods. */
export class Programs {
  readonly #machine: SimulatedHost;
  /** It outlasts the processes of the host. */
  readonly #clock: Clock;
  readonly #ports: number[] = [];
  readonly #udpPorts: number[] = [];

  constructor(machine: SimulatedHost, clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
  }

  /** Starts those that serve again, after all programs of the host have ended. */
  restart(): void {
    for (const port of this.#ports) this.#listen(port);
    for (const port of this.#udpPorts) this.#bind(port);
  }

  serve(port: number): void {
    if (this.#ports.includes(port)) return;
    this.#ports.push(port);
    this.#listen(port);
  }

  #listen(port: number): void {
    void this.#machine.world.network.listenTcp({ address: '127.0.0.1', port }, (stream) => {
      const greet = (): void => void stream.write(Buffer.from(`${this.#machine.name}\n`));
      const data = (chunk: Uint8Array): void => {
        if (chunk.length === 1 && chunk[0] === ASK_AGAIN) greet();
      };
      stream.listen({ data, end: () => stream.end() });
      greet();
    });
  }

  call(port: number): Promise<string> {
    return new Promise((resolve) => {
      let open: ByteStream | undefined;
      let received = '';
      const over = (): void => {
        this.#clock.clearTimeout(timer);
        resolve(received.endsWith('\n') ? received.trimEnd() : '');
        open?.destroy();
      };
      const timer = this.#clock.setTimeout(over, CALL_MS);
      const data = (chunk: Uint8Array): void => {
        received += Buffer.from(chunk).toString();
        if (received.endsWith('\n')) over();
      };
      const to = { host: '127.0.0.1', port, timeoutMs: CALL_MS };
      this.#machine.world.network.connectTcp(to).then((stream) => {
        open = stream;
        stream.listen({ data, end: over, closed: over });
      }, over);
    });
  }

  hold(port: number, name?: string): Promise<HeldCall> {
    return this.#inTime(this.#hold(port, name));
  }

  /** What a host has begun never ends if its process does. A call that opens too late is closed. */
  #inTime(opening: Promise<HeldCall>): Promise<HeldCall> {
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        reject(new Error('the call has got no answer'));
        opening.then((call) => call.close(), reject);
      };
      const timer = this.#clock.setTimeout(giveUp, CALL_MS);
      void opening.then(resolve, reject).finally(() => this.#clock.clearTimeout(timer));
    });
  }

  async #hold(port: number, name: string | undefined): Promise<HeldCall> {
    const to = { host: '127.0.0.1', port, timeoutMs: CALL_MS };
    const stream = await this.#machine.world.network.connectTcp(to);
    let isOpen = true;
    let wake = (): void => {};
    let received = '';
    await new Promise<void>((resolve) => {
      wake = resolve;
      const over = (): void => {
        isOpen = false;
        wake();
      };
      const data = (chunk: Uint8Array): void => {
        received += Buffer.from(chunk).toString();
        if (name === undefined || /^HTTP\/1.1 200.*\r\n\r\n./s.test(received)) wake();
      };
      stream.listen({ data, end: over, closed: over });
      if (name !== undefined) stream.write(Buffer.from(`CONNECT ${name}:80 HTTP/1.1\r\n\r\n`));
    });
    const awaitData = (): Promise<boolean> => {
      const answered = new Promise<boolean>((resolve) => (wake = () => resolve(isOpen)));
      return Promise.race([answered, pause(this.#clock, CALL_MS).then(() => false)]);
    };
    const answersAgain = async (): Promise<boolean> => {
      if (!isOpen) return false;
      stream.write(Uint8Array.of(ASK_AGAIN));
      return awaitData();
    };
    const readGreeting = async (): Promise<string> => {
      while (isOpen && !GREETING.test(received) && (await awaitData()));
      return GREETING.exec(received)?.[1] ?? '';
    };
    return { isOpen: () => isOpen, readGreeting, answersAgain, close: () => stream.destroy() };
  }

  serveUdp(port: number): void {
    if (this.#udpPorts.includes(port)) return;
    this.#udpPorts.push(port);
    this.#bind(port);
  }

  #bind(port: number): void {
    const received = (bytes: Uint8Array, from: Endpoint): void =>
      void bound.then((socket) =>
        socket.send(Buffer.concat([Buffer.from(this.#machine.name), bytes]), from),
      );
    const bound = this.#machine.world.network.bindUdp({ address: '127.0.0.1', port }, { received });
  }

  holdUdp(port: number): Promise<HeldCall> {
    return this.#inTime(this.#holdUdp(port));
  }

  async #holdUdp(port: number): Promise<HeldCall> {
    const address = '127.0.0.1';
    let take = (_answer: string): void => {};
    let sent = 0;
    const received = (bytes: Uint8Array): void => take(Buffer.from(bytes).toString());
    const socket = await this.#machine.world.network.bindUdp({ address, port: 0 }, { received });
    /** Each datagram differs from the last, so that neither a late answer nor a cut one counts. */
    const exchange = (): Promise<string> => {
      sent += 1;
      const text = ` ${sent}${'.'.repeat((sent * DATAGRAM_STEP) % DATAGRAM_BYTES_MAX)}`;
      const answered = new Promise<string>((resolve) => {
        take = (answer) => void (answer.endsWith(text) && resolve(answer.slice(0, -text.length)));
      });
      socket.send(Buffer.from(text), { address, port });
      return Promise.race([answered, pause(this.#clock, CALL_MS).then(() => '')]);
    };
    const answersAgain = async (): Promise<boolean> => (await exchange()) !== '';
    return {
      isOpen: () => true,
      readGreeting: exchange,
      answersAgain,
      close: () => void socket.close(),
    };
  }
}
