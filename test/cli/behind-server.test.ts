/** Goal: a reading command gets from a server that is behind what the diagnosis token may read, and says so. */

import { expect, test } from 'vitest';
import { withDiagnosisToken } from '../../src/cli/behind-server.ts';
import { behindText } from '../../src/rpc/errors.ts';
import { type HttpRequest, UnexpectedStatusError } from '../../src/wire/http/client.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';

const BEHIND = behindText({ source: 'east' });

function createClient() {
  const answer = async ({ path, token }: Pick<HttpRequest, 'path' | 'token'>) => {
    const open = token === 'diagnosis' ? 200 : 500;
    const status = token === 'diagnosis' && path === '/secret' ? 403 : open;
    return { status, headers: {}, body: Buffer.from(status === 500 ? BEHIND : 'text') };
  };
  const terminal = createMemoryTerminal();
  const client = withDiagnosisToken(
    {
      request: answer,
      upload: answer,
      async stream(request, take) {
        const { status, body } = await answer(request);
        if (status !== 200) throw new UnexpectedStatusError(status, body.toString());
        await take(body);
      },
      close: () => {},
    },
    'diagnosis',
    terminal,
  );
  return { client, terminal };
}

test('answers and streams are asked for again, with one note', async () => {
  const { client, terminal } = createClient();
  const chunks: string[] = [];
  await client.stream({ method: 'GET', path: '/log' }, (chunk) => void chunks.push(`${chunk}`));
  expect(chunks).toEqual(['text']);
  expect(await client.request({ method: 'GET', path: '/open' })).toMatchObject({ status: 200 });
  expect(terminal.stderr().match(/only what the diagnosis token may read/g)).toHaveLength(1);
});

test('what the diagnosis token may not read fails with the real cause', async () => {
  const { client, terminal } = createClient();
  const { body } = await client.request({ method: 'GET', path: '/secret' });
  expect([body.toString(), terminal.stderr()]).toEqual([BEHIND, '']);
});
