/** Goal: the callers of `-allow` end with the last instance also at servers that know no permits. */

import { expect, test } from 'vitest';
import type { Authorizer } from '../../../src/acl/authorizer.ts';
import { endOwnedCallers } from '../../../src/mesh/own/last-instance.ts';
import { configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import { ServiceIntentions } from '../../../src/model/intention/intention.ts';
import { allowingSource, COMMAND_OWNER } from '../../../src/model/intention/owners.ts';
import { type RpcCaller, RpcError } from '../../../src/rpc/method.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { nodeClock } from '../../../src/world/node/clock.ts';

const Sources = [allowingSource({ Name: 'till', Peer: '' }, COMMAND_OWNER)];
const entry = ServiceIntentions.of({ Kind: 'service-intentions', Name: 'db', Sources });
const Entry = configEntryRow(encode(ServiceIntentions, entry));

function removeBeside(others: readonly string[], lacking: string, Allow = true) {
  const replies: Readonly<Record<string, unknown>> = {
    'Catalog.ListDatacenters': ['east'],
    'Catalog.ServiceNodes': { ServiceNodes: others.map((Node) => ({ Node })) },
    'ACL.Authorize': [{ Allow }, { Allow: true }],
    'ConfigEntry.Get': { Entry },
    'ConfigEntry.Delete': { Deleted: true },
  };
  const rpc = {
    call: async ({ name }: { readonly name: string }) => {
      if (name in replies) return replies[name];
      throw new RpcError(`rpc: can't find method ${name}`);
    },
  } as unknown as RpcCaller;
  const may = { allows: (right: string) => right !== lacking } as unknown as Authorizer;
  const host = { rpc, clock: nodeClock, agent: { own: { node: 'app', datacenter: 'east' } } };
  const use = { Datacenter: 'east', Node: 'app', Service: 'db' };
  return endOwnedCallers(host, { token: 'secret', may }, use, { sidecar: 'secret', agent: '' });
}

test.each([
  ['may only read ACLs', 'acl:write'],
  ['has all rights', ''],
])('the catalog alone decides at servers without permits, if the token %s', async (_, lacking) => {
  expect(await removeBeside([], lacking)).toEqual({
    Ended: ['till'],
    staying: [],
    Stay: '',
    IsUnfinished: false,
  });
  expect(await removeBeside(['other'], lacking)).toEqual({
    Ended: [],
    staying: ['till'],
    Stay: 'other has another instance: till',
    IsUnfinished: false,
  });
});

test.each([
  ['is denied a node', 'node:read-all', true],
  ['has no rights in a datacenter', '', false],
])('an empty catalog proves nothing to a token that %s', async (_, lacking, allows) => {
  expect(await removeBeside([], lacking, allows)).toEqual({
    Ended: [],
    staying: ['till'],
    Stay: expect.stringMatching(/^only a global token .*: till$/),
    IsUnfinished: true,
  });
});
