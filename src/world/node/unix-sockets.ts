/** Streams over unix sockets. */

import { once } from 'node:events';
import { lstat } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import type { SocketFile } from '../api-sockets.ts';
import { codeOf, systemErrorFrom } from '../errors.ts';
import type { ByteStream, Listener } from '../world.ts';
import { listen } from './api-listener.ts';
import { descriptorOf, descriptors } from './descriptors.ts';
import { NodeStream } from './stream.ts';

export async function listenUnix(
  file: SocketFile,
  accepted: (stream: ByteStream) => void,
): Promise<Listener> {
  let isOpen = true;
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    if (isOpen && descriptors.admits(descriptorOf(socket), 'traffic'))
      accepted(new NodeStream(socket));
    else socket.destroy();
  });
  const endpoint = await listen(server, file);
  const own = await fileAt(file.path);
  return {
    endpoint,
    isLost: async () => {
      const present = await fileAt(file.path);
      return present === 'none' || (present !== 'unknown' && present !== own);
    },
    close: async () => {
      isOpen = false;
      // Node deletes whatever has the path when it closes. Keeping a descriptor is the smaller harm.
      if ([own, 'none', 'unknown'].includes(await fileAt(file.path))) server.close();
      else server.unref();
    },
  };
}

/** Tells files apart. The system does not reuse the number of a socket's file while the socket is open. */
function fileAt(path: string): Promise<`${bigint} ${bigint}` | 'none' | 'unknown'> {
  return lstat(path, { bigint: true }).then(
    ({ dev, ino }) => `${dev} ${ino}` as const,
    (error: unknown) => (['ENOENT', 'ENOTDIR'].includes(codeOf(error) ?? '') ? 'none' : 'unknown'),
  );
}

/** Needs no timeout: the system accepts or refuses at once. */
export async function connectUnix(path: string): Promise<ByteStream> {
  const socket = connect({ path, allowHalfOpen: true });
  try {
    await once(socket, 'connect');
    return new NodeStream(socket);
  } catch (error) {
    socket.destroy();
    throw systemErrorFrom(error, `dial unix ${path}`);
  }
}
