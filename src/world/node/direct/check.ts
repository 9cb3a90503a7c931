/** Decides once whether direct streams work in this Node, by a trial over loopback. */

import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { textOf } from '../../../base/errors/text.ts';
import type { ByteStream } from '../../world.ts';
import { READ_BYTES } from './buffers.ts';
import { acceptDirectly, dialDirectly } from './sockets.ts';
import { DirectStream } from './stream.ts';

/** A changed handle can end the process, which no trial survives. So later versions are not tried. */
export const NODE_NEWEST_TESTED = 26;

const HOST = '127.0.0.1';
const KEEP_ALIVE_MS = 60_000;
const TRIAL_LIMIT_MS = 10_000;
/** Writes of a trial, unless one is left pending before. Linux takes about 4 MB at once. */
const WRITES_MAX = 64;

/** Why direct streams cannot be used; `undefined` if they can. Never rejects. */
export async function directProblem({
  env,
  version,
}: Pick<NodeJS.Process, 'env' | 'version'> = process): Promise<string | undefined> {
  if (env['MOBIUS_PLAIN_SOCKETS']) return 'MOBIUS_PLAIN_SOCKETS is set';
  if (Number.parseInt(version.slice(1), 10) > NODE_NEWEST_TESTED) {
    return `the faster way is tested up to Node ${NODE_NEWEST_TESTED}, and this is ${version}`;
  }
  const server = createServer((socket) => socket.destroy());
  const streams: ByteStream[] = [];
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error('it did not end')), TRIAL_LIMIT_MS);
  });
  try {
    await Promise.race([trial(server, streams), late]);
    return undefined;
  } catch (error) {
    return `the trial of the faster way has failed: ${textOf(error)}`;
  } finally {
    clearTimeout(timer);
    server.close();
    for (const stream of streams) stream.destroy();
  }
}

/** Uses each call of a handle: accept, dial, a write that must wait, reads, half-close, close. */
async function trial(server: Server, streams: ByteStream[]): Promise<void> {
  await once(server.listen({ host: HOST, port: 0 }), 'listening');
  const bound = server.address();
  const port = typeof bound === 'object' && bound ? bound.port : 0;
  const incoming = new Promise<ByteStream>((resolve) =>
    acceptDirectly(server, KEEP_ALIVE_MS, (stream) => {
      streams.push(stream);
      resolve(stream);
    }),
  );
  const sender = await dialDirectly({ host: HOST, port, timeoutMs: TRIAL_LIMIT_MS }, KEEP_ALIVE_MS);
  streams.push(sender);
  const receiver = await incoming;
  if (receiver instanceof DirectStream) receiver.lendChunks();
  if (receiver.remote.port !== sender.local.port) throw new Error('the addresses differ');
  const chunk = new Uint8Array(READ_BYTES).fill(1);
  let sent = chunk.length;
  while (sender.write(chunk) && sent < WRITES_MAX * chunk.length) sent += chunk.length;
  sender.end();
  const [, received] = await Promise.all([bytesOf(sender), bytesOf(receiver)]);
  if (received !== sent) throw new Error(`${received} of ${sent} bytes have arrived`);
}

/** Resolves when the stream has closed, with the number of its bytes, which must all be 1. */
function bytesOf(stream: ByteStream): Promise<number> {
  let bytes = 0;
  return new Promise((resolve, reject) =>
    stream.listen({
      data: (chunk) => {
        if (chunk[0] === 1 && chunk.at(-1) === 1) bytes += chunk.length;
      },
      end: () => stream.end(),
      closed: (error) => (error ? reject(error) : resolve(bytes)),
    }),
  );
}
