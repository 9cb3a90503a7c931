// The real processes that get the messages, each with a heap of 256 MB, and how to tell what a
// message has cost them.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TlsIdentity } from '../../../src/world/world.ts';
import { BUNDLE, killProgram, NETWORK, type Program, until } from '../program.ts';
import { agentCommand, LONE_SERVER } from '../real-agent.ts';
import { type Host, type Hosts, READY_MS } from '../started-nodes.ts';
import { identityOf } from '../stolen-directory.ts';

export const DATACENTER = 'east';
/** The one proxy that is registered at the node of `start`. */
export const PROXY = 'web-sidecar-proxy';
const SMALL_HEAP = [process.execPath, '--max-old-space-size=256', BUNDLE];
const IDLE_CHECK_MS = 40;

/** What a caller can show. An expelled host still has the gossip key, until that is rotated. */
export interface Caller {
  readonly identity?: TlsIdentity;
  readonly gossipKey?: Uint8Array;
  readonly token: string;
}

export type CallerName =
  'no certificate' | 'an expelled certificate' | 'a client agent' | 'a server';

export class Target {
  readonly address: string;
  readonly #program: Program;

  constructor(address: string, program: Program) {
    this.address = address;
    this.#program = program;
  }

  /**
   * Asks for the leader again and again, until `work` is done and the server is idle. Resolves with
   * the longest delay in milliseconds. That is the CPU time of the server's main thread while a
   * request waited, so other programs on the machine do not count. Rejects if the server ends.
   */
  async longestDelay(work: Promise<unknown>): Promise<number> {
    let isDone = false;
    const done = work.finally(() => {
      isDone = true;
    });
    // It is awaited below, after the loop.
    done.catch(() => {});
    let longest = 0;
    for (let isOver = false; !isOver;) {
      const wasDone = isDone;
      const before = this.#times();
      await this.#askLeader();
      // The pace of the requests. After the work, each pause also shows whether the server is idle.
      await sleep(wasDone ? IDLE_CHECK_MS : 5);
      const after = this.#times();
      longest = Math.max(longest, after.runMs - before.runMs);
      isOver = wasDone && after.busyMs - before.busyMs < IDLE_CHECK_MS / 2;
    }
    await done;
    return longest;
  }

  async #askLeader(): Promise<void> {
    try {
      await (await fetch(`http://${this.address}:8500/v1/status/leader`)).text();
    } catch (cause) {
      const lines = this.#program.lines.slice(-25).map((line) => line.slice(0, 200));
      throw new Error(`the server does not answer:\n${lines.join('\n')}`, { cause });
    }
  }

  /** Of the main thread: how long it has run, and how long it has run or waited for a core. */
  #times(): { readonly runMs: number; readonly busyMs: number } {
    const { pid } = this.#program.child;
    const stats = readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8');
    const [runMs = 0, waitMs = 0] = stats.split(' ').map((ns) => Number(ns) / 1e6);
    return { runMs, busyMs: runMs + waitMs };
  }
}

export interface Lab {
  /** A server of `mobius start`, with a gateway, a sidecar and a port for proxies. */
  readonly start: Target;
  /** A server of `mobius agent` that denies by default, but has no TLS and no gossip key. */
  readonly plain: Target;
  readonly host: Host;
  readonly callers: Readonly<Record<CallerName, Caller>>;
  /** The public port of the sidecar. */
  readonly sidecarPort: number;
}

export async function openLab(hosts: Hosts): Promise<Lab> {
  const host = hosts.host('east');
  const [start, plain] = await Promise.all([startServer(host), plainServer(hosts.host('plain'))]);
  const ask = async (method: string, path: string, body?: object) => {
    const headers = { 'X-Consul-Token': host.managementToken() };
    const options = { method, headers, body: JSON.stringify(body) };
    const answer = await fetch(`http://${start.address}:8500/v1/${path}`, options);
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${path}: ${answer.status} ${text}`);
    return JSON.parse(text || 'null');
  };
  const [client, expelled] = await Promise.all([
    joinedClient(hosts, host, 3),
    joinedClient(hosts, host, 4),
  ]);
  await host.output('federation expel -yes app-4');
  await ask('PUT', 'agent/service/register', {
    Name: 'web',
    Port: 9,
    Connect: { SidecarService: {} },
  });
  const { SecretID } = await ask('PUT', 'acl/token', {
    ServiceIdentities: [{ ServiceName: 'web' }],
    NodeIdentities: [{ NodeName: 'outside', Datacenter: DATACENTER }],
  });
  const { Sidecar } = await ask('PUT', 'agent/expose/db', { Port: 9 });
  const own = await ask('GET', `agent/service/${Sidecar.ID}`);
  const callers = {
    'no certificate': { token: '' },
    'an expelled certificate': expelled,
    // Its token may also write a service, and a node of the catalog.
    'a client agent': { ...client, token: SecretID },
    'a server': callerOf(host),
  };
  return { start, plain, host, callers, sidecarPort: own.Port };
}

async function startServer(host: Host): Promise<Target> {
  const address = `${NETWORK}.81.1`;
  writeFileSync(join(host.folder, 'more.json'), JSON.stringify({ ports: { grpc: 8502 } }));
  const program = host.launch([
    ...SMALL_HEAP,
    ...['start', `-datacenter=${DATACENTER}`, '-node=east-1', '-config-file=more.json'],
    ...[`-address=${address}`, `-wan-address=${address}:8443`, '-proxy-protocol-from=127.0.0.2'],
  ]);
  await until('the start', READY_MS, () => {
    if (program.child.exitCode !== null) throw new Error(program.lines.join('\n'));
    return program.lines.some((line) => line.includes('"msg":"ready"'));
  });
  return new Target(address, program);
}

async function plainServer(host: Host): Promise<Target> {
  const address = `${NETWORK}.81.2`;
  const acl = { enabled: true, default_policy: 'deny' };
  const settings = { ...LONE_SERVER, datacenter: DATACENTER, acl, connect: { enabled: true } };
  const dataDir = join(host.folder, 'data');
  const [, , ...args] = agentCommand({ node: 'plain', address, dataDir, settings });
  const program = host.launch([...SMALL_HEAP, ...args, '-inspect', `-inspect-address=${address}`]);
  await until('a leader', READY_MS, async () => {
    const answer = await fetch(`http://${address}:8500/v1/status/leader`).catch(() => undefined);
    return answer?.ok === true && (await answer.text()) !== '""';
  });
  return new Target(address, program);
}

/** Joins and stops: only its files are needed. */
async function joinedClient(hosts: Hosts, server: Host, number: number): Promise<Caller> {
  const host = hosts.host(`app-${number}`);
  const invitation = await server.output(`federation invite -client app-${number}`);
  await killProgram(await host.start(`-join=${invitation} -address=${NETWORK}.81.${number}`));
  return callerOf(host);
}

function callerOf(host: Host): Caller {
  const path = join(host.folder, 'mobius-data/federation/node.json');
  const { gossipKey, agentToken } = JSON.parse(readFileSync(path, 'utf8'));
  const identity = identityOf(host);
  return { identity, gossipKey: Buffer.from(gossipKey, 'base64'), token: agentToken };
}
