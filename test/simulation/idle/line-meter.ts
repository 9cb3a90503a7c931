/**
 * Counts what the provider of a metered line counts: the IP packets between the hosts of one place and all
 * others, in both directions. Each write is one packet or more, and each packet is acknowledged by one of
 * its own. That is the worst case of Linux, which does so on a connection that has been idle.
 */

import { DAY_MS } from '../../../src/base/time.ts';
import type { Simulation } from '../../../src/world/simulated/simulation.ts';
import type { Sent } from '../../../src/world/simulated/tcp.ts';
import { Flow } from './causes.ts';

/** IPv4 and TCP with time stamps, on Ethernet. */
const TCP = { headerBytes: 52, segmentBytes: 1448, openingBytes: 60 + 60 + 52 };
/** After this long a pause, the end that has dialed sends a probe, as `src/world/node/network.ts` sets it. */
const KEEP_ALIVE_MS = { usual: 15_000, withHeartbeat: 60_000 };
const UDP_HEADER_BYTES = 28;

interface Connection {
  readonly flow: Flow;
  usedAtMs: number;
  /** Counted bytes whose cause the next write will show. */
  unnamedBytes: number;
}

export class LineMeter {
  readonly #simulation: Simulation;
  readonly #connections = new Map<object, Connection>();
  #bytes = new Map<string, number>();
  #sinceMs = 0;
  #dials = 0;
  #longestPauseMs = 0;

  /** It must exist before the hosts connect, since only its beginning says what a connection is for. */
  constructor(simulation: Simulation, hosts: readonly string[]) {
    this.#simulation = simulation;
    simulation.network.tap((sent) => {
      if (hosts.includes(sent.from) !== hosts.includes(sent.to)) this.#count(sent);
    });
  }

  /** Forgets all that was counted. */
  reset(): void {
    this.#bytes = new Map();
    this.#sinceMs = this.#simulation.nowMs;
    this.#dials = 0;
    this.#longestPauseMs = 0;
  }

  /** The connections that were opened. */
  get dials(): number {
    return this.#dials;
  }

  /** The longest time in which an open connection has carried nothing, so that a NAT may forget it. */
  get longestPauseMs(): number {
    const { nowMs } = this.#simulation;
    const present = [...this.#connections.values()].map(({ usedAtMs }) => nowMs - usedAtMs);
    return Math.max(this.#longestPauseMs, ...present);
  }

  /** Extrapolated to a day, the largest cause first. */
  get dailyBytesByCause(): ReadonlyMap<string, number> {
    const factor = DAY_MS / (this.#simulation.nowMs - this.#sinceMs);
    const causes = [...this.#bytes].sort(([, a], [, b]) => b - a);
    return new Map(causes.map(([cause, bytes]) => [cause, Math.round(bytes * factor)]));
  }

  get dailyBytes(): number {
    return [...this.dailyBytesByCause.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  /** A table for the message of a test that fails. */
  describe(): string {
    const rows = [['all', this.dailyBytes] as const, ...this.dailyBytesByCause];
    const lines = rows.map(([cause, bytes]) => `${(bytes / 1e6).toFixed(3).padStart(8)}  ${cause}`);
    return `MB a day\n${lines.join('\n')}\n`;
  }

  #count({ from, connection, content }: Sent): void {
    if (connection === undefined) {
      this.#add('udp', UDP_HEADER_BYTES + content.length);
      return;
    }
    const { nowMs } = this.#simulation;
    if (content === 'open') {
      this.#dials += 1;
      this.#connections.set(connection, { flow: new Flow(), usedAtMs: nowMs, unnamedBytes: 0 });
    } else if (typeof content === 'string') this.#connections.delete(connection);
    if (typeof content === 'string') {
      this.#add('tcp', content === 'open' ? TCP.openingBytes : 2 * TCP.headerBytes);
      return;
    }
    const known = this.#connections.get(connection) ?? {
      flow: new Flow(),
      usedAtMs: nowMs,
      unnamedBytes: 0,
    };
    this.#longestPauseMs = Math.max(this.#longestPauseMs, nowMs - known.usedAtMs);
    const everyMs = KEEP_ALIVE_MS[connection.hasHeartbeat ? 'withHeartbeat' : 'usual'];
    const probes = Math.floor((nowMs - known.usedAtMs) / everyMs);
    if (probes > 0) this.#add('tcp keepalive', probes * 2 * TCP.headerBytes);
    known.usedAtMs = nowMs;
    const { names, extraBytes, isPartial } = known.flow.read(from, content);
    const bytes = content.length + extraBytes;
    const packets = 2 * Math.ceil(bytes / TCP.segmentBytes);
    known.unnamedBytes += bytes + packets * TCP.headerBytes;
    if (isPartial && this.#connections.has(connection)) return;
    this.#add(names.join(' > ') || 'unknown', known.unnamedBytes);
    known.unnamedBytes = 0;
  }

  #add(cause: string, bytes: number): void {
    this.#bytes.set(cause, (this.#bytes.get(cause) ?? 0) + bytes);
  }
}
