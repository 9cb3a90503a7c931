/**
 * A snapshot connection (type byte 5). The client sends one request, then the archive for a
 * restore, and half-closes. The server sends one response, then the archive for a save, and
 * half-closes.
 */

import { textOf } from '../../base/errors/text.ts';
import { SnapshotRequest, SnapshotResponse } from '../../model/cluster/operator.ts';
import { encode, tryDecode } from '../../wire/msgpack/schema.ts';
import { ValueSplitter } from '../../wire/rpc/values.ts';
import { WaitController } from '../../world/signals.ts';
import type { ByteStream } from '../../world/world.ts';
import { NO_ARCHIVE, type SnapshotCaller, type SnapshotReply } from '../snapshots.ts';
import { StreamBytes } from '../stream-bytes.ts';

/** Maximum size of a request. */
const REQUEST_BYTES_MAX = 65_536;

/**
 * Serves one exchange. Resolves when both sides have sent everything; rejects if the exchange was
 * broken off.
 */
export async function serveSnapshot(stream: ByteStream, snapshots: SnapshotCaller): Promise<void> {
  const bytes = new StreamBytes(stream);
  const incoming = bytes[Symbol.asyncIterator]();
  try {
    const { request, rest } = await readRequest(incoming);
    const archive = following(rest, incoming);
    const origin = { remote: stream.remote, signal: new WaitController().signal };
    const reply = await snapshots.exchange(request, archive, origin).catch((error: unknown) => ({
      response: SnapshotResponse.of({ Error: textOf(error) }),
      archive: NO_ARCHIVE,
    }));
    await sendReply(bytes, reply);
    bytes.end();
  } catch (error) {
    stream.destroy();
    throw error;
  }
  await dropRest(incoming);
}

/**
 * Reads what follows a request that was refused early. Consul's client reads the response only
 * after it has sent its whole archive.
 */
async function dropRest(incoming: AsyncGenerator<Uint8Array>): Promise<void> {
  try {
    while ((await incoming.next()).done !== true);
  } catch {
    // The response was sent, so it does not matter how the peer closes the connection.
  }
}

/**
 * If the response cannot be sent, the archive is closed: it may come from another server, whose
 * connection must not outlive this one.
 */
async function sendReply(bytes: StreamBytes, { response, archive }: SnapshotReply): Promise<void> {
  try {
    await bytes.write(encode(SnapshotResponse, response));
  } catch (error) {
    await archive[Symbol.asyncIterator]().return?.();
    throw error;
  }
  for await (const chunk of archive) await bytes.write(chunk);
}

async function readRequest(
  incoming: AsyncGenerator<Uint8Array>,
): Promise<{ readonly request: SnapshotRequest; readonly rest: Buffer }> {
  let request: SnapshotRequest | undefined;
  let failure = '';
  const splitter = new ValueSplitter(
    {
      value: (value) => {
        const decoded = tryDecode(SnapshotRequest, value);
        if (decoded.ok) request = decoded.value;
        else failure = decoded.text;
        return false;
      },
      failed: (reason) => {
        failure = reason;
      },
    },
    REQUEST_BYTES_MAX,
  );
  while (request === undefined && failure === '') {
    const next = await incoming.next();
    if (next.done === true) failure = 'EOF';
    else splitter.feed(next.value);
  }
  if (request === undefined) throw new Error(`failed to decode request: ${failure}`);
  return { request, rest: splitter.takeRest() };
}

async function* following(
  rest: Buffer,
  incoming: AsyncGenerator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  if (rest.length > 0) yield rest;
  for (;;) {
    const next = await incoming.next();
    if (next.done === true) return;
    yield next.value;
  }
}
