/** Goal: `connect envoy` works with a token that has only the rights of the proxied service. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connectEnvoyCommand } from '../../src/cli/commands/connect-envoy.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';
import { runLine } from '../support/terminal.ts';

const TOKEN = '5ec2e700-0000-4000-8000-000000000001';
const world = createNodeWorld();
let server: BoxedServer;

async function put(path: string, body: object): Promise<void> {
  const response = await fetch(`${server.target.baseUrl}/v1/${path}`, {
    method: 'PUT',
    headers: { 'X-Consul-Token': 'root-token' },
    body: JSON.stringify(body),
  });
  expect(response.status, await response.text()).toBe(200);
}

beforeAll(async () => {
  server = await startBoxedServer('by tokens');
  await put('acl/token', { SecretID: TOKEN, ServiceIdentities: [{ ServiceName: 'web' }] });
  await put('agent/service/register', { Name: 'web', Port: 80, Connect: { SidecarService: {} } });
});
afterAll(() => server.close());

const run = (line: string) =>
  runLine([connectEnvoyCommand(world)], `connect envoy -bootstrap ${line}`, {
    CONSUL_HTTP_ADDR: server.target.baseUrl,
  });

it('needs no right to read the agent', async () => {
  const at = '-grpc-addr=127.0.0.1:8510';
  const { exit, stdout, stderr } = await run(`-sidecar-for=web -token=${TOKEN} ${at}`);
  expect({ exit, stderr }).toEqual({ exit: 0, stderr: '' });
  expect(JSON.stringify(JSON.parse(stdout))).toContain('"port_value":8510');
  expect(stdout).toContain('"dc1"');
});

it('uses the default gRPC port if the token may not read that of the agent', async () => {
  const { exit, stdout, stderr } = await run(`-sidecar-for=web -token=${TOKEN}`);
  expect(exit).toBe(0);
  expect(JSON.stringify(JSON.parse(stdout))).toContain('"port_value":8502');
  expect(stderr).toBe(
    'Cannot read the gRPC port of the agent: Unexpected response code: 403 (Permission denied). ' +
      'Using 8502; -grpc-addr sets another one',
  );
});

const CA = '-----BEGIN CERTIFICATE-----\nthe CA\n-----END CERTIFICATE-----\n';
const SECURE = `-sidecar-for=web -token=${TOKEN} -grpc-addr=https://127.0.0.1:8503`;

it('uses TLS for an https address, with the CA for gRPC or else that for HTTPS', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'mobius-ca-'));
  const file = join(folder, 'ca.pem');
  writeFileSync(file, CA);
  const flags = [
    `grpc-ca-file=${file}`,
    `grpc-ca-path=${folder}`,
    `ca-file=${file}`,
    `ca-path=${folder}`,
  ];
  for (const flag of flags) {
    const { stdout, stderr } = await run(`${SECURE} -${flag}`);
    expect(stdout, stderr).toContain('UpstreamTlsContext');
    expect(stdout).toContain(JSON.stringify(CA));
  }
  rmSync(folder, { recursive: true });
});

it('refuses an https address without a CA: the token would be plain text', async () => {
  expect(await run(SECURE)).toMatchObject({
    exit: 1,
    stdout: '',
    stderr: '==> https://127.0.0.1:8503 needs TLS: name its CA with -grpc-ca-file',
  });
});

it('connects to a unix socket', async () => {
  const { stdout } = await run(`-sidecar-for=web -token=${TOKEN} -grpc-addr=unix:///run/xds.sock`);
  expect(JSON.stringify(JSON.parse(stdout))).toContain('{"pipe":{"path":"/run/xds.sock"}}');
});

it('reports a token that may not read the proxy', async () => {
  const { exit, stderr } = await run('-proxy-id=web-sidecar-proxy -token=');
  expect(exit).toBe(1);
  expect(stderr).toBe(
    'failed fetch proxy config from local agent: Unexpected response code: 403 (Permission denied)',
  );
});
