/**
 * Goal: tokens, keys and stored values of a server never get into what users show to others: logs,
 * metrics, the inspector, archives of `debug`, and the output of a crash.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { createCa } from '../../../src/wire/tls/pki/certificate.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { AclServer } from '../acl-server.ts';
import { runProgram, temporaryFolder, until } from '../program.ts';

const LIMIT_MS = 60_000;
/** Part of every secret below. */
const MARK = '5ec2e700';
const ROOT = `${MARK}-0000-4000-8000-00000000000a`;
const OTHER = `${MARK}-0000-4000-8000-00000000000b`;
const GOSSIP_KEY = Buffer.from(`${MARK}${MARK}${MARK}${MARK}`).toString('base64');
/** Texts that must not appear. */
const SECRETS = [
  MARK,
  GOSSIP_KEY,
  Buffer.from(MARK).toString('base64').slice(0, 10),
  'PRIVATE KEY',
];

const folder = temporaryFolder();
let server: AclServer;
let inspected = '';
const viewers: WebSocket[] = [];

async function send(method: string, path: string, body: unknown, status = 200): Promise<void> {
  const answer = await server.ask(method, path, ROOT, body as object);
  expect(`${path} ${answer.status} ${answer.text}`).toContain(` ${status} `);
}

beforeAll(async () => {
  const crash = join(folder.path, 'crash.cjs');
  const error = `Object.assign(new Error('planned'), { request: { Token: '${ROOT}' } })`;
  writeFileSync(crash, `process.once('SIGUSR2', () => { throw ${error}; });`);
  server = await AclServer.start({
    maker: 'mobius',
    consul: '',
    subnet: 78,
    folder: folder.path,
    args: ['-inspect', '-inspect-port=0', '-log-level=debug'],
    env: { ...process.env, NODE_OPTIONS: `--require=${crash}` },
    more: {
      encrypt: GOSSIP_KEY,
      telemetry: { prometheus_retention_time: '1m' },
      acl: {
        enabled: true,
        default_policy: 'deny',
        tokens: {
          initial_management: ROOT,
          agent: ROOT,
          agent_recovery: OTHER,
          replication: OTHER,
        },
      },
    },
  });
  await server.complete(ROOT);
  const url = /http:\/\/127\.0\.0\.1:\d+\/\w{32}/.exec(server.program.lines.join('\n'))?.[0] ?? '';
  for (const path of ['/', '/stream']) {
    const viewer = new WebSocket(`${url.replace('http', 'ws')}${path}`);
    viewer.on('message', (data) => {
      inspected += String(data);
    });
    viewers.push(viewer);
  }
  await useSecrets();
}, LIMIT_MS);

afterAll(async () => {
  for (const viewer of viewers) viewer.close();
  await server?.stop();
  folder.remove();
});

/** Sends secrets in all usual ways. */
async function useSecrets(): Promise<void> {
  await send('PUT', '/v1/acl/token', { SecretID: `${MARK}-0000-4000-8000-00000000000c` });
  await send('PUT', '/v1/agent/token/default', { Token: OTHER });
  await send('GET', `/v1/kv/none?token=${MARK}-unknown`, undefined, 403);
  await send('PUT', '/v1/kv/password', { value: MARK });
  await send('PUT', '/v1/session/create', {});
  await send('POST', '/v1/query', { Name: 'q', Token: ROOT, Service: { Service: 'web' } });
  const Header = { Authorization: [`Bearer ${MARK}`] };
  const HTTP = `http://${server.address}:8500/v1/status/leader`;
  const Check = { HTTP, Header, Interval: '1s', Timeout: '1s' };
  await send('PUT', '/v1/agent/service/register', { Name: 'web', Token: ROOT, Check });
  const { random, clock } = createNodeWorld();
  const CACert = createCa({ days: 1 }, { random, nowMs: clock.now() }).certPem;
  const jwt = ['{"alg":"RS256"}', `{"sub":"${MARK}"}`, MARK]
    .map((part) => Buffer.from(part).toString('base64url'))
    .join('.');
  const Config = { Host: `https://${server.address}:1`, CACert, ServiceAccountJWT: jwt };
  await send('PUT', '/v1/acl/auth-method', { Name: 'k', Type: 'kubernetes', Config });
  await send('POST', '/v1/acl/login', { AuthMethod: 'k', BearerToken: jwt }, 500);
}

/** The secrets in a text, each with its surroundings. */
function secretsIn(text: string): readonly string[] {
  return SECRETS.flatMap((secret) => {
    const at = text.indexOf(secret);
    return at < 0 ? [] : [text.slice(Math.max(0, at - 200), at + 60)];
  });
}

test('metrics and an archive of `debug` contain no secrets', { timeout: LIMIT_MS }, async () => {
  for (const format of ['', '?format=prometheus']) {
    const { status, text } = await server.ask('GET', `/v1/agent/metrics${format}`, ROOT);
    expect(status).toBe(200);
    expect(secretsIn(text)).toEqual([]);
  }
  const output = join(folder.path, 'debug');
  const times = ['-duration=10s', '-interval=10s'];
  const at = [`-http-addr=${server.address}:8500`, `-token=${ROOT}`, `-output=${output}`];
  const { code, lines } = await runProgram(['debug', ...times, ...at]);
  expect(code, lines.join('\n')).toBe(0);
  const archive = gunzipSync(readFileSync(`${output}.tar.gz`)).toString('latin1');
  expect(archive).toContain('"DebugConfig"');
  expect(secretsIn(archive)).toEqual([]);
});

test('the inspector shows no secrets', () => {
  expect(inspected).toContain('@mobius.message');
  expect(inspected).toContain('local-services');
  expect(secretsIn(inspected)).toEqual([]);
});

test('the log and the output of a crash contain no secrets', { timeout: LIMIT_MS }, async () => {
  const { child, ended, lines } = server.program;
  child.kill('SIGUSR2');
  expect(await ended).toEqual({ code: 1, signal: null });
  await until('the reason', LIMIT_MS, () => lines.some((line) => line.includes('Error: planned')));
  expect(secretsIn(lines.join('\n'))).toEqual([]);
});
