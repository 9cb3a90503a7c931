/**
 * Goal: HTTP/1 is parsed and answered like by Node's own server, or more strictly. Both get the
 * same bytes of a client; the responses are compared byte for byte.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type Conversation,
  nodeServer,
  ourServer,
} from '../../../support/protocols/http-conversation.ts';

const HOST = 'Host: x\r\n';
const CHUNKED = `PUT / HTTP/1.1\r\n${HOST}Transfer-Encoding: chunked\r\n\r\n`;

const said = (text: string): Buffer => Buffer.from(text, 'latin1');

describe('what Node accepts has the same response', () => {
  it.each([
    `GET /v1/kv/a?raw HTTP/1.1\r\n${HOST}\r\n`,
    `HEAD / HTTP/1.1\r\n${HOST}\r\n`,
    `OPTIONS * HTTP/1.1\r\n${HOST}\r\n`,
    `GET http://x/v1/kv/a HTTP/1.1\r\n${HOST}\r\n`,
    `GET http://u:p@[::1]:8500/v1/kv/a@b HTTP/1.1\r\n${HOST}\r\n`,
    `GET http://x?a HTTP/1.1\r\n${HOST}\r\n`,
    `\r\nGET / HTTP/1.1\r\n${HOST}\r\n`,
    `GET / HTTP/1.1\r\n${HOST}Accept: a\r\nACCEPT:  b\t\r\nUser-Agent: a\r\nUser-Agent: b\r\n\r\n`,
    `GET / HTTP/1.1\r\n${HOST}Cookie: a\r\nCookie: b\r\nX-Empty:\r\nX: \u00e9\u00a0\r\n\r\n`,
    'GET / HTTP/1.0\r\n\r\n',
    'GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\nGET /2 HTTP/1.0\r\n\r\n',
    `PUT / HTTP/1.1\r\n${HOST}Content-Length: 3\r\n\r\nabc\r\nGET /2 HTTP/1.1\r\n${HOST}\r\n`,
    `PUT / HTTP/1.1\r\n${HOST}Content-Length: 3\r\nExpect: 100-continue\r\n\r\nabc`,
    `GET / HTTP/1.1\r\n${HOST}Connection: x, close\r\n\r\n`,
    `${CHUNKED}3\r\nabc\r\n00A;a=b;c="d;\\"e"\r\n0123456789\r\n0\r\nA: b\r\n\r\nGET / HTTP/1.1\r\n${HOST}\r\n`,
  ])('%j', async (text) => {
    const ours = await ourServer([said(text)]);
    expect(ours.requests.length).toBeGreaterThan(0);
    const { requests, sent } = await nodeServer([said(text)]);
    expect(ours).toEqual({ requests, sent });
  });
});

const refused = ({ sent }: Conversation): boolean => /HTTP\/1\.1 4\d\d /.test(sent);

describe('what Node rejects is rejected', () => {
  it.each([
    'GET / HTTP/1.1\n\n',
    `GET http://x#/v1/kv/a HTTP/1.1\r\n${HOST}\r\n`,
    `GET http://x\\y/v1/kv/a HTTP/1.1\r\n${HOST}\r\n`,
    `GET http://x@@y/v1/kv/a HTTP/1.1\r\n${HOST}\r\n`,
    `GET / HTTP/1.1\r\n${HOST}A: b\n\r\n`,
    'GET / HTTP/1.1\r\n\r\n',
    `GET / HTTP/1.1\r\n ${HOST}\r\n`,
    `GET / HTTP/1.1\r\n${HOST}A: b\r\n c\r\n\r\n`,
    `GET / HTTP/1.1\r\n${HOST}A : b\r\n\r\n`,
    `GET / HTTP/1.1\r\n${HOST}: b\r\n\r\n`,
    `GET / HTTP/1.1\r\n${HOST}A: b\0\r\n\r\n`,
    `GET / HTTP/1.1\r\n${HOST}A: b\rc\r\n\r\n`,
    `GET / HTTP/1.1\r\n${HOST}`,
    `PUT / HTTP/1.1\r\n${HOST}Content-Length: 1\r\nContent-Length: 1\r\n\r\na`,
    `PUT / HTTP/1.1\r\n${HOST}Content-Length: +1\r\n\r\na`,
    `PUT / HTTP/1.1\r\n${HOST}Content-Length: 1, 1\r\n\r\na`,
    `PUT / HTTP/1.1\r\n${HOST}Content-Length: 99999999999999999999\r\n\r\na`,
    `PUT / HTTP/1.1\r\n${HOST}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
    `PUT / HTTP/1.1\r\n${HOST}Transfer-Encoding: chunked, gzip\r\n\r\n0\r\n\r\n`,
    `PUT / HTTP/1.1\r\n${HOST}Content-Length: 3\r\n\r\nab`,
    `${CHUNKED}3\r\nabcd\r\n0\r\n\r\n`,
    `${CHUNKED}3\nabc\r\n0\r\n\r\n`,
    `${CHUNKED}3 \r\nabc\r\n0\r\n\r\n`,
    `${CHUNKED}0x3\r\nabc\r\n0\r\n\r\n`,
    `${CHUNKED}-3\r\nabc\r\n0\r\n\r\n`,
    `${CHUNKED}ffffffffffffffffff\r\n`,
    `${CHUNKED}3;a\0\r\nabc\r\n0\r\n\r\n`,
    `${CHUNKED}0\r\nContent-Length: 1\r\n\r\n`,
    `${CHUNKED}1;${'a'.repeat(20_000)}\r\na\r\n0\r\n\r\n`,
    `GET / HTTP/1.1\r\n${HOST}A: ${'a'.repeat(70_000)}\r\n\r\n`,
    '\x16\x03\x01\x02\0\x01',
  ])('%j', async (text) => {
    const [ours, node] = [await ourServer([said(text)]), await nodeServer([said(text)])];
    expect([refused(ours), refused(node)]).toEqual([true, true]);
    expect(ours.requests).toEqual([]);
  });
});

describe('more strictly than Node', () => {
  it.each([
    ['two hosts', `GET / HTTP/1.1\r\n${HOST}${HOST}\r\n`],
    ['a coding within chunks', `PUT / HTTP/1.1\r\n${HOST}Transfer-Encoding: gzip, chunked\r\n\r\n`],
    ['chunks before they were invented', 'PUT / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n'],
    ['more blanks than one', `GET  / HTTP/1.1\r\n${HOST}\r\n`],
    ['versions that are spoken otherwise', `GET / HTTP/2.0\r\n${HOST}\r\n`],
  ])('%s: rejected', async (_, text) => {
    const ours = await ourServer([said(text)]);
    expect([ours.requests, refused(ours)]).toEqual([[], true]);
  });
});

describe('like Consul, unlike Node', () => {
  it('accepts unknown methods, and a path in UTF-8', async () => {
    const text = `LOOK /v1/kv/\u00c3\u00a4 HTTP/1.1\r\n${HOST}\r\n`;
    const { requests } = await ourServer([said(text)]);
    expect(requests).toMatchObject([{ method: 'LOOK', target: '/v1/kv/%c3%a4' }]);
  });

  it.each([
    'Content-Length: 1\t\r\n\r\na',
    'Transfer-Encoding: chunked\t\r\n\r\n1\r\na\r\n0\r\n\r\n',
  ])('accepts a tab after a value: %j', async (rest) => {
    const { requests } = await ourServer([said(`PUT / HTTP/1.1\r\n${HOST}${rest}`)]);
    expect(requests).toMatchObject([{ body: 'a' }]);
  });
});

it('the result does not depend on how the bytes are split', async () => {
  const parts = fc.constantFrom(
    `GET / HTTP/1.1\r\n${HOST}\r\n`,
    `PUT /b HTTP/1.1\r\n${HOST}Content-Length: 5\r\n\r\nab\r\nc`,
    `${CHUNKED}3;a="b"\r\nabc\r\n10\r\n0123456789abcdef\r\n0\r\nA: b\r\n\r\n`,
    `GET /${'x'.repeat(5_000)} HTTP/1.1\r\n${HOST}\r\n`,
    '\r\n',
    '\n',
    'GET',
    `GET / HTTP/1.1\r\n${HOST}Connection: close\r\n\r\n`,
  );
  const cuts = fc.array(fc.nat({ max: 6_000 }), { maxLength: 12 });
  await fc.assert(
    fc.property(fc.array(parts, { maxLength: 5 }), cuts, async (texts, at) => {
      const bytes = said(texts.join(''));
      const ends = [...at.sort((a, b) => a - b), bytes.length];
      const pieces = ends.map((end, n) => bytes.subarray(n === 0 ? 0 : ends[n - 1], end));
      expect(await ourServer(pieces)).toEqual(await ourServer([bytes]));
    }),
    { seed: 15, numRuns: 300 },
  );
});
