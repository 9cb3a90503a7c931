/**
 * Notices that subflows cause the loss which they were opened against. A policer, or a router with a short
 * queue, drops what exceeds the line's rate and delays nothing, so it looks like a line with random loss.
 * But there, further connections lose far more packets, and carry no more than one.
 *
 * Both signs are needed. Some lines lose that much at random, and the rate of the one connection is often
 * known only from TCP's slow start, which overstates it.
 */

/** Fewer packets say too little about the share that is lost. */
const SAMPLE_MIN = { looks: 3, packets: 100 } as const;
const HEAVY_LOSS_SHARE = 0.045;
const GAIN_MIN = 1.5;
/** By so many the bad samples must outnumber the good ones. An outage, or the start of a subflow, causes one or two. */
const BAD_SAMPLES = 4;
/** The weight of the latest look in the rate of the one connection. */
const LATEST_WEIGHT = 1 / 4;

/** What the connections of a transfer have done since the last look. */
export interface Progress {
  packets: number;
  retransmissions: number;
  bytes: number;
}

const emptySample = () => ({ looks: 0, packets: 0, retransmissions: 0, bytes: 0 });

export class Overrun {
  /** What the tunnel alone has carried between two looks. */
  #aloneBytes: number | undefined;
  #sample = emptySample();
  #badSamples = 0;

  /** Takes a look at which the tunnel carries the transfer. */
  noteAlone({ bytes, packets }: Progress): void {
    if (packets === 0) return;
    this.#aloneBytes = LATEST_WEIGHT * bytes + (1 - LATEST_WEIGHT) * (this.#aloneBytes ?? bytes);
  }

  /** Takes a look at which subflows carry it. Returns true if they do harm. */
  noteSpread({ packets, retransmissions, bytes }: Progress): boolean {
    const sample = this.#sample;
    sample.looks += 1;
    sample.packets += packets;
    sample.retransmissions += retransmissions;
    sample.bytes += bytes;
    if (sample.looks < SAMPLE_MIN.looks || sample.packets < SAMPLE_MIN.packets) return false;
    this.#sample = emptySample();
    const losesMuch = sample.retransmissions > HEAVY_LOSS_SHARE * sample.packets;
    const gainsLittle = sample.bytes / sample.looks < GAIN_MIN * (this.#aloneBytes ?? 0);
    this.#badSamples = Math.max(this.#badSamples + (losesMuch && gainsLittle ? 1 : -1), 0);
    if (this.#badSamples < BAD_SAMPLES) return false;
    this.#badSamples = 0;
    return true;
  }
}
