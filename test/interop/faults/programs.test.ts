// Goal: no program of a check or a watch holds up a server, and no fault of the child process that
// runs them leaves anything behind. A steady writer runs beside each trouble.

import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hangingMount, lacksHungMounts } from '../hung-mount.ts';
import {
  BUNDLE,
  figure,
  killProgram,
  NETWORK,
  pause,
  startCommand,
  temporaryFolder,
  until,
} from '../program.ts';
import { agentCommand, LONE_SERVER } from '../real-agent.ts';

const LIMIT_MS = 120_000;
const COUNT_POLL_MS = 500;
const WRITE_PACE_MS = 100;
const SECRET = 'not-for-the-process-list';
let lastHost = 0;

interface Setup {
  readonly watches?: readonly object[];
  readonly enter?: readonly string[];
  readonly build?: string;
  readonly outputBytesMax?: number;
  readonly variables?: Readonly<Record<string, string>>;
}

async function startServer(setup: Setup = {}) {
  const { watches = [], enter = [], build, outputBytesMax = 4096, variables } = setup;
  const folder = temporaryFolder();
  const address = `${NETWORK}.53.${++lastHost}`;
  const settings = {
    ...LONE_SERVER,
    enable_script_checks: true,
    log_json: true,
    watches,
    check_output_max_size: outputBytesMax,
  };
  const dataDir = join(folder.path, 'data');
  const command = agentCommand({ node: 'one', address, dataDir, settings, build });
  const [file = '', ...args] = [...enter, ...command];
  const program = startCommand(file, args, { ...process.env, ...variables, SECRET });
  onTestFinished(() => killProgram(program).then(folder.remove));
  const call = async (path: string, body?: unknown): Promise<string> => {
    const put = body !== undefined && { method: 'PUT', body: JSON.stringify(body) };
    const signal = AbortSignal.timeout(LIMIT_MS);
    const answer = await fetch(`http://${address}:8500/v1/${path}`, { ...put, signal });
    if (!answer.ok) throw new Error(`${path}: ${await answer.text()}`);
    return answer.text();
  };
  await until('a write', LIMIT_MS, () => call('kv/first', 1).then(Boolean, () => false));
  const checks = (Name: string, definitions: readonly object[]) =>
    call('agent/service/register', {
      Name,
      Checks: definitions.map((one, at) => ({ CheckID: `${Name}-${at}`, Interval: '1s', ...one })),
    });
  const shown = async (id: string): Promise<string> => {
    const { Status, Output } = JSON.parse(await call('agent/checks'))[id];
    return `${Status}: ${Output}`;
  };
  const shows = (id: string, text: string) =>
    until(`"${text}" in ${id}`, LIMIT_MS, async () => (await shown(id)).includes(text));
  /** Resolves when a new check has passed, so that programs are known to run. */
  const runsPrograms = async (word: string): Promise<void> => {
    await checks(word, [{ Args: ['sh', '-c', `echo ${word} $SECRET`] }]);
    await shows(`${word}-0`, `passing: ${word} ${SECRET}`);
  };
  const logged = (text: string) => program.lines.filter((line) => line.includes(text));
  const child = () => JSON.parse(logged('a child process is started').at(-1) ?? '{}').child;
  const pid = program.child.pid ?? 0;
  return {
    ...program,
    process: program.child,
    pid,
    call,
    checks,
    shows,
    runsPrograms,
    logged,
    child,
  };
}

type Server = Awaited<ReturnType<typeof startServer>>;

/** Writes ten times a second during `trouble`. No write may fail, and no child be replaced. */
async function writesDuring(server: Server, what: string, trouble: () => Promise<unknown>) {
  const times: number[] = [];
  let isOver = false;
  const write = async (): Promise<void> => {
    while (!isOver) {
      const startMs = performance.now();
      await server.call('kv/steady', times.length);
      times.push(Math.round(performance.now() - startMs));
      await pause(WRITE_PACE_MS);
    }
  };
  const ending = trouble().finally(() => {
    isOver = true;
  });
  await Promise.all([write(), ending]);
  times.sort((a, b) => a - b);
  const median = times[times.length >> 1];
  figure(`${what}: ${times.length} writes, median ${median} ms, longest ${times.at(-1)} ms`);
  expect(server.logged('a child process is replaced')).toEqual([]);
}

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly name: string;
}

/** All processes but zombies. */
function processes(): readonly Process[] {
  return readdirSync('/proc').flatMap((pid) => {
    try {
      const stat = readFileSync(`/proc/${Number(pid)}/stat`, 'utf8');
      const [, name = '', state, parent] = /\((.*)\) (\S) (\d+)/.exec(stat) ?? [];
      return state === 'Z' ? [] : [{ pid: Number(pid), parent: Number(parent), name }];
    } catch {
      return [];
    }
  });
}

function below(pid: number, all = processes()): readonly Process[] {
  return all.filter(({ parent }) => parent === pid).flatMap((one) => [one, ...below(one.pid, all)]);
}

const count = (server: Server, name: string): number =>
  below(server.pid).filter((one) => one.name === name).length;

const untilGone = (gone: readonly Process[]) =>
  until('the end of all that was started', LIMIT_MS, () =>
    processes().every(({ pid }) => !gone.some((one) => one.pid === pid)),
  );

const handlers = (length: number, args: readonly string[]) =>
  Array.from({ length }, (_, at) => ({ type: 'key', key: `watched/${at}`, args }));

/** A handler that hangs, with a process of its own in the background. */
const HANGING = handlers(1, ['sh', '-c', 'sleep 600 & sleep 600']);

async function untilHanging(server: Server): Promise<readonly Process[]> {
  await server.call('kv/watched/0', 1);
  await until('the handler', LIMIT_MS, () => count(server, 'sleep') === 2);
  // The child has reported the handler by the time that it has run another program.
  await server.runsPrograms('before');
  return below(server.pid);
}

test('a server has no child until a program is due, and that child needs no file of the program', async () => {
  const copy = temporaryFolder();
  onTestFinished(copy.remove);
  cpSync(dirname(BUNDLE), join(copy.path, 'dist'), { recursive: true });
  const server = await startServer({ build: join(copy.path, 'dist/main.js') });
  expect(below(server.pid)).toEqual([]);
  rmSync(join(copy.path, 'dist'), { recursive: true, maxRetries: 3 });
  await server.runsPrograms('first');
  for (const part of ['environ', 'cmdline']) {
    expect(readFileSync(`/proc/${server.child()}/${part}`, 'utf8')).not.toContain(SECRET);
  }
  const status = readFileSync(`/proc/${server.child()}/status`, 'utf8');
  figure(`the child for programs: ${status.match(/(VmRSS|RssAnon):.*/g)?.join(', ')}`);
  await server.checks('missing', [{ Args: ['no-such-program'] }]);
  await server.shows('missing-0', 'exec: "no-such-program": executable file not found in $PATH');
  const started = below(server.pid);
  server.process.kill('SIGTERM');
  await untilGone(started);
});

test('300 checks and 100 handlers that hang', { timeout: 600_000 }, async () => {
  const server = await startServer({ watches: handlers(100, ['sleep', '600']) });
  await writesDuring(server, '400 programs that hang', async () => {
    const ten = Array(10).fill({ Args: ['sleep', '600'], Timeout: '600s' });
    for (let at = 0; at < 30; at++) await server.checks(`hanging-${at}`, ten);
    for (let at = 0; at < 100; at++) await server.call(`kv/watched/${at}`, 1);
    await until('400 programs', LIMIT_MS, () =>
      pause(COUNT_POLL_MS).then(() => count(server, 'sleep') >= 400),
    );
    await server.runsPrograms('beside');
  });
  const started = below(server.pid);
  server.process.kill('SIGKILL');
  await untilGone(started);
});

test('20 checks and 5 handlers that print without end', async () => {
  const server = await startServer({ watches: handlers(5, ['yes']) });
  await writesDuring(server, 'output without end', async () => {
    await server.checks('loud', Array(20).fill({ Args: ['yes'], Timeout: '3s' }));
    for (let at = 0; at < 5; at++) await server.call(`kv/watched/${at}`, 1);
    await server.shows('loud-19', 'Captured 4096 of');
    await server.runsPrograms('beside');
  });
});

describe.skipIf(lacksHungMounts('programs on a hung mount'))('a hung mount', () => {
  test('stops only the checks whose program is on it', async () => {
    const folder = temporaryFolder();
    const path = join(folder.path, 'share');
    const mount = await hangingMount(path);
    const server = await startServer({ enter: mount.enter });
    onTestFinished(() => mount.close().then(folder.remove));
    await mount.hang();
    await writesDuring(server, 'programs on a hung mount', async () => {
      const hung = Array.from({ length: 8 }, (_, at) => [join(path, `check-${at}`)]);
      await server.checks(
        'hung',
        hung.map((Args) => ({ Args, Timeout: '1s' })),
      );
      await server.shows('hung-7', 'critical: Timed out (1s) running check');
      await server.runsPrograms('beside');
    });
    mount.resume();
    await server.shows('hung-7', 'no such file or directory');
  });
});

/** Makes a check's output fill the child's memory: all of it is to be kept. */
const exhaust = (server: Server) =>
  server.checks('greedy', Array(40).fill({ Args: ['yes'], Timeout: '600s' }));

test.each([
  ['killed', (server: Server) => process.kill(server.child(), 'SIGKILL'), 'was ended by SIGKILL'],
  [
    'frozen',
    (server: Server) => process.kill(server.child(), 'SIGSTOP'),
    'was stopped by a signal',
  ],
  ['exhausted', exhaust, 'took more than its 512 MiB of memory'],
])('a child that is %s is replaced, and its programs end', async (what, harm, reason) => {
  const server = await startServer({ watches: HANGING, outputBytesMax: 2e9 });
  const started = await untilHanging(server);
  await harm(server);
  const starts = () => server.logged('a child process is started');
  await until('a second child', LIMIT_MS, () => starts().length >= 2);
  if (what === 'exhausted') await server.call('agent/service/deregister/greedy', '');
  const [loss = ''] = server.logged('a child process is replaced');
  expect(loss).toContain(reason);
  const timeOf = (line = ''): number => new Date(JSON.parse(line).time).getTime();
  figure(`a ${what} child: replaced ${timeOf(starts()[1]) - timeOf(loss)} ms after it was noticed`);
  await untilGone(started);
  await server.runsPrograms('after');
  if (what !== 'exhausted') {
    await until('the repeated handler', LIMIT_MS, () => count(server, 'sleep') === 2);
  }
  expect(await server.call('kv/last', 1)).toBe('true');
});

test('a frozen child and its programs end with a parent that is killed', async () => {
  const server = await startServer({ watches: HANGING });
  const started = await untilHanging(server);
  process.kill(server.child(), 'SIGSTOP');
  server.process.kill('SIGKILL');
  await untilGone(started);
});

test('a program cannot report to systemd in the name of its agent', async () => {
  const server = await startServer({ variables: { NOTIFY_SOCKET: '/nonexistent/notify' } });
  await server.checks('told', [{ Args: ['sh', '-c', 'echo "[$NOTIFY_SOCKET] $SECRET"'] }]);
  await server.shows('told-0', `passing: [] ${SECRET}`);
});
