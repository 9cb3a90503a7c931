/** One server of each available program, all with the same settings and the same catalog. */

import { benchConsulPeer, pathOr } from '../../interop/peers/find.ts';
import { temporaryFolder } from '../../interop/program.ts';
import { leaderOf } from '../../interop/raft-group.ts';
import { consulServer, type HttpServer, ourServer, serverName } from '../../interop/raft-server.ts';
import { fillCatalog } from '../lists/catalog.ts';
import { INSTANCES, instance, SERVICES, VALUES } from './rows.ts';
import type { Measured } from './samples.ts';

const GROUP = 91;
const LEADER_LIMIT_MS = 60_000;
export const NODES = 100;

export interface MeasuredServer extends Measured {
  readonly server: HttpServer;
  readonly pid: number;
}

/** Starts the servers and waits until they answer. `end` stops them and deletes their files. */
export async function startPrograms(connectionsMax = 1_000): Promise<{
  readonly programs: readonly MeasuredServer[];
  end(): Promise<void>;
}> {
  const folder = temporaryFolder();
  const settings = {
    bootstrap: true,
    log_level: 'warn',
    performance: { raft_multiplier: 1 },
    limits: { http_max_conns_per_client: connectionsMax },
  };
  const programs: { readonly title: string; readonly server: HttpServer }[] = [
    { title: 'mobius', server: ourServer(folder.path, serverName(GROUP, 1), settings) },
  ];
  const other = process.env['MOBIUS_BENCH_OTHER'];
  if (other) {
    const server = ourServer(folder.path, serverName(GROUP, 2), settings, other);
    programs.push({ title: 'another build', server });
  }
  const consul = pathOr("Consul's figures", benchConsulPeer());
  if (consul !== null) {
    const name = serverName(GROUP, programs.length + 1);
    programs.push({ title: 'Consul', server: consulServer(consul, folder.path, name, settings) });
  }
  for (const { server } of programs) server.up();
  for (const { server } of programs) {
    await leaderOf([server], LEADER_LIMIT_MS);
    await fill(server);
  }
  return {
    programs: programs.map(({ title, server }) => ({
      title,
      host: server.name.host,
      server,
      pid: server.pid as number,
      pids: [server.pid as number],
    })),
    end: async () => {
      await Promise.all(programs.map(({ server }) => server.kill()));
      folder.remove();
    },
  };
}

async function fill(server: HttpServer): Promise<void> {
  for (const [key, value] of Object.entries(VALUES)) await server.put(key, value);
  const several = Object.entries(INSTANCES);
  await fillCatalog(server, NODES, SERVICES - several.length);
  for (const [name, count] of several) {
    for (let n = 0; n < count; n++) {
      const body = instance(`${name}-${n}`, name, `${name}-${n}`);
      const { status, text } = await server.ask('/v1/catalog/register', body);
      if (status !== 200) throw new Error(`a registration was answered ${status} ${text}`);
    }
  }
}
