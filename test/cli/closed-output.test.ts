/** Goal: a closed pipe gives no trace, and stops no change halfway. Method: the built program, and a real agent. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { BUNDLE } from '../interop/program.ts';
import { buildProgram } from '../replay/agents.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';

const KEYS = Array.from({ length: 20 }, (_, at) => ({ key: `piped/${at}`, value: 'MQ==' }));

let server: BoxedServer;
beforeAll(buildProgram);
beforeAll(async () => {
  server = await startBoxedServer();
});
afterAll(() => server.close());

async function runUnread(closed: 'stdout' | 'both', ...args: readonly string[]) {
  const env = { CONSUL_HTTP_ADDR: server.target.baseUrl };
  const child = spawn(process.execPath, [BUNDLE, ...args], { env });
  let stderr = '';
  child.stdout.destroy();
  if (closed === 'both') child.stderr.destroy();
  else child.stderr.on('data', (chunk) => (stderr += chunk));
  const [exit] = await once(child, 'close');
  return { exit, stderr };
}

it('a change is made whole, and a listing ends quietly', async () => {
  expect((await runUnread('both', 'kv', 'import', JSON.stringify(KEYS))).exit).toBe(0);
  const stored = await fetch(`${server.target.baseUrl}/v1/kv/piped/?keys`);
  expect(await stored.json()).toHaveLength(KEYS.length);
  expect(await runUnread('stdout', 'kv', 'get', '-recurse')).toEqual({ exit: 141, stderr: '' });
  expect(await runUnread('stdout', '--help')).toEqual({ exit: 0, stderr: '' });
});
