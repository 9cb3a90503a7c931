// The demo as a new user runs it: it works, ends, leaves nothing behind, and explains errors.

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  BUNDLE,
  figure,
  killProgram,
  NETWORK,
  occupy,
  type Program,
  processesNaming,
  runProgram,
  startCommand,
  startProgram,
  temporaryFolder,
  until,
} from '../program.ts';

const ERROR_LEVEL = 50;
/** Starts a command in a network of its own whose only address is 127.0.0.1, as on macOS. */
const ONE_ADDRESS = [
  ...['-rn', 'sh', '-c'],
  'ip link set lo up && ip addr add 127.0.0.1/32 dev lo && ip addr del 127.0.0.1/8 dev lo && exec "$@"',
  '--',
];
const hasNamespaces = spawnSync('unshare', [...ONE_ADDRESS, 'true']).status === 0;

let temporary = temporaryFolder();
let demo: Program | undefined;

beforeEach(() => {
  temporary = temporaryFolder();
});

afterEach(async () => {
  if (demo !== undefined) {
    demo.child.kill('SIGTERM');
    await demo.ended;
    demo = undefined;
  }
  temporary.remove();
});

const args = (...more: readonly string[]): readonly string[] => [
  'demo',
  `-network=${NETWORK}`,
  ...more,
];

function expectNothingLeft(): void {
  expect(readdirSync(temporary.path)).toEqual([]);
  expect(processesNaming(temporary.path)).toEqual([]);
  expect(processesNaming(`${NETWORK}.`)).toEqual([]);
}

interface Event {
  readonly ms: number;
  readonly event: string;
  readonly id?: string;
  readonly kind?: string;
  readonly pids?: Readonly<Record<string, number>>;
}

function events(lines: readonly string[]): readonly Event[] {
  return lines.map((line) => JSON.parse(line) as Event);
}

/** The demo with the option to keep running, after its start. */
async function standing(): Promise<{ readonly demo: Program; readonly pids: Event['pids'] }> {
  const started = startProgram(args('--json'), temporary.path);
  demo = started;
  const verified = (): Event | undefined =>
    events(started.lines).find(({ event }) => event === 'verified');
  await until('the demo stands', 60_000, () => verified() !== undefined);
  return { demo: started, pids: verified()?.pids };
}

describe('the demo ends by itself', () => {
  test('with two datacenters', async () => {
    const { code, lines } = await runProgram(args('--once'), temporary.path);
    expect(lines[0]).toBe(`The federation, live: http://${NETWORK}.1.1:8500/ui/`);
    expect(lines.join('\n')).toContain('✓ hello-dc1 calls hello-dc2');
    expect(lines.join('\n')).toContain('the federation stands');
    expect(code).toBe(0);
    expectNothingLeft();
    figure(`demo --once, 2 datacenters with 1 server each: ${lines.at(-1)?.trim()}`);
  });

  test.skipIf(!hasNamespaces)('where 127.0.0.1 is the only address', async () => {
    const command = [...ONE_ADDRESS, process.execPath, BUNDLE, 'demo', '--once'];
    demo = startCommand('unshare', command, { ...process.env, TMPDIR: temporary.path });
    expect((await demo.ended).code, demo.lines.join('\n')).toBe(0);
    expect(demo.lines[0]).toContain('http://127.0.0.1:');
    expect(demo.lines.join('\n')).toContain('✓ hello-dc2 calls hello-dc1');
    expectNothingLeft();
  });

  test('with three datacenters of three servers, and complete data on all of them', async () => {
    const { code, lines } = await runProgram(
      args('--datacenters', '3', '--servers', '3', '--once', '--json'),
      temporary.path,
    );
    const seen = events(lines);
    expect(seen.at(-1)).toMatchObject({ event: 'ended', kind: 'verified' });
    expect(code).toBe(0);
    const holding = new Set(seen.filter(({ event }) => event === 'check').map(({ id }) => id));
    for (const dc of [1, 2, 3]) {
      for (const server of [1, 2, 3].map((n) => `dc${dc}-server${n}`)) {
        expect(holding).toContain(`${server} sees all servers`);
        expect(holding).toContain(`${server} has all federation states`);
        for (const other of [1, 2, 3].filter((n) => n !== dc)) {
          expect(holding).toContain(`${server} answers for dc${other}`);
          expect(holding).toContain(`${server} finds hello-dc${other}`);
        }
      }
    }
    expectNothingLeft();
    const stands = seen.find(({ event }) => event === 'verified')?.ms;
    figure(`demo --once, 3 datacenters with 3 servers each stand after ${stands} ms`);
  });
});

test('the demo logs no error, a typed number stops and starts a gateway, and SIGTERM ends it', async () => {
  const typed = join(temporary.path, 'typed');
  spawnSync('mkfifo', [typed]);
  // Opened for writing too, so that the input does not end after the first line.
  const command = ['-c', 'exec "$@" <>"$0"', typed, process.execPath, BUNDLE, ...args('--json')];
  demo = startCommand('sh', command, { ...process.env, TMPDIR: temporary.path });
  const { lines } = demo;
  await until('the demo stands', 120_000, () => lines.some((line) => line.includes('"verified"')));
  const logs = readdirSync(temporary.path, { recursive: true, encoding: 'utf8' })
    .filter((file) => /^[^/]+\/[^/]+\.log$/.test(file))
    .map((file) => readFileSync(join(temporary.path, file), 'utf8'));
  expect(logs).toHaveLength(6);
  const logged = logs.join('').match(/^\{"level":\d+.*/gm) ?? [];
  expect(logged.length).toBeGreaterThan(20);
  expect(logged.filter((line) => JSON.parse(line).level >= ERROR_LEVEL)).toEqual([]);
  const answers = (url: string) =>
    fetch(url).then(
      ({ ok }) => ok,
      () => false,
    );
  expect(await answers(`http://${NETWORK}.1.1:8500/ui/`)).toBe(true);
  const [secret] = /(?<=:8599\/)\w{32}/.exec(logs.join('')) ?? [];
  expect(await answers(`http://${NETWORK}.1.1:8599/${secret}`)).toBe(true);
  const calls = () => answers(`http://${NETWORK}.1.50:9191`);
  expect(await calls()).toBe(true);
  writeFileSync(typed, '2\n');
  await until('the gateway has stopped', 30_000, () => events(lines).at(-1)?.event === 'gateway');
  expect(await calls()).toBe(false);
  writeFileSync(typed, '2\n');
  await until('calls pass again', 90_000, calls);
  demo.child.kill('SIGTERM');
  expect(await demo.ended).toEqual({ code: 0, signal: null });
  expect(events(lines).at(-1)).toMatchObject({ event: 'ended', kind: 'verified' });
  rmSync(typed);
  expectNothingLeft();
});

describe('the demo is stopped', () => {
  for (const signal of ['SIGINT', 'SIGHUP'] as const) {
    test(`by ${signal} while it runs`, async () => {
      const { demo: running } = await standing();
      running.child.kill(signal);
      expect(await running.ended).toEqual({ code: 0, signal: null });
      expect(events(running.lines).at(-1)).toMatchObject({ event: 'ended', kind: 'verified' });
      expectNothingLeft();
    });
  }

  test('by Ctrl-C while it starts', async () => {
    demo = startProgram(args('--once'), temporary.path);
    const { child, lines, ended } = demo;
    await until('servers come up', 30_000, () => lines.some((line) => line.includes('up (')));
    child.kill('SIGINT');
    child.kill('SIGINT');
    expect(await ended).toEqual({ code: 130, signal: null });
    expect(lines.at(-1)).toContain('stopped');
    expectNothingLeft();
  });
});

describe('the demo finds a port in use', () => {
  const taken = [
    ['1.1', 8300],
    ['2.1', 8500],
    ['1.100', 8444],
    ['2.100', 8443],
  ] as const;
  for (const [host, port] of taken) {
    test(`${host}:${port}`, async () => {
      const address = `${NETWORK}.${host}`;
      const giveBack = await occupy(address, port);
      try {
        const { code, lines } = await runProgram(args('--once'), temporary.path);
        expect(code).toBe(1);
        expect(lines.at(-1)).toMatch(
          new RegExp(`failed: dc\\d-\\w+ stopped by itself: .*${address}:${port}`),
        );
        expect(lines.at(-1)).toContain('address already in use');
        expectNothingLeft();
      } finally {
        await giveBack();
      }
    });
  }
});

describe('a process of the demo is killed', () => {
  for (const id of ['dc1-server1', 'dc2-gateway']) {
    test(`${id} is killed`, async () => {
      const { demo: running, pids } = await standing();
      const pid = pids?.[id];
      if (pid === undefined) throw new Error(`no process ${id} among ${JSON.stringify(pids)}`);
      process.kill(pid, 'SIGKILL');
      expect(await running.ended).toEqual({ code: 1, signal: null });
      expect(events(running.lines).at(-1)).toMatchObject({
        event: 'ended',
        kind: 'failed',
        text: `${id} stopped by itself: killed by SIGKILL`,
      });
      expectNothingLeft();
    });
  }

  test('the demo itself is killed: its processes end with it', async () => {
    const { demo: running } = await standing();
    await killProgram(running);
    await until('processes end', 15_000, () => processesNaming(`${NETWORK}.`).length === 0);
    await until('no agent is left', 15_000, () => processesNaming(temporary.path).length === 0);
    demo = undefined;
  });
});
