// A real Consul joins with the files of `federation invite -for-consul`, and also reaches a
// datacenter that is invited after its files were written and only dials out.

import { afterEach, describe, expect, test } from 'vitest';
import { consulPeer, newerConsulPeer, pathOr } from '../peers/find.ts';
import { NETWORK, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const [EAST, WEST, NORTH] = [`${NETWORK}.31.1`, `${NETWORK}.32.1`, `${NETWORK}.33.1`];
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;

let hosts: Hosts | undefined;
afterEach(() => hosts?.close());

test('files that were never used can be taken back', { timeout: 3 * READY_MS }, async () => {
  hosts = new Hosts();
  const east = hosts.host('east');
  await east.start(`-datacenter=east ${place(EAST)}`);
  await east.output('federation invite -for-consul=../west west');
  expect(await east.output('federation remove -yes -delete-tokens west')).toContain('is removed');
  expect(await east.output('acl token list')).not.toContain('Datacenter west');
  expect(await east.output('federation rotate -plan -gossip-key')).toContain('Steps:');
});

describe.each([
  ['Consul 1.8 or 1.9', consulPeer()],
  ['a newer Consul', newerConsulPeer()],
])('%s', (name, peer) => {
  const consul = pathOr(`an invitation for ${name}`, peer);

  test.skipIf(consul === null)(
    'joins with the files of -for-consul',
    { timeout: 5 * READY_MS },
    async () => {
      hosts = new Hosts();
      const east = hosts.host('east');
      await east.start(`-datacenter=east ${place(EAST)}`);
      const token = east.managementToken();
      const steps = await east.output('federation invite -for-consul=../west west');
      const west = hosts.host('west');
      const agent = (/consul (agent .*)/.exec(steps)?.[1] ?? '').replace('IP', WEST).split(' ');
      const server = west.launch([
        consul ?? '',
        ...agent,
        `-client=${WEST}`,
        '-hcl=disable_update_check=true',
      ]);
      const logged = (cause: unknown) =>
        expect.fail(`${cause}\n${server.lines.slice(-40).join('\n')}`);
      await untilReaches(WEST, 'east', token).catch(logged);
      const gateway = (/mobius (connect gateway .*)/.exec(steps)?.[1] ?? '').replace(
        /IP|HOST/g,
        WEST,
      );
      west.background(`${gateway} -http-addr=${WEST}:8500`);
      await untilReaches(EAST, 'west', token).catch(logged);
      expect((await fetch(`http://${WEST}:8500/v1/kv/a`, { method: 'PUT' })).status).toBe(403);

      await hosts
        .host('north')
        .start(`-join=${await east.output('federation invite -trusted north')} -address=${NORTH}`);
      await untilReaches(WEST, 'north', token).catch(logged);
      await untilReaches(NORTH, 'west', token).catch(logged);
      await east.output('federation shape -relays=east');
      await until('the copy of the shape', READY_MS, async () => {
        const url = `http://${WEST}:8500/v1/config/ingress-gateway/federation-shape`;
        return (await fetch(url, { headers: { 'X-Consul-Token': token } })).ok;
      }).catch(logged);
      await until('the copy of the policies', READY_MS, async () => {
        const answer = await fetch(`http://${WEST}:8500/v1/acl/policies`, {
          headers: { 'X-Consul-Token': token },
        });
        return (await answer.text()).includes('agent-ca-north');
      }).catch(logged);
    },
  );
});
