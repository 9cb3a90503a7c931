/** The service of a place and its callers. Both are a Go program, which takes little CPU time. */

import { goPeer } from '../../interop/peers/find.ts';
import { type Program, pause } from '../../interop/program.ts';
import { READY_MS } from '../../interop/started-nodes.ts';
import { type Place, requirePeer, untilPrinted } from './network.ts';

export const SERVICE_PORT = 9000;
const RETRY_MS = 300;
const CALLER = requirePeer(goPeer('caller'));

/** A local port that leads to a service elsewhere. */
export interface Entrance {
  readonly place: Place;
  readonly port: number;
  /** Set if the caller dials another host, and no local port. */
  readonly address?: string;
}

interface Load {
  /** Calls, requests or bytes. */
  readonly count: number;
  readonly ms: number;
  readonly cpuNs: number;
}

interface Results {
  readonly 'time-calls': { readonly ms: readonly number[] };
  readonly calls: Load;
  readonly requests: Load;
  readonly download: Load;
  readonly 'beside-download': {
    readonly ms: readonly number[];
    readonly unanswered: number;
    readonly kBs: number;
  };
}

function launch(entrance: Entrance, work: string, flags: readonly string[] = []): Program {
  const { place, port, address = '127.0.0.1' } = entrance;
  return place.host.launch([CALLER, `-address=${address}:${port}`, ...flags, work]);
}

export async function startService(place: Place, address = '127.0.0.1'): Promise<void> {
  await untilPrinted(launch({ place, address, port: SERVICE_PORT }, 'serve'), 'ready');
}

export async function runCaller<Work extends keyof Results>(
  entrance: Entrance,
  work: Work,
  ...flags: readonly string[]
): Promise<Results[Work]> {
  const [{ lines, ended }, beganMs] = [launch(entrance, work, flags), performance.now()];
  if ((await ended).code === 0) return JSON.parse(lines.join(''));
  const seconds = ((performance.now() - beganMs) / 1_000).toFixed(0);
  throw new Error(`the caller at ${entrance.place.name} has ended after ${seconds} s: ${lines[0]}`);
}

/** Opens a connection that then stays silent. Resolves with what checks that it still answers. */
export async function holdSession(entrance: Entrance): Promise<() => Promise<void>> {
  const { child, ended, lines } = await untilPrinted(launch(entrance, 'session'), 'ready');
  return async () => {
    child.kill('SIGUSR1');
    if ((await ended).code === 0) return;
    throw new Error(`The silent session at ${entrance.place.name} is lost: ${lines.at(-1)}`);
  };
}

/** Rejects with the last error if no call gets through in time. */
export async function untilAnswered(entrance: Entrance): Promise<void> {
  for (const endMs = Date.now() + READY_MS; ; await pause(RETRY_MS)) {
    try {
      return void (await runCaller(entrance, 'time-calls'));
    } catch (error) {
      if (Date.now() > endMs) throw error;
    }
  }
}
