// Whose turn a request of the HTTP API takes.

import { expect, it } from 'vitest';
import { emptyAnswer } from '../../../src/api/http/message.ts';
import { RouteTable } from '../../../src/api/http/router.ts';
import { type RawRequest, serveRequest } from '../../../src/api/http/serve.ts';
import { TurnClock } from '../../support/world/turn-clock.ts';

/** A server whose only route takes 25 ms, as a list of some thousand tokens does. */
function createServer() {
  const clock = new TurnClock();
  const served: string[] = [];
  const table = new RouteTable<null>([
    {
      path: '/v1/list',
      methods: ['GET'],
      handler: async ({ headers }) => {
        await Promise.resolve();
        clock.work(25);
        served.push(headers['x-consul-token'] ?? '');
        return emptyAnswer(200);
      },
    },
  ]);
  const send = (token: string, remoteAddress: string): AbortController => {
    const client = new AbortController();
    const headers = { 'x-consul-token': token };
    const raw = {
      method: 'GET',
      target: '/v1/list',
      headers,
      remoteAddress,
      signal: client.signal,
    };
    void serveRequest(raw as unknown as RawRequest, table, null, {
      aclDefaultPolicy: 'deny',
      world: { clock },
      hasOwnTurns: (secret) => ['noisy', 'quiet'].includes(secret),
    });
    return client;
  };
  return { clock, served, send };
}

it('a token has one share, from however many addresses it comes', async () => {
  const { clock, served, send } = createServer();
  for (let at = 0; at < 32; at++) send('noisy', `10.0.0.${at}`);
  send('quiet', '10.0.0.1');
  await clock.finish();
  expect([served.indexOf('quiet'), served.length]).toEqual([1, 33]);
});

it('invented tokens share the turns of their address', async () => {
  const { clock, served, send } = createServer();
  for (let at = 0; at < 32; at++) send(`invented ${at}`, '10.0.0.1');
  send('', '10.0.0.2');
  await clock.finish();
  expect(served.indexOf('')).toBe(1);
});

it('the requests of clients that have left are not done', async () => {
  const { clock, served, send } = createServer();
  const clients = Array.from({ length: 32 }, () => send('noisy', '10.0.0.1'));
  for (const client of clients) client.abort();
  await clock.finish();
  expect(served).toHaveLength(1);
});
