/**
 * Many proxies on one agent, and one endpoint that changes: how long until the last proxy has it,
 * and what that costs. `CONSUL_BIN_NEW` is the path of a Consul to measure too. `npm
 * run bench -- proxies [--proxies=1000] [--changes=10]`
 */

import { parseArgs } from 'node:util';
import { NETWORK } from '../interop/program.ts';
import { builtMobius, type Crowd, play, put, UPSTREAMS } from './proxies/rounds.ts';

const { values } = parseArgs({
  options: {
    proxies: { type: 'string', default: '1000' },
    changes: { type: 'string', default: '10' },
  },
});

const crowd: Crowd = {
  ids: Array.from({ length: Number(values.proxies) }, (_, n) => `web-${n}-proxy`),
  changes: Number(values.changes),
  register: (host, ID, number) =>
    put(host, '/v1/agent/service/register', {
      Kind: 'connect-proxy',
      ID,
      Name: 'web-proxy',
      Port: 20_000 + number,
      Proxy: { DestinationServiceName: 'web', Upstreams: UPSTREAMS },
    }),
};

process.stdout.write(
  `${values.proxies} proxies on one agent, ${values.changes} changes of one endpoint\n`,
);
await play(crowd, 'mobius', `${NETWORK}.7.1`, builtMobius());
const consul = process.env['CONSUL_BIN_NEW'];
if (consul) await play(crowd, 'consul', `${NETWORK}.7.2`, [consul]);
process.exit(0);
