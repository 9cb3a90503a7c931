/** A long and narrow path on loopback. What it cannot take waits in the sender's system, as on a real one. */

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

/** The queue of its router. */
const QUEUE_MS = 20;

interface Place {
  readonly host: string;
  readonly port: number;
}

/** All connections share `bytesPerMs` in each direction. */
export async function startSlowPath(
  at: Place,
  to: Place,
  delayMs: number,
  bytesPerMs: number,
): Promise<void> {
  const direction = () => {
    let freeAtMs = 0;
    return (from: Socket, onward: Socket): void => {
      let last = Promise.resolve();
      const later = (atMs: number, act: () => void): void => {
        const due = new Promise((resolve) => setTimeout(resolve, atMs - performance.now()));
        last = Promise.all([last, due]).then(act);
      };
      from
        .on('error', () => {})
        .on('close', () => later(freeAtMs + delayMs, () => void onward.destroy()));
      from.on('data', (chunk) => {
        const nowMs = performance.now();
        freeAtMs = Math.max(freeAtMs, nowMs) + chunk.length / bytesPerMs;
        later(freeAtMs + delayMs, () => void onward.write(chunk));
        if (freeAtMs - nowMs < QUEUE_MS) return;
        from.pause();
        setTimeout(() => from.resume(), freeAtMs - nowMs - QUEUE_MS / 2);
      });
    };
  };
  const [there, back] = [direction(), direction()];
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ ...to, noDelay: true });
    there(near, far);
    back(far, near);
  });
  await once(server.listen(at), 'listening');
}
