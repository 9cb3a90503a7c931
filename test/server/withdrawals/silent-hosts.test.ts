/** Goal: a server that fails to ask its agents does not pass for one at which no agent is late. */

import { expect, it } from 'vitest';
import { unknownMethodText } from '../../../src/rpc/errors.ts';
import { findSilentHosts, type HostsDeps } from '../../../src/server/withdrawals/silent-hosts.ts';
import { nodeClock } from '../../../src/world/node/clock.ts';

/** `app-1` has an Envoy. The leader `hub-1` hears from `answering`, and `hub-2` fails with `failure`. */
function findWith(failure: string, answering: readonly string[] = []) {
  const deps = {
    clock: nodeClock,
    datacenter: 'hub',
    store: { view: () => ({ lookup: () => [{ node: 'app-1', service: {} }] }) },
    rpc: { call: async () => answering.map((Node) => ({ Node, Error: '' })) },
    status: {
      node: 'hub-1',
      servers: () => [{ name: 'hub-2', status: 'alive' }],
      callServer: () => Promise.reject(new Error(failure)),
    },
  };
  return findSilentHosts(deps as unknown as HostsDeps, '');
}

it('names the server, unless each host has answered elsewhere', async () => {
  expect(await findWith('EOF')).toEqual(['hub-2']);
  expect(await findWith('EOF', ['app-1'])).toEqual([]);
});

it('does not name a server of Consul, at which no agent waits', async () => {
  expect(await findWith(unknownMethodText('Withdrawal.AskHosts'))).toEqual([]);
});
