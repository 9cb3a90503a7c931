/** Goal: the members of a pool can be filtered, as in Consul since 1.15. */

import { expect, it } from 'vitest';
import type { HttpContext } from '../../../src/api/http/context.ts';
import { AGENT_ROUTES } from '../../../src/api/http/handlers/agent.ts';
import { listenHttp } from '../../../src/api/http/listen.ts';
import { RouteTable } from '../../../src/api/http/router.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';

const member = (name: string, status: Member['status'], role: string): Member => ({
  name,
  address: '10.0.0.1',
  port: 8301,
  tags: { role },
  status,
  versions: {
    protocolMin: 1,
    protocolMax: 5,
    protocolCur: 2,
    delegateMin: 2,
    delegateMax: 5,
    delegateCur: 4,
  },
});

it('lists the members for which an expression holds', async () => {
  const members = [member('a', 'alive', 'consul'), member('b', 'failed', 'node')];
  const world = createNodeWorld();
  const listener = await listenHttp({
    world,
    at: { address: '127.0.0.1', port: 0 },
    table: new RouteTable(AGENT_ROUTES),
    context: {
      clock: world.clock,
      agent: { own: {}, members: () => members },
    } as unknown as HttpContext,
    aclDefaultPolicy: 'allow',
  });
  const named = async (filter: string): Promise<readonly string[]> => {
    const query = new URLSearchParams({ filter });
    const url = `http://127.0.0.1:${listener.endpoint.port}/v1/agent/members?${query}`;
    const found = (await (await fetch(url)).json()) as readonly { readonly Name: string }[];
    return found.map(({ Name }) => Name);
  };
  expect(await named('')).toEqual(['a', 'b']);
  expect(await named('Status == 4')).toEqual(['b']);
  expect(await named('Tags.role == consul and Name == a')).toEqual(['a']);
  await listener.close();
});
