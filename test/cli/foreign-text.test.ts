/** Goal: no listing lets a name with escape codes act on the terminal, also not through a pipe. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import type { CommandClient } from '../../src/cli/command.ts';
import { aclCommands } from '../../src/cli/commands/acl/index.ts';
import { catalogCommands } from '../../src/cli/commands/catalog.ts';
import { clusterCommands } from '../../src/cli/commands/cluster.ts';
import { operatorCommands } from '../../src/cli/commands/operator.ts';
import { createProcessTerminal } from '../../src/cli/process-terminal.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { commandsIn } from '../simulation/everything/simulated/commands.ts';
import { type AclAgent, answerOf, ROOT, startAclAgent } from '../support/acl/acl-agent.ts';

const CODES = 'a\u001b[2J\u009b\u202eb';
const NAME = `${CODES}\nforged`;
/** A line feed in a name would begin a line that looks like one of the listing. */
const OBEYED = /[^\P{Cc}\n\t]|\u202e|^\s*forged/mu;

const user = createSimulation({ seed: 1 }).host({ name: 'user', addresses: ['10.9.0.1'] });
const world = { ...user.world, disk: createMemoryDisk() };
const COMMANDS = [
  ...commandsIn(world),
  ...[aclCommands, catalogCommands, clusterCommands, operatorCommands].flatMap((of) =>
    of(world.disk),
  ),
];
/** A new one is covered by its synopsis. Those of `troubleshoot` ask Envoy, which is not here. */
const LISTINGS = COMMANDS.filter(
  ({ synopsis, path }) => synopsis.startsWith('Lists') && path[0] !== 'troubleshoot',
).map(({ path }) => path.join(' '));

let agent: AclAgent;

beforeAll(async () => {
  agent = await startAclAgent('connect { enabled = true }');
  const Description = NAME;
  for (const [path, body] of [
    ['acl/policy', { Name: 'odd', Description, Rules: `# ${CODES}` }],
    ['acl/role', { Name: 'odd', Description }],
    ['acl/token', { Description }],
    ['catalog/register', { Node: NAME, Address: '10.9.0.2', Service: { Service: NAME } }],
    ['config', { Kind: 'service-defaults', Name: NAME }],
    [
      'config',
      { Kind: 'service-intentions', Name: 'db', Sources: [{ Name: NAME, Action: 'allow' }] },
    ],
    [
      'txn',
      [{ KV: { Verb: 'set', Key: `odd/${NAME}`, Value: Buffer.from('plain').toString('base64') } }],
    ],
    ['kv/raw', NAME],
  ] as const) {
    expect(await agent.ask('PUT', `/v1/${path}`, { token: ROOT, body })).toMatchObject({
      status: 200,
    });
  }
});
afterAll(() => agent.stop());

/** All that the command writes into two pipes. */
async function outputOf(line: string): Promise<string> {
  let text = '';
  const pipe = {
    write: (piece: string | Buffer) => {
      text += piece;
    },
  };
  const streams = { stdout: pipe, stderr: pipe, env: {} } as Parameters<
    typeof createProcessTerminal
  >[0];
  const request: CommandClient['request'] = async ({ method, path, body }) => {
    const answer = await answerOf(agent.running, method, path, {
      token: ROOT,
      body: body?.toString(),
    });
    return { ...answer, body: Buffer.from(answer.text) };
  };
  const unused = () => Promise.reject(new Error('a listing makes only plain requests'));
  const connect = (): CommandClient => ({
    request,
    stream: unused,
    upload: unused,
    close: () => {},
  });
  const terminal = { ...createProcessTerminal(streams), connect };
  await agent.simulation.settle(runCommandLine('mobius', COMMANDS, line.split(' '), terminal));
  return text;
}

it.each(LISTINGS)('%s prints no escape code', async (line) => {
  expect(await outputOf(line)).not.toMatch(OBEYED);
});

it.each([
  ...['acl token list', 'acl role list', 'acl policy list', 'acl policy read -name=odd'],
  ...['catalog nodes', 'catalog services', 'config list -kind=service-defaults', 'intention list'],
  ...['history', 'history -format=json', 'kv export odd/'],
  ...['kv get -keys odd/', 'kv get -recurse odd/', 'kv get -recurse -detailed odd/'],
])('%s shows the name with its codes as text', async (line) => {
  const text = await outputOf(line);
  expect(text).toContain('a\\u001b[2J\\u009b\\u202eb');
  expect(text).not.toMatch(OBEYED);
});

it.each(['kv get raw', 'kv get -recurse raw', 'kv get -detailed raw'])(
  '%s prints the value as it is',
  async (line) => {
    expect(await outputOf(line)).toContain(NAME);
  },
);
