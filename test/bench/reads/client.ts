/**
 * Sends requests to one server over persistent connections, one at a time on each. Runs in a
 * separate process, which takes all samples, so that its code is compiled only once.
 */

import type { Socket } from 'node:net';
import { openConnection, requestText } from './connection.ts';
import { ACL_ROWS, REMOTE_ROWS, ROWS, type Row } from './rows.ts';

export interface Load {
  readonly host: string;
  /** Title of a row. */
  readonly row: string;
  readonly run: number;
  readonly warmUpMs: number;
  readonly measureMs: number;
}

export type Message = 'measuring' | 'measured' | LoadResult;

export interface LoadResult {
  readonly answers: number;
  readonly tookMs: number;
  readonly p99Ms: number;
}

/** Pause between two background writes. */
const BESIDE_MS = 10;

async function run(load: Load): Promise<void> {
  const row = [...ROWS, ...REMOTE_ROWS, ...ACL_ROWS].find(({ title }) => title === load.row);
  if (row === undefined) throw new Error(`there is no row "${load.row}"`);
  let asked = 0;
  let over = false;
  let tookMs: number[] = [];
  const client = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const socket = openConnection(load.host, () => {
        if (over) socket.destroy();
        else ask();
      });
      let sentAtMs: number | undefined;
      const ask = (): void => {
        const nowMs = performance.now();
        if (sentAtMs !== undefined) tookMs.push(nowMs - sentAtMs);
        sentAtMs = nowMs;
        socket.write(requestText(row.request(asked++, load.run), load.host), 'latin1');
      };
      socket.on('connect', ask);
      socket.on('error', reject);
      socket.on('close', () => (over ? resolve() : reject(new Error('closed by the server'))));
    });
  const { beside } = row;
  const endBeside = beside && writeBeside(load.host, beside);
  const all = Promise.all(Array.from({ length: row.connections }, client));
  await Promise.race([all, pause(load.warmUpMs)]);
  await tell('measuring');
  tookMs = [];
  const beganAtMs = performance.now();
  await Promise.race([all, pause(load.measureMs)]);
  const measuredMs = performance.now() - beganAtMs;
  over = true;
  await tell('measured');
  await Promise.all([all, endBeside?.()]);
  const sorted = Float64Array.from(tookMs).sort();
  const p99Ms = sorted[Math.floor(sorted.length * 0.99)] ?? 0;
  await tell({ answers: sorted.length, tookMs: measuredMs, p99Ms });
}

/**
 * Writes in the background, on as many connections as it takes to keep the rate. Returns a function
 * that stops it and waits for the last responses.
 */
function writeBeside(host: string, request: NonNullable<Row['beside']>): () => Promise<void> {
  const idle: Socket[] = [];
  let opened = 0;
  const open = (): Socket => {
    opened += 1;
    const socket = openConnection(host, () => idle.push(socket));
    return socket;
  };
  const beganAtMs = performance.now();
  let sent = 0;
  const timer = setInterval(() => {
    const due = (performance.now() - beganAtMs) / BESIDE_MS;
    while (sent + 1 <= due) (idle.pop() ?? open()).write(requestText(request(sent++), host));
  }, BESIDE_MS / 2);
  return async () => {
    clearInterval(timer);
    while (idle.length < opened) await pause(BESIDE_MS);
    for (const socket of idle) socket.destroy();
  };
}

function tell(message: Message): Promise<void> {
  return new Promise((resolve) => process.send?.(message, () => resolve()));
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

process.on('message', (load: Load) => {
  run(load).catch((error: unknown) => {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(1);
  });
});
