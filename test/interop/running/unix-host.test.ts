// Goal: mobius behaves as programs of a Unix host expect: its name, its signals, and what it starts.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  endAll,
  folder,
  leads,
  removeFolder,
  serverConfig,
  start,
  url,
  withConfig,
} from '../lone-server.ts';
import {
  BUNDLE,
  hasEnded,
  killProgram,
  NETWORK,
  type Program,
  startCommand,
  until,
} from '../program.ts';

const LOCK = ['lock', `-http-addr=${NETWORK}.9.1:8500`];
const LIMIT_MS = 60_000;

let agent: Program;

beforeAll(async () => {
  agent = start(withConfig(serverConfig(1)));
  await leads(1);
}, LIMIT_MS);

afterAll(async () => {
  await endAll();
  removeFolder();
});

test('an agent is called mobius, and keeps its command line', () => {
  expect(readFileSync(`/proc/${agent.child.pid}/comm`, 'utf8')).toBe('mobius\n');
  expect(readFileSync(`/proc/${agent.child.pid}/cmdline`, 'utf8')).toContain('-config-file');
});

/** A script whose job ignores SIGTERM. `job` resolves to the ID of the job's process. */
function wrapper(name: string) {
  const [script, pidFile] = [join(folder, name), join(folder, `${name}.pid`)];
  const job = `trap "" TERM HUP; echo $$ >${pidFile}.part; mv ${pidFile}.part ${pidFile}; exec sleep 300`;
  writeFileSync(script, `#!/bin/sh\ntimeout 1h sh -c '${job}'\ntrue\n`, { mode: 0o755 });
  const started = until('the job', LIMIT_MS, () => existsSync(pidFile));
  return { script, job: started.then(() => Number(readFileSync(pidFile, 'utf8'))) };
}

/** The words before a command that give it no terminal, or a new one. */
const AROUND = {
  'without a terminal': (line: string) => ['setsid', ['-w', 'sh', '-c', `exec ${line}`]] as const,
  'in a terminal': (line: string) => ['script', ['-qec', line, '/dev/null']] as const,
};

test.each(Object.entries(AROUND))(
  'a lost lock ends all that a script has started, %s',
  async (name, around) => {
    const key = name.replaceAll(' ', '-');
    const { script, job } = wrapper(key);
    const [program, args] = around([process.execPath, BUNDLE, ...LOCK, key, script].join(' '));
    const lock = startCommand(program, args);
    const pid = await job;
    await fetch(url(1, `/v1/kv/${key}/.lock`), { method: 'DELETE' });
    await lock.ended;
    await until('the end of the job', LIMIT_MS, () => hasEnded(pid));
  },
);

test('the program of a lock ends when the command is killed', async () => {
  const { script, job } = wrapper('killed');
  const lock = startCommand('setsid', [process.execPath, BUNDLE, ...LOCK, 'killed', script]);
  const pid = await job;
  lock.child.kill('SIGKILL');
  await until('the end of the job', LIMIT_MS, () => hasEnded(pid));
});

test('a socket path that the system would cut off is refused', async () => {
  const directory = join(folder, 'd'.repeat(110));
  mkdirSync(directory);
  const addresses = { http: `unix://${directory}/http.sock` };
  const refused = start(withConfig(serverConfig(2, { addresses })));
  expect((await refused.ended).code).toBe(1);
  expect(refused.lines.join('\n')).toContain('choose a shorter one');
  expect(readdirSync(folder, { withFileTypes: true }).filter((one) => one.isSocket())).toEqual([]);
});

const AS_FIRST = ['--user', '--map-root-user', '--pid', '--fork', '--kill-child'];
const hasNamespaces = spawnSync('unshare', [...AS_FIRST, 'true']).status === 0;

test.runIf(hasNamespaces)(
  'the first process of a container obeys SIGTERM while it starts',
  async () => {
    const first = startCommand('unshare', [
      ...AS_FIRST,
      process.execPath,
      BUNDLE,
      ...withConfig(serverConfig(2)),
    ]);
    const { pid } = first.child;
    const inner = () => readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').trim();
    // It takes its name before it loads its code.
    const isNamed = () =>
      inner() !== '' && readFileSync(`/proc/${inner()}/comm`, 'utf8') === 'mobius\n';
    await until('its first step', LIMIT_MS, isNamed);
    process.kill(Number(inner()), 'SIGTERM');
    await until('its end', LIMIT_MS, () => first.child.exitCode !== null);
  },
);

test.runIf(hasNamespaces)('a node and its gateway start without /proc', async () => {
  const address = `${NETWORK}.9.3`;
  const hidden = [
    '--user',
    '--map-root-user',
    '--mount',
    'sh',
    '-c',
    'mount -t tmpfs none /proc && exec "$@"',
    'sh',
  ];
  const flags = [`-address=${address}`, `-wan-address=${address}:8443`, `-data-dir=${folder}/bare`];
  // The Node of conda-forge needs /proc to find its own libraries.
  const env = {
    ...process.env,
    LD_LIBRARY_PATH: `${process.execPath.replace(/bin\/node$/, '')}lib`,
  };
  const node = startCommand(
    'unshare',
    [...hidden, process.execPath, BUNDLE, 'start', '-datacenter=east', ...flags],
    env,
  );
  onTestFinished(() => killProgram(node));
  await until('its ready line', LIMIT_MS, () =>
    node.lines.some((line) => line.includes('"msg":"ready"')),
  );
});

test('a node whose configuration has got an error refuses an order to restart', async () => {
  const config = serverConfig(2);
  const args = withConfig(config);
  const supervised = { ...process.env, MOBIUS_SUPERVISED: 'true' };
  const node = startCommand(process.execPath, [BUNDLE, ...args], supervised);
  onTestFinished(() => killProgram(node));
  await leads(2);
  const file = args.at(-1) ?? '';
  const order = async (): Promise<void> => {
    const [{ Node, Run }] = JSON.parse(await (await fetch(url(2, '/v1/operator/restart'))).text());
    await fetch(url(2, `/v1/operator/restart?node=${Node}&run=${Run}`), { method: 'PUT' });
  };
  const says = (text: RegExp) => async (): Promise<boolean> => {
    await order().catch(() => {});
    return node.lines.some((line) => text.test(line));
  };
  writeFileSync(file, JSON.stringify({ ...config, log_levle: 'debug' }));
  const address = `-http-addr=${NETWORK}.9.2:8500`;
  const restart = (...flags: readonly string[]) =>
    startCommand(process.execPath, [BUNDLE, 'operator', 'restart', address, ...flags]);
  await until('a healthy server', LIMIT_MS, async () => (await restart('-plan').ended).code === 0);
  const command = restart('-yes');
  expect((await command.ended).code).toBe(1);
  await until('the cause at the prompt', LIMIT_MS, () =>
    command.lines.some((line) => /was not restarted: its next start .*log_levle/.test(line)),
  );
  await until('the refusal', LIMIT_MS, says(/log_levle.*refusing to restart/));
  expect(node.child.exitCode).toBeNull();
  writeFileSync(file, JSON.stringify(config));
  await until('the restart', LIMIT_MS, says(/restarting, as an operator has ordered/));
});
