/** Callers that each send one request at a time: as fast as they can, or at a fixed rate. */

import type { SecureContext } from 'node:tls';
import { pause } from '../../interop/program.ts';
import { openConnection } from '../reads/connection.ts';

/** An open connection. */
export interface Caller {
  /** Sends the next request. Resolves at the end of a successful response. */
  call(): Promise<void>;
  close(): void;
}

export async function httpCaller(
  host: string,
  request: () => string | readonly Uint8Array[],
  trust?: SecureContext,
): Promise<Caller> {
  let waiting = { resolve: (): void => {}, reject: (_: Error): void => {} };
  const wait = (): Promise<void> =>
    new Promise((resolve, reject) => {
      waiting = { resolve, reject };
    });
  const socket = openConnection(host, () => waiting.resolve(), trust);
  socket.on('error', (error) => waiting.reject(error));
  socket.on('close', () => waiting.reject(new Error(`${host} has closed a connection`)));
  socket.once(trust === undefined ? 'connect' : 'secureConnect', () => waiting.resolve());
  await wait();
  return {
    call: () => {
      const sent = request();
      if (typeof sent === 'string') socket.write(sent, 'latin1');
      else for (const piece of sent) socket.write(piece);
      return wait();
    },
    close: () => socket.destroy(),
  };
}

/** Opens the callers, uses them and closes them. */
export async function withCallers<Result>(
  count: number,
  open: () => Promise<Caller>,
  use: (callers: readonly Caller[]) => Promise<Result>,
): Promise<Result> {
  const callers = await Promise.all(Array.from({ length: count }, open));
  try {
    return await use(callers);
  } finally {
    for (const caller of callers) caller.close();
  }
}

/** The figure is the number of responses a second. */
export async function topRate(
  callers: readonly Caller[],
  forMs: number,
): Promise<{ readonly count: number; readonly figure: number }> {
  const beganAtMs = performance.now();
  let count = 0;
  const repeat = async (caller: Caller): Promise<void> => {
    for (; performance.now() < beganAtMs + forMs; count++) await caller.call();
  };
  await Promise.all(callers.map(repeat));
  return { count, figure: count / ((performance.now() - beganAtMs) / 1_000) };
}

/** Milliseconds of `count` requests, which begin `everyMs` apart unless one takes longer. */
export async function timesOf(
  caller: Caller,
  count: number,
  everyMs: number,
): Promise<readonly number[]> {
  const times: number[] = [];
  while (times.length < count) {
    const beganAtMs = performance.now();
    await caller.call();
    const tookMs = performance.now() - beganAtMs;
    times.push(tookMs);
    if (tookMs < everyMs) await pause(everyMs - tookMs);
  }
  return times;
}
