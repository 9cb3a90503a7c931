/** Goal: no page of another site gets a request through a port of `reach`, and all else passes at once. */

import { expect, test } from 'vitest';
import type { PortPages } from '../../../src/mesh/proxy/browser-requests.ts';
import { PageGuard } from '../../../src/mesh/proxy/page-guard.ts';
import { JoinedStreams } from '../../../src/world/join.ts';
import type { ByteStream, Network } from '../../../src/world/world.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { settle, streamPair } from '../../support/world/stream-pair.ts';

const BROWSER = { Host: '127.0.0.1:9191', Connection: 'keep-alive', 'Accept-Language': 'en' };
const FOREIGN = { ...BROWSER, Origin: 'http://evil.example', 'Sec-Fetch-Site': 'cross-site' };
const LINK = { ...BROWSER, 'Sec-Fetch-Site': 'cross-site', 'Sec-Fetch-Dest': 'document' };
const IMAGE = { ...LINK, 'Sec-Fetch-Dest': 'image' };
const SOCKET = { ...FOREIGN, Connection: 'Upgrade', Upgrade: 'websocket' };

function request(start: string, headers: Readonly<Record<string, string>>, body = ''): string {
  const all = Object.entries({ ...headers, 'Content-Length': body.length });
  return `${start} HTTP/1.1\r\n${all.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n${body}`;
}

function end(stream: ByteStream) {
  const seen = { text: '', hasEnded: false, isClosed: false };
  stream.listen({
    data: (chunk) => {
      seen.text += Buffer.from(chunk).toString('latin1');
    },
    end: () => Object.assign(seen, { hasEnded: true }),
    closed: () => Object.assign(seen, { isClosed: true }),
  });
  const send = async (text: string) => {
    stream.write(Buffer.from(text, 'latin1'));
    await settle();
  };
  return Object.assign(seen, { send, stream });
}

/** A call that is being dialed. `connect` joins it. */
function dialed(pages: Partial<PortPages> = {}) {
  const [[client, near], [far, server]] = [streamPair(), streamPair()];
  const seen = { isDirect: false, closings: 0 };
  const clock = new ManualClock();
  const join: Network['join'] = (one, other, listener) => {
    seen.isDirect = one === near;
    return new JoinedStreams(clock, one, other, listener);
  };
  const world = { network: { join } as Network, clock };
  const guard = new PageGuard(world, near, { hosts: [], ...pages });
  const listener = {
    forward: () => {},
    backward: () => {},
    closed: () => {
      seen.closings += 1;
    },
  };
  const connect = async () => {
    guard.join(far, listener, { count: 1, changed: () => {} });
    await settle();
  };
  return { caller: end(client), service: end(server), seen, connect };
}

async function connected(pages?: Partial<PortPages>) {
  const call = dialed(pages);
  await call.connect();
  return call;
}

test.each([
  ['a form', request('POST /refund', FOREIGN, 'sum=9')],
  ['an image', request('GET /refund', IMAGE)],
  ['a WebSocket', request('GET /live', SOCKET)],
  ['a page on another port', request('POST /', { ...BROWSER, Origin: 'http://127.0.0.1:3000' })],
  ['a rebound name', request('GET /', { ...BROWSER, Host: 'evil.example:9191' })],
  [
    'a rebound name that poses as a proxy',
    request('GET /', { ...BROWSER, Host: 'evil.example:9191', 'X-Forwarded-For': '10.0.0.1' }),
  ],
  ['a very long URL', request(`POST /${'a'.repeat(9_000)}`, FOREIGN)],
])('refuses %s, wherever its bytes are cut, also while the call is dialed', async (_, text) => {
  for (const cut of [0, 2, 20, text.indexOf('\r\n\r\n') + 3, text.length]) {
    const { caller, service, seen, connect } = dialed();
    await caller.send(text.slice(0, cut));
    await connect();
    await caller.send(text.slice(cut));
    expect(service.text).not.toContain('\r\n\r\n');
    expect(caller.text).toMatch(/^HTTP\/1.1 403 .*Refused: .*http_config\./s);
    expect([service.isClosed, caller.hasEnded, seen.closings]).toEqual([true, true, 1]);
  }
});

test('judges each request of a browser, since a link can open the connection for a form', async () => {
  const { caller, service } = await connected();
  const own = { ...BROWSER, Origin: 'http://127.0.0.1:9191' };
  const allowed = request('GET /', LINK) + request('POST /note', own, request('POST /', FOREIGN));
  await caller.send(allowed);
  await service.send('answers');
  await caller.send(request('POST /refund', FOREIGN));
  expect(service.text).toBe(allowed);
});

test('passes the pages and the names that the operator has listed', async () => {
  const { caller, service } = await connected({
    origins: ['http://evil.example'],
    hosts: ['xray.example'],
  });
  const allowed = [
    request('POST /', FOREIGN),
    request('GET /', { ...IMAGE, Referer: 'http://evil.example/' }),
    request('GET /', { ...BROWSER, Host: 'xray.example:9191' }),
  ].join('');
  await caller.send(allowed);
  await caller.send(request('GET /', { ...IMAGE, Referer: 'http://evil.example.org/' }));
  expect(service.text).toBe(allowed);
});

test.each([
  ['PostgreSQL', '\0\0\0\x08\x04\xd2\x16/'],
  ['a command of Redis', 'GET /key\r\n'],
  ['curl', request('POST /', { Host: 'orders.example' })],
  ['a reverse proxy', request('POST /', { ...FOREIGN, Connection: 'close' })],
  ["a proxy's WebSocket", request('GET /', { ...SOCKET, 'X-Forwarded-For': '10.0.0.1' })],
])('passes each byte of %s at once, and then steps aside', async (_, text) => {
  const { caller, service, seen } = await connected();
  for (const [at, byte] of [...text].entries()) {
    await caller.send(byte);
    expect(service.text).toHaveLength(at + 1);
  }
  await service.send('first');
  await caller.send(request('POST /', FOREIGN));
  await service.send(' second');
  expect(service.text).toBe(text + request('POST /', FOREIGN));
  expect([caller.text, seen.isDirect]).toEqual(['first second', true]);
  for (const { stream } of [caller, service]) stream.end();
  await settle();
  expect(seen.closings).toBe(1);
});

test('passes the greeting of a server that speaks first, and still guards that server', async () => {
  const { caller, service } = await connected();
  await service.send('220 mail\r\n');
  expect(caller.text).toBe('220 mail\r\n');
  await caller.send(request('POST /', FOREIGN, 'MAIL FROM:<a@b>\r\n'));
  expect([service.text, service.isClosed]).toEqual(['', true]);
});

test('passes on what a caller has sent, and its end, before the call was connected', async () => {
  for (const text of ['', 'PING\r\n']) {
    const { caller, service, seen, connect } = dialed();
    await caller.send(text);
    caller.stream.end();
    await settle();
    await connect();
    expect([service.text, service.hasEnded, seen.isDirect]).toEqual([text, true, text !== '']);
  }
});
