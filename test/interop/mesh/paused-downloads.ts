/**
 * A program that is both ends of many downloads. Its arguments are their number, the port of their service, the
 * port that reaches it, and a port that reaches an echo service. It begins them one after the other, and pauses
 * each in mid-flow. When nothing moves any more, it lets all finish, and prints a line with a `Report`.
 */

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { until } from '../program.ts';
import { Transfer, untilStandstill } from './transfer.ts';

export interface Report {
  /** How long the first megabytes of each download have taken, beside all earlier ones. */
  readonly warmUpsMs: readonly number[];
  /** The round trips of one call that is open all the time, and then of a new call beside all downloads. */
  readonly echoesMs: readonly number[];
  /** The number of downloads that have ended in order, with the bytes that were sent. */
  readonly intact: number;
}

const HOST = '127.0.0.1';
const [count = 0, servicePort = 0, reachedPort = 0, echoPort = 0] = process.argv
  .slice(2)
  .map(Number);

async function measureMs(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}

const echoesMs: number[] = [];
async function echo(call: Socket): Promise<void> {
  call.write('x');
  echoesMs.push(await measureMs(() => once(call, 'data')));
}

/** Resolves with whether a call has reached a service that ends it. */
function isServed(): Promise<boolean> {
  const call = connect(reachedPort, HOST).on('error', () => {});
  return new Promise((resolve) => call.resume().once('close', (hadError) => resolve(!hadError)));
}

// Calls are refused until the check of the service has found its port open.
const service = createServer((served) => served.resume().end()).listen(servicePort, HOST);
await until('the first call', 60_000, isServed);
service.removeAllListeners('connection');
// An error of this call is not handled, and so ends the program.
const bystander = connect(echoPort, HOST);
const downloads: Transfer[] = [];
const warmUpsMs: number[] = [];
while (downloads.length < count) {
  await echo(bystander);
  const caller = connect(reachedPort, HOST);
  const [served] = await once(service, 'connection');
  const download = new Transfer(served, caller);
  warmUpsMs.push(await measureMs(() => download.warmUp()));
  download.stall();
  downloads.push(download);
}
await untilStandstill(downloads);
await echo(bystander);
await echo(connect(echoPort, HOST));

await Promise.all(downloads.map((one) => one.finish()));
await echo(bystander);
const { length: intact } = downloads.filter(
  ({ errors, sent, received }) => errors.length === 0 && isDeepStrictEqual(sent, received),
);
console.log(JSON.stringify({ warmUpsMs, echoesMs, intact } satisfies Report));
