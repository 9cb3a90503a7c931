/** Goal: the front of `reach -all` reads each client's protocol in any pieces, and leads only where it should. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  ANSWER_HEAD_BYTES_MAX,
  AnswerReader,
} from '../../../../src/mesh/proxy/front/answer-reader.ts';
import { FRONT_LIMITS } from '../../../../src/mesh/proxy/front/client.ts';
import {
  type NamedCalls,
  nameText,
  parseCalledName,
} from '../../../../src/mesh/proxy/front/names.ts';
import { PortFront } from '../../../../src/mesh/proxy/front/port.ts';
import { readSocksGreeting, readSocksRequest } from '../../../../src/mesh/proxy/front/socks.ts';
import { JoinedStreams } from '../../../../src/world/join.ts';
import { MadeStream } from '../../../../src/world/made-stream.ts';
import { createSimulation } from '../../../../src/world/simulated/simulation.ts';

const SEEDED = { seed: 120, numRuns: 200 };
const HERE = { address: '127.0.0.1', port: 1080 };
const BROWSER = 'User-Agent: Mozilla/5.0 AppleWebKit/1\r\nAccept-Language: en\r\n';
const UNCOUNTED = { forward: () => {}, backward: () => {}, closed: () => {} };

const socks = (host: string) =>
  `\x05\x01\0\x05\x01\0\x03${String.fromCharCode(host.length)}${host}\0\x50`;
const get = (url: string, more = '') => `GET ${url} HTTP/1.1\r\nHost: any\r\n${more}\r\n`;
const ok = (body: string) => `HTTP/1.1 200 OK\r\nContent-Length: ${body.length}\r\n\r\n${body}`;

function cutUp(text: string, cuts: readonly number[]): readonly Buffer[] {
  const at = [0, ...cuts.map((one) => one % (text.length + 1)).sort((a, b) => a - b), text.length];
  return at
    .slice(1)
    .flatMap((end, index) =>
      end > (at[index] ?? 0) ? Buffer.from(text.slice(at[index], end), 'latin1') : [],
    );
}

/** One end of a stream, with all that has been written to it. */
function createEnd(written: (text: string) => void = () => {}) {
  const end = { text: '', hasEnded: false, isReset: false };
  const stream: MadeStream = new MadeStream(
    { local: HERE, remote: HERE },
    {
      written: (chunk) => {
        end.text += Buffer.from(chunk).toString('latin1');
        written(end.text);
        return true;
      },
      ended: () => {
        end.hasEnded = true;
      },
      resumed: () => {},
      closed: (error) => {
        end.isReset = error !== undefined;
      },
    },
  );
  return Object.assign(end, {
    stream,
    send: (text: string) => stream.push(Buffer.from(text, 'latin1')),
  });
}

/** Each service answers a whole head with `answer`. The place `closed` refuses all calls. */
function createPort(answer = (name: string) => ok(name)) {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'laptop', addresses: ['10.0.0.1'] }).world;
  const dialed: { name: string; end: ReturnType<typeof createEnd> }[] = [];
  const calls: NamedCalls = {
    caller: 'admin',
    dial: async (called) => {
      if (called.place === 'closed') throw new Error('refused');
      const name = nameText(called);
      const end = createEnd((text) => text.endsWith('\r\n\r\n') && end.send(answer(name)));
      dialed.push({ name, end });
      return {
        join: (near) => void new JoinedStreams(clock, near, end.stream, UNCOUNTED),
        abandon: () => end.stream.reset(),
      };
    },
    explain: async () => ({ kind: 'denied', text: 'No intention.' }),
    list: async () => ({
      services: [{ Service: 'xray', Place: 'clinic-3', IsAllowed: true, IsUdp: false }],
      silent: [],
    }),
  };
  const front = new PortFront({ clock, crowded: () => {} });
  const connect = () => {
    const client = createEnd();
    front.accept(client.stream, calls, { hosts: [] });
    return client;
  };
  const ask = async (text: string, cuts: readonly number[] = []) => {
    const client = connect();
    for (const piece of cutUp(text, cuts)) {
      client.stream.push(piece);
      await simulation.run(1);
    }
    return client;
  };
  return { simulation, dialed, connect, ask };
}

const anyCuts = fc.array(fc.nat(), { maxLength: 6 });

test('a tunnel delivers exactly what follows its handshake, in any pieces', async () => {
  const handshake = fc.constantFrom(
    socks('XRay.clinic-3.consul'),
    'CONNECT xray.clinic-3:443 HTTP/1.0\r\n\r\n',
  );
  const property = fc.property(handshake, fc.string(), anyCuts, async (first, rest, cuts) => {
    const { ask, dialed } = createPort();
    await ask(first + rest, cuts);
    expect(dialed.map(({ name, end }) => [name, end.text])).toEqual([['xray.clinic-3', rest]]);
  });
  await fc.assert(property, SEEDED);
});

test('each request of a connection reaches its own service, and its answer comes in turn', async () => {
  const names = fc.array(fc.constantFrom('a.one', 'a.two', 'b.one'), {
    minLength: 1,
    maxLength: 6,
  });
  const property = fc.property(names, anyCuts, async (all, cuts) => {
    const { ask, dialed } = createPort();
    const secret = 'Proxy-Authorization: x\r\n';
    const client = await ask(all.map((name) => get(`http://${name}/x`, secret)).join(''), cuts);
    expect(client.text).toBe(all.map(ok).join(''));
    expect(dialed.map(({ name }) => name)).toEqual(all.filter((name, at) => name !== all[at - 1]));
    for (const { name, end } of dialed)
      expect(end.text.replaceAll(`GET /x HTTP/1.1\r\nHost: ${name}\r\n\r\n`, '')).toBe('');
  });
  await fc.assert(property, SEEDED);
});

test('damaged handshakes lead to no other name, and end within the time limit', async () => {
  const valid = fc.constantFrom(
    socks('a.one'),
    get('http://a.one/'),
    'CONNECT a.one:1 HTTP/1.1\r\n\r\n',
    '\x16\x03\x01\0\x05\x01\0\0\x01\0',
  );
  const noise = fc
    .uint8Array({ maxLength: 4 })
    .map((bytes) => Buffer.from(bytes).toString('latin1'));
  const property = fc.property(valid, fc.nat(), noise, anyCuts, async (text, at, more, cuts) => {
    const { ask, dialed, simulation } = createPort();
    const damaged = text.slice(0, at % text.length) + more + text.slice((at % text.length) + 1);
    const client = await ask(damaged, cuts);
    await simulation.run(FRONT_LIMITS.headMs);
    expect(dialed.length > 0 || client.hasEnded).toBe(true);
    for (const { name } of dialed) expect(damaged.toLowerCase()).toContain(name);
  });
  await fc.assert(property, SEEDED);
});

test('the readers of SOCKS5 never read beyond their bytes, and need at most 262', async () => {
  const bytes = fc
    .uint8Array({ maxLength: 300, size: 'max' })
    .map((one) => Uint8Array.of(5, 1, 0, 3, ...one));
  const property = fc.property(bytes, fc.nat(4), (all, from) => {
    for (const read of [readSocksGreeting, readSocksRequest]) {
      const reading = read(all.subarray(from));
      if (reading.state === 'complete')
        expect(reading.length).toBeLessThanOrEqual(all.length - from);
      if (reading.state === 'incomplete') expect(all.length - from).toBeLessThan(262);
    }
  });
  await fc.assert(property, SEEDED);
});

test('an answer ends at the same byte in any pieces, and nothing behind it is passed on', async () => {
  const padded = 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1  \r\nx\r\n0 \r\n\r\n';
  const answers = fc.constantFrom(
    [ok('hello'), ok('hello')],
    [padded, padded],
    ['HTTP/1.1  204 No\r\n\r\n', 'HTTP/1.1 204 No\r\n\r\n'],
    [
      'HTTP/1.1 200 OK\nA: b\n c\nContent-length:1\n\nx',
      'HTTP/1.1 200 OK\r\nA: b c\r\nContent-Length: 1\r\n\r\nx',
    ],
    [
      'HTTP/1.1 100 Go\r\n\r\nHTTP/1.1 204 No\r\n\r\n',
      'HTTP/1.1 100 Go\r\n\r\nHTTP/1.1 204 No\r\n\r\n',
    ],
    [
      'HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n',
      'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n',
    ],
  );
  const property = fc.property(answers, fc.string(), anyCuts, ([sent, wanted], surplus, cuts) => {
    const reader = new AnswerReader({
      method: 'GET',
      wantsUpgrade: false,
      isLast: false,
      relocate: String,
    });
    let passed = '';
    const pass = (bytes: Uint8Array) => {
      passed += Buffer.from(bytes).toString('latin1');
    };
    const isOver = cutUp(sent + surplus, cuts).some((piece) => reader.read(piece, pass) !== 'more');
    expect([isOver, passed]).toEqual([true, wanted]);
  });
  await fc.assert(property, SEEDED);
});

test('a service cannot answer for the next one', async () => {
  const forged = await createPort((name) => ok(name) + ok('forged')).ask(
    get('http://a.one/') + get('http://a.two/'),
  );
  expect(forged.text).toBe(ok('a.one') + ok('a.two'));
  const unclear = 'HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nxy';
  const { text } = await createPort(() => unclear).ask(get('http://a.one/'));
  expect(text).toBe('HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nxy');
});

test.each([
  ['an address by SOCKS5', '\x05\x01\0\x05\x01\0\x01\x0a\0\0\x01\0\x50', '\x05\0\x05\x08'],
  ['an address as a name', socks('10.0.0.1'), '\x05\0\x05\x08'],
  ['a denial by SOCKS5', socks('a.closed'), '\x05\0\x05\x02'],
  ['UDP by SOCKS5', '\x05\x01\0\x05\x03\0\x01\0\0\0\0\0\0', '\x05\0\x05\x07'],
  ['SOCKS4', '\x04\x01\0\x50\0\0\0\x01\0', '\0\x5b'],
  [
    'a denial by CONNECT',
    'CONNECT a.closed:22 HTTP/1.1\r\n\r\n',
    'HTTP/1.1 403 Forbidden: No intention.',
  ],
  ['a denial by HTTP', get('http://a.closed/'), '\r\n\r\nNo intention.\n'],
  ['an address by HTTP', get('http://192.168.1.1/'), 'is an address'],
  ['a host of the internet', get('http://www.example.com/'), 'is no name of a service'],
  ['an oversized head', get('/', `A: ${'a'.repeat(FRONT_LIMITS.headBytesMax)}\r\n`), ' 431 '],
  [
    'two lengths',
    get('http://a.one/', 'Content-Length: 1\r\nTransfer-Encoding: chunked\r\n'),
    ' 400 ',
  ],
  ['a rebound domain', `GET / HTTP/1.1\r\nHost: a.one:1080\r\n${BROWSER}\r\n`, ' 403 '],
  ['a form of another device', get('http://a.one/', `${BROWSER}Origin: http://a.two\r\n`), ' 403 '],
  [
    'an image of another device',
    get('http://a.one/', `${BROWSER}Referer: http://b.one/\r\n`),
    ' 403 ',
  ],
])('%s is refused in its own protocol, and reaches no service', async (_, request, answer) => {
  const { ask, dialed } = createPort();
  const client = await ask(request);
  expect(client.text).toContain(answer);
  expect([client.hasEnded, dialed]).toEqual([true, []]);
});

test('a page that sends no referrer can post to its own service, if the browser vouches for it', async () => {
  const post = async (said: string) => {
    const head = `POST / HTTP/1.1\r\nHost: a.one.localhost\r\n${BROWSER}Origin: null\r\n${said}\r\n`;
    return (await createPort().ask(head)).text;
  };
  expect(await post('Sec-Fetch-Site: same-origin\r\n')).toBe(ok('a.one'));
  for (const said of ['Sec-Fetch-Site: same-site\r\n', 'Sec-Fetch-Site: cross-site\r\n', '']) {
    expect(await post(said)).toMatch(/ 403 .*ends in \.localhost/s);
  }
});

test('a head that drips is refused after ten seconds, also as a second request', async () => {
  const { ask, simulation } = createPort();
  const client = await ask(get('http://a.one/'));
  for (let second = 0; second <= FRONT_LIMITS.headMs / 1000; second += 1) {
    client.send('G');
    await simulation.run(1_000);
  }
  expect(client.text).toContain(' 408 ');
});

test('a service that is no web server, or whose head has no end, is named', async () => {
  for (const answer of ['SSH-2.0\r\n', `HTTP/1.1 200 OK\r\n${'a'.repeat(ANSWER_HEAD_BYTES_MAX)}`]) {
    const { text } = await createPort(() => answer).ask(get('http://a.one/'));
    expect(text).toContain('a.one has not answered in plain HTTP/1');
  }
});

test('clients beyond the limit are reset', async () => {
  const { connect, simulation } = createPort();
  const clients = Array.from({ length: FRONT_LIMITS.clientsMax + 1 }, connect);
  await simulation.run(1);
  expect(clients.filter(({ isReset }) => isReset)).toHaveLength(1);
});

test('a redirection to the own name of a service leads back through the port', async () => {
  const request = 'GET / HTTP/1.1\r\nHost: a.one.localhost:1080\r\n\r\n';
  for (const [sent, wanted] of [
    ['http://a.one.localhost:8080/in', 'http://a.one.localhost:1080/in'],
    ['https://a.one/in?a', 'https://a.one.localhost:1080/in?a'],
    ['//a.one.localhost:8080/in', '//a.one.localhost:1080/in'],
    ['http://b.one/in', 'http://b.one/in'],
  ]) {
    const answer = `HTTP/1.1 302 Found\r\nLocation: ${sent}\r\nContent-Length: 0\r\n\r\n`;
    expect((await createPort(() => answer).ask(request)).text).toContain(`Location: ${wanted}\r\n`);
  }
});

test('after an upgrade, bytes pass unread in both directions', async () => {
  const switching = 'HTTP/1.1 101 Switching\r\nUpgrade: websocket\r\n\r\n';
  const { ask, dialed } = createPort(() => `${switching}\x81`);
  const client = await ask(`${get('http://a.one/', 'Upgrade: websocket\r\n')}\x82`);
  expect([client.text, dialed[0]?.end.text.at(-1)]).toEqual([`${switching}\x81`, '\x82']);
});

test('the PAC file sends only the names of services to the port', async () => {
  const { text } = await createPort().ask(
    'GET /proxy.pac HTTP/1.1\r\nHost: localhost:1080\r\n\r\n',
  );
  const find = new Function(
    'host',
    `${text.split('\r\n\r\n')[1]}; return FindProxyForURL('', host)`,
  );
  const proxied = ['xray.clinic-3', 'new.clinic-9.consul', 'shop.cloud'].map((host) => find(host));
  expect(proxied).toEqual(['PROXY localhost:1080', 'PROXY localhost:1080', 'DIRECT']);
  expect(parseCalledName('db.localhost.')).toEqual({ service: 'db', place: '' });
});
