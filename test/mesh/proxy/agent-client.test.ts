import { expect, it } from 'vitest';
import { ProxyAgentClient } from '../../../src/mesh/proxy/agent-client.ts';
import { parseUpstreamFlag } from '../../../src/mesh/proxy/upstream-flag.ts';
import { UnexpectedStatusError } from '../../../src/wire/http/client.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { ManualClock } from '../../support/manual-clock.ts';

it('uses the last known instances while the agent does not answer', async () => {
  const paths: string[] = [];
  let failure: Error | undefined;
  const client = {
    async expectOk({ path }: { readonly path: string }) {
      paths.push(path);
      if (failure !== undefined) throw failure;
      const Service = { Service: 'db', Address: '10.0.0.2', Port: 90, Connect: { Native: true } };
      const Nodes = [{ Node: { Address: '10.0.0.1', Datacenter: 'dc2' }, Service }];
      return { status: 200, headers: {}, body: Buffer.from(JSON.stringify({ Nodes })) };
    },
  };
  const agent = new ProxyAgentClient({ client, clock: new ManualClock(), log: silentLog });
  const known = parseUpstreamFlag('near db.query:81', 'dc2');
  const other = parseUpstreamFlag('far db.query:81', 'dc2');
  const found = await agent.instances(known);
  expect(found).toMatchObject([{ address: { host: '10.0.0.2', port: 90 }, datacenter: 'dc2' }]);
  expect(paths).toEqual(['/v1/query/near%20db/execute?connect=true&stale&dc=dc2']);

  failure = new Error('connect ECONNREFUSED');
  expect(await agent.instances(known)).toEqual(found);
  await expect(agent.instances(other)).rejects.toThrow('ECONNREFUSED');
  failure = new UnexpectedStatusError(403, 'Permission denied');
  await expect(agent.instances(known)).rejects.toThrow('403');
});
