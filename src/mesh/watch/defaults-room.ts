/**
 * The memory for large defaults of proxies. Proxies with different upstreams need different reads, and
 * each answer repeats the `service-defaults` of their service. Without a limit, one large entry would
 * take an agent's heap once for each of its proxies.
 */

import { bytesText } from '../../base/text/bytes.ts';
import { objectBytes } from '../../state/store/size.ts';
import { heapBytesMax } from '../../world/heap.ts';

const PART_OF_HEAP = 1 / 32;
/** Answers of up to this size need no room, so that large defaults never keep out ordinary ones. */
const ORDINARY_BYTES = 16 * 1024;

export class DefaultsRoom {
  readonly #bytesMax: number;
  readonly #taken = new Map<object, number>();
  #bytes = 0;

  constructor(bytesMax = PART_OF_HEAP * heapBytesMax()) {
    this.#bytesMax = bytesMax;
  }

  /** Gives `answer` the place of the read's earlier one. Returns why it does not fit, or `null`. */
  take(read: object, answer: unknown): Error | null {
    const bytes = objectBytes(answer);
    const needed = bytes <= ORDINARY_BYTES ? 0 : bytes;
    const total = this.#bytes - (this.#taken.get(read) ?? 0) + needed;
    if (total > this.#bytesMax) {
      return new Error(
        `the defaults of this proxy take ${bytesText(bytes)}, and those of all proxies may take ${bytesText(this.#bytesMax)}. Make its service-defaults or the proxy-defaults smaller, or restart the agent with a larger heap`,
      );
    }
    this.#taken.set(read, needed);
    this.#bytes = total;
    return null;
  }

  release(read: object): void {
    this.#bytes -= this.#taken.get(read) ?? 0;
    this.#taken.delete(read);
  }
}
