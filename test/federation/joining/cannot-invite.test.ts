/** Goal: a server without a certificate authority tells each kind of user how to go on. */

import { expect, it, onTestFinished } from 'vitest';
import { startBoxedServer } from '../../replay/in-process.ts';

it('a server that cannot invite names the remedy for `start` and that for `agent`', async () => {
  const server = await startBoxedServer();
  onTestFinished(() => server.close());
  const url = `${server.target.baseUrl}/v1/operator/federation/invitations?kind=server&name=s2`;
  const answer = await fetch(url, { method: 'PUT' });
  expect(answer.ok).toBe(false);
  expect(await answer.text()).toMatch(
    /without -wan-address, it cannot grow.*"kv export".*by hand.*"mobius tls cert create"/,
  );
});
