/**
 * Detects clients that disconnect while their request is processed. A client that has ended its
 * side of the connection may still wait for the response, or may be gone. TCP shows the difference
 * only when data is sent, which a client that is gone refuses. HTTP allows `100 Continue` before
 * any response, so it is sent at growing intervals until the response begins.
 */

import type { ApiSocket } from '../../world/api-sockets.ts';

/** Most responses take less time. */
const FIRST_PROBE_MS = 500;
/** A client that is gone answers the first write with a reset; the second write then fails. */
const SECOND_WRITE_MS = 50;

/**
 * Calls `probe`, which sends data, in pairs at growing intervals until it returns `false`. If the
 * client is gone, the second write fails and the socket closes.
 */
export function probeHalfClosed(socket: ApiSocket, probe: () => boolean): void {
  let intervalMs = FIRST_PROBE_MS;
  let isFirst = true;
  const look = (): void => {
    if (!probe()) {
      socket.off('timeout', look).setTimeout(0);
      return;
    }
    if (!isFirst) intervalMs *= 2;
    socket.setTimeout(isFirst ? SECOND_WRITE_MS : intervalMs);
    isFirst = !isFirst;
  };
  socket.on('timeout', look).setTimeout(intervalMs);
}
