/** Goal: a certificate that was signed under a clock that was ahead does not outlast that fault. */

import { test } from 'vitest';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { Sites } from '../../support/sites/sites.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

test('a client agent replaces a certificate of auto_encrypt that servers refuse as not valid yet', {
  timeout: 600_000,
}, async () => {
  const sites = await Sites.start({ seed: 1, servers: 1 });
  const [server, client] = [sites.agent('server1'), sites.agent('client1')];
  const failedCalls = async () => {
    const { status, text } = await sites.ask(client, 'GET /v1/catalog/nodes', ROOT);
    return status === 200 ? [] : [`${status} ${text}`];
  };
  server.host.clockSkewMs = 3 * HOUR_MS;
  client.end('kill');
  client.start();
  await sites.eventually(MINUTE_MS, failedCalls);

  server.host.clockSkewMs = 0;
  // A certificate is checked only when a connection begins.
  sites.simulation.network.reset(client.name, server.name);
  await sites.simulation.run(SECOND_MS);
  await sites.eventually(MINUTE_MS, failedCalls);
});
