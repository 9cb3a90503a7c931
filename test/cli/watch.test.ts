/** Goal: `watch` has the same output as Consul's, and calls its program once for each change. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { handlerJson } from '../../src/agent/watch/records.ts';
import { Indenter } from '../../src/base/json/indent.ts';
import { watchCommand } from '../../src/cli/commands/watch.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';
import { createMemoryTerminal, readRecordedRun } from '../support/agents/terminal.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
});
afterAll(() => server.close());

const put = (key: string, value: string) =>
  fetch(`${server.target.baseUrl}/v1/kv/${key}`, { method: 'PUT', body: value });

function watch(...args: readonly string[]) {
  const terminal = createMemoryTerminal({ CONSUL_HTTP_ADDR: server.target.baseUrl });
  const stops: (() => void)[] = [];
  const command = watchCommand(createNodeWorld(), (stop) => stops.push(stop));
  const ended = runCommandLine('mobius', [command], ['watch', ...args], terminal);
  const result = async () => ({
    code: await ended,
    out: terminal.stdout(),
    err: terminal.stderr(),
  });
  return { terminal, result, stop: () => stops.forEach((stop) => void stop()) };
}

it('prints a key once, in the format of Consul', async () => {
  await put('app/name', 'web');
  const { code, out } = await watch('-type=key', '-key=app/name').result();
  expect(code).toBe(0);
  expect(out.replace(/Index": \d+/g, 'Index": 1')).toBe(`{
    "Key": "app/name",
    "CreateIndex": 1,
    "ModifyIndex": 1,
    "LockIndex": 1,
    "Flags": 0,
    "Value": "d2Vi",
    "Session": ""
}
`);
});

/** Removes the fields that the API may leave out. */
function withoutEmpty(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutEmpty);
  if (typeof value !== 'object' || value === null) return value;
  const filled = Object.entries(value).filter(
    ([name, one]) => name === 'consul-network-segment' || (one && one !== '0s'),
  );
  return Object.fromEntries(filled.map(([name, one]) => [name, withoutEmpty(one)]));
}

it.each([
  ['nodes', 'watch-nodes'],
  ['checks', 'watch-checks'],
  ['service', 'watch-service'],
  ['event', 'watch-event'],
  ['keyprefix', 'watch-keyprefix'],
])('%s: adds the empty fields that Consul prints', (type, recorded) => {
  const { stdout } = readRecordedRun(recorded);
  const answer = JSON.stringify(withoutEmpty(JSON.parse(stdout)));
  expect(new Indenter().indent(handlerJson(type, answer))).toBe(stdout.trimEnd());
});

it('calls a program at once and after each change, until it is interrupted', async () => {
  const { terminal, result, stop } = watch('-type=key', '-key=colour', 'cat');
  await expect.poll(terminal.stdout).toBe('null\n');
  await put('colour', 'red');
  await expect.poll(terminal.stdout).toContain('cmVk');
  stop();
  expect(await result()).toMatchObject({ code: 0, err: '' });
});

it('warns that events are those of the agent, whatever datacenter is named', async () => {
  expect(await watch('-type=event', '-datacenter=west').result()).toMatchObject({
    code: 0,
    err: expect.stringMatching(/^Warning: -datacenter is ignored here\. .* its own datacenter/),
  });
  expect(await watch('-type=event').result()).toMatchObject({ code: 0, err: '' });
  expect(await watch('-type=nodes', '-datacenter=dc1').result()).toMatchObject({ err: '' });
});

it.each([
  [[], 'Watch type must be specified'],
  [['-type=key'], 'Must specify a single key to watch'],
  [['-type=nodes', '-key=a'], 'Invalid parameters: [key]'],
  [['-type=connect_roots'], 'Type connect_roots is not supported in the CLI tool'],
  [['-type=service', '-service=a', '-passingonly=x'], 'Failed to parse passingonly flag: "x"'],
  [['-type=nodes', '-http-addr=127.0.0.1:1'], 'Error querying Consul agent: '],
  [['-type=nodes', 'exit 3'], 'Error executing handler: exit status 3'],
])('%j is rejected', async (args, text) => {
  const { code, err } = await watch(...args).result();
  expect(code).toBe(1);
  expect(err).toContain(text);
});
