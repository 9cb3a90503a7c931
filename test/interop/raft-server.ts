// A server of a raft cluster for tests, and servers with Consul's HTTP API: ours and real ones.

import { join } from 'node:path';
import { killProgram, NETWORK, type Program, startCommand } from './program.ts';
import { type AgentSetup, agentCommand } from './real-agent.ts';

const ANSWER_LIMIT_MS = 15_000;
const LEAVE_LIMIT_MS = 40_000;
/** Without contact to its leader yet a server forwards the read, which Go servers do not answer. */
const STALE_LIMIT_MS = 1_000;
/** Lines to print of a process that ended by itself. */
const LAST_LINES = 30;

/** A server of the latest configuration, as the called server sees it. */
export interface SeenServer {
  readonly ID: string;
  readonly Address: string;
  readonly Suffrage: string;
}

/** The raft state of a server. */
export interface RunningFederation {
  readonly state: string;
  readonly term: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly snapshotIndex: number;
}

/** Server `number` of cluster `group`: each has its own address. */
export interface ServerName {
  readonly id: string;
  readonly node: string;
  readonly host: string;
  /** Address of its raft port. */
  readonly address: string;
}

export function serverName(group: number, number: number): ServerName {
  const host = `${NETWORK}.${group}.${number}`;
  const last = `${group}${String(number).padStart(2, '0')}`.padStart(12, '0');
  return {
    id: `00000000-0000-4000-8000-${last}`,
    node: `s${group}-${number}`,
    host,
    address: `${host}:8300`,
  };
}

/** Reads the statistics of the raft library. */
export function standingOf(stats: Readonly<Record<string, string>>): RunningFederation {
  return {
    state: stats['state'] ?? '',
    term: Number(stats['term']),
    lastIndex: Number(stats['last_log_index']),
    commitIndex: Number(stats['commit_index']),
    snapshotIndex: Number(stats['last_snapshot_index']),
  };
}

/** For clusters that often lose their leader. All others have the default settings. */
export const QUICK_ELECTIONS = { performance: { raft_multiplier: 1 } };

/** How a server is stopped. */
export type Way = 'leave' | 'SIGTERM' | 'kill -9';

/** A server with Consul's HTTP API: ours, or a real one that `command` starts. */
export class HttpServer {
  readonly name: ServerName;
  readonly #start: () => Program;
  #program: Program | undefined;

  constructor(name: ServerName, start: () => Program) {
    this.name = name;
    this.#start = start;
  }

  up(): void {
    this.#program = this.#start();
  }

  async kill(): Promise<void> {
    await this.stop('kill -9');
  }

  /** Resolves when the process has ended, however long it takes to leave. */
  async stop(way: Way): Promise<void> {
    const program = this.#program;
    if (program === undefined) return;
    if (way === 'leave') await this.ask('/v1/agent/leave', '', LEAVE_LIMIT_MS);
    if (way === 'SIGTERM') program.child.kill('SIGTERM');
    if (way === 'kill -9') await killProgram(program);
    else await program.ended;
    this.#program = undefined;
  }

  /** Freezes the process, or resumes it. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#program?.child.kill(signal);
  }

  /** Process ID of the current run. */
  get pid(): number | undefined {
    return this.#program?.child.pid;
  }

  /** The exit status and the last lines, if the process ended without being killed. */
  get fallen(): string | undefined {
    const child = this.#program?.child;
    const end = child?.exitCode ?? child?.signalCode ?? undefined;
    if (end === undefined) return undefined;
    return `${this.name.node}: ${end}: ${this.lines.slice(-LAST_LINES).join('\n')}`;
  }

  /** Output since its last start. */
  get lines(): readonly string[] {
    return this.#program?.lines ?? [];
  }

  /** Returns status 0 without a response. */
  async ask(
    path: string,
    put?: string,
    limitMs = ANSWER_LIMIT_MS,
  ): Promise<{ status: number; text: string }> {
    try {
      const answer = await fetch(`http://${this.name.host}:8500${path}`, {
        signal: AbortSignal.timeout(limitMs),
        ...(put !== undefined && { method: 'PUT', body: put }),
      });
      return { status: answer.status, text: await answer.text() };
    } catch (error) {
      return { status: 0, text: String(error) };
    }
  }

  /** Returns whether the write was acknowledged. */
  async put(key: string, value: string, limitMs?: number): Promise<boolean> {
    return (await this.putFault(key, value, limitMs)) === null;
  }

  /** Returns the answer to a write that was not acknowledged, and else `null`. */
  async putFault(key: string, value: string, limitMs?: number): Promise<string | null> {
    const { status, text } = await this.ask(`/v1/kv/${key}`, value, limitMs);
    return status === 200 && text.trim() === 'true' ? null : `${status} ${text}`;
  }

  /** Keys and values below `prefix` in this server's own store. */
  async keys(prefix: string): Promise<ReadonlyMap<string, string>> {
    const { status, text } = await this.ask(
      `/v1/kv/${prefix}?recurse&stale`,
      undefined,
      STALE_LIMIT_MS,
    );
    if (status !== 200) return new Map();
    const rows = JSON.parse(text) as readonly { Key: string; Value: string | null }[];
    return new Map(rows.map((row) => [row.Key, textOf(row.Value)]));
  }

  async #stats(limitMs?: number): Promise<Readonly<Record<string, string>>> {
    const { status, text } = await this.ask('/v1/agent/self', undefined, limitMs);
    if (status !== 200) return {};
    const self = JSON.parse(text) as { Stats: { raft: Readonly<Record<string, string>> } };
    return self.Stats.raft;
  }

  async standing(limitMs?: number): Promise<RunningFederation> {
    return standingOf(await this.#stats(limitMs));
  }

  /** ID of the server that it considers the leader. */
  async leader(): Promise<string | undefined> {
    const path = '/v1/operator/raft/configuration?stale';
    const { status, text } = await this.ask(path, undefined, STALE_LIMIT_MS);
    if (status !== 200) return undefined;
    const seen = JSON.parse(text) as { Servers: readonly { ID: string; Leader: boolean }[] };
    return seen.Servers.find(({ Leader }) => Leader)?.ID;
  }

  async servers(): Promise<readonly SeenServer[]> {
    const stats = await this.#stats();
    const text = stats['latest_configuration'] ?? '';
    const found = text.matchAll(/\{Suffrage:(\w+) ID:(\S+) Address:([^}]+)\}/g);
    return [...found].map(([, Suffrage, ID, Address]) => ({
      ID: ID ?? '',
      Address: Address ?? '',
      Suffrage: Suffrage ?? '',
    }));
  }
}

/** One of our servers, with all its files below `folder`. `build` is the program of another build. */
export function ourServer(
  folder: string,
  name: ServerName,
  more: object,
  build?: string,
): HttpServer {
  return serverOf(folder, name, more, { build });
}

/** A real Consul server, with all its files below `folder`. */
export function consulServer(
  consul: string,
  folder: string,
  name: ServerName,
  more: object,
): HttpServer {
  return serverOf(folder, name, more, { consul });
}

function serverOf(
  folder: string,
  name: ServerName,
  more: object,
  maker: Pick<AgentSetup, 'consul' | 'build'>,
): HttpServer {
  const settings = {
    server: true,
    node_id: name.id,
    datacenter: 'dc1',
    ports: { dns: -1 },
    ...more,
  };
  const place = { node: name.node, address: name.host, dataDir: join(folder, name.node) };
  const [program, ...args] = agentCommand({ ...maker, ...place, settings });
  return new HttpServer(name, () => startCommand(program, args));
}

export function textOf(base64: string | null): string {
  return Buffer.from(base64 ?? '', 'base64').toString('utf8');
}
