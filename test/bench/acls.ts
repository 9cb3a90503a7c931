/**
 * What ACLs cost: reads with a token of ten policies, on one server with ACLs and on one without.
 * With `CONSUL_BIN_NEW` two Consul servers are measured too.
 *
 *     npm run bench -- acls
 *
 * The variables for samples are those of the benchmark `reads`.
 */

import { setup as build } from '../interop/build.ts';
import { benchConsulPeer, pathOr } from '../interop/peers/find.ts';
import { temporaryFolder, until } from '../interop/program.ts';
import { consulServer, type HttpServer, ourServer, serverName } from '../interop/raft-server.ts';
import { ACL_ROWS, INSTANCES, instance, TOKEN, VALUES } from './reads/rows.ts';
import { type Measured, printTable } from './reads/samples.ts';

const GROUP = 92;
const LEADER_LIMIT_MS = 60_000;
const ROOT = '5ec2e700-0000-4000-8000-000000000001';
const POLICIES = 10;
const ACLS = { enabled: true, default_policy: 'deny', tokens: { master: ROOT } };

build();
const folder = temporaryFolder();
const servers: HttpServer[] = [];

async function write(server: HttpServer, path: string, body: string): Promise<void> {
  const { status, text } = await server.ask(`${path}?token=${ROOT}`, body);
  if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
}

async function fill(server: HttpServer): Promise<void> {
  await write(server, '/v1/kv/small', VALUES.small);
  for (let n = 0; n < INSTANCES.ten; n += 1) {
    await write(server, '/v1/catalog/register', instance(`ten-${n}`, 'ten', `ten-${n}`));
  }
}

async function grant(server: HttpServer): Promise<void> {
  const names = Array.from({ length: POLICIES }, (_, n) => `p${n}`);
  for (const Name of names) {
    const Rules = `key_prefix "small" { policy = "read" } key "other/${Name}" { policy = "write" }
      service_prefix "" { policy = "read" } service "${Name}" { policy = "write" }
      node_prefix "" { policy = "read" }`;
    await write(server, '/v1/acl/policy', JSON.stringify({ Name, Rules }));
  }
  const Policies = names.map((Name) => ({ Name }));
  await write(server, '/v1/acl/token', JSON.stringify({ SecretID: TOKEN, Policies }));
}

async function start(title: string, consul: string | null, acl: object | null): Promise<Measured> {
  const name = serverName(GROUP, servers.length + 1);
  const settings = { bootstrap: true, log_level: 'warn', ...(acl !== null && { acl }) };
  const server =
    consul === null
      ? ourServer(folder.path, name, settings)
      : consulServer(consul, folder.path, name, settings);
  servers.push(server);
  server.up();
  const probe = `/v1/kv/probe?token=${ROOT}`;
  const isReady = async (): Promise<boolean> => (await server.ask(probe, 'x')).status === 200;
  await until(`a leader of ${title}`, LEADER_LIMIT_MS, isReady);
  await fill(server);
  if (acl !== null) await grant(server);
  return { title, host: name.host, pids: [server.pid as number] };
}

try {
  const programs = [
    await start('mobius with ACLs', null, ACLS),
    await start('mobius without', null, null),
  ];
  const consul = pathOr("Consul's figures", benchConsulPeer());
  if (consul !== null) {
    programs.push(await start('Consul with ACLs', consul, ACLS));
    programs.push(await start('Consul without', consul, null));
  }
  await printTable(ACL_ROWS, programs);
} finally {
  await Promise.all(servers.map((server) => server.kill()));
  folder.remove();
}
process.exit();
