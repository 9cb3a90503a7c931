/** Goal: a proxy receives its service's configuration and private key only by the right token. */

import { expect, test } from 'vitest';
import { proxyCalls, streamRights } from '../../../actors/mesh/proxy-rights.ts';
import { AgentTokens } from '../../../src/acl/agent-tokens.ts';
import { PolicyAuthorizer } from '../../../src/acl/authorizer.ts';
import { serviceIdentityRules } from '../../../src/acl/identities.ts';
import { TokenError } from '../../../src/acl/store-tokens.ts';
import { EMPTY_LOCAL_VIEW, type LocalService } from '../../../src/agent/local/definitions.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import { NodeService } from '../../../src/model/catalog/catalog.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { CONNECT_CA_ROOTS } from '../../../src/rpc/methods/connect-ca.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { findFairQueue } from '../../../src/world/queue/fair-queue.ts';
import { createProxyJob } from '../../../src/world/queue/job.ts';

const SIDECAR = { ...NodeService.of({}).Proxy, DestinationServiceName: 'web' };

function local(ID: string, Kind: string, token = ''): readonly [string, LocalService] {
  const service = NodeService.of({ ID, Service: ID, Kind, Proxy: SIDECAR });
  return [ID, { service, token, origin: 'client' }];
}

const services = {
  view: () => ({
    ...EMPTY_LOCAL_VIEW,
    services: new Map([
      local('web-proxy', 'connect-proxy', 'a'),
      local('other-proxy', 'connect-proxy', 'b'),
      local('edge', 'mesh-gateway'),
    ]),
  }),
};

test.each([
  ['web', 'web-proxy', null],
  ['web', 'edge', 'PermissionDenied'],
  ['edge', 'edge', null],
  ['db', 'web-proxy', 'PermissionDenied'],
  ['', 'web-proxy', 'PermissionDenied'],
  ['gone', 'web-proxy', 'Unauthenticated'],
])('with the token of %j the stream of %s: %s', async (token, proxy, code) => {
  const resolve = (secret: string) => {
    if (secret === 'gone') throw new TokenError('ACL not found');
    return new PolicyAuthorizer(secret === '' ? [] : [serviceIdentityRules(secret)], 'deny');
  };
  const refusal = await streamRights({ resolve }, services)(token, proxy);
  expect(refusal?.code ?? null).toBe(code);
});

test('the data of proxies is shared only between those with the same token', async () => {
  const asked: string[] = [];
  const rpc: RpcCaller = {
    call: async (_, request) => {
      asked.push((request as { readonly Token: string }).Token);
      return new Promise(() => {});
    },
  };
  const tokens = new AgentTokens('one', 'deny');
  await tokens.change('default', 'd');
  const { clock } = createNodeWorld();
  const callsOf = proxyCalls({ rpc, clock, log: silentLog, tokens, services });
  const question = DCSpecificRequest.of({ Datacenter: 'dc1' });
  const ends = ['web-proxy', 'other-proxy', 'edge', 'web-proxy'].map((proxy) =>
    callsOf(proxy).reads.follow(CONNECT_CA_ROOTS, question, () => {}),
  );
  // Each read begins in a turn of the fair queue.
  await findFairQueue(clock).yieldTurn(createProxyJob());
  await expect.poll(() => asked).toEqual(['a', 'b', 'd']);
  for (const end of ends) end();
});

test('a refusal names the missing right', async () => {
  const resolve = () => new PolicyAuthorizer([], 'deny');
  expect((await streamRights({ resolve }, services)('a', 'web-proxy'))?.text).toBe(
    'permission denied: token lacks permission \'service:write\' on "web"',
  );
});
