/** Goal: a response gives the same body however it is split, and one that is cut off is an error. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { AnswerStream } from '../../../src/wire/http/answer-stream.ts';
import type { ByteStream, StreamListener } from '../../../src/world/world.ts';

async function bodyOf(bytes: Buffer, step: number): Promise<string> {
  const listen = (listener: StreamListener): void => {
    for (let at = 0; at < bytes.length; at += step) listener.data(bytes.subarray(at, at + step));
    listener.end?.();
  };
  const answers = new AnswerStream({ listen, pause() {}, resume() {} } as unknown as ByteStream);
  let body = '';
  for await (const part of answers.body(await answers.head())) body += part.toString();
  return body;
}

it('reads bodies with a length and in chunks', async () => {
  const parts = fc.array(fc.stringMatching(/^[a0\r\n]{1,20}$/), { minLength: 1, maxLength: 4 });
  const property = fc.property(parts, fc.boolean(), fc.nat(30), fc.nat(), async (...given) => {
    const [texts, isChunked, step, cut] = given;
    const body = texts.join('');
    const chunks = texts.map((text) => `${text.length.toString(16)};x\r\n${text}\r\n`).join('');
    const rest = isChunked
      ? `Transfer-Encoding: chunked\r\n\r\n${chunks}0\r\n`
      : `content-length: ${body.length}\n\n${body}`;
    const bytes = Buffer.from(`HTTP/1.1 200 OK\r\n${rest}`);
    expect(await bodyOf(bytes, step + 1)).toBe(body);
    await expect(bodyOf(bytes.subarray(0, cut % bytes.length), step + 1)).rejects.toThrow(
      'unexpected end of the answer',
    );
  });
  await fc.assert(property, { numRuns: 50 });
});

it.each([
  'SSH-2.0\r\n',
  `HTTP/1.1 200 OK\r\n${'a: b\r\n'.repeat(20_000)}`,
  'HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n',
  'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nab\r\n',
])('refuses malformed response %#', async (text) => {
  await expect(bodyOf(Buffer.from(text), 4096)).rejects.toThrow('malformed HTTP response');
});
