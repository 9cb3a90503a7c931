/** What the noisy caller does: first the loads of innocent programs, then requests without a token. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { pause } from '../../interop/program.ts';
import {
  describeDefaults,
  fillInstances,
  fillKeys,
  fillMesh,
  fillNotes,
  MESH_SERVICES,
} from './data.ts';
import { type Call, type Lab, type Outcome, times } from './lab.ts';

const LOOP_MS = Number(process.env['MOBIUS_BENCH_SAMPLE_MS'] ?? 5_000);
const TREE = { path: 'kv/tree?recurse' };
const LARGE_VALUE = 'v'.repeat(256 * 1024);

interface Load {
  readonly title: string;
  /** The longest wait that is good. Absent: 100 ms, or the wait in Consul. */
  readonly goalMs?: number;
  /** Set if Consul is not measured. */
  readonly isOnlyForMobius?: true;
  /** A text says why the load cannot be run here. */
  run(lab: Lab): Promise<Outcome | string>;
}

function measureLoops(
  lab: Lab,
  connections: number,
  makeCall: (at: number) => Call,
): Promise<Outcome> {
  return lab.measure(() => lab.loop(connections, LOOP_MS, makeCall));
}

async function measureWakes(
  lab: Lab,
  makePath: (at: number) => string,
  change: Required<Pick<Call, 'path' | 'body'>>,
): Promise<Outcome> {
  const { index } = await lab.call({ path: makePath(0) });
  const waits: ReturnType<Lab['call']>[] = [];
  for (let at = 0; at < 2_000; at++) {
    waits.push(lab.call({ path: `${makePath(at)}?index=${index}` }));
    if (at % 50 === 0) await lab.call({ path: 'status/leader' });
  }
  await lab.awaitIdle();
  return lab.measure(async () => {
    await lab.put(change.path, [change.body]);
    return (await Promise.all(waits)).filter(({ status }) => status === 200).length;
  });
}

async function measureSlowDisk(lab: Lab): Promise<Outcome | string> {
  const { datacenter } = lab;
  // The log of mobius is flushed by its writes.
  const calls = datacenter.title === 'Consul' ? 'fdatasync' : 'pwrite64,pwritev';
  const servers = datacenter
    .pidsWith(datacenter.client)
    .slice(0, -1)
    .flatMap((pid) => ['-p', `${pid}`]);
  const delay = ['-e', `trace=${calls}`, '-e', `inject=${calls}:delay_exit=500000`];
  const strace = spawn('strace', ['-f', '-o', '/dev/null', ...delay, ...servers], {
    stdio: 'ignore',
  });
  const ended = once(strace, 'exit').then(() => 'strace cannot attach to the servers', String);
  const failure = await Promise.race([ended, pause(1_000)]);
  if (typeof failure === 'string') return failure;
  const body = 'v'.repeat(16_000);
  const outcome = await measureLoops(lab, 64, (at) => ({
    path: `kv/flood/${at % 50}?flags=${at}`,
    body,
    patienceMs: 300,
  }));
  strace.kill();
  await ended;
  return outcome;
}

function describeFilters(title: string, service: string, count: number, size: number): Load {
  const makeCall = (at: number): Call => {
    const filter = `Service.Meta.note matches "${'(?:.?){990}'.repeat(size)}[^a]{${at + 1}}"`;
    return {
      path: `health/service/${service}?filter=${encodeURIComponent(filter)}`,
      token: '',
      patienceMs: LOOP_MS,
    };
  };
  return {
    title,
    goalMs: 200,
    async run(lab) {
      await lab.fillOnce(fillNotes);
      await lab.awaitIdle();
      return lab.measure(() => lab.loop(count, 0, makeCall));
    },
  };
}

/** Config entries that are as costly to decode as their length allows. */
function describeBodies(title: string, bytes: number): Load {
  const body = `{"Kind":"proxy-defaults","Name":"global","Config":{"a":[${'{},'.repeat(bytes / 3)}{}]}}`;
  return {
    title,
    goalMs: 200,
    run: (lab) => lab.measure(() => lab.loop(16, 0, () => ({ path: 'config', body, token: '' }))),
  };
}

export const LOADS: readonly Load[] = [
  {
    title: '32 loops read 20,000 keys',
    run: (lab) => lab.fillOnce(fillKeys).then(() => measureLoops(lab, 32, () => TREE)),
  },
  {
    title: '32 loops read them at a client agent',
    async run(lab) {
      await lab.fillOnce(fillKeys);
      lab.host = lab.datacenter.client;
      return measureLoops(lab, 32, () => TREE);
    },
  },
  {
    title: '50 stalled readers of those keys',
    async run(lab) {
      await lab.fillOnce(fillKeys);
      return lab.measure(async () => {
        const begun = await lab.loop(50, 0, () => ({ stalls: true, ...TREE }));
        await pause(LOOP_MS);
        return begun;
      });
    },
  },
  {
    title: '32 loops filter 2,000 changing instances',
    async run(lab) {
      await fillInstances(lab, 'wide', 2_000);
      const churn = setInterval(() => {
        const body = { Node: 'wide-0', Address: '127.0.0.2', NodeMeta: { at: `${Date.now()}` } };
        void lab.call({ path: 'catalog/register', body });
      }, 200);
      const path = `health/service/wide?filter=${encodeURIComponent('Service.Meta.version matches "^1.[0-4]"')}`;
      return lab.measure(() =>
        lab.loop(32, LOOP_MS, () => ({ path })).finally(() => clearInterval(churn)),
      );
    },
  },
  {
    title: '500 lists of 300 instances at once, at a client agent',
    async run(lab) {
      await fillInstances(lab, 'listed', 300);
      lab.host = lab.datacenter.client;
      return lab.measure(() => lab.loop(500, 0, () => ({ path: 'health/service/listed' })));
    },
  },
  {
    title: '150 loops write 256 KiB',
    run: (lab) =>
      measureLoops(lab, 150, (at) => ({
        path: `kv/flood/${at % 50}?flags=${at}`,
        body: LARGE_VALUE,
      })),
  },
  { title: '64 impatient writers, 0.5 s for each flush', run: measureSlowDisk },
  {
    title: '2,000 health queries wake',
    async run(lab) {
      await fillInstances(lab, 'watched', 50);
      return measureWakes(lab, () => 'health/service/watched', {
        path: 'catalog/deregister',
        body: { Node: 'watched-0' },
      });
    },
  },
  {
    title: 'One write changes 300 watched chains',
    async run(lab) {
      await lab.fillOnce(fillMesh);
      const body = { Kind: 'service-resolver', Name: 'auth', ConnectTimeout: '7s' };
      return measureWakes(lab, (at) => `discovery-chain/s${at % MESH_SERVICES}`, {
        path: 'config',
        body,
      });
    },
  },
  {
    title: '64 loops change `proxy-defaults` there',
    async run(lab) {
      await lab.fillOnce(fillMesh);
      return measureLoops(lab, 64, (at) => ({ path: 'config', body: describeDefaults(at + 1) }));
    },
  },
  {
    title: '64 loops rewrite an unchanged entry',
    async run(lab) {
      await lab.fillOnce(fillMesh);
      const body = { Kind: 'service-defaults', Name: 'auth', Protocol: 'http' };
      return measureLoops(lab, 64, () => ({ path: 'config', body }));
    },
  },
  {
    title: '32 lists of 2,000 tokens',
    async run(lab) {
      await lab.put(
        'acl/token',
        times(2_000, (at) => ({ ServiceIdentities: [{ ServiceName: `s${at}` }] })),
      );
      return lab.measure(() => lab.loop(32, 0, () => ({ path: 'acl/tokens' })));
    },
  },
  describeBodies('16 bodies of 127 KiB without a token', 127 * 1024),
  describeBodies('16 bodies of 750 KB without a token', 750_000),
  describeFilters('One costly filter without a token', 'hidden', 1, 2),
  describeFilters('16 larger filters without a token', 'hidden', 16, 10),
  // Consul goes on with the filters of the previous row for minutes after their callers have left.
  {
    ...describeFilters('16 such filters on records that need no token', 'public', 16, 10),
    isOnlyForMobius: true,
  },
];
