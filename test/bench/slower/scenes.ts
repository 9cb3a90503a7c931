/** The rows of `slower`, grouped by the processes that they need. Most are rows of other benchmarks. */

import { goPeer } from '../../interop/peers/find.ts';
import { Hosts } from '../../interop/started-nodes.ts';
import { Datacenter } from '../everyday/datacenter.ts';
import { ROWS as EVERYDAY_ROWS } from '../everyday/rows.ts';
import { type Program, writesRow } from '../large-writes/rows.ts';
import { send } from '../mesh/traffic.ts';
import { mobiusKind, otherBuildKind, startPool } from '../raft/pools.ts';
import { startTunnel } from '../tunnel/ways.ts';

export interface Build {
  readonly bundle: string;
  /** 0 for the present build and 1 for the earlier one, which need addresses of their own. */
  readonly number: 0 | 1;
}

export interface Work<Running> {
  /** Names one operation. */
  readonly title: string;
  readonly warmUps: number;
  sample(running: Running): Promise<{ readonly cpuUs?: number }>;
}

export interface Scene<Running> {
  /** Why the scene cannot be played on this machine. */
  readonly missing?: string;
  readonly works: readonly Work<Running>[];
  /** `atEnd` takes what ends the processes, also after a start that has failed. */
  start(build: Build, atEnd: (end: () => Promise<void>) => void): Promise<Running>;
}

function everyday(title: string, beginning: string): Work<Datacenter> {
  const row = EVERYDAY_ROWS.find((one) => one.title.startsWith(beginning));
  if (row === undefined) throw new Error(`the benchmark everyday has no row "${beginning}"`);
  return { ...row, title };
}

export const EVERYDAY: Scene<Datacenter> = {
  works: [
    everyday('A request of the mix, at a follower', 'The mix at a follower'),
    everyday('A request of the mix, through a client agent', 'The mix through'),
    everyday('A list of 20,000 keys', 'List of'),
  ],
  start: async ({ bundle, number }, atEnd) => {
    const datacenter = new Datacenter(bundle, [process.execPath, bundle], 41 + number);
    atEnd(() => datacenter.end());
    await datacenter.start();
    return datacenter;
  },
};

export const WRITES: Scene<Program> = {
  works: [
    writesRow('A replicated write', { keysEach: 1, keysMax: 10_000, valueBytes: 100 }),
    writesRow('A transaction of 64 keys', { keysEach: 64, keysMax: 20_000, valueBytes: 256 }),
    writesRow('A value of 256 KB', { keysEach: 1, keysMax: 100, valueBytes: 256 * 1024 }),
  ],
  start: async ({ bundle, number }, atEnd) => {
    const pool = await startPool(number === 0 ? mobiusKind(undefined) : otherBuildKind(bundle));
    atEnd(() => pool.end());
    return { title: bundle, pool };
  },
};

const traffic = goPeer('traffic');

export const TUNNEL: Scene<Parameters<typeof send>[0]> = {
  ...('missing' in traffic && { missing: traffic.missing }),
  works: [
    {
      title: 'A megabyte through a tunnel',
      warmUps: 2,
      sample: async (way) => ({ cpuUs: (await send(way, 'bytes', 1)).cpuUs * 1e6 }),
    },
    { title: 'A round trip in a tunnel', warmUps: 2, sample: (way) => send(way, 'trips', 32) },
  ],
  start: ({ bundle, number }, atEnd) => {
    const hosts = new Hosts();
    atEnd(() => hosts.close());
    return startTunnel(hosts, bundle, 1 + 2 * number);
  },
};
