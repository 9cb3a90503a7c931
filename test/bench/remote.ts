/**
 * Cost of requests for another datacenter: reads and writes of a key through two gateways. Consul
 * (`CONSUL_BIN_NEW`) and this program run behind the same kind of gateways, and are measured
 * in turns.
 *
 *     npm run bench -- remote
 *
 * The CPU time is that of both servers that take part, without the gateways. The variables for
 * samples are those of the benchmark `reads`.
 */

import { setup as build } from '../interop/build.ts';
import { benchConsulPeer, pathOr } from '../interop/peers/find.ts';
import { Federation } from './faults/federation.ts';
import { REMOTE_ROWS, VALUES } from './reads/rows.ts';
import { type Measured, printTable } from './reads/samples.ts';

/** Requests go from the first datacenter to the second, which has only one server. */
const DATACENTERS = [1, 2] as const;

build();
const federations: Federation[] = [];

async function start(title: string, consul: string | null): Promise<Measured> {
  const federation = new Federation({ consul, raftMultiplier: 1, logs: undefined });
  federations.push(federation);
  await federation.stand(DATACENTERS);
  const [from, to] = DATACENTERS.map((dc) => federation.server(dc));
  if (from === undefined || to === undefined) throw new Error('there is no server');
  await federation.ask(to, '/v1/kv/small', VALUES.small);
  return { title, host: from.host, pids: [from, to].map((server) => federation.pidOf(server)) };
}

try {
  const consul = pathOr("Consul's figures", benchConsulPeer());
  const programs = [await start('mobius', null)];
  if (consul !== null) programs.push(await start('Consul', consul));
  await printTable(REMOTE_ROWS, programs);
} finally {
  await Promise.all(federations.map((federation) => federation.stop()));
}
process.exit();
