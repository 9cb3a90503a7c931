/**
 * Estimates what one session puts on its line, in both directions and with the headers of TLS, TCP and IP,
 * as a carrier would bill it. The system tells a program only its own bytes, so the headers follow from the
 * size of each write and read. Packets that TCP sends again are not seen.
 */

/** What the bytes of a line are for: the calls of services, or all that servers and gateways say themselves. */
export type LineUse = 'calls' | 'servers';
export type LineTally = Record<LineUse, number>;

const RECORD = { bytesMax: 16_384, overheadBytes: 22 };
/** IPv4 and TCP with timestamps take 52 bytes, and about every second segment gets an acknowledgement of its own. */
const SEGMENT = { bytesMax: 1_448, overheadBytes: 52 + 26 };
/** The handshakes of TCP and TLS with their certificates, which are over when a session begins. */
const OPENING_BYTES = 5_500;
/** Pings pace the data of calls, so this many frames without a stream still count for the last call. */
const FRAMES_AFTER_CALL = 4;

/** The bytes on the line for one write to a TCP connection. */
export function estimatePacketBytes(bytes: number): number {
  return bytes + SEGMENT.overheadBytes * Math.ceil(bytes / SEGMENT.bytesMax);
}

/** The bytes on the line for one write to a TLS connection. */
export function estimateLineBytes(bytes: number): number {
  return estimatePacketBytes(bytes + RECORD.overheadBytes * Math.ceil(bytes / RECORD.bytesMax));
}

export class LineMeter {
  #tally: LineTally = { calls: 0, servers: OPENING_BYTES };
  /** The headers of a write or a read count for the use of its last frame. */
  readonly #lastUse: Record<'sent' | 'received', LineUse> = {
    sent: 'servers',
    received: 'servers',
  };
  #framesAfterCall = 0;
  #unflushedBytes = 0;

  /** Adds what was counted so far to `tally`, and counts there from now on. */
  countIn(tally: LineTally): void {
    if (tally === this.#tally) return;
    tally.calls += this.#tally.calls;
    tally.servers += this.#tally.servers;
    this.#tally = tally;
  }

  /** `use` is that of the frame's stream, and absent if it has no open one. */
  countFrame(direction: 'sent' | 'received', bytes: number, use: LineUse | undefined): void {
    const counted = use ?? (this.#framesAfterCall > 0 ? 'calls' : 'servers');
    if (use === 'calls') this.#framesAfterCall = FRAMES_AFTER_CALL;
    else if (this.#framesAfterCall > 0) this.#framesAfterCall -= 1;
    this.#lastUse[direction] = counted;
    this.#tally[counted] += bytes;
    if (direction === 'sent') this.#unflushedBytes += bytes;
  }

  /** The frames since the last call were written together. */
  countWrite(): void {
    this.#countHeaders(this.#lastUse.sent, this.#unflushedBytes);
    this.#unflushedBytes = 0;
  }

  /** A chunk has arrived, and its frames were counted. */
  countRead(bytes: number): void {
    this.#countHeaders(this.#lastUse.received, bytes);
  }

  /** Counts the handshakes, a write or a read of a subflow. Those carry only calls. */
  countSubflow(bytes: number | 'opening'): void {
    this.#tally.calls += bytes === 'opening' ? OPENING_BYTES : estimateLineBytes(bytes);
  }

  #countHeaders(use: LineUse, bytes: number): void {
    this.#tally[use] += estimateLineBytes(bytes) - bytes;
  }
}
