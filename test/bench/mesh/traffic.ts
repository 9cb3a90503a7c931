/** Rows that send traffic through proxies. Both ends are a Go program, which takes little CPU time. */

import { readFileSync } from 'node:fs';
import { goPeer } from '../../interop/peers/find.ts';
import { killProgram, startCommand } from '../../interop/program.ts';
import { cpuNs, residentMib } from '../gossip/usage.ts';
import { type Entrant, type Row, SAMPLE_MS, type Sample } from './turns.ts';

export interface Way extends Entrant {
  /** The address that clients dial, and that of the service behind it. */
  readonly to: string;
  readonly service: string;
  /** The first bytes of each connection, in hex. */
  readonly hello: string;
  readonly pids: readonly number[];
}

type Work = 'bytes' | 'trips' | 'dials' | 'hold';

const traffic = goPeer('traffic');

function withChildren(pid: number): readonly number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  return [pid, ...children.map(Number)];
}

function sumOf(pids: readonly number[], read: (pid: number) => number): number {
  return pids.flatMap(withChildren).reduce((sum, pid) => sum + read(pid), 0);
}

/** `value` is the count for a second. */
export function send(
  { to, service, hello, pids }: Omit<Way, keyof Entrant>,
  work: Work,
  connections: number,
): Promise<Required<Sample> & { readonly mib: number }> {
  if ('missing' in traffic) throw new Error(traffic.missing);
  const places = [`-listen=${service}`, `-to=${to}`, `-hello=${hello}`];
  const load = [`-work=${work}`, `-connections=${connections}`, `-for=${SAMPLE_MS}ms`];
  const program = startCommand(traffic.path, [...places, ...load]);
  let cpuBefore = 0;
  return new Promise((resolve, reject) => {
    let isMeasured = false;
    program.child.stdout?.on('data', () => {
      const last = program.lines.at(-1) ?? '';
      if (last === 'measuring') cpuBefore = sumOf(pids, cpuNs);
      if (!last.startsWith('{')) return;
      isMeasured = true;
      const { count, seconds } = JSON.parse(last) as { count: number; seconds: number };
      const cpuUs = (sumOf(pids, cpuNs) - cpuBefore) / 1_000 / count;
      const sample = { value: count / seconds, cpuUs, mib: sumOf(pids, residentMib) };
      void killProgram(program).then(() => resolve(sample));
    });
    void program.ended.then(() => {
      if (!isMeasured) reject(new Error(`traffic to ${to} has failed: ${program.lines.join()}`));
    });
  });
}

export function bytesRow(connections: number, when = ''): Row<Way> {
  return {
    title: `MB/s on ${connections}${when}`,
    better: 'more',
    warmUps: when === '' ? 1 : 0,
    sample: async (way) => {
      const { value, cpuUs } = await send(way, 'bytes', connections);
      return { value: value / 1e6, cpuUs: cpuUs * 1e6 };
    },
  };
}

export const ROUND_TRIP_ROW: Row<Way> = {
  title: 'Added round trip, µs',
  better: 'less',
  sample: async (way) => {
    const direct = await send({ ...way, to: way.service }, 'trips', 1);
    const { value, cpuUs } = await send(way, 'trips', 1);
    return { value: 1e6 / value - 1e6 / direct.value, cpuUs };
  },
};

export const SMALL_MESSAGES_ROW: Row<Way> = {
  title: 'Small messages/s on 32',
  better: 'more',
  sample: (way) => send(way, 'trips', 32),
};

export const DIALS_ROW: Row<Way> = {
  title: 'New connections/s',
  better: 'more',
  warmUps: 4,
  sample: (way) => send(way, 'dials', 16),
};

export function memoryRow(connections: number): Row<Way> {
  return {
    title: `MiB with ${connections} idle connections`,
    better: 'less',
    warmUps: 0,
    samples: 1,
    sample: async (way) => ({ value: (await send(way, 'hold', connections)).mib }),
  };
}
