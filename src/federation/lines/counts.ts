/**
 * The bytes that one process has exchanged with each other place since its start. They live only in memory,
 * and leave it as gauges: a gateway's reach its server with the answers to its pings. So counting causes no
 * message, and `sums.ts` adds up the gauges of all servers for each request.
 */

import { SECOND_MS } from '../../base/time.ts';
import {
  estimateLineBytes,
  type LineMeter,
  type LineTally,
  type LineUse,
} from '../../wire/tunnel/line-meter.ts';
import type { GaugeValue } from '../../world/metrics/metrics.ts';
import type { Clock } from '../../world/world.ts';

export const LINE_GAUGES = {
  bytes: 'line.bytes',
  backups: 'line.backup_bytes',
  seconds: 'line.counted_seconds',
} as const;

/** Bytes from an address that several places share are counted under this name. No datacenter can have this name. */
export const SHARED_ADDRESS = '(shared address)';

/** A gateway counts its tunnels. A server counts the links of sites while it leads, and backups. */
export type CountingProcess = 'gateway' | 'server';

export class LineCounts {
  readonly #clock: Clock;
  readonly #process: CountingProcess;
  readonly #beganMs: number;
  /** By the proven name of the other end. */
  readonly #tallies = new Map<string, LineTally>();
  readonly #backups = new Map<string, number>();

  constructor(clock: Clock, process: CountingProcess) {
    this.#clock = clock;
    this.#process = process;
    this.#beganMs = clock.monotonic();
  }

  /** Counts all bytes of a session for `place`, also its earlier ones. A second call changes nothing. */
  countSession(place: string, meter: LineMeter): void {
    meter.countIn(this.#tallyOf(place));
  }

  /** Counts bytes that no session of this thread carries. `lineBytes` includes their headers. */
  countBeside(place: string, use: LineUse, lineBytes: number): void {
    this.#tallyOf(place)[use] += lineBytes;
  }

  /**
   * Counts a message about backups. It is also among the bytes of a link or a tunnel, but a gateway cannot
   * tell it from the other messages of servers, which it cannot read.
   */
  countBackup(place: string, bytes: number): void {
    this.#backups.set(place, (this.#backups.get(place) ?? 0) + estimateLineBytes(bytes));
  }

  listGauges(): readonly GaugeValue[] {
    const process = this.#process;
    const seconds = Math.floor((this.#clock.monotonic() - this.#beganMs) / SECOND_MS);
    return [
      { name: LINE_GAUGES.seconds, labels: { process }, value: seconds },
      ...[...this.#tallies].flatMap(([to, tally]) =>
        Object.entries(tally).map(([use, value]) => ({
          name: LINE_GAUGES.bytes,
          labels: { to, use, process },
          value,
        })),
      ),
      ...[...this.#backups].map(([to, value]) => ({
        name: LINE_GAUGES.backups,
        labels: { to },
        value,
      })),
    ];
  }

  #tallyOf(place: string): LineTally {
    const tally = this.#tallies.get(place) ?? { calls: 0, servers: 0 };
    this.#tallies.set(place, tally);
    return tally;
  }
}
