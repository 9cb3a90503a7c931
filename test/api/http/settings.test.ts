/** Settings of reads and sessions, in whole agents: clients see the configured behaviour. */

import { beforeAll, expect, it } from 'vitest';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';
import { serveRequest } from '../../../src/api/http/serve.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import {
  createSimulation,
  type SimulatedHost,
  type Simulation,
} from '../../../src/world/simulated/simulation.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

const LIMIT_MS = 120_000;
const WAN_ADDRESS = '10.9.0.3';
const never = new AbortController().signal;

interface Answer {
  readonly status: number;
  readonly body: string;
  readonly tookMs: number;
}

let simulation: Simulation;
let first: RunningAgent;
let other: SimulatedHost;

async function start(number: number, more: string): Promise<[RunningAgent, SimulatedHost]> {
  const addresses = [`10.0.0.${number}`, `10.9.0.${number}`];
  const host = simulation.host({ name: `s${number}`, addresses });
  const config = `
    server = true
    node_name = "s${number}"
    data_dir = "/data"
    bind_addr = "0.0.0.0"
    advertise_addr = "10.0.0.${number}"
    advertise_addr_wan = "10.9.0.${number}"
    ports { http = -1, dns = -1 }
    performance { raft_multiplier = 1 }
    retry_interval_wan = "1s"
    ${more}
  `;
  return [
    await simulation.settle(startSimulatedAgent(host.world, createMemoryLog(), [config])),
    host,
  ];
}

/** Asks the HTTP API of the first server. */
async function ask(line: string, body = ''): Promise<Answer> {
  const [method = '', target = ''] = line.split(' ');
  const { context } = first;
  const began = context.clock.monotonic();
  const answer = await simulation.settle(
    Promise.resolve(
      serveRequest(
        {
          method,
          target,
          headers: {},
          remoteAddress: '10.0.0.99',
          signal: never,
          closing: never,
          contentLength: body.length,
          body: async () => Buffer.from(body),
          chunks: async function* () {},
        },
        HTTP_ROUTE_TABLE,
        context,
        { aclDefaultPolicy: 'allow' },
      ),
    ),
  );
  const tookMs = context.clock.monotonic() - began;
  return { status: answer.status, body: String(answer.body), tookMs };
}

async function until(line: string, holds: (answer: Answer) => boolean): Promise<void> {
  for (let passed = 0; passed < LIMIT_MS; passed += 500) {
    if (holds(await ask(line))) return;
    await simulation.run(500);
  }
  throw new Error(`${line} still answers ${(await ask(line)).body}`);
}

beforeAll(async () => {
  simulation = createSimulation({ seed: 11 });
  // Both have them, because either may lead, and some only affect the leader.
  const settings = `
    bootstrap_expect = 2
    retry_join = ["10.0.0.1", "10.0.0.2"]
    retry_interval = "1s"
    session_ttl_min = "20s"
    default_query_time = "30s"
    max_query_time = "60s"
    discovery_max_stale = "15s"
    translate_wan_addrs = true
  `;
  [first] = await start(1, settings);
  [, other] = await start(2, settings);
  await start(3, 'datacenter = "dc2" bootstrap = true retry_join_wan = ["10.9.0.1"]');
  await until('GET /v1/catalog/nodes', ({ body }) => body.includes('"s2"'));
  await until('GET /v1/catalog/nodes?dc=dc2', ({ body }) => body.includes('"s3"'));
});

it('session_ttl_min: a session may not have a shorter TTL', async () => {
  const short = await ask('PUT /v1/session/create', '{"TTL": "15s"}');
  expect(short).toMatchObject({ status: 500 });
  expect(short.body).toContain('must be between [20s=');
  expect((await ask('PUT /v1/session/create', '{"TTL": "20s"}')).status).toBe(200);
});

it.each([
  ['default_query_time', '', 30_000],
  ['a shorter options', '&wait=5s', 5_000],
  ['max_query_time', '&wait=5m', 60_000],
])('%s: how long a blocking query waits', async (_, options, expectedMs) => {
  const { tookMs } = await ask(`GET /v1/kv/none?index=1000000${options}`);
  // The simulated time has fractions, so a difference of two can be off in its last digit.
  expect(Math.round(tookMs)).toBeGreaterThanOrEqual(expectedMs);
  expect(tookMs).toBeLessThan(expectedMs * 1.1);
});

it('translate_wan_addrs: nodes of other datacenters have their WAN address', async () => {
  const [far] = JSON.parse((await ask('GET /v1/catalog/nodes?dc=dc2')).body);
  const [near] = JSON.parse((await ask('GET /v1/catalog/nodes')).body);
  expect([far.Address, near.Address]).toEqual([WAN_ADDRESS, '10.0.0.1']);
});

it('discovery_max_stale: the catalog is read without a leader, until it is too old', async () => {
  other.kill();
  // The leader may answer all reads until its lease ends.
  await simulation.run(1_000);
  expect((await ask('GET /v1/catalog/nodes')).status).toBe(200);
  expect((await ask('GET /v1/kv/none')).status).toBe(500);
  await simulation.run(20_000);
  expect((await ask('GET /v1/catalog/nodes')).status).toBe(500);
});
