/**
 * Goal: every slip at the prompt gets a few lines that lead on. Method: the cases are made from the list
 * of commands, and run without an agent.
 */

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { CommandClient } from '../../src/cli/command.ts';
import { allFlagsOf, jsonFormsOf, removalFlagOf } from '../../src/cli/derived.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { systemError } from '../../src/world/errors.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { allCommands, nameOf, wordsOf } from '../support/agents/all-commands.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';
import { ROOT } from '../support/bundle.ts';
import { useSynchronousAge } from '../support/world/repeatable.ts';

const LINES_MAX = 12;
/** For proxies, which open a client of their own. */
const NO_AGENT = 'unix:///nonexistent/agent.sock';

useSynchronousAge();

const simulation = createSimulation({ seed: 1 });
const addresses = [{ address: '10.0.0.1', segment: 'all' }];
const commands = allCommands(simulation.host({ name: 'here', addresses }).world);
const NAMED = commands.map((command) => [nameOf(command), command] as const);

async function run(line: string) {
  let asked = false;
  const refuse = (): Promise<never> => {
    asked = true;
    return Promise.reject(systemError('ECONNREFUSED', 'connect'));
  };
  const client: CommandClient = { request: refuse, stream: refuse, upload: refuse, close() {} };
  const terminal = {
    ...createMemoryTerminal({
      CONSUL_HTTP_ADDR: line.startsWith('connect ') ? NO_AGENT : undefined,
    }),
    connect: () => client,
  };
  const exit = await simulation.settle(runCommandLine('mobius', commands, wordsOf(line), terminal));
  return { exit, asked, stdout: terminal.stdout(), stderr: terminal.stderr() };
}

function expectShortError(name: string, seen: Awaited<ReturnType<typeof run>>): void {
  const lines = seen.stderr.trimEnd().split('\n');
  expect(seen).toMatchObject({ asked: false, stdout: '' });
  expect(seen.exit).not.toBe(0);
  expect(lines.length).toBeLessThanOrEqual(LINES_MAX);
  expect(lines[0]).not.toMatch(/^Usage|^$/);
  expect(seen.stderr).toContain(`\nUsage: mobius ${name} [flags]`);
  expect(seen.stderr).toContain(`"mobius ${name} -h"`);
}

it('the list has all commands of the reference', () => {
  const page = readFileSync(`${ROOT}/docs/reference/commands.md`, 'utf8');
  const names = [...page.matchAll(/^## ([a-z].*)/gm)].map(([, name]) => name);
  expect(commands.map(nameOf).sort()).toEqual(names);
});

it.each(NAMED)('%s answers an unknown flag in a few lines', async (name) => {
  const seen = await run(`${name} -no-such-flag`);
  expectShortError(name, seen);
  expect(seen.stderr).toMatch(/^flag provided but not defined: -no-such-flag\n/);
});

/** The commands that need neither an argument nor an agent, and would start something or dial Envoy. */
const COMPLETE = [
  'agent',
  'demo',
  'service install',
  'service uninstall',
  'start',
  'troubleshoot upstreams',
];

it.each(NAMED.filter(([name]) => !COMPLETE.includes(name)))(
  '%s alone works, misses the agent, or says in a few lines what it lacks',
  async (name, { parameters }) => {
    const seen = await run(name);
    if (/^[^[]/.test(parameters) || (seen.exit !== 0 && !seen.asked)) expectShortError(name, seen);
    else if (seen.asked) expect(seen.stderr).toContain('Start one with "mobius start"');
    else expect(seen.stdout).not.toBe('');
  },
);

it.each(NAMED)('%s has the flags that follow from its description', (_, command) => {
  const names = allFlagsOf(command).map(({ name }) => name);
  const printsJson = jsonFormsOf(command).length > 0;
  expect([names.includes('json'), names.includes('format')]).toEqual([printsJson, printsJson]);
  const removal = removalFlagOf(command);
  expect(names.includes('if-exists')).toBe(removal !== undefined);
  if (removal) expect(names).toContain(removal);
});

it('-json and -format=json print the same, and exclude another format', async () => {
  expect(await run('version -json')).toEqual(await run('version -format=json'));
  expect(await run('routes -json raft')).toEqual(await run('routes -format=json raft'));
  expect((await run('routes -json -format=mermaid')).stderr).toMatch(/^Only one of -json and/);
});

it('-if-exists is refused where nothing is removed', async () => {
  expect((await run('expose -if-exists db 5432')).stderr).toMatch(/^-if-exists requires -remove/);
});

it('twins name each other', async () => {
  const pairs = commands.flatMap(({ path, twin, groupTwin }) => [
    ...(twin ? [[path.join(' '), twin.name]] : []),
    ...(groupTwin ? [[path[0], groupTwin.name]] : []),
  ]);
  expect(pairs).toContainEqual(['service', 'services']);
  for (const [name, other] of pairs) {
    expect(pairs).toContainEqual([other, name]);
    expect((await run(`${name} -h`)).stdout).toContain(`See also "mobius ${other}", which `);
  }
});

describe('a wrong word', () => {
  const synonyms = commands.flatMap((one) =>
    (one.synonyms ?? []).map((word) => [word, nameOf(one)] as const),
  );

  it.each<readonly [string, string]>([
    ...synonyms,
    ['invite', 'federation invite'],
    ['undo', 'history undo'],
    ['share', 'kv share'],
    ['sites', 'federation sites'],
    ['LOGS', 'monitor'],
    ['invtie', 'federation invite'],
    ['put', 'kv put'],
    ['token create', 'acl token create'],
    ['kv set', 'kv put'],
    ['kv rm', 'kv delete'],
    ['kv ls', 'kv get'],
    ['services list', 'catalog services'],
    ['service ls', 'catalog services'],
    ['federation list', 'federation status'],
    ['catalog list', 'catalog nodes'],
    ['intention add', 'intention create'],
    ['intention deny', 'intention create'],
    ['service register', 'services register'],
    ['services install', 'service install'],
    ['backup restore', 'snapshot restore'],
    ['backup remove', 'backup to -stop'],
    ['federation delete', 'federation expel'],
    ['federation logs', 'monitor'],
    ['unexpose', 'expose -remove'],
    ['expose remove db', 'expose -remove'],
    ['history revert 12', 'history undo'],
    ['status ack', 'status accept'],
  ])('%s leads to %s', async (line, meant) => {
    const { exit, stderr } = await run(line);
    expect(exit).not.toBe(0);
    expect(stderr).toMatch(new RegExp(`(Did you mean:|\\n ) mobius ${meant}(\\n|  )`));
    expect(stderr.trimEnd().split('\n').length).toBeLessThanOrEqual(LINES_MAX);
  });

  it.each([
    ['expose -delete db', '-remove'],
    ['backup to -remove west', '-stop'],
    ['kv get -dc=west a', '-datacenter'],
  ])('%s leads to the flag %s', async (line, flag) => {
    expect((await run(line)).stderr).toContain(`\nDid you mean: ${flag}\n`);
  });
});
