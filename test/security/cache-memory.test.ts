/**
 * Goal: a flood of ever new entries leaves no more in the heap than the limits of the caches that it
 * passes. Each flood is several times that size, and the heap is measured, so a wrong estimate of an
 * entry fails here, and so does anything else that keeps a part of it.
 */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { beforeEach, expect, it } from 'vitest';
import { PolicyAuthorizer } from '../../src/acl/authorizer.ts';
import { serviceIdentityRules } from '../../src/acl/identities.ts';
import { StoreTokens } from '../../src/acl/store-tokens.ts';
import { AnswerMemory } from '../../src/api/dns/answer-memory.ts';
import { Draw, type Prepared } from '../../src/api/dns/prepared.ts';
import { AgentCache } from '../../src/api/http/agent-cache.ts';
import { PackedBodies } from '../../src/api/http/gzip-bodies.ts';
import { ServiceRoutes } from '../../src/federation/gateway/service-routes.ts';
import { ACLPolicy, ACLToken } from '../../src/model/acl/acl.ts';
import { OwnCall } from '../../src/rpc/method.ts';
import { HEALTH_SERVICE_NODES } from '../../src/rpc/methods/health.ts';
import { RemoteTokens } from '../../src/rpc/tokens/remote-tokens.ts';
import { healthEndpoints } from '../../src/server/endpoints/health.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { LockDelays } from '../../src/state/store/lock-delays.ts';
import { addressRecord } from '../../src/wire/dns/message.ts';
import { type CacheName, cacheBytesMax } from '../../src/world/cache-limits.ts';
import { AclStore, links, START_MS, uuid } from '../acl/builders.ts';
import { snapshot } from '../support/federation/instances.ts';
import { simulatedServer } from '../support/store/simulated-server.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { limitCachesToHeapOf } from '../support/world/small-heap.ts';

setFlagsFromString('--expose-gc');
const collect: () => void = runInNewContext('gc');

/** For the code that V8 compiles meanwhile. */
const SPARE_BYTES = 1.5 * 2 ** 20;
const WARM_UP = 30;

beforeEach(() => limitCachesToHeapOf(32));

async function usedBytes(): Promise<number> {
  // The target of a new `WeakRef` lives until the next pass of the event loop.
  await new Promise(setImmediate);
  collect();
  return process.memoryUsage().heapUsed;
}

async function expectBounded(
  caches: readonly CacheName[],
  times: number,
  use: (at: number) => unknown,
): Promise<void> {
  for (let at = 0; at < WARM_UP; at++) await use(at);
  const before = await usedBytes();
  for (let at = WARM_UP; at < times; at++) await use(at);
  const grownBytes = (await usedBytes()) - before;
  // This also keeps the caches alive while the heap is measured.
  await use(times);
  expect(grownBytes).toBeLessThan(
    caches.reduce((sum, one) => sum + cacheBytesMax(one), SPARE_BYTES),
  );
}

const identities = (job: number, count: number) =>
  Array.from({ length: count }, (_, at) => ({
    ServiceName: `job-${job}-${at}`,
    Datacenters: null,
  }));
const rules = (job: number, count: number): string =>
  identities(job, count)
    .map(({ ServiceName }) => `service "${ServiceName}" { policy = "read" }`)
    .join('\n');

function server() {
  const [state, clock] = [new AclStore(), new ManualClock(START_MS)];
  const { store } = state;
  const tokens = new StoreTokens({ store, clock, datacenter: 'dc1', defaultPolicy: 'deny' });
  return { state, clock, tokens };
}

it.each([
  [1, 3_000],
  [12, 1_500],
])('tokens with %i service identities that are used once and deleted', async (count, times) => {
  const { state, tokens } = server();
  await expectBounded(['rights'], times, (job) => {
    state.token(job, { ServiceIdentities: identities(job, count) });
    expect(tokens.resolve(`s${job}`).allows('service:write', `job-${job}-0`)).toBe(true);
    state.deleteToken(job);
  });
});

it('tokens whose large policy is replaced after each use', async () => {
  const { state, tokens } = server();
  state.token(1, { Policies: links(1) });
  await expectBounded(['rights'], 200, (job) => {
    state.policy(1, rules(job, 100)).token(1, { Policies: links(1) });
    expect(tokens.resolve('s1').allows('service:read', `job-${job}-0`)).toBe(true);
  });
});

it('tokens that combine the same large policies in ever new ways', async () => {
  const { state, tokens } = server();
  for (let at = 0; at < 10; at++) state.policy(at, rules(at, 64));
  await expectBounded(['rights'], 500, (job) => {
    state.token(job, { Policies: links(...[...`${job}`].map(Number)) });
    expect(tokens.resolve(`s${job}`).allows('service:read', `job-${job % 10}-0`)).toBe(true);
    state.deleteToken(job);
  });
});

it('tokens that each get a filtered answer from the cached lists of a server', async () => {
  const { state, clock } = server();
  for (let at = 0; at < 20; at++) {
    state.service(`n${at}`, { Service: 'web' });
    for (let list = 0; list < 40; list++) state.service(`n${at}`, { Service: `web-${list}` });
  }
  // The rights are large, and only the caches behind the endpoint can keep them.
  const resolve = (secret: string) => {
    const own = identities(Number(secret), 60).map((one) => serviceIdentityRules(one.ServiceName));
    const exact = own.map((one) => ({ ...one, named: one.named.slice(0, 2) }));
    return new PolicyAuthorizer(exact, 'deny');
  };
  const deps = simulatedServer({ acls: { resolve }, store: state.store, clock });
  const served = guardedAll(deps, healthEndpoints(deps)).find(
    ({ method }) => method.name === HEALTH_SERVICE_NODES.name,
  );
  await expectBounded(['filteredTokens', 'notes'], 400, async (job) => {
    const asked = { ServiceName: `web-${job % 40}`, Token: `${job}` };
    const request = { ...HEALTH_SERVICE_NODES.request.zero(), ...asked };
    expect(await served?.handle(request, new OwnCall())).toMatchObject({ Nodes: [] });
  });
});

it('tokens with a policy of their own, at a client agent', async () => {
  const clock = new ManualClock(START_MS);
  let job = 0;
  const call = async (_: unknown, { PolicyIDs }: { PolicyIDs?: unknown }) =>
    PolicyIDs
      ? { Policies: [ACLPolicy.of({ ID: uuid(job), Rules: rules(job, 30) })] }
      : { Token: ACLToken.of({ Policies: links(job) }) };
  const tokens = new RemoteTokens({
    ...{ clock, datacenter: 'dc1', defaultPolicy: 'deny', downPolicy: 'extend-cache' },
    ...{ rpc: { call: call as never }, tokenTtlMs: 1000, roleTtlMs: 1000, policyTtlMs: 1000 },
  });
  await expectBounded(['rights', 'rights'], 700, async (at) => {
    job = at;
    expect((await tokens.resolve(`s${at}`)).allows('service:read', `job-${at}-0`)).toBe(true);
  });
});

it("answers of the usual size in an agent's cache", async () => {
  const cache = new AgentCache(new ManualClock());
  const options = { maxAgeMs: null, mustRevalidate: false };
  const { signal } = new AbortController();
  await expectBounded(['agentAnswers'], 1_000, async (at) => {
    const value = Buffer.alloc(30_000, `${at}`).toString();
    const request = { key: `${at}`, options, minIndex: 0, timeoutMs: 1, signal };
    const answer = await cache.get({ ...request, refresh: 'none' }, async () => ({
      value,
      index: 1,
    }));
    expect(answer.value).toBe(value);
  });
});

it('DNS answers for services with many instances', async () => {
  const memory = new AnswerMemory<Prepared>(new ManualClock(), () => 1);
  await expectBounded(['dnsAnswers'], 300, async (job) => {
    const choices = Array.from({ length: 100 }, (_, at) => {
      const record = addressRecord({ ttl: 0 }, Uint8Array.of(10, 0, 0, at));
      return { key: `${at}`, answers: [record], additionals: [] };
    });
    const answer = {
      kind: 'service',
      choices: new Draw(choices, 'random'),
      scope: 'everybody',
    } as const;
    await memory.make(
      `${job}`,
      async () => answer,
      () => true,
    );
    expect(memory.get(`${job}`)).toBe(answer);
  });
});

it('short responses that are compressed', async () => {
  const bodies = new PackedBodies();
  await expectBounded(['compressed'], 2_000, (at) =>
    bodies.pack(Buffer.alloc(4_000, `${at} `).toString()),
  );
});

it("a gateway's routes to services with many instances", async () => {
  const instances = async () =>
    Array.from({ length: 200 }, (_, Port) => ({
      Node: { Node: 'n', Address: '10.0.0.1' },
      Service: { ID: `${Port}`, Service: 'proxy', Address: '', Port: Port + 1 },
      Checks: [],
    }));
  const agent = { problem: () => '', mayRead: async () => true, instances };
  const routes = new ServiceRoutes(agent, new ManualClock());
  const serviceNames = Array.from({ length: 1_001 }, (_, at) => `job-${at}`);
  routes.update({ ...snapshot({}), datacenter: 'dc1', trustDomain: 'td.consul', serviceNames });
  await expectBounded(['gatewayRoutes'], 1_000, async (at) => {
    const route = await routes.find(`job-${at}.default.dc1.internal.td.consul`);
    expect(route).toHaveProperty('healthy.length', 200);
  });
});

it('the delays of locks that are over', async () => {
  const clock = new ManualClock();
  const delays = new LockDelays(clock);
  await expectBounded([], 500, async (at) => {
    delays.begin({ key: Buffer.alloc(20_000, `${at} `).toString(), delayMs: 15_000 });
    await clock.advance(1_000);
  });
});
