/** What is measured in a datacenter, in the order of the run. */

import { pause } from '../../interop/program.ts';
import { median } from '../reads/samples.ts';
import type { Datacenter } from './datacenter.ts';
import { httpCaller, timesOf, topRate, withCallers } from './load.ts';
import { KEYS, listRequests, mixRequest } from './mix.ts';
import { type Row, SAMPLE_MS, type Sample, withCpu } from './turns.ts';

const CONNECTIONS = 64;
const LISTS = 3;
const SLOW_EVERY_MS = 50;
const SLOW_REQUESTS = 40;
/** In this time the agent probes each server once. */
const IDLE_MS = 3_000;
const MINUTES = Number(process.env['MOBIUS_BENCH_MINUTES'] ?? 0);

function mixAtTopRate(datacenter: Datacenter, host: string): Promise<Sample> {
  const open = () => httpCaller(host, () => mixRequest(host), datacenter.trust);
  return withCallers(CONNECTIONS, open, (callers) =>
    withCpu(datacenter.pidsWith(datacenter.client), () => topRate(callers, SAMPLE_MS)),
  );
}

async function idle(datacenter: Datacenter, host: string): Promise<Sample> {
  const wait = () => pause(IDLE_MS).then(() => ({ count: 1 }));
  const { cpuUs } = await withCpu([datacenter.pidOf(host)], wait);
  return { figure: cpuUs / IDLE_MS / 10 };
}

async function slowMix(datacenter: Datacenter, client = datacenter.client): Promise<Sample> {
  const caller = await httpCaller(client, () => mixRequest(client), datacenter.trust);
  return withCpu(datacenter.pidsWith(client), async () => {
    const times = await timesOf(caller, SLOW_REQUESTS, SLOW_EVERY_MS);
    return { count: times.length, figure: median(times) };
  }).finally(() => caller.close());
}

async function list(datacenter: Datacenter): Promise<Sample> {
  const { client, trust } = datacenter;
  const writer = await httpCaller(client, () => listRequests(client).change, trust);
  const reader = await httpCaller(client, () => listRequests(client).list, trust);
  return withCpu(datacenter.pidsWith(datacenter.client), async () => {
    const times: number[] = [];
    while (times.length < LISTS) {
      await writer.call();
      times.push(...(await timesOf(reader, 1, 0)));
    }
    writer.close();
    reader.close();
    return { count: LISTS, figure: median(times) };
  });
}

/** A sample counts only if the client agent has asked a follower. Otherwise a new agent repeats it. */
async function throughFollower(
  datacenter: Datacenter,
  sample: () => Promise<Sample>,
): Promise<Sample> {
  for (;;) {
    const found = await sample();
    if (await datacenter.clientAsksFollower()) return found;
    await datacenter.restartClient();
  }
}

/** Both programs select another server every few minutes; the agent is then replaced, and warmed. */
async function warmClient(datacenter: Datacenter): Promise<void> {
  if (await datacenter.clientAsksFollower()) return;
  do await datacenter.restartClient();
  while (!(await datacenter.clientAsksFollower()));
  for (let round = 0; round < 3; round++) await mixAtTopRate(datacenter, datacenter.client);
}

/** An agent that has never had a higher rate. It is not replaced, so samples wait for a follower. */
const AGED: Row<Datacenter> = {
  title: `The mix at 20 a second, after ${MINUTES} minutes of it, p50 in ms`,
  better: 'lower',
  warmUps: 0,
  prepare: async (datacenter) => {
    await datacenter.restartClient();
    const endsAtMs = performance.now() + MINUTES * 60_000;
    while (performance.now() < endsAtMs) await slowMix(datacenter);
  },
  sample: async (datacenter) => {
    for (;;) {
      const found = await slowMix(datacenter);
      if (await datacenter.clientAsksFollower()) return found;
    }
  },
};

export const ROWS: readonly Row<Datacenter>[] = [
  {
    // First, when the agents have run for as long as it took to fill the datacenters.
    title: 'Idle client agent, % of a core',
    better: 'lower',
    warmUps: 2,
    sample: (datacenter) => idle(datacenter, datacenter.client),
    bare: async (datacenter) => {
      if (datacenter.pidOf(datacenter.bare) === 0) await datacenter.restartBare();
      return idle(datacenter, datacenter.bare);
    },
  },
  {
    title: 'The mix at a follower, requests/s',
    better: 'higher',
    warmUps: 3,
    sample: async (datacenter) => mixAtTopRate(datacenter, await datacenter.follower()),
  },
  {
    title: 'The mix through a client agent, requests/s',
    better: 'higher',
    warmUps: 3,
    sample: async (datacenter) => {
      await warmClient(datacenter);
      return mixAtTopRate(datacenter, datacenter.client);
    },
  },
  {
    title: `List of ${KEYS.toLocaleString('en-US')} keys through a client agent, ms`,
    better: 'lower',
    warmUps: 1,
    sample: async (datacenter) => {
      await warmClient(datacenter);
      return list(datacenter);
    },
  },
  {
    title: 'The mix at 20 a second, warm client agent, p50 in ms',
    better: 'lower',
    warmUps: 0,
    sample: async (datacenter) => {
      await warmClient(datacenter);
      return slowMix(datacenter);
    },
  },
  {
    title: 'The mix at 20 a second, client agent just started, p50 in ms',
    better: 'lower',
    warmUps: 0,
    sample: async (datacenter) => {
      await datacenter.restartClient();
      return throughFollower(datacenter, () => slowMix(datacenter));
    },
    bare: async (datacenter) => {
      await datacenter.restartBare();
      return slowMix(datacenter, datacenter.bare);
    },
  },
  ...(MINUTES > 0 ? [AGED] : []),
];
