/** Goal: commands can use every listener of the agent, by flags and environment variables. */

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type HttpListener, listenHttp } from '../../src/api/http/listen.ts';
import { jsonAnswer } from '../../src/api/http/message.ts';
import { RouteTable } from '../../src/api/http/router.ts';
import { AGENT_FLAGS, withAgentApi } from '../../src/cli/agent-api.ts';
import type { Command } from '../../src/cli/command.ts';
import { kvCommands } from '../../src/cli/commands/kv.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { nodeDisk } from '../../src/world/node/disk.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import type { TlsServerOptions } from '../../src/world/world.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';
import { testCa, testCertificate } from '../support/protocols/tls-files.ts';

const BYTES = Buffer.from([0x8a, 0x19, 0xff, 0x00]);
const TABLE = new RouteTable<null>([
  {
    path: '/v1/who',
    methods: ['GET'],
    handler: async ({ headers }) =>
      jsonAnswer(`${headers.authorization ?? ''} ${headers['x-consul-token'] ?? ''}`),
  },
  {
    path: '/v1/kv/',
    methods: ['GET'],
    handler: async () => jsonAnswer(`[{"Key":"k","Value":"${BYTES.toString('base64')}"}]`),
  },
]);

let folder = '';
const open: Record<'http' | 'https' | 'mutual' | 'unix', HttpListener | undefined> = {
  http: undefined,
  https: undefined,
  mutual: undefined,
  unix: undefined,
};

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mobius-api-'));
  await mkdir(join(folder, 'cas'));
  const client = testCertificate('client');
  await writeFile(join(folder, 'ca.pem'), testCa.certPem);
  await writeFile(join(folder, 'cas/ca.pem'), testCa.certPem);
  await writeFile(join(folder, 'client.pem'), client.certPem);
  await writeFile(join(folder, 'client-key.pem'), client.keyPem);
  const tls = (clientCertificate: 'require' | 'none') => (): TlsServerOptions => ({
    caPem: [testCa.certPem],
    identity: SERVER,
    clientCertificate,
    minVersion: 'TLSv1.2',
    handshakeTimeoutMs: 5_000,
  });
  const common = { table: TABLE, context: null, aclDefaultPolicy: 'allow' } as const;
  const at = { address: '127.0.0.1', port: 0 };
  open.http = await listenHttp({ world: createNodeWorld(), ...common, at });
  open.https = await listenHttp({ world: createNodeWorld(), ...common, at, tls: tls('none') });
  open.mutual = await listenHttp({ world: createNodeWorld(), ...common, at, tls: tls('require') });
  const path = join(folder, 'http.sock');
  open.unix = await listenHttp({
    world: createNodeWorld(),
    ...common,
    at: { path, user: '', group: '', mode: '' },
  });
});
afterAll(async () => {
  for (const listener of Object.values(open)) await listener?.close();
  await rm(folder, { recursive: true });
});

const SERVER = testCertificate('agent.example');

const who: Command = {
  path: ['who'],
  does: 'acts',
  undo: { needless: 'it is a test' },
  json: 'prints one value',
  synopsis: '',
  examples: [],
  parameters: '',
  flags: AGENT_FLAGS,
  run: withAgentApi(nodeDisk, async (api, _flags, terminal) => {
    terminal.out((await api.get('/v1/who')).toString().trim());
    return 0;
  }),
};

/** `HTTP`, `HTTPS`, `MUTUAL` and `DIR` are replaced by the servers' ports and the folder. */
async function run(line: string, environment: Readonly<Record<string, string>> = {}) {
  const real = (text: string): string =>
    text
      .replace(/HTTPS|HTTP(?=$|:)|MUTUAL/, (name) => {
        const listener = open[name.toLowerCase() as keyof typeof open];
        return `127.0.0.1:${listener?.endpoint.port}`;
      })
      .replace('DIR', folder);
  const variables = Object.entries(environment).map(([name, value]) => [name, real(value)]);
  const terminal = createMemoryTerminal(Object.fromEntries(variables) as Record<string, string>);
  const args = line.split(' ').map(real);
  const code = await runCommandLine('mobius', [who, ...kvCommands(nodeDisk)], args, terminal);
  return { code, out: terminal.stdout(), err: terminal.stderr() };
}

const CA = { CONSUL_CACERT: 'DIR/ca.pem' };
const CLIENT = { CONSUL_CLIENT_CERT: 'DIR/client.pem', CONSUL_CLIENT_KEY: 'DIR/client-key.pem' };

describe('a command connects to its agent', () => {
  it.each([
    ['who -http-addr=HTTP', {}],
    ['who -http-addr=http://HTTP', {}],
    ['who -http-addr=unix://DIR/http.sock', {}],
    ['who', { CONSUL_HTTP_ADDR: 'unix://DIR/http.sock' }],
    ['who -http-addr=https://HTTPS -ca-file=DIR/ca.pem', {}],
    ['who -http-addr=https://HTTPS -ca-path=DIR/cas', {}],
    ['who -http-addr=https://HTTPS', { CONSUL_CAPATH: 'DIR/cas' }],
    ['who -http-addr=https://HTTPS', { CONSUL_HTTP_SSL_VERIFY: '0' }],
    ['who -http-addr=https://HTTPS -tls-server-name=agent.example', CA],
    ['who -http-addr=HTTPS', { ...CA, CONSUL_HTTP_SSL: '1' }],
    ['who -http-addr=http://HTTPS', { ...CA, CONSUL_HTTP_SSL: 'TRUE' }],
    ['who -http-addr=https://MUTUAL', { ...CA, ...CLIENT }],
    [
      'who -http-addr=https://MUTUAL -client-cert=DIR/client.pem -client-key=DIR/client-key.pem',
      CA,
    ],
  ])('%s %j', async (line, environment) => {
    expect(await run(line, environment)).toEqual({ code: 0, out: '', err: '' });
  });

  it('with a password for a proxy, and with its token', async () => {
    const environment = { CONSUL_HTTP_AUTH: 'u:p', CONSUL_HTTP_TOKEN: 't' };
    expect((await run('who -http-addr=HTTP', environment)).out).toBe('Basic dTpw t');
  });

  it('with the token of a file before any other', async () => {
    await writeFile(join(folder, 'token'), 'of-file\n');
    await writeFile(join(folder, 'no-token'), '\n');
    const given = 'who -http-addr=HTTP -token=of-flag -token-file=DIR/';
    expect((await run(`${given}token`)).out).toBe('of-file');
    expect((await run(`${given}no-token`)).out).toBe('of-flag');
  });

  it('with the token of a flag before those of variables', async () => {
    await writeFile(join(folder, 'token'), 'of-file\n');
    const environment = {
      CONSUL_HTTP_TOKEN_FILE: join(folder, 'token'),
      CONSUL_HTTP_TOKEN: 'of-variable',
    };
    expect((await run('who -http-addr=HTTP -token=of-flag', environment)).out).toBe('of-flag');
    expect((await run('who -http-addr=HTTP', environment)).out).toBe('of-file');
  });
});

describe('a command fails', () => {
  it.each([
    ['in clear text where TLS was asked for', 'who -http-addr=HTTP', { CONSUL_HTTP_SSL: '1' }],
    ['where that cannot be understood', 'who -http-addr=HTTP', { CONSUL_HTTP_SSL: 'yes' }],
    ['with an agent that it cannot verify', 'who -http-addr=https://HTTPS', {}],
    ['without the certificate that is demanded', 'who -http-addr=https://MUTUAL', CA],
    ['by a name that is another one', 'who -http-addr=https://HTTPS -tls-server-name=x', CA],
    ['with a protocol that it does not know', 'who -http-addr=ftp://HTTP', {}],
  ])('%s', async (_what, line, environment) => {
    expect(await run(line, environment)).toMatchObject({ code: 1, out: '' });
  });
});

it('`kv get` prints exactly the bytes of a value', async () => {
  const written: (string | Buffer)[] = [];
  const terminal = {
    ...createMemoryTerminal(),
    out: (text: string | Buffer) => written.push(text),
  };
  const args = ['kv', 'get', `-http-addr=127.0.0.1:${open.http?.endpoint.port}`, 'k'];
  await runCommandLine('mobius', kvCommands(nodeDisk), args, terminal);
  expect(Buffer.concat(written.map((text) => Buffer.from(text)))).toEqual(
    Buffer.concat([BYTES, Buffer.from('\n')]),
  );
});
