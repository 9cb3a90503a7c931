/** A write that wakes many blocking queries. */

import { pause } from '../../interop/program.ts';
import { cpuNs } from '../gossip/usage.ts';
import { instance, type Request } from '../reads/rows.ts';
import { Clients } from './clients.ts';

export interface Watched {
  readonly title: string;
  readonly path: string;
  /** A write that changes the response; `n` is a different number each time. */
  readonly change: (n: number) => Request;
}

export const WATCHED: readonly Watched[] = [
  {
    title: 'a key',
    path: '/v1/kv/small',
    change: (n) => ({ method: 'PUT', path: '/v1/kv/small', body: `${n}`.padEnd(100, 'x') }),
  },
  {
    title: '10 instances',
    path: '/v1/health/service/ten',
    change: (n) => ({
      method: 'PUT',
      path: '/v1/catalog/register',
      body: instance('ten-0', 'ten', 'ten-0', `change-${n}`),
    }),
  },
];

/** Milliseconds from the request that writes. */
export interface Waking {
  readonly writeMs: number;
  readonly lastMs: number;
}

/** A server has read all requests when it uses less than a tenth of a core for this long. */
const QUIET_MS = 100;
/** A server that stays busy, for example with a snapshot, is measured all the same. */
const QUIET_LIMIT_MS = 15_000;

let changes = 0;

/** Watchers keep their connections from one change to the next, as Consul's clients do. */
export async function openWatchers(
  { host, pid }: { readonly host: string; readonly pid: number },
  { path, change }: Watched,
  count: number,
): Promise<{ wake(): Promise<Waking>; close(): void }> {
  const [writer, watchers] = [await Clients.open(host, 1), await Clients.open(host, count)];
  return {
    async wake() {
      const current = await fetch(`http://${host}:8500${path}`);
      await current.arrayBuffer();
      const index = current.headers.get('x-consul-index');
      const woken = watchers.ask({ method: 'GET', path: `${path}?index=${index}&wait=60s` });
      await untilQuiet(pid);
      const beganAt = performance.now();
      const [writtenAt, lastAt] = await Promise.all([writer.ask(change(changes++)), woken]);
      if (lastAt < beganAt) throw new Error(`watchers of ${path} were answered before the change`);
      await untilQuiet(pid);
      return { writeMs: writtenAt - beganAt, lastMs: lastAt - beganAt };
    },
    close() {
      writer.close();
      watchers.close();
    },
  };
}

export async function untilQuiet(pid: number): Promise<void> {
  for (let waitedMs = 0; waitedMs < QUIET_LIMIT_MS; waitedMs += QUIET_MS) {
    const before = cpuNs(pid);
    await pause(QUIET_MS);
    if ((cpuNs(pid) - before) / 1e6 < QUIET_MS / 10) return;
  }
}
