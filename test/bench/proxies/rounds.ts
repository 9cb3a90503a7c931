/** Starts one agent, connects many proxies to it, and changes an endpoint that all of them have. */

import { randomUUID } from 'node:crypto';
import { setup as build } from '../../interop/build.ts';
import { BUNDLE, killProgram, type Program, startCommand, until } from '../../interop/program.ts';
import { cpuNs, residentMib } from '../gossip/usage.ts';
import { ManyProxies } from './many-proxies.ts';

const START_MS = 30_000;
const CONNECT_MS = 120_000;
const CHANGE_MS = 60_000;
/** Pause between changes, until all traffic of the last one has ended. */
const REST_MS = 1_000;
const REGISTRATIONS_AT_ONCE = 20;

/** The token of all writes. */
export const MANAGEMENT = randomUUID();
export const UPSTREAMS = [{ DestinationName: 'api', LocalBindPort: 9191 }];

export interface Crowd {
  readonly ids: readonly string[];
  /** By ID. Proxies with a token are pods. */
  readonly tokens?: ReadonlyMap<string, string>;
  readonly changes: number;
  register(host: string, id: string, number: number): Promise<void>;
}

interface Figures {
  readonly connectedMs: number;
  readonly lastMs: readonly number[];
  readonly cpuMs: number;
  readonly mib: number;
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** The command that starts mobius. */
export function builtMobius(): readonly string[] {
  build();
  return [process.execPath, BUNDLE];
}

export async function put(host: string, path: string, body: object): Promise<void> {
  const request = {
    method: 'PUT',
    body: JSON.stringify(body),
    headers: { 'X-Consul-Token': MANAGEMENT },
  };
  const answer = await fetch(`http://${host}:8500${path}`, request);
  if (!answer.ok) throw new Error(`${path}: ${answer.status} ${await answer.text()}`);
}

/** Registers the upstream of all proxies with a new port. */
function moveUpstream(host: string, port: number): Promise<void> {
  return put(host, '/v1/catalog/register', {
    Node: 'elsewhere',
    Address: '10.0.0.9',
    Service: { Service: 'api', Port: port, Connect: { Native: true } },
  });
}

async function registerAll(host: string, { ids, register }: Crowd): Promise<void> {
  const left = ids.entries();
  const worker = async (): Promise<void> => {
    for (const [number, id] of left) await register(host, id, number);
  };
  await Promise.all(Array.from({ length: REGISTRATIONS_AT_ONCE }, worker));
}

async function measure(crowd: Crowd, host: string, agent: Program): Promise<Figures> {
  const { ids, tokens, changes } = crowd;
  const pid = agent.child.pid ?? 0;
  await until('a certificate authority', START_MS, async () => {
    const roots = await fetch(`http://${host}:8500/v1/connect/ca/roots`).catch(() => undefined);
    return roots?.ok === true && (await roots.text()).includes('BEGIN CERTIFICATE');
  });
  await moveUpstream(host, 1);
  await registerAll(host, crowd);
  const proxies = new ManyProxies();
  const began = performance.now();
  await proxies.connect(`${host}:8502`, ids, CONNECT_MS, tokens);
  const connectedMs = performance.now() - began;
  await pause(5 * REST_MS);
  const lastMs: number[] = [];
  const cpuBefore = cpuNs(pid);
  for (let change = 0; change < changes; change += 1) {
    const all = proxies.next(ids.length, CHANGE_MS);
    const changed = performance.now();
    await moveUpstream(host, 2 + change);
    await all;
    lastMs.push(performance.now() - changed);
    await pause(REST_MS);
  }
  const cpuMs = (cpuNs(pid) - cpuBefore) / 1e6 / changes;
  const mib = residentMib(pid);
  proxies.close();
  return { connectedMs, lastMs, cpuMs, mib };
}

function line({ connectedMs, lastMs, cpuMs, mib }: Figures): string {
  const sorted = lastMs.toSorted((a, b) => a - b);
  const [median, worst] = [sorted[Math.floor(sorted.length / 2)] ?? 0, sorted.at(-1) ?? 0];
  return [
    `last proxy after ${median.toFixed(0)} ms (worst ${worst.toFixed(0)})`,
    `${cpuMs.toFixed(0)} ms CPU a change`,
    `${mib.toFixed(0)} MiB`,
    `all connected after ${(connectedMs / 1000).toFixed(1)} s`,
  ].join(', ');
}

/** Prints the figures of one agent. `settings` are pieces of its configuration. */
export async function play(
  crowd: Crowd,
  name: string,
  host: string,
  [program = '', ...args]: readonly string[],
  settings: readonly string[] = [],
): Promise<void> {
  const flags = ['-dev', '-node=bench', `-bind=${host}`, `-client=${host}`, '-log-level=err'];
  const all = [...args, 'agent', ...flags, ...settings.map((one) => `-hcl=${one}`)];
  const agent = startCommand(program, all, { ...process.env, CHECKPOINT_DISABLE: '1' });
  try {
    process.stdout.write(`${name}: ${line(await measure(crowd, host, agent))}\n`);
  } catch (error) {
    process.stdout.write(`${agent.lines.slice(-20).join('\n')}\n`);
    throw error;
  } finally {
    await killProgram(agent);
  }
}
