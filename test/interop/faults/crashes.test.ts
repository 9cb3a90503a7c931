// Three real servers are killed, frozen, isolated and run out of disk space while clients write and
// read through all of them. In the end the servers agree, every acknowledged write is there, and
// the history of every key is linearizable: no read in either mode was stale. MOBIUS_INTEROP_SEED
// decides the order of faults, MOBIUS_INTEROP_KILLS their number; `npm run crashes -- --kills 200
// --seed 7` sets both.

import { loadavg } from 'node:os';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { textOf as textOfError } from '../../../src/base/errors/text.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { HttpCalls } from '../crashes/calls.ts';
import { CrashClients } from '../crashes/clients.ts';
import { CrashCluster, type Node } from '../crashes/cluster.ts';
import { LIMITED_FILES, whyNoDisk, whyNoLimits } from '../crashes/disk-space.ts';
import { type Fault, faultsOf, type Stage } from '../crashes/faults.ts';
import { agree, unexplained } from '../crashes/final-checks.ts';
import { Probe } from '../crashes/probe.ts';
import { figure, pause, skipLoudly, until } from '../program.ts';
import { QUICK_ELECTIONS, textOf } from '../raft-server.ts';

const KILLS = Number(process.env['MOBIUS_INTEROP_KILLS'] ?? 22);
const SEED = Number(process.env['MOBIUS_INTEROP_SEED'] ?? 1);
/** Time for a kill, the faults around it, and the final checks, with a wide margin. */
const LIMIT_MS = 120_000 + KILLS * 15_000;
/** The clients write undisturbed for this long between two faults. */
const REST_MS = [100, 600] as const;
const READ_LIMIT_MS = 4_000;
const ANSWER_LIMIT_MS = 20_000;
const STOPS = 3;
const STOPPED_READS = 20;
/** After this time everything sent to a frozen server is in its socket buffers. */
const ARRIVAL_MS = 30;

const noFullDisks = whyNoLimits();
if (noFullDisks !== undefined) skipLoudly('full disks', noFullDisks);
const noDisk = whyNoDisk();
if (noDisk !== undefined) skipLoudly('what a disk does to writes', noDisk);

const calls = new HttpCalls();
const probe = new Probe(calls);
let cluster: CrashCluster;

afterAll(() => calls.close());

/** Adds the state of the servers to a failure, because few of them happen again on request. */
async function explained<T>(when: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    const said = [
      `${when}: ${textOfError(cause)}`,
      `load of the machine: ${loadavg().map((load) => load.toFixed(1))}`,
      ...(await cluster.standings()),
      ...cluster.fallen(),
      ...cluster.lastWords(),
    ];
    throw new Error(said.join('\n'), { cause });
  }
}

/** Plays the fault and waits for recovery; returns the time until a write was acknowledged. */
function recovery(fault: Fault, stage: Stage): Promise<number> {
  return explained(`after "${fault.title}"`, async () => {
    await fault.play(stage);
    return probe.writesGoOn(cluster.nodes);
  });
}

/** The value that a read in either mode returns; `null` when there is no answer. */
async function told(node: Node, key: string, mode: '?consistent' | ''): Promise<string | null> {
  const path = `/v1/kv/${key}${mode}`;
  const answer = await calls.call(node.end.bound, { method: 'GET', path, limitMs: READ_LIMIT_MS });
  if (answer.kind !== 'answered') return null;
  const [pair] = JSON.parse(answer.text) as [{ Value: string }];
  return textOf(pair.Value);
}

/** Sends `count` reads at the same time, in both modes. */
function readAtOnce(node: Node, key: string, count: number): Promise<readonly (string | null)[]> {
  const modes = Array.from({ length: count }, (_, at) => (at % 2 === 0 ? '?consistent' : ''));
  return Promise.all(modes.map((mode) => told(node, key, mode)));
}

/** Each has half of the kills. By default elections take five times as long as here. */
const GROUPS = [
  { timers: 'default', more: {}, kills: Math.floor(KILLS / 2) },
  { timers: 'quick', more: QUICK_ELECTIONS, kills: Math.ceil(KILLS / 2) },
];

describe.each(GROUPS)('three servers with $timers timers', ({ timers, more, kills }) => {
  beforeAll(async () => {
    cluster = await CrashCluster.start(more);
  }, 120_000);

  afterAll(() => cluster?.stop());

  test(`${kills} kills in the order of seed ${SEED}`, { timeout: LIMIT_MS }, async () => {
    const random = createSeededRandom(`crashes ${SEED}`);
    const faults = faultsOf(
      random,
      kills,
      noFullDisks === undefined ? 'may run full' : 'stay roomy',
    );
    const crowd = new CrashClients({ cluster, calls, probe, random });
    const stage = { cluster, random: random.fork('faults'), probe, room: LIMITED_FILES };
    const recoveries = new Map<string, number[]>();
    await probe.writesGoOn(cluster.nodes);
    crowd.begin();
    for (const fault of faults) {
      await pause(stage.random.between(...REST_MS));
      const tookMs = await recovery(fault, stage);
      expect(cluster.fallen()).toEqual([]);
      recoveries.set(fault.title, [...(recoveries.get(fault.title) ?? []), tookMs]);
      crowd.faultIsOver();
    }
    await crowd.end();
    const lost = await explained('after all faults', async () => {
      await agree(cluster, calls);
      await crowd.readAll();
      return crowd.lost(cluster.nodes[0] as Node);
    });
    const wrong = unexplained(crowd.record.histories, `${SEED}-${timers}`);

    figure(
      `seed ${SEED}: ${kills} kills in ${faults.length} faults; writes acknowledged after each:`,
    );
    for (const [title, tookMs] of recoveries) {
      const times = tookMs.map((ms) => Math.round(ms)).sort((a, b) => a - b);
      figure(`${title}: ${times.length} times, ${times[0]} to ${times.at(-1)} ms later`);
    }
    for (const [title, { acknowledged, refused, unknown }] of crowd.record.counts) {
      figure(`${title}: ${acknowledged} acknowledged, ${refused} refused, ${unknown} unknown`);
    }
    figure(`${crowd.acknowledged} keys written once and acknowledged, ${lost.length} of them lost`);
    figure(`${crowd.record.histories.size} shared keys, ${wrong.length} without an explanation`);
    expect(lost).toEqual([]);
    expect(wrong).toEqual([]);
    expect(crowd.acknowledged).toBeGreaterThan(kills);
  });

  test('a frozen leader answers no stale reads when it resumes', async () => {
    let answered = 0;
    for (let round = 0; round < STOPS; round += 1) {
      await probe.writesGoOn(cluster.nodes);
      const leader = await cluster.leader();
      const key = `stopped/${round}`;
      expect(await probe.put(leader, key, 'before')).toBe(true);
      // After the freeze it first reads from connections that are already open, and half of them
      // have reads in flight when it stops: answers of its peers that arrive meanwhile wait in its
      // sockets.
      await readAtOnce(leader, key, 2 * STOPPED_READS);
      const before = readAtOnce(leader, key, STOPPED_READS);
      leader.server.signal('SIGSTOP');
      await probe.written(cluster.others(leader), key, 'after');
      const reads = readAtOnce(leader, key, STOPPED_READS);
      await pause(ARRIVAL_MS);
      leader.server.signal('SIGCONT');
      await before;
      const values = (await reads).filter((value) => value !== null);
      expect(values.filter((value) => value !== 'after')).toEqual([]);
      answered += values.length;
      const found = async (): Promise<boolean> =>
        (await told(leader, key, '?consistent')) === 'after';
      await until('the stopped server answers again', ANSWER_LIMIT_MS, found);
    }
    figure(`${answered} of ${STOPS * STOPPED_READS} reads of a stopped leader answered, none old`);
  }, 120_000);
});
