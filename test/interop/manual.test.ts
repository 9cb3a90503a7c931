/**
 * Goal: the commands in docs/operate/by-hand/federation.md work exactly as written. They are read from the page and
 * run in order, with default settings, each on its host.
 *
 * A host is a folder and a loopback address: 10.1.0.11 stands for 127.x.1.11. Listeners for the
 * host itself, at 127.0.0.1, are at the host's own address here, and `scp` copies between folders.
 */

import { spawn } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { figure, NETWORK, pause, temporaryFolder } from './program.ts';

const PAGE = fileURLToPath(new URL('../../docs/operate/by-hand/federation.md', import.meta.url));
const BUNDLE = fileURLToPath(new URL('../../dist/main.js', import.meta.url));
/** Time limit for one promised output; the slowest are members that are reaped. */
const PROMISE_MS = 90_000;

interface Step {
  readonly line: number;
  readonly section: string;
  readonly host: string;
  readonly commands: string;
  /** Lines that the commands must print; the commands are repeated until then. */
  readonly shows: readonly string[];
}

/** Blocks "```sh HOST" are commands, and "```text" is the expected output of those before it. */
function stepsOf(page: string): readonly Step[] {
  const steps: Step[] = [];
  let section = '';
  const lines = page.split('\n');
  for (let at = 0; at < lines.length; at += 1) {
    section = /^## (.*)/.exec(lines[at] ?? '')?.[1] ?? section;
    const fence = /^```(sh|text)(?: ([\w-]+))?$/.exec(lines[at] ?? '');
    if (fence === null) continue;
    const end = lines.indexOf('```', at + 1);
    const body = lines.slice(at + 1, end);
    const [, kind, host] = fence;
    if (kind === 'text') steps.push({ ...(steps.pop() as Step), shows: body });
    else if (host !== undefined) {
      steps.push({ line: at + 1, section, host, commands: body.join('\n'), shows: [] });
    }
    at = end;
  }
  return steps;
}

const folder = temporaryFolder();
const hosts = new Map<string, string>();

/** The address of every host, from the page's table of hosts. */
function readHosts(page: string): void {
  for (const [, name = '', address = ''] of page.matchAll(/^\| `([\w-]+)` \| `([\d.]+)` \|/gm)) {
    hosts.set(name, address);
  }
}

function here(text: string): string {
  return text.replace(/\b10\.([12])\.0\.(\d+)\b/g, `${NETWORK}.$1.$2`);
}

function prepareHosts(): void {
  const programs = join(folder.path, 'bin');
  mkdirSync(programs);
  const program = (name: string, text: string): void =>
    writeFileSync(join(programs, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  program(
    'mobius',
    `if [ "$1" = agent ]; then shift; set -- agent "-client=$HOST_ADDRESS" "$@"; fi\n` +
      `exec '${process.execPath}' '${BUNDLE}' "$@"`,
  );
  // scp FILE... ADDRESS:mobius/NAME
  program(
    'scp',
    `for last; do :; done; to="${folder.path}/\${last%%:*}/\${last#*:mobius/}"\n` +
      'while [ $# -gt 1 ]; do cp "$1" "$to" || exit 1; shift; done',
  );
  for (const address of hosts.values()) mkdirSync(join(folder.path, here(address)));
  mkdirSync(join(folder.path, 'admin'));
}

function folderOf(host: string): string {
  const address = hosts.get(host);
  if (address === undefined && host !== 'admin') throw new Error(`no host is called ${host}`);
  return join(folder.path, address === undefined ? host : here(address));
}

async function run(step: Step): Promise<{ readonly code: number | null; readonly text: string }> {
  const address = here(hosts.get(step.host) ?? '');
  const commands = here(step.commands).replaceAll('127.0.0.1:8500', `${address}:8500`);
  const child = spawn('sh', ['-e', '-c', commands], {
    cwd: folderOf(step.host),
    stdio: ['ignore', 'pipe', 'pipe'],
    env: {
      ...process.env,
      PATH: `${join(folder.path, 'bin')}:${process.env['PATH']}`,
      HOST_ADDRESS: address,
      CONSUL_HTTP_ADDR: `${address}:8500`,
    },
  });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      text += chunk.toString('utf8');
    });
  }
  const code = await new Promise<number | null>((resolve) => child.on('close', resolve));
  return { code, text };
}

/** Whether `text` contains the promised line: any blanks are equal, `…` matches anything. */
function has(text: string, promised: string): boolean {
  const parts = here(promised)
    .trim()
    .split('…')
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&').replace(/\s+/g, '\\s+'));
  return new RegExp(`^\\s*${parts.join('.*')}\\s*$`, 'm').test(text);
}

async function follow(step: Step): Promise<void> {
  const end = Date.now() + PROMISE_MS;
  for (;;) {
    const { code, text } = await run(step);
    const missing = step.shows.filter((line) => !has(text, line));
    if (code === 0 && missing.length === 0) return;
    if (step.shows.length === 0 || Date.now() > end) {
      const at = `docs/operate/by-hand/federation.md:${step.line} on ${step.host}`;
      expect.fail(`${at}: exit ${code}, missing ${JSON.stringify(missing)} in:\n${text}`);
    }
    await pause(500);
  }
}

/** Ends the processes that the page has started: each host has files with their IDs. */
afterAll(() => {
  for (const host of hosts.keys()) {
    for (const name of readdirSync(folderOf(host)).filter((file) => file.endsWith('.pid'))) {
      try {
        process.kill(Number(readFileSync(join(folderOf(host), name), 'utf8')), 'SIGKILL');
      } catch {
        // It has already ended, as the page says.
      }
    }
  }
  if (process.env['MOBIUS_INTEROP_KEEP'] === undefined) folder.remove();
});

const page = readFileSync(PAGE, 'utf8');
readHosts(page);
prepareHosts();
const steps = stepsOf(page);

test.each([...new Set(steps.map(({ section }) => section))])('%s', async (section) => {
  const began = Date.now();
  for (const step of steps.filter((one) => one.section === section)) await follow(step);
  figure(`${section}: ${Math.round((Date.now() - began) / 1000)} s`);
});
