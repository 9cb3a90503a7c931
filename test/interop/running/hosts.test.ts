// Agents on hosts as people have them: two IP families, a bridge without carrier, systemd, Datadog.
// Wildcard addresses are bound in a network namespace only.

import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { pathOr, presentPeer } from '../peers/find.ts';
import {
  BUNDLE,
  killProgram,
  type Program,
  skipLoudly,
  startCommand,
  temporaryFolder,
  until,
} from '../program.ts';

const BRIDGE = '172.17.0.1';
/** A bridge whose only port is down has no carrier, as that of Docker without containers. */
const SETUP = `ip link set lo up && ip -6 addr show lo | grep -q ::1 &&
  ip link add docker0 type bridge && ip link add one type veth peer name two &&
  ip link set one master docker0 && ip addr add ${BRIDGE}/16 dev docker0 && ip link set docker0 up`;
const LIMIT_MS = 90_000;

const permitted = spawnSync('unshare', ['-rn', 'sh', '-c', SETUP]).status === 0;
if (!permitted) skipLoudly('hosts', 'no network namespace with IPv6 and a bridge');
const perl = pathOr('DogStatsD on a unix socket', presentPeer('perl'));
const notifier = pathOr('readiness for systemd', presentPeer('systemd-notify'));

const temporary = temporaryFolder();
const path = (name: string): string => join(temporary.path, name);
const programs: Program[] = [];
let enter: readonly string[];

function started(program: Program): Program {
  programs.push(program);
  return program;
}

function prints({ lines, child }: Program, pattern: RegExp): Promise<void> {
  return until(`a line ${pattern}`, LIMIT_MS, () => {
    if (child.exitCode !== null) throw new Error(`the program has ended:\n${lines.join('\n')}`);
    return lines.some((line) => pattern.test(line));
  });
}

function agent(name: string, settings: string, env: NodeJS.ProcessEnv = {}): Program {
  const args = ['agent', `-node=${name}`, `-data-dir=${path(name)}`, `-hcl=${settings}`];
  const command = [...enter, process.execPath, BUNDLE, ...args];
  return started(startCommand('nsenter', command, { ...process.env, ...env }));
}

/** The values of JavaScript expressions, which are evaluated in the namespace. */
async function inside(...expressions: readonly string[]): Promise<unknown> {
  const script = `Promise.all([${expressions.join()}]).then((all) => console.log(JSON.stringify(all)))`;
  const run = promisify(execFile)('nsenter', [...enter, process.execPath, '-e', script]);
  return JSON.parse((await run).stdout);
}

/** Prints each datagram that arrives at a new unix socket. */
async function receiver(name: string): Promise<Program> {
  const script = `use Socket; $| = 1; socket(my $in, AF_UNIX, SOCK_DGRAM, 0); unlink $ARGV[0];
    bind($in, pack_sockaddr_un($ARGV[0])) or die; print "$_\\n" while defined recv($in, $_, 9000, 0)`;
  const program = started(startCommand('perl', ['-e', script, path(name)]));
  await until(`the socket ${name}`, LIMIT_MS, () => existsSync(path(name)));
  return program;
}

afterAll(async () => {
  for (const program of programs) await killProgram(program);
  temporary.remove();
});

describe.skipIf(!permitted)('a server on 0.0.0.0 and a client agent on ::', () => {
  let server: Program;
  let client: Program;
  let systemd: Program | undefined;

  beforeAll(async () => {
    // The kernel reports the missing carrier up to a second late.
    const settled = 'until ip link show docker0 | grep -q "state DOWN"; do sleep 0.1; done';
    const script = `${SETUP} && ${settled} && echo ready && exec sleep 600`;
    const host = started(startCommand('unshare', ['-rn', 'sh', '-c', script]));
    await prints(host, /^ready$/);
    enter = [`--target=${host.child.pid}`, '--user', '--net', '--preserve-credentials'];
    if (perl !== null) systemd = await receiver('notify');
    client = agent(
      'app',
      `bind_addr = "::" advertise_addr = "127.0.0.1" retry_join = ["[::1]:8301"] retry_interval = "200ms"
       addresses { http = "{{ GetInterfaceIP \\"docker0\\" }} {{ GetInterfaceIP \\"eth7\\" }}" }
       http_config { idle_timeout = "1s" }
       ports { serf_lan = 9301 http = 9500 dns = -1 }`,
      { NOTIFY_SOCKET: path('notify') },
    );
    await prints(client, /Join cluster failed/);
    expect(systemd?.lines ?? []).toEqual([]);
    server = agent(
      'server',
      `server = true bootstrap = true performance { raft_multiplier = 1 }
       advertise_addr = "::1" client_addr = "0.0.0.0"
       http_config { allow_write_http_from = ["127.0.0.0/8"] }
       telemetry { dogstatsd_addr = "unix://${path('statsd')}" }`,
    );
    await prints(client, /Join cluster completed/);
    await prints(server, /initialized primary datacenter CA/);
  }, 3 * LIMIT_MS);

  test('serve HTTP and DNS to both families, and know clients by their own addresses', async () => {
    const put = (host: string): string =>
      `fetch('http://${host}:8500/v1/kv/a', { method: 'PUT' }).then(({ status }) => status)`;
    const lookUp = (host: string): string => `((resolver) => {
      resolver.setServers(['${host}:8600']);
      return resolver.resolve6('server.node.consul');
    })(new dns.promises.Resolver())`;
    const hosts = ['127.0.0.1', '[::1]'];
    const answers = await inside(...hosts.map(put), ...hosts.map(lookUp));
    expect(answers).toEqual([200, 403, ['::1'], ['::1']]);
  });

  test('gossip across the families, and a template finds the bridge', async () => {
    const nodes = `fetch('http://${BRIDGE}:9500/v1/catalog/nodes').then((answer) => answer.text())`;
    await until('both nodes in the catalog', LIMIT_MS, async () =>
      /"app".*"server"/s.test(String(await inside(nodes))),
    );
    expect(client.lines.filter((line) => line.includes('no interface'))).toEqual([
      '==> addresses.http: this host has no interface "eth7" that is up and has an address',
    ]);
  });

  test('close an idle connection after `idle_timeout`', async () => {
    const closed = `events.once(net.connect(9500, '${BRIDGE}').resume(), 'end')`;
    expect(await inside(closed)).toEqual([[]]);
  });

  test.skipIf(perl === null || notifier === null)('report the join to systemd', async () => {
    if (systemd !== undefined) await prints(systemd, /^READY=1$/);
    await prints(client, /reported the start to systemd/);
  });

  test.skipIf(perl === null)('send metrics to a unix socket that appears late', async () => {
    await prints(server, /statsd: No such file.*metrics are lost/);
    const datadog = await receiver('statsd');
    await inside(`fetch('http://127.0.0.1:8500/v1/status/leader').then(({ ok }) => ok)`);
    await prints(datadog, /^consul\.api\.http:[\d.]+\|ms\|#.*method:GET/);
  });
});
