// One member of a PostgreSQL cluster that Patroni manages with a lock in Consul's KV store.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface MemberOptions {
  readonly name: string;
  readonly address: string;
  /** `ip:port` of the agent that it uses. */
  readonly agent: string;
  readonly folder: string;
  /** Packages of Python: Patroni and a client of PostgreSQL. */
  readonly packages: string;
  /** Folder of PostgreSQL's programs. */
  readonly binaries: string;
}

/** PostgreSQL does not run as root; `nobody` has this user ID everywhere. */
const NOBODY = 65_534;
/** The system's Python, since `nobody` may not run one that is in a home directory. */
export const PYTHON = '/usr/bin/python3';
export const SCOPE = 'orders';
/** The shortest TTL that Patroni allows for its lock. */
export const LOCK_TTL_S = 20;
const SQL_LIMIT_MS = 15_000;

export interface ClusterMember {
  readonly name: string;
  readonly role: string;
  readonly state: string;
}

export class Member {
  readonly name: string;
  readonly #options: MemberOptions;
  #child: ChildProcess | undefined;
  #output = '';

  constructor(options: MemberOptions) {
    this.name = options.name;
    this.#options = options;
    process.once('exit', () => {
      this.#child?.kill('SIGKILL');
      this.#killPostgres();
    });
    mkdirSync(options.folder, { recursive: true, mode: 0o700 });
    writeFileSync(this.#configPath(), JSON.stringify(configOf(options)));
    if (process.getuid?.() === 0) {
      chmodSync(dirname(options.folder), 0o755);
      for (const path of [options.folder, this.#configPath()]) chownSync(path, NOBODY, NOBODY);
    }
  }

  #configPath(): string {
    return join(this.#options.folder, 'patroni.yml');
  }

  get output(): string {
    return this.#output;
  }

  get running(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  #identity() {
    const { packages, folder } = this.#options;
    const env = { ...process.env, PYTHONPATH: packages, HOME: folder };
    const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
    return { cwd: folder, env, ...user };
  }

  start(): void {
    const child = spawn(PYTHON, ['-m', 'patroni', this.#configPath()], this.#identity());
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk) => {
        this.#output = (this.#output + String(chunk)).slice(-20_000);
      });
    }
    this.#child = child;
  }

  /** PostgreSQL would continue without Patroni, and keep its port. */
  #killPostgres(): void {
    try {
      const pidFile = join(this.#options.folder, 'data/postmaster.pid');
      process.kill(Number(readFileSync(pidFile, 'utf8').split('\n')[0]), 'SIGKILL');
    } catch {
      // It had not started yet, or has ended with Patroni.
    }
  }

  /** Kills Patroni and its PostgreSQL, as a power failure would. */
  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
    this.#killPostgres();
  }

  /** The cluster as this member sees it; `[]` while it does not answer. */
  async cluster(): Promise<readonly ClusterMember[]> {
    const answer = await this.#rest('cluster').catch(() => undefined);
    if (answer?.ok !== true) return [];
    return ((await answer.json()) as { readonly members: readonly ClusterMember[] }).members;
  }

  async switchOver(leader: string): Promise<string> {
    const body = JSON.stringify({ leader });
    return (await this.#rest('switchover', { method: 'POST', body })).text();
  }

  #rest(path: string, request: RequestInit = {}): Promise<Response> {
    return fetch(`http://${this.#options.address}:8008/${path}`, request);
  }

  /** Runs the statement; returns its rows as JSON. */
  sql(statement: string): Promise<string> {
    const script =
      'import json, psycopg, sys\n' +
      `with psycopg.connect("host=${this.#options.address} user=postgres dbname=postgres", autocommit=True) as c:\n` +
      '  r = c.execute(sys.argv[1])\n' +
      '  print(json.dumps(r.fetchall() if r.description else []))\n';
    return new Promise((resolve, reject) => {
      const options = { ...this.#identity(), timeout: SQL_LIMIT_MS };
      execFile(PYTHON, ['-c', script, statement], options, (error, out, err) => {
        if (error === null) resolve(String(out).trim());
        else reject(new Error(`${statement}: ${err}`, { cause: error }));
      });
    });
  }
}

function configOf({ name, address, agent, folder, binaries }: MemberOptions): object {
  const trusted = ['all', 'replication'].map((what) => `host ${what} all 127.0.0.0/8 trust`);
  return {
    scope: SCOPE,
    name,
    restapi: { listen: `${address}:8008`, connect_address: `${address}:8008` },
    consul: { host: agent, register_service: true },
    bootstrap: {
      dcs: {
        ttl: LOCK_TTL_S,
        loop_wait: 2,
        retry_timeout: 5,
        postgresql: { use_pg_rewind: true, parameters: { wal_log_hints: 'on' } },
      },
      initdb: [{ encoding: 'UTF8' }, { locale: 'C' }],
    },
    postgresql: {
      listen: `${address}:5432`,
      connect_address: `${address}:5432`,
      data_dir: join(folder, 'data'),
      bin_dir: binaries,
      pg_hba: trusted,
      parameters: { unix_socket_directories: '' },
      authentication: {
        superuser: { username: 'postgres' },
        replication: { username: 'replicator' },
      },
    },
  };
}
