/** Receives the gossip packets of another datacenter over a connection. */

import { PacketFrameParser } from '../../wire/wanfed/packets.ts';
import type { ByteStream, Clock, TimerId } from '../../world/world.ts';

/** Timeout for the length of a packet, and again for its body. Consul limits only the length. */
const PACKET_DEADLINE_MS = 120_000;

export interface PacketLinkOptions {
  readonly stream: ByteStream;
  readonly clock: Clock;
  readonly received: (packets: readonly Uint8Array[]) => void;
  /** Called after a protocol error or a timeout; the connection is closed. */
  readonly failed: (text: string) => void;
}

/** Reads packets until the connection ends. */
export function receivePackets(options: PacketLinkOptions): void {
  const { stream, clock } = options;
  let since = clock.monotonic();
  let timer: TimerId | undefined;
  let over = false;

  const finish = (text?: string): void => {
    if (over) return;
    over = true;
    if (timer !== undefined) clock.clearTimeout(timer);
    stream.destroy();
    if (text !== undefined) options.failed(text);
  };
  const parser = new PacketFrameParser({ packets: options.received, failed: finish });
  // One timer that re-arms itself is cheaper than one per packet.
  const watch = (): void => {
    const left = since + PACKET_DEADLINE_MS - clock.monotonic();
    if (left > 0) timer = clock.setTimeout(watch, left);
    // A peer that has sent packets before is idle, or the link to it is broken.
    else if (parser.awaits === 'length' && parser.completed > 0) finish();
    else finish(`no ${parser.awaits} of a gossip packet within ${PACKET_DEADLINE_MS} ms`);
  };
  watch();
  stream.listen({
    data(chunk) {
      if (over) return;
      const awaited = parser.awaits;
      const counted = parser.completed;
      parser.feed(chunk);
      if (parser.awaits !== awaited || parser.completed !== counted) since = clock.monotonic();
    },
    end: () => finish(),
    closed: () => finish(),
  });
}
