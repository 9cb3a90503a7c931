/** Goal: `connect expose` writes the entry of the gateway and the intention that it needs. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { connectExposeCommand } from '../../src/cli/commands/connect-expose.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';
import { asRecorded, runLine } from '../support/agents/terminal.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
});
afterAll(() => server.close());

const run = (flags: string) =>
  runLine([connectExposeCommand(createMemoryDisk())], `connect expose ${flags}`, {
    CONSUL_HTTP_ADDR: server.target.baseUrl,
  });

async function read(path: string): Promise<unknown> {
  return (await fetch(`${server.target.baseUrl}/v1/${path}`)).json();
}

it('opens a port of the gateway for each service, and allows the connections once', async () => {
  const web = '-service=web -ingress-gateway=edge';
  expect(await run(`${web} -port=8888`)).toEqual({
    exit: 0,
    stdout:
      'Successfully updated config entry for ingress service "edge"\n' +
      'Successfully set up intention for "edge" -> "web"\n',
    stderr: '',
  });
  const again = await run(`${web} -port=8888`);
  expect(again.stdout).toContain(
    'Updating service definition for "web" on listener with port 8888',
  );
  expect(again.stdout).toContain('Intention already exists for "edge" -> "web"');
  expect((await run(`${web} -port=7777`)).exit).toBe(0);
  expect(await read('config/ingress-gateway/edge')).toMatchObject({
    Listeners: [
      { Port: 8888, Protocol: 'tcp', Services: [{ Name: 'web' }] },
      { Port: 7777, Protocol: 'tcp', Services: [{ Name: 'web' }] },
    ],
  });
  expect(await read('connect/intentions')).toMatchObject([
    { SourceName: 'edge', DestinationName: 'web', Action: 'allow' },
  ]);
  expect(await run('-service=api -ingress-gateway=edge -port=8888 -protocol=http')).toMatchObject({
    exit: 1,
    stderr: 'Listener on port 8888 already configured with conflicting protocol "tcp"',
  });
});

it.each([
  ['', 'A service name must be given via the -service flag.'],
  ['-service=a', 'An ingress gateway service must be given via the -ingress-gateway flag.'],
  ['-service=a -ingress-gateway=b', 'A port must be provided via the -port flag.'],
])('needs all names: %j', async (flags, stderr) => {
  expect(asRecorded(await run(flags))).toEqual({ exit: 1, stdout: '', stderr });
});
