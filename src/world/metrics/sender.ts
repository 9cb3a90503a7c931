/** Sends metrics to one server as they are recorded: lines in datagrams, or over TCP for statsite. */

import { textOf } from '../../base/errors/text.ts';
import type { ByteStream, TimerId, UdpSocket, World } from '../world.ts';
import { type LineForm, type MetricKind, metricLine } from './lines.ts';
import type { GaugeValue, Series } from './metrics.ts';

interface HostTarget {
  readonly protocol: 'udp' | 'tcp';
  readonly host: string;
  readonly port: number;
}

export type MetricsTarget = { readonly form: LineForm } & (
  | HostTarget
  | { readonly protocol: 'unixgram'; readonly path: string }
);

/** Lines are collected for this long and sent together, as in go-metrics. */
const FLUSH_MS = 100;
/** Small enough for any network to transmit without fragmentation. */
const DATAGRAM_BYTES_MAX = 1_400;
/** Maximum number of buffered bytes; further lines are dropped. */
const WAITING_BYTES_MAX = 1024 * 1024;
/** Interval for resolving the host name again, and the pause after a failed connection. */
const LOOKUP_MS = 60_000;
const RETRY_MS = 5_000;
const CONNECT_TIMEOUT_MS = 5_000;

export class MetricsSender {
  readonly #target: MetricsTarget;
  readonly #world: Pick<World, 'clock' | 'network'>;
  readonly #failed: (reason: string) => void;
  #lines: string[] = [];
  #waitingBytes = 0;
  #timer: TimerId | undefined;
  #write: ((text: string) => void) | undefined;
  #end = (): void => {};
  #openedAtMs = 0;
  #stopped = false;

  /** `failed` is called if the server cannot be reached; the buffered lines are lost. */
  constructor(
    target: MetricsTarget,
    world: Pick<World, 'clock' | 'network'>,
    failed: (reason: string) => void,
  ) {
    this.#target = target;
    this.#world = world;
    this.#failed = failed;
  }

  send(kind: MetricKind, series: Series, value: number): void {
    const line = metricLine(kind, series, value, this.#target.form);
    if (this.#stopped || this.#waitingBytes > WAITING_BYTES_MAX) return;
    this.#lines.push(line);
    this.#waitingBytes += line.length;
    this.#timer ??= this.#world.clock.setTimeout(() => void this.#flush(), FLUSH_MS);
  }

  sendGauges(gauges: readonly GaugeValue[]): void {
    for (const gauge of gauges) this.send('gauge', gauge, gauge.value);
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== undefined) this.#world.clock.clearTimeout(this.#timer);
    this.#end();
  }

  async #flush(): Promise<void> {
    const lines = this.#lines;
    this.#lines = [];
    this.#waitingBytes = 0;
    try {
      const write = this.#write ?? (await this.#open());
      for (const text of packets(lines)) write(text);
    } catch (error) {
      if (!this.#stopped) this.#failed(textOf(error));
    } finally {
      this.#timer = undefined;
    }
    if (this.#lines.length > 0 && !this.#stopped) {
      this.#timer = this.#world.clock.setTimeout(() => void this.#flush(), FLUSH_MS);
    }
  }

  /** Connects to the server. For a while after a failed attempt, drops the lines instead. */
  async #open(): Promise<(text: string) => void> {
    const { clock } = this.#world;
    if (this.#openedAtMs > 0 && clock.monotonic() - this.#openedAtMs < RETRY_MS) {
      return () => {};
    }
    this.#openedAtMs = clock.monotonic();
    const { write, end } = await this.#wayTo(this.#target);
    if (this.#stopped) end();
    this.#write = write;
    this.#end = end;
    return write;
  }

  #wayTo(target: MetricsTarget): Promise<Way> {
    if (target.protocol === 'unixgram') return this.#relay(target.path);
    return target.protocol === 'udp' ? this.#bind(target) : this.#connect(target);
  }

  async #relay(path: string): Promise<Way> {
    const sink = await this.#world.network.sendUnixDatagrams(path, {
      lost: (error) => this.#failed(error.message),
      closed: () => {
        this.#write = undefined;
      },
    });
    return { write: (text) => sink.send(Buffer.from(text)), end: () => sink.close() };
  }

  async #bind({ host, port }: HostTarget): Promise<Way> {
    const { clock, network } = this.#world;
    let address = (await network.resolve(host))[0] ?? host;
    let lookedUpMs = clock.monotonic();
    const any = address.includes(':') ? '::' : '0.0.0.0';
    const socket: UdpSocket = await network.bindUdp(
      { address: any, port: 0 },
      { received: () => {}, failed: (error) => this.#failed(error.message) },
    );
    const write = (text: string): void => {
      socket.send(Buffer.from(text), { address, port });
      if (clock.monotonic() - lookedUpMs < LOOKUP_MS) return;
      lookedUpMs = clock.monotonic();
      network.resolve(host).then(
        ([found]) => {
          address = found ?? address;
        },
        () => {
          // Keep the last address, which may still be valid.
        },
      );
    };
    return { write, end: () => void socket.close() };
  }

  async #connect({ host, port }: HostTarget): Promise<Way> {
    const stream: ByteStream = await this.#world.network.connectTcp({
      host,
      port,
      timeoutMs: CONNECT_TIMEOUT_MS,
    });
    stream.listen({
      data: () => {},
      closed: (error) => {
        this.#write = undefined;
        if (error !== undefined && !this.#stopped) this.#failed(error.message);
      },
    });
    const write = (text: string): void => {
      if (stream.bufferedBytes < WAITING_BYTES_MAX) stream.write(Buffer.from(text));
    };
    return { write, end: () => stream.destroy() };
  }
}

interface Way {
  readonly write: (text: string) => void;
  readonly end: () => void;
}

/** Joins lines into as few datagrams as possible. */
function* packets(lines: readonly string[]): Generator<string> {
  let packet = '';
  for (const line of lines) {
    if (packet !== '' && packet.length + line.length > DATAGRAM_BYTES_MAX) {
      yield packet;
      packet = '';
    }
    packet += line;
  }
  if (packet !== '') yield packet;
}
