// A service in dc1 calls one in dc2 through Envoys only: a sidecar beside each, a mesh gateway in
// each datacenter, all started by the documented commands.

import { createServer, request, type Server } from 'node:http';
import { afterEach, describe, expect, test } from 'vitest';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { figure, NETWORK, pause, until } from '../program.ts';
import { envoyArgs, RunningFederation } from '../running-federation.ts';

const envoy = pathOr('services that call each other through Envoys', envoyPeer());
const LIMIT_MS = 240_000;
const CALL_PACE_MS = 20;
const ANSWER_LIMIT_MS = 5_000;
/** A gateway is checked every 10 s, and a datacenter may report its gateways only every 5 s. */
const HEALED_LIMIT_MS = 40_000;
/** Calls count as denied when none has passed for this time. */
const DENIED_MS = 1_000;
/** How long calls are observed after the agent is back, and its Envoy has connected to it. */
const WATCHED_MS = 4_000;

const WEB = `${NETWORK}.1.50`;
const API = `${NETWORK}.2.50`;
const UPSTREAM = { host: WEB, port: 9191 };

let standing: RunningFederation | undefined;
let app: Server | undefined;

afterEach(async () => {
  await standing?.stop();
  standing = undefined;
  app?.close();
  app?.closeAllConnections();
});

/** Sends one request on a new connection; returns its result. */
function call(): Promise<string> {
  return new Promise((resolve) => {
    const asked = request({ ...UPSTREAM, agent: false, timeout: ANSWER_LIMIT_MS }, (answer) => {
      let text = '';
      answer.on('data', (chunk) => {
        text += String(chunk);
      });
      answer.on('end', () => resolve(text));
      answer.on('error', (error) => resolve(error.message));
    });
    asked.on('timeout', () => asked.destroy(new Error('no answer')));
    asked.on('error', (error) => resolve(error.message));
    asked.end();
  });
}

const GREETING = 'hello from dc2';
const passes = async (): Promise<boolean> => (await call()) === GREETING;

/** Waits until the condition holds; returns the milliseconds that this took. */
async function after(
  what: string,
  limitMs: number,
  holds: () => Promise<boolean>,
): Promise<number> {
  const began = performance.now();
  await until(what, limitMs, holds);
  return Math.round(performance.now() - began);
}

async function put(
  federation: RunningFederation,
  dc: number,
  path: string,
  body: object,
): Promise<void> {
  const { status, text } = await federation.ask(federation.server(dc), path, JSON.stringify(body));
  expect(status, `${path}: ${text}`).toBe(200);
}

/** The service with its proxy, and the Envoy of `connect envoy -sidecar-for`. */
async function sidecar(
  federation: RunningFederation,
  dc: number,
  name: string,
  address: string,
  upstreams: readonly object[],
): Promise<void> {
  await put(federation, dc, '/v1/agent/service/register', {
    Name: name,
    Address: address,
    Port: 9090,
    Connect: {
      SidecarService: { Proxy: { LocalServiceAddress: address, Upstreams: upstreams } },
    },
  });
  federation.plans(name, [
    'connect',
    'envoy',
    `-sidecar-for=${name}`,
    `-http-addr=${NETWORK}.${dc}.1:8500`,
    ...envoyArgs(envoy ?? '', dc, address),
    '--',
    '--concurrency',
    '1',
  ]);
  federation.up(name);
}

function setIntention(federation: RunningFederation, Action: 'allow' | 'deny'): Promise<void> {
  const body = { Kind: 'service-intentions', Name: 'api', Sources: [{ Name: 'web', Action }] };
  return put(federation, 1, '/v1/config', body);
}

describe.skipIf(envoy === null)('a service in dc1 calls one in dc2 through Envoys', () => {
  test('during all restarts and changes', { timeout: LIMIT_MS }, async () => {
    app = createServer((_, answer) => answer.end(GREETING)).listen(9090, API);
    const federation = await RunningFederation.start({ servers: [1, 1], envoy: envoy ?? '' });
    standing = federation;
    await put(federation, 1, '/v1/config', {
      Kind: 'proxy-defaults',
      Name: 'global',
      MeshGateway: { Mode: 'local' },
    });
    await sidecar(federation, 2, 'api', API, []);
    await sidecar(federation, 1, 'web', WEB, [
      {
        DestinationName: 'api',
        Datacenter: 'dc2',
        LocalBindAddress: UPSTREAM.host,
        LocalBindPort: UPSTREAM.port,
      },
    ]);
    figure(`first call after ${await after('a call', HEALED_LIMIT_MS, passes)} ms`);

    // Repeated, because the machine may have been busy with something else.
    await until('changes in force within a second', HEALED_LIMIT_MS, async () => {
      await setIntention(federation, 'deny');
      const denied = await untilDenied();
      await setIntention(federation, 'allow');
      const allowed = await after('an allowed call', HEALED_LIMIT_MS, passes);
      figure(`denied after ${denied} ms, allowed after ${allowed} ms`);
      return Math.max(denied, allowed) < 1_000;
    });

    await federation.kill('dc2-gateway');
    expect(await passes()).toBe(false);
    federation.up(federation.addGateway(2, 1));
    figure(`another gateway: healed after ${await after('healing', HEALED_LIMIT_MS, passes)} ms`);

    // dc1 considers the ended gateway healthy until its check fails.
    await until('one usable gateway', HEALED_LIMIT_MS, async () => (await usable()).length === 1);
    federation.up('dc2-gateway');
    await until('two usable gateways', HEALED_LIMIT_MS, async () => (await usable()).length === 2);
    // The agent that restarts below begins with its replicated list of the gateways of dc2.
    await until('two replicated gateways', HEALED_LIMIT_MS, () => areReplicated(federation));
    await federation.kill('dc2-gateway-1');
    expect(await failures(2_000)).toEqual([]);

    await federation.kill('dc1-server1');
    const failed = await failures(1_000);
    federation.up('dc1-server1');
    const connected = () =>
      federation.lines('dc1-server1').some((line) => line.includes('proxy connected'));
    failed.push(...(await failures(HEALED_LIMIT_MS, connected)), ...(await failures(WATCHED_MS)));
    expect(failed).toEqual([]);
    expect(refusals(federation)).toEqual([]);
    expect(federation.fallen()).toEqual([]);
  });
});

/** Calls for this time, or until `done` returns true; returns the errors with their time. */
async function failures(forMs: number, done: () => boolean = () => false): Promise<string[]> {
  const failed: string[] = [];
  const began = performance.now();
  while (performance.now() < began + forMs && !done()) {
    const calledAt = Math.round(performance.now() - began);
    const answer = await call();
    if (answer !== GREETING) failed.push(`after ${calledAt} ms: ${answer}`);
    await pause(CALL_PACE_MS);
  }
  return failed;
}

/** Calls until all are denied; returns the milliseconds until the last one that passed. */
async function untilDenied(): Promise<number> {
  const began = performance.now();
  let passedAt = began;
  await until('only denied calls', HEALED_LIMIT_MS, async () => {
    if (await passes()) passedAt = performance.now();
    return performance.now() - passedAt >= DENIED_MS;
  });
  return Math.round(passedAt - began);
}

/** The gateways of dc2 that the Envoy of dc1's gateway considers healthy. */
async function usable(): Promise<readonly string[]> {
  const answer = await fetch(`http://${NETWORK}.1.100:19000/clusters`);
  const endpoint = /^dc2\.internal\..*::(.*:\d+)::health_flags::healthy$/gm;
  return [...(await answer.text()).matchAll(endpoint)].map(([, address = '']) => address);
}

/** Whether the federation state in dc1 has both gateways of dc2 as healthy. */
async function areReplicated(federation: RunningFederation): Promise<boolean> {
  const path = '/v1/internal/federation-states/mesh-gateways';
  const { text } = await federation.ask(federation.server(1), path);
  const gateways: readonly { Checks: readonly { Status: string }[] }[] = JSON.parse(text).dc2 ?? [];
  const healthy = gateways.filter(({ Checks }) => Checks.every((one) => one.Status === 'passing'));
  return healthy.length === 2;
}

function refusals(federation: RunningFederation): readonly string[] {
  return federation.ids
    .flatMap((id) => federation.lines(id))
    .filter((line) => line.includes('refuses its configuration'));
}
