import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { CONNECTIONS_MAX, HttpClient } from '../../../src/wire/http/client.ts';

it('sends many requests at the same time over a limited number of connections', async () => {
  let connections = 0;
  const server = http.createServer((_, response) => response.end('ok'));
  server.on('connection', () => {
    connections += 1;
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const client = new HttpClient({ url: `http://127.0.0.1:${port}` });
  const requests = Array.from({ length: 3 * CONNECTIONS_MAX }, () =>
    client.expectOk({ method: 'GET', path: '/v1/status/leader' }),
  );
  await Promise.all(requests);
  client.close();
  server.close();
  expect(connections).toBe(CONNECTIONS_MAX);
});
