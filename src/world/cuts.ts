/** Marks the connections that mobius itself ends, so that the proxy that forwards them can log the reason. */

import { codeOf } from './errors.ts';
import type { LimitedWarnings } from './log/repeats.ts';
import type { Network } from './world.ts';

/** A code, since the class of an error does not survive the way from a worker. */
const CUT = 'ECUT';

export function cutError(reason: string): Error {
  return Object.assign(new Error(reason), { code: CUT });
}

export function isCut(error: Error | undefined): error is Error {
  return codeOf(error) === CUT;
}

/** Logs the end of a connection if it is a cut. Resets by callers and services are ordinary. */
export function logCut(warn: LimitedWarnings, error: Error | undefined): void {
  if (!isCut(error)) return;
  warn('ended a connection', error.message, { reason: error.message });
}

/** A network whose joins log their cuts. */
export function withLoggedCuts(network: Network, warn: LimitedWarnings): Network {
  const join: Network['join'] = (near, far, listener, cores) =>
    network.join(
      near,
      far,
      {
        forward: (bytes) => listener.forward(bytes),
        backward: (bytes) => listener.backward(bytes),
        closed: (error) => {
          logCut(warn, error);
          listener.closed(error);
        },
      },
      cores,
    );
  return { ...network, join };
}
