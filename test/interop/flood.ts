// Opens many connections at once, as the clients of a service do when they all start together.

import { connect } from 'node:net';

/**
 * Each connection to the loopback `port` sends a byte, and stays open until all have an answer or
 * have failed. Resolves with the number of answers.
 */
export async function flood(port: number, count: number): Promise<number> {
  const sockets = Array.from({ length: count }, () => connect(port, '127.0.0.1'));
  const outcomes = await Promise.all(
    sockets.map(
      (socket) =>
        new Promise<boolean>((resolve) => {
          socket.on('error', () => {}).on('close', () => resolve(false));
          socket.on('data', () => resolve(true)).write('.');
        }),
    ),
  );
  for (const socket of sockets) socket.destroy();
  return outcomes.filter(Boolean).length;
}
