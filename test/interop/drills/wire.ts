// A connection to a gateway that a drill can cut.

import { connect, createServer, type Socket } from 'node:net';

/** The public address of a gateway. While it is cut, it resets all connections. */
export function wire(publicHost: string, host: string) {
  const sockets = new Set<Socket>();
  let isCut = false;
  const server = createServer((near) => {
    if (isCut) return void near.resetAndDestroy();
    const far = connect(8443, host);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.add(from);
      from.on('error', () => {}).on('close', () => sockets.delete(from) && to.destroy());
      from.pipe(to);
    }
  }).listen(8443, publicHost);
  const cut = (is: boolean): void => {
    isCut = is;
    if (isCut) for (const socket of sockets) socket.destroy();
  };
  return { cut, close: () => void server.close() };
}
