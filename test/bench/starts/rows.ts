/** What is started, and the CPU time, time and memory that this takes. */

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { killProgram, startCommand, temporaryFolder, until } from '../../interop/program.ts';
import { HttpServer, serverName } from '../../interop/raft-server.ts';
import { cpuNs, residentMib } from '../gossip/usage.ts';

const GROUP = 92;
const LIMIT_MS = 60_000;
/** How often an agent is asked until it answers. */
const ASK_AGAIN_MS = 5;

/** A program with the commands of Consul. */
export interface Started {
  readonly title: string;
  readonly command: readonly [string, ...string[]];
}

export interface Figures {
  /** Of all threads and processes, user and system. */
  readonly cpuMs?: number;
  readonly tookMs?: number;
  /** Of all servers, at the end of that time. */
  readonly residentMib?: number;
}

export interface Row {
  readonly title: string;
  /** Clusters take long, and are started less often. */
  readonly shareOfRounds: number;
  measure(program: Started): Promise<Figures>;
}

/** Runs a command to its end. */
export function runCommand([command, ...args]: readonly string[]): Figures {
  const timed = ['-c', 'TIMEFORMAT="%U %S %R"; time "$@" > /dev/null', '-', command ?? '', ...args];
  const { stderr, status } = spawnSync('bash', timed, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${[command, ...args].join(' ')} has failed: ${stderr}`);
  const last = stderr.trim().split('\n').at(-1) ?? '';
  const [user = 0, system = 0, real = 0] = last.split(' ').map(Number);
  return { cpuMs: (user + system) * 1_000, tookMs: real * 1_000 };
}

/** Starts new servers that find each other; `done` is asked of each until it returns true. */
async function startServers(
  { command: [command, ...args] }: Started,
  count: number,
  done: (server: HttpServer) => Promise<boolean>,
): Promise<Figures> {
  const folder = temporaryFolder();
  const names = Array.from({ length: count }, (_, at) => serverName(GROUP, at + 1));
  const servers = names.map((name) => {
    const flags = [
      ...['-server', `-bootstrap-expect=${count}`, `-node=${name.node}`],
      ...[
        `-bind=${name.host}`,
        `-client=${name.host}`,
        `-data-dir=${join(folder.path, name.node)}`,
      ],
      ...names.filter((other) => other !== name).map(({ host }) => `-retry-join=${host}`),
    ];
    return new HttpServer(name, () => startCommand(command, [...args, 'agent', ...flags]));
  });
  const beganAt = performance.now();
  for (const server of servers) server.up();
  try {
    await Promise.all(servers.map((server) => untilDone(() => done(server))));
    const tookMs = performance.now() - beganAt;
    const cpuMs = servers.reduce((sum, { pid }) => sum + cpuNs(pid ?? 0) / 1e6, 0);
    const mib = servers.reduce((sum, { pid }) => sum + residentMib(pid ?? 0), 0);
    return { cpuMs, tookMs, residentMib: mib };
  } finally {
    await Promise.all(servers.map((server) => server.kill()));
    folder.remove();
  }
}

/** A new server of a federation, with its keys and its gateway. It then runs until `mayEnd`. */
export async function untilStartIsReady(
  { title, command: [command, ...args] }: Started,
  mayEnd = (): boolean => true,
): Promise<Figures> {
  if (title === 'Consul') return {};
  const folder = temporaryFolder();
  const { host } = serverName(GROUP, 8);
  const flags = ['-node=one', `-address=${host}`, `-wan-address=${host}:8443`];
  const beganAt = performance.now();
  const program = startCommand(command, [...args, 'start', ...flags], process.env, folder.path);
  try {
    await untilDone(async () => program.lines.some((line) => line.includes('"msg":"ready"')));
    const tookMs = performance.now() - beganAt;
    await until('the cache of compiled code', LIMIT_MS, mayEnd);
    return { tookMs };
  } finally {
    await killProgram(program);
    folder.remove();
  }
}

/** Like `until`, but asks more often. */
async function untilDone(done: () => Promise<boolean>): Promise<void> {
  const endsAt = performance.now() + LIMIT_MS;
  while (!(await done())) {
    if (performance.now() > endsAt) throw new Error(`a server was not ready in ${LIMIT_MS} ms`);
    await new Promise((resolve) => setTimeout(resolve, ASK_AGAIN_MS));
  }
}

const answers = async (server: HttpServer): Promise<boolean> =>
  (await server.ask('/v1/status/leader')).status !== 0;
const writes = (server: HttpServer): Promise<boolean> => server.put('key', 'value');

/** `agent` is an address for the commands that ask one. */
export function rowsFor(agent: string): readonly Row[] {
  const command = (title: string, ...words: readonly string[]): Row => ({
    title,
    shareOfRounds: 1,
    measure: async (program) => runCommand([...program.command, ...words]),
  });
  const servers = (title: string, count: number, done: typeof answers): Row => ({
    title,
    shareOfRounds: 1 / count,
    measure: (program) => startServers(program, count, done),
  });
  return [
    command('`version`', 'version'),
    command('`kv get`', 'kv', 'get', `-http-addr=${agent}`, 'key'),
    { title: '`start` until it is ready', shareOfRounds: 1, measure: untilStartIsReady },
    servers('a server until its first answer', 1, answers),
    servers('a new server until its first write', 1, writes),
    servers('three new servers until each accepts a write', 3, writes),
  ];
}

/** Starts the agent that commands ask. */
export async function startAsked(program: Started): Promise<{ at: string; end(): Promise<void> }> {
  const name = serverName(GROUP, 9);
  const [command, ...args] = program.command;
  const flags = ['agent', '-dev', `-bind=${name.host}`, `-client=${name.host}`];
  const server = new HttpServer(name, () => startCommand(command, [...args, ...flags]));
  server.up();
  await until('the first write', LIMIT_MS, () => writes(server));
  return { at: `${name.host}:8500`, end: () => server.kill() };
}
