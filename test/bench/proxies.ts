/**
 * Many proxies on one agent, and one endpoint that changes: how long until the last proxy has it,
 * and what that costs. `CONSUL_BIN_TODAY` is the path of a Consul to measure too. `npm
 * run bench -- proxies [--proxies=1000] [--changes=10]`
 *
 * With `--pods` the proxies have no agent, as on Kubernetes: they are in the catalog, ten for each
 * service, and each has a token of its own. The Consul is then that of `CONSUL_BIN_NEW`.
 */

import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { killProgram, NETWORK, type Program, startCommand, until } from '../interop/program.ts';
import { POD_NODE } from '../support/dataplane-calls.ts';
import { cpuNs, residentMib } from './gossip/usage.ts';
import { ManyProxies } from './proxies/many-proxies.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const START_MS = 30_000;
const CONNECT_MS = 120_000;
const CHANGE_MS = 60_000;
/** Pause between changes, until all traffic of the last one has ended. */
const REST_MS = 1_000;
const REGISTRATIONS_AT_ONCE = 20;
const PODS_PER_SERVICE = 10;
const MANAGEMENT = randomUUID();
const ACLS = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${MANAGEMENT}" } }`;

interface Figures {
  readonly name: string;
  readonly connectedMs: number;
  readonly lastMs: readonly number[];
  readonly cpuMs: number;
  readonly mib: number;
}

const { values } = parseArgs({
  options: {
    proxies: { type: 'string', default: '1000' },
    pods: { type: 'boolean', default: false },
    changes: { type: 'string', default: '10' },
  },
});
const [proxies, changes] = [Number(values.proxies), Number(values.changes)];
const ids = Array.from({ length: proxies }, (_, n) => `web-${n}-proxy`);
const tokens = new Map(values.pods ? ids.map((id) => [id, randomUUID()]) : []);

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function put(host: string, path: string, body: object): Promise<void> {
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

async function registerProxies(host: string): Promise<void> {
  const left = ids.map((ID, n) => ({
    Kind: 'connect-proxy',
    ID,
    Name: 'web-proxy',
    Port: 20_000 + n,
    Proxy: {
      DestinationServiceName: values.pods ? `web${Math.floor(n / PODS_PER_SERVICE)}` : 'web',
      Upstreams: [{ DestinationName: 'api', LocalBindPort: 9191 }],
    },
  }));
  const worker = async (): Promise<void> => {
    for (let next = left.pop(); next !== undefined; next = left.pop()) {
      const SecretID = tokens.get(next.ID);
      if (SecretID === undefined) {
        await put(host, '/v1/agent/service/register', next);
        continue;
      }
      const { Name: _, ...proxy } = next;
      const ServiceName = proxy.Proxy.DestinationServiceName;
      const Service = { ...proxy, Service: `${ServiceName}-sidecar-proxy` };
      await put(host, '/v1/catalog/register', { Node: POD_NODE, Address: '10.0.0.8', Service });
      const ServiceIdentities = [{ ServiceName }];
      await put(host, '/v1/acl/token', { SecretID, Local: true, ServiceIdentities });
    }
  };
  await Promise.all(Array.from({ length: REGISTRATIONS_AT_ONCE }, worker));
}

async function measure(name: string, host: string, agent: Program): Promise<Figures> {
  const pid = agent.child.pid ?? 0;
  await until(`${name} has an authority`, START_MS, async () => {
    const roots = await fetch(`http://${host}:8500/v1/connect/ca/roots`).catch(() => undefined);
    return roots?.ok === true && (await roots.text()).includes('BEGIN CERTIFICATE');
  });
  await moveUpstream(host, 1);
  await registerProxies(host);
  const crowd = new ManyProxies();
  const began = performance.now();
  await crowd.connect(`${host}:8502`, ids, CONNECT_MS, tokens);
  const connectedMs = performance.now() - began;
  await pause(5 * REST_MS);
  const lastMs: number[] = [];
  const cpuBefore = cpuNs(pid);
  for (let change = 0; change < changes; change += 1) {
    const all = crowd.next(proxies, CHANGE_MS);
    const changed = performance.now();
    await moveUpstream(host, 2 + change);
    await all;
    lastMs.push(performance.now() - changed);
    await pause(REST_MS);
  }
  const cpuMs = (cpuNs(pid) - cpuBefore) / 1e6 / changes;
  const mib = residentMib(pid);
  crowd.close();
  return { name, connectedMs, lastMs, cpuMs, mib };
}

function line({ name, connectedMs, lastMs, cpuMs, mib }: Figures): string {
  const sorted = lastMs.toSorted((a, b) => a - b);
  const [median, worst] = [sorted[Math.floor(sorted.length / 2)] ?? 0, sorted.at(-1) ?? 0];
  return [
    name.padEnd(8),
    `last proxy after ${median.toFixed(0)} ms (worst ${worst.toFixed(0)})`,
    `${cpuMs.toFixed(0)} ms CPU a change`,
    `${mib.toFixed(0)} MiB`,
    `all connected after ${(connectedMs / 1000).toFixed(1)} s`,
  ].join(', ');
}

async function play(name: string, host: string, command: readonly string[]): Promise<void> {
  const [program = '', ...args] = command;
  const at = [
    'agent',
    '-dev',
    `-node=${name}`,
    `-bind=${host}`,
    `-client=${host}`,
    '-log-level=err',
    ...(values.pods ? [`-hcl=${ACLS}`] : []),
  ];
  const agent = startCommand(program, [...args, ...at], {
    ...process.env,
    CHECKPOINT_DISABLE: '1',
  });
  try {
    process.stdout.write(`${line(await measure(name, host, agent))}\n`);
  } catch (error) {
    process.stdout.write(`${agent.lines.slice(-20).join('\n')}\n`);
    throw error;
  } finally {
    await killProgram(agent);
  }
}

execFileSync(process.execPath, ['src/build.mjs', '--if-needed'], { cwd: ROOT });
process.stdout.write(
  `${proxies} ${values.pods ? 'pods' : 'proxies'} on one agent, ${changes} changes of one endpoint\n`,
);
await play('mobius', `${NETWORK}.7.1`, [process.execPath, `${ROOT}dist/main.js`]);
const consul = process.env[values.pods ? 'CONSUL_BIN_NEW' : 'CONSUL_BIN_TODAY'];
if (consul) await play('consul', `${NETWORK}.7.2`, [consul]);
process.exit(0);
