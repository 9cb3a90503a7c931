/**
 * Goal: with a heap of 256 MB, no mix of requests without rights ends a server, and small requests
 * are served meanwhile. The routes come from the route table, so a new one is tried too.
 */

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { JSON_BYTES_MAX } from '../../../src/api/http/exchange.ts';
import { HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';
import { ServiceSpecificRequest } from '../../../src/model/catalog/catalog.ts';
import { NO_ROOM } from '../../../src/rpc/server/request-room.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { message, text, uint64 } from '../../../src/wire/protobuf-message.ts';
import { encodeRequest } from '../../../src/wire/rpc/headers.ts';
import { encodeHeader, FLAG, FRAME } from '../../../src/wire/yamux/frames.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { callOf, SUBSCRIBE } from '../../support/protocols/grpc-fixture.ts';
import { leads, removeFolder, serverConfig, url, withConfig } from '../lone-server.ts';
import { BUNDLE, killProgram, NETWORK, type Program, startCommand, until } from '../program.ts';

const HOST = 1;
/** Nearly the 1 MiB of a head. */
const LONG = 1_040_000;
const BODY = JSON_BYTES_MAX - 100;
const TOGETHER = 16;
/** The first byte of a connection to the server port. */
const YAMUX = 4;
const GRPC = 8;
const WAIT = 'index=999999999&wait=5m';
const MANAGEMENT_TOKEN = '11111111-1111-4111-8111-111111111111';
/** A large body is decoded only for a known caller, so bodies are sent with this token. */
const TOKEN_WITHOUT_RIGHTS = '22222222-2222-4222-8222-222222222222';
const LAST_CHUNK = '\r\n0\r\n\r\n';

let server: Program;
const sockets = new Set<Socket>();
let sent = 0;

beforeAll(async () => {
  const tokens = { initial_management: MANAGEMENT_TOKEN };
  const acl = { enabled: true, default_policy: 'deny', tokens };
  const args = withConfig(serverConfig(HOST, { acl, ui_config: { enabled: true } }));
  server = startCommand(process.execPath, ['--max-old-space-size=256', BUNDLE, ...args]);
  await leads(HOST);
  await until('a token without rights', 20_000, async () => {
    const headers = { 'X-Consul-Token': MANAGEMENT_TOKEN };
    const body = JSON.stringify({ SecretID: TOKEN_WITHOUT_RIGHTS });
    return (await fetch(url(HOST, '/v1/acl/token'), { method: 'PUT', headers, body })).ok;
  });
});
afterEach(async () => {
  const status = await fetch(url(HOST, '/v1/status/leader')).then(
    (answer) => answer.status,
    () => server.lines.slice(-30).map((line) => line.slice(0, 200)),
  );
  for (const socket of sockets) socket.destroy();
  expect(status).toBe(200);
});
afterAll(async () => {
  await killProgram(server);
  removeFolder();
});

function request(line: string, body = '', headers = ''): string {
  const token = body === '' ? '' : `X-Consul-Token: ${TOKEN_WITHOUT_RIGHTS}\r\n`;
  return `${line} HTTP/1.1\r\nHost: x\r\n${token}${headers}Content-Length: ${body.length}\r\n\r\n${body}`;
}

/** Sends from one of 200 addresses. Resolves with the status, or 0; the connection stays open. */
function send(text: string, awaited: 'answered' | 'sent'): Promise<number> {
  const localAddress = `${NETWORK}.10.${1 + (sent++ % 200)}`;
  const socket = connect({ host: `${NETWORK}.9.${HOST}`, port: 8500, localAddress });
  sockets.add(socket);
  return new Promise((resolve) => {
    socket.on('error', () => {});
    socket.once('close', () => {
      sockets.delete(socket);
      resolve(0);
    });
    let head = '';
    let tail = '';
    socket.on('data', (bytes) => {
      const received = bytes.toString('latin1');
      head ||= received.slice(0, received.indexOf('\r\n\r\n'));
      tail = (tail + received).slice(-LAST_CHUNK.length);
      // A request keeps its room until the last chunk of its response is made.
      const isOpen = /^transfer-encoding: chunked/im.test(head) && tail !== LAST_CHUNK;
      if (!isOpen) resolve(Number(head.slice(9, 12)));
    });
    socket.write(text, 'latin1', () => awaited === 'sent' && resolve(0));
  });
}

/** Does not wait for answers. Each text is made when it is sent. */
async function sendTogether(count: number, textOf: () => string): Promise<void> {
  let left = count;
  const work = async (): Promise<void> => {
    while (left-- > 0) await send(textOf(), 'sent');
  };
  await Promise.all(Array.from({ length: TOGETHER }, work));
}

/** One after the other: a request that is refused for lack of room has not tried its route. */
async function serveAll(count: number, textOf: (at: number) => string): Promise<void> {
  for (let at = 0; at < count; at++) {
    const text = textOf(at);
    const status = await send(text, 'answered');
    // This route would repeat the request for each datacenter.
    const refusals = text.startsWith('GET /v1/federation/all/') ? [0] : [0, 429];
    expect(refusals, text.slice(0, 60)).not.toContain(status);
  }
}

/** Another text each time. */
const long = (length = LONG): string => `${sent}`.padEnd(length, 'a');
const filled = (length: number, part: (at: number) => string): string => {
  const parts: string[] = [];
  for (let size = 0; size < length - 30; size += parts.at(-1)?.length ?? 0) {
    parts.push(part(parts.length));
  }
  return parts.join('');
};

const CALLS = HTTP_ROUTE_TABLE.routes.flatMap((route) =>
  route.methods.map((method) => ({ ...route, method })),
);
const WRITES = CALLS.filter(({ method }) => method === 'PUT' || method === 'POST').map(
  ({ method, path }) => `${method} ${path}${path.endsWith('/') ? 'a' : ''}`,
);

it('every route, with the longest name, parameters and token', async () => {
  const texts = CALLS.flatMap(({ method, path, parameters }) => {
    const own = [...(parameters?.get(method) ?? [])].filter(
      (name) =>
        !/^(token|peer|partition|sameness-group|dc|index|wait|.*stale|consistent)$/.test(name),
    );
    const query = () => own.map((name) => `${name}=${long(LONG / own.length - 30)}`).join('&');
    return [
      () => request(`${method} ${path}${path.endsWith('/') ? long() : `?${query()}`}`),
      () =>
        request(
          `${method} ${path}?dc=${long(LONG / 2)}`,
          '',
          `X-Consul-Token: ${long(LONG / 2)}\r\n`,
        ),
    ];
  });
  await serveAll(texts.length, (at) => texts[at]?.() ?? '');
});

const LISTS = ['Checks', 'Watches', 'Sources', 'Policies', 'Routes', 'ServiceIdentities'];
const many = (count: number): string => `[${'{},'.repeat(count)}{}]`;

it.each<[string, string]>([
  ['one text', `{"Name":"${long(BODY)}"}`],
  ['the most objects', `{"Name":"a","Node":"a","Address":"a","Checks":${many(260_000)}}`],
])('every write, with a body of %s', async (_, body) => {
  await serveAll(WRITES.length, (at) => request(WRITES[at] ?? '', body));
});

it('the routes that take lists or HCL, with the most values', async () => {
  const hcl = filled(BODY, (at) => `a${at.toString(36)}{} `);
  const texts = [
    request('PUT /v1/config', `a="${long(BODY)}"`),
    request('PUT /v1/config', `a="${'\\n'.repeat(BODY / 2)}"`),
    request('PUT /v1/config', `a=<<E\n${'a\n'.repeat(BODY / 2)}E`),
    request('PUT /v1/config', `a=1 ${'a '.repeat(BODY / 2)}{}`),
    request('PUT /v1/txn', many(170_000)),
    request('PUT /v1/config', `a=1 ${hcl}`),
    request('POST /v1/config-dry-run', `Kind="service-router" Name="a" Routes=${many(1_390_000)}`),
    request('PUT /v1/acl/policy', JSON.stringify({ Name: 'a', Rules: hcl })),
    ...['PUT /v1/config', 'PUT /v1/acl/token', 'POST /v1/watch'].flatMap((line, at) =>
      LISTS.filter((_, list) => [[2, 4], [3, 5], [1]][at]?.includes(list)).map((list) => {
        const kind = list === 'Routes' ? 'service-router' : 'service-intentions';
        const named = at === 0 ? `"Kind":"${kind}","Name":"a",` : '';
        return request(line, `{${named}"${list}":${many(260_000)}}`);
      }),
    ),
  ];
  await serveAll(texts.length, (at) => texts[at] ?? '');
});

it.each<[string, number, () => string]>([
  ['methods', 100, () => request(`M${long(500_000)} /v1/status/leader`)],
  ['datacenters', 130, () => request(`GET /v1/kv/a?dc=${long()}`)],
  ['cached reads', 80, () => request(`GET /v1/health/service/${long()}?cached`)],
  [
    'short names in long requests',
    300,
    () => request(`GET /v1/health/service/${long(20)}?cached&${long(20)}=${long()}`),
  ],
])('what stays of %s', async (_, count, textOf) => {
  await serveAll(count, textOf);
});

const watches = (count: number, idLength: number, pathLength: number): string => {
  const Watches = Array.from({ length: count }, (_, at) => ({
    ID: `${at}`.padEnd(idLength, '-'),
    Path: `/v1/health/service/${at}-${long(pathLength)}`,
  }));
  return request('POST /v1/watch', JSON.stringify({ Watches }));
};
const TERMS = filled(130_000, () => 'ID==a+or+');
/** Just fewer than a request may have, so that it stays open. */
const PARAMETERS = filled(LONG, (at) => `${`${at}`.padEnd(LONG / 9_900, '_')}&`);
const HEADERS = filled(LONG, (at) => `${`${at}`.padEnd(LONG / 9_900, '_')}:\r\n`);
const patterns = (): string => encodeURIComponent(`ID matches "${sent}${'a{1000}'.repeat(19)}"`);
const CHUNKED = 'PUT /v1/query/a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n';

it.each<[string, number, () => string]>([
  ['heads that never end', 300, () => `GET /${long()}`],
  ['bodies that never end', 40, () => request('PUT /v1/config', long(BODY)).slice(0, -1)],
  ['bodies in single bytes', 5, () => CHUNKED + '1\r\na\r\n'.repeat(600_000)],
  ['queries with long names', 100, () => request(`GET /v1/health/service/${long()}?${WAIT}`)],
  ['queries with many parameters', 20, () => request(`GET /v1/catalog/nodes?${PARAMETERS}${WAIT}`)],
  ['queries with many headers', 30, () => request(`GET /v1/catalog/nodes?${WAIT}`, '', HEADERS)],
  [
    'queries with long filters',
    80,
    () => request(`GET /v1/catalog/nodes?${WAIT}&filter=${TERMS}ID==a${sent}`),
  ],
  [
    'queries with large expressions',
    80,
    () => request(`GET /v1/catalog/nodes?${WAIT}&filter=${patterns()}`),
  ],
  ['watches with long IDs', 40, () => watches(1, BODY - 100, 1)],
  ['watches with long paths', 16, () => watches(256, 1, 16_000)],
  ['the most watches', 32, () => watches(256, 1_024, 400)],
])('%s, which stay open', async (_, count, textOf) => {
  await sendTogether(count, textOf);
  // Each is answered after a turn in which the server has read from all other connections.
  for (let turn = 0; turn < 20; turn++) {
    expect(await send(request('GET /v1/catalog/nodes'), 'answered')).toBe(200);
  }
});

it('a large write with a token is taken beside queries without one that are smaller', async () => {
  await sendTogether(500, () => request(`GET /v1/catalog/service/${long(5_000)}?${WAIT}`));
  expect(await send(request('GET /v1/catalog/nodes'), 'answered')).toBe(200);
  const headers = { 'X-Consul-Token': MANAGEMENT_TOKEN };
  const written = await fetch(url(HOST, '/v1/kv/a'), {
    method: 'PUT',
    headers,
    body: long(500_000),
  });
  expect(written.status).toBe(200);
});

const Subscription = message({ topic: [1, uint64], service: [2, text], token: [3, text] });

it('subscriptions with a token are taken when those without one have filled the server port', async () => {
  const { network } = createNodeWorld();
  const at = { host: `${NETWORK}.9.${HOST}`, port: 8300, timeoutMs: 60_000 };
  const connection = await network.connectTcp(at);
  connection.write(Buffer.of(GRPC));
  const client = await network.http2Client(connection);
  const isTaken = async (token: string, length: number): Promise<boolean> => {
    const service = 'a'.repeat(length);
    const call = callOf(client, SUBSCRIBE, Subscription.encode({ topic: 1n, service, token }));
    await Promise.race([call.until(1), call.ended()]);
    return call.status() === null;
  };
  while (await isTaken('', 65_000));
  for (let count = 0; count < 100; count++) expect(await isTaken(MANAGEMENT_TOKEN, 1)).toBe(true);
  client.close();
});

/** Opens `count` streams on the server port. Resolves with all that came until a ping's answer. */
async function openStreams(count: number, payloadOf: (id: number) => Uint8Array): Promise<string> {
  const socket = connect({ host: `${NETWORK}.9.${HOST}`, port: 8300 });
  sockets.add(socket);
  let received = '';
  socket.on('data', (bytes) => {
    received += bytes.toString('latin1');
  });
  socket.write(Buffer.of(YAMUX));
  for (let id = 1; id < 2 * count; id += 2) {
    const payload = payloadOf(id);
    socket.write(Buffer.concat([encodeHeader(FRAME.data, FLAG.syn, id, payload.length), payload]));
  }
  socket.write(encodeHeader(FRAME.ping, FLAG.syn, 0, 7));
  const pong = Buffer.from(encodeHeader(FRAME.ping, FLAG.ack, 0, 7)).toString('latin1');
  while (!received.includes(pong)) await once(socket, 'data');
  return received;
}

it('small blocking queries and idle streams on the server port', async () => {
  const query = (id: number): Uint8Array => {
    const fields = { Datacenter: 'dc1', ServiceName: `s${id}`, MinQueryIndex: 999_999_999 };
    const body = encode(ServiceSpecificRequest, ServiceSpecificRequest.of(fields));
    return encodeRequest({ ServiceMethod: 'Health.ServiceNodes', Seq: 1 }, body);
  };
  expect((await openStreams(30_000, query)).includes(NO_ROOM)).toBe(true);
  for (let session = 0; session < 4; session++) await openStreams(40_000, () => Buffer.alloc(0));
});
