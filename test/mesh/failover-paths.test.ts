/** Goal: the hops that take new connections, by health of instances, gateways and links. */

import { expect, it } from 'vitest';
import type { ServiceInstance } from '../../src/federation/gateway/instances.ts';
import { failoverPaths, usableHops } from '../../src/mesh/failover-paths.ts';
import { chainTarget } from './xds/sidecar-state.ts';

/** From texts such as `a` and `b!`: the instance `b` is critical. */
function instances(text: string): readonly ServiceInstance[] {
  return text.split(' ').map((word) => ({
    Node: { Node: 'n', Address: '10.0.0.1' },
    Service: { ID: word.replace('!', ''), Service: 'api', Address: '', Port: 1 },
    Checks: [{ Status: word.endsWith('!') ? 'critical' : 'passing' }],
  }));
}

const far = chainTarget('api', { datacenter: 'dc2', mode: 'remote' });
const near = chainTarget('api');

it.each([
  // Instances and gateways of dc2, its link, local instances; the usable hops of both targets.
  ['a', 'g h', 'up', 'x y!', ['g h', 'x']],
  ['a', 'g! h', 'up', 'x', ['h', 'x']],
  ['a', 'g! h!', 'up', 'x', ['g h', 'x']],
  ['a!', 'g h', 'up', 'x', ['', 'x']],
  ['a', 'g h', 'down', 'x', ['', 'x']],
  ['a', 'g h', 'down', 'x!', ['g h', '']],
  [null, 'g', 'up', 'x', [undefined, 'x']],
  [null, 'g', 'down', 'x', ['', 'x']],
  [null, 'g', 'down', 'x!', [undefined, '']],
])('%s behind %s with a link that is %s, then %s', (behind, gateways, link, local, usable) => {
  const found = new Map([[near.ID, instances(local)]]);
  if (behind !== null) found.set(far.ID, instances(behind));
  const known = {
    instances: found,
    gateways: new Map([['dc2', instances(gateways)]]),
    cutOff: new Set(link === 'down' ? [far.ID] : []),
  };
  const ways = failoverPaths([far, near], known, 'dc1');
  const ids = ways.map((way) => way && usableHops(way).map(({ Service }) => Service.ID));
  expect(ids.map((list) => list?.join(' '))).toEqual(usable);
});

it.each([
  [false, 'healthy'],
  [true, 'none'],
])('behind a gateway, a warning with OnlyPassing %s leaves %s usable', (OnlyPassing, usable) => {
  const warned = instances('a').map((one) => ({ ...one, Checks: [{ Status: 'warning' }] }));
  const known = {
    instances: new Map([[far.ID, warned]]),
    gateways: new Map([['dc2', instances('g')]]),
  };
  const target = { ...far, Subset: { Filter: '', OnlyPassing } };
  expect(failoverPaths([target], known, 'dc1')).toMatchObject([{ usable }]);
});
