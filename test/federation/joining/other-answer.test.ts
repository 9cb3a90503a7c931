/** Goal: a join that meets another program names it, and sends it nothing. The peers are real sockets. */

import { createServer as createPlain, type Server } from 'node:net';
import { createServer, type TlsOptions } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import { createAuthority, signAgent } from '../../../src/federation/joining/authority.ts';
import { OtherAnswer } from '../../../src/federation/joining/other-answer.ts';
import { ask } from '../../../src/federation/joining/redeem.ts';
import { parseSigningKey } from '../../../src/wire/tls/pki/keys.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';

const world = createNodeWorld();
const making = { random: world.random, nowMs: world.clock.now() };

function identityIn(datacenter: string): TlsOptions {
  const authority = createAuthority(datacenter, making);
  const { spki } = parseSigningKey(authority.keyPem);
  const subject = { role: 'server', datacenter, node: 'www', spki } as const;
  return { key: authority.keyPem, cert: signAgent(subject, DAY_MS, authority, making) };
}

async function refusalAt(server: Server, caPem: readonly string[] = []): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as { port: number };
  const target = { address: `127.0.0.1:${port}`, host: 'hq', caPem };
  const error = await ask(world, target, { Redeem: null }).catch((cause: unknown) => cause);
  expect(error).toBeInstanceOf(OtherAnswer);
  return (error as Error).message;
}

it.each<[string, TlsOptions]>([
  ['takes any protocol', {}],
  ['refuses unknown protocols', { ALPNProtocols: ['http/1.1'] }],
  ['has only TLS 1.2', { maxVersion: 'TLSv1.2' }],
])('names the certificate of a web server that %s', async (_, options) => {
  const heard: Buffer[] = [];
  const server = createServer({ ...identityIn('web'), ...options }, (socket) => {
    socket.on('data', (chunk: Buffer) => heard.push(chunk)).on('error', () => {});
  });
  expect(await refusalAt(server)).toMatch(
    /web server .*"server\.web\.consul".* name server\.hq\.consul/,
  );
  expect(heard).toEqual([]);
});

it.each<[string, TlsOptions, readonly string[]]>([
  ['drops the protocol', {}, []],
  ['passes it on', { ALPNProtocols: ['mobius/join'] }, [createAuthority('hq', making).certPem]],
])('names the issuer of an inspecting firewall that %s', async (_, options, caPem) => {
  const server = createServer({ ...identityIn('hq'), ...options }, (socket) =>
    socket.on('error', () => {}),
  );
  expect(await refusalAt(server, caPem)).toMatch(/inspects TLS.* from "[^"]*hq/);
});

it('names a portal that speaks plain HTTP', async () => {
  const server = createPlain((socket) =>
    socket.on('error', () => {}).end('HTTP/1.1 302 Found\r\n\r\n'),
  );
  expect(await refusalAt(server)).toContain('without TLS');
});
