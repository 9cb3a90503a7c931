/** DNS over the catalog of a store, in a simulated network with a client and another DNS server. */

import { catalogVersion } from '../../../src/api/dns/catalog-version.ts';
import type { DnsContext } from '../../../src/api/dns/context.ts';
import { type DnsListener, listenDns } from '../../../src/api/dns/listen.ts';
import { Recursors } from '../../../src/api/dns/recursors.ts';
import { Responder } from '../../../src/api/dns/responder.ts';
import { dnsSettings } from '../../../src/api/dns/settings.ts';
import { AgentCache } from '../../../src/api/http/agent-cache.ts';
import { buildPlan } from '../../../src/config/build.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { catalogEndpoints } from '../../../src/server/endpoints/catalog.ts';
import { healthEndpoints } from '../../../src/server/endpoints/health.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { Metrics } from '../../../src/world/metrics/metrics.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { World } from '../../../src/world/world.ts';
import { simulatedServer } from '../store/simulated-server.ts';
import { StoreHarness } from '../store/store-harness.ts';
import { type Asking, questionBytes, type Told, toldBy } from './dns-messages.ts';

const SERVER = '10.9.0.1';
const CLIENT = '10.9.0.2';
export const UPSTREAM = '10.9.0.3';
const HOST = { hostname: 'server', interfaces: [] };
const ANSWER_LIMIT_MS = 10_000;

export interface DnsFixture {
  readonly store: StoreHarness;
  /** Calls so far, each with the name of the method and its request. */
  readonly calls: {
    readonly method: string;
    readonly request: Readonly<Record<string, unknown>>;
  }[];
  /** Milliseconds since the last contact with the leader, as in all answers. */
  lastContactMs: number;
  readonly world: World;
  readonly upstream: World;
  readonly listener: DnsListener;
  readonly responder: Responder;
  run(ms: number): Promise<void>;
  settle<T>(promise: Promise<T>): Promise<T>;
  /** `null`: no answer in ten seconds. */
  send(question: Uint8Array): Promise<Uint8Array | null>;
  ask(asking: Asking): Promise<Told>;
}

/** `settings`: configuration keys with their values. */
export async function dnsFixture(
  settings: Readonly<Record<string, unknown>> = {},
): Promise<DnsFixture> {
  const simulation = createSimulation({ seed: 1 });
  const [world, client, upstream] = [SERVER, CLIENT, UPSTREAM].map(
    (address) => simulation.host({ name: address, addresses: [address] }).world,
  ) as [World, World, World];
  const store = new StoreHarness();
  const calls: DnsFixture['calls'] = [];
  const rpc = callerOf(store, world, () => fixture.lastContactMs);
  const counted: RpcCaller = {
    call: (method, request, signal) => {
      calls.push({ method: method.name, request: request as Readonly<Record<string, unknown>> });
      return rpc.call(method, request, signal);
    },
  };
  const context: DnsContext = {
    rpc: counted,
    cache: new AgentCache(world.clock),
    own: { datacenter: 'dc1', node: 'server', segment: '' },
    token: () => '',
    world,
    metrics: new Metrics(world.clock, 'consul'),
    log: silentLog,
  };
  const responder = new Responder({
    context,
    settings: dnsSettings(buildPlan(new Map(Object.entries(settings)), 'normal', HOST).plan),
    recursors: new Recursors(world, silentLog),
    version: catalogVersion(store.store, context.token),
  });
  const respond = responder.answer.bind(responder);
  const listener = await simulation.settle(
    listenDns({ ...world, respond }, { address: SERVER, port: 8600 }),
  );
  const send = (question: Uint8Array): Promise<Uint8Array | null> =>
    simulation.settle(exchange(client, question, { from: CLIENT, to: SERVER }));
  const fixture: DnsFixture = {
    store,
    calls,
    lastContactMs: 0,
    world,
    upstream,
    listener,
    responder,
    run: (ms) => simulation.run(ms),
    settle: (promise) => simulation.settle(promise),
    send,
    ask: async (asking) => {
      const answer = await send(questionBytes(asking));
      if (answer === null) throw new Error(`no answer to ${asking.name}`);
      return toldBy(answer);
    },
  };
  return fixture;
}

/** Sends a question from one address to port 8600 of another; `null`: no answer in ten seconds. */
export async function exchange(
  { network, clock }: World,
  question: Uint8Array,
  { from, to }: { readonly from: string; readonly to: string },
): Promise<Uint8Array | null> {
  let received: (answer: Uint8Array | null) => void = () => {};
  const answer = new Promise<Uint8Array | null>((resolve) => {
    received = resolve;
  });
  const socket = await network.bindUdp({ address: from, port: 0 }, { received });
  const timer = clock.setTimeout(() => received(null), ANSWER_LIMIT_MS);
  socket.send(question, { address: to, port: 8600 });
  const got = await answer;
  clock.clearTimeout(timer);
  await socket.close();
  return got;
}

function callerOf(store: StoreHarness, world: World, lastContactMs: () => number): RpcCaller {
  const view = () => ({ leading: false, lastContactMs: lastContactMs() });
  const deps = simulatedServer({ world, state: store, view });
  const served = [...healthEndpoints(deps), ...catalogEndpoints(deps)];
  return {
    call: async <Request, Reply>(
      { name }: { readonly name: string },
      request: Request,
      signal: AbortSignal = new AbortController().signal,
    ): Promise<Reply> => {
      const found = served.find(({ method }) => method.name === name);
      return found?.handle(request, { remote: null, signal }) as Promise<Reply>;
    },
  };
}
