/**
 * Goal: Nomad runs two Envoy sidecars and a gateway of each kind on mobius, with ACLs on `deny` and
 * the tokens that its workloads get by logging in. Calls pass as the intentions say, and a template
 * follows the store.
 */

import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { HAS_SANDBOX, openSandbox, type Sandbox } from '../nomad/sandbox.ts';
import { condaPeer, envoyPeer, pathOr, presentPeer } from '../peers/find.ts';
import { type Program, pause, skipLoudly, temporaryFolder } from '../program.ts';

const WHAT = 'jobs of Nomad';
if (!HAS_SANDBOX) skipLoudly(WHAT, 'they need root, unshare and ip');
const nomad = HAS_SANDBOX ? pathOr(WHAT, condaPeer('nomad=1.11.3', 'nomad')) : null;
const envoy = nomad && pathOr(WHAT, envoyPeer());
const curl = envoy && pathOr(WHAT, presentPeer('curl'));

const LIMIT_MS = 400_000;
const POLL_MS = 250;
const STEP_LIMIT_MS = 180_000;
/** In the sandbox's own memory, and short enough for the paths of unix sockets. */
const NOMAD_DATA = '/run/nomad';
const ROOT = '5ec2e700-0000-4000-8000-00000000000a';
const OF_NOMAD = '5ec2e700-0000-4000-8000-00000000000b';
const NOMAD_RULES = `
  agent_prefix "" { policy = "read" }
  node_prefix "" { policy = "write" }
  service_prefix "" { policy = "write" }
  mesh = "write"`;
const DB = `require('http').createServer((_, to) => to.end('db')).listen(9003)`;

const here = (path: string): string => fileURLToPath(new URL(`../${path}`, import.meta.url));
const folder = temporaryFolder();
let sandbox: Sandbox;
let agents: readonly Program[] = [];

function file(name: string, content: string | object, mode = 0o600): string {
  const path = join(folder.path, name);
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content), { mode });
  return path;
}

const get = (...args: readonly string[]) => sandbox.run(curl ?? '', '-sS', '-m', '5', ...args);
const api = (path: string, ...args: readonly string[]) =>
  get('-H', `X-Consul-Token: ${ROOT}`, ...args, `127.0.0.1:8500/v1/${path}`);

async function put(path: string, body: object): Promise<void> {
  const answer = await api(path, '-XPUT', '-w', ' %{http_code}', '-d', JSON.stringify(body));
  expect(answer).toMatch(/ 200$/);
}

const allow = (Name: string, ...sources: readonly string[]) =>
  put('config', {
    Kind: 'service-intentions',
    Name,
    Sources: sources.map((source) => ({ Name: source, Action: 'allow' })),
  });

/** Repeats the request until its output matches. */
async function answers(ask: () => Promise<string>, wanted: RegExp): Promise<void> {
  const end = Date.now() + STEP_LIMIT_MS;
  let answer = await ask();
  for (; !wanted.test(answer) && Date.now() < end; answer = await ask()) await pause(POLL_MS);
  expect(answer, wanted.test(answer) ? '' : await lastEvents()).toMatch(wanted);
}

/** What the agents have logged last, and what has happened to the tasks. */
async function lastEvents(): Promise<string> {
  const events = (await get('127.0.0.1:4646/v1/allocations')).match(/"DisplayMessage":".*?[^\\]"/g);
  const logs = await sandbox.run('sh', '-c', `tail -qn5 ${NOMAD_DATA}/alloc/*/alloc/logs/*stderr*`);
  return [...agents.flatMap(({ lines }) => lines.slice(-20)), ...new Set(events), logs].join('\n');
}

const mobiusConfig = {
  server: true,
  bootstrap: true,
  node_name: 'one',
  bind_addr: '127.0.0.1',
  data_dir: join(folder.path, 'mobius'),
  connect: { enabled: true },
  ports: { grpc: 8502 },
  performance: { raft_multiplier: 1 },
  acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: ROOT, agent: ROOT } },
};

const nomadConfig = `
  data_dir = "${NOMAD_DATA}"
  bind_addr = "127.0.0.1"
  log_level = "warn"
  disable_update_check = true
  advertise { http = "127.0.0.1", rpc = "127.0.0.1", serf = "127.0.0.1" }
  server { enabled = true, bootstrap_expect = 1 }
  client {
    enabled = true
    servers = ["127.0.0.1"]
    network_interface = "lo"
    cpu_total_compute = 4000
    cni_path = "${folder.path}/bin"
    cni_config_dir = "${folder.path}/cni"
    options {
      "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean"
      "driver.allowlist" = "raw_exec"
    }
  }
  plugin "raw_exec" { config { enabled = true } }
  consul {
    timeout = "60s"
    token = "${OF_NOMAD}"
    service_identity { aud = ["consul.io"], ttl = "1h" }
    task_identity { aud = ["consul.io"], ttl = "1h" }
  }`;

/** Nomad makes the bootstrap of each Envoy with the program `consul` on its PATH. */
function installPrograms(): NodeJS.ProcessEnv {
  for (const name of ['bin', 'cni']) mkdirSync(join(folder.path, name));
  const mobius = `exec "${process.execPath}" "${here('../../dist/main.js')}" "$@"`;
  file('bin/consul', `#!/bin/sh\n${mobius}\n`, 0o755);
  copyFileSync(here('nomad/cni-plugin.sh'), join(folder.path, 'bin/shared'));
  chmodSync(join(folder.path, 'bin/shared'), 0o755);
  file('cni/shared.conflist', {
    cniVersion: '1.0.0',
    name: 'shared',
    plugins: [{ type: 'shared' }],
  });
  return { PATH: `${folder.path}/bin:${process.env['PATH']}`, CHECKPOINT_DISABLE: '1' };
}

/** A terminating gateway needs the rights of the services behind it. */
async function letWorkloadsLogIn(): Promise<void> {
  const keys = '-jwks-url=http://127.0.0.1:4646/.well-known/jwks.json';
  const setup = [nomad ?? '', 'setup', 'consul', '-y', keys];
  expect(await sandbox.run('env', `CONSUL_HTTP_TOKEN=${ROOT}`, ...setup)).toContain(
    'Congratulations',
  );
  await put('acl/binding-rule', {
    AuthMethod: 'nomad-workloads',
    Selector: 'value.nomad_service == "terminating"',
    BindType: 'service',
    BindName: 'db',
  });
}

describe.skipIf(!curl)('Nomad', { timeout: LIMIT_MS }, () => {
  beforeAll(async () => {
    sandbox = await openSandbox(installPrograms());
    sandbox.start(process.execPath, '-e', DB);
    agents = [
      sandbox.start('consul', 'agent', `-config-file=${file('mobius.json', mobiusConfig)}`),
    ];
    await answers(() => api('acl/token/self'), /SecretID/);
    await put('acl/policy', { Name: 'nomad', Rules: NOMAD_RULES });
    await put('acl/token', { SecretID: OF_NOMAD, Policies: [{ Name: 'nomad' }] });
    agents = [
      ...agents,
      sandbox.start(nomad ?? '', 'agent', `-config=${file('nomad.hcl', nomadConfig)}`),
    ];
    await put('kv/shop/greeting', { say: 'hello' });
    await put('config', { Kind: 'service-defaults', Name: 'api', Protocol: 'http' });
    const db = { Service: 'db', Port: 9003 };
    await put('catalog/register', { Node: 'outside', Address: '127.0.0.1', Service: db });
    await answers(() => get('127.0.0.1:4646/.well-known/jwks.json'), /"kid"/);
    await answers(() => get('127.0.0.1:4646/v1/nodes'), /"Status":"ready"/);
    await letWorkloadsLogIn();
    const job = [
      'job',
      'run',
      '-detach',
      `-var=envoy=${envoy}`,
      `-var=node=${process.execPath}`,
      here('nomad/mesh.nomad.hcl'),
    ];
    expect(await sandbox.run(nomad ?? '', ...job)).toContain('Job registration successful');
  }, LIMIT_MS);

  afterAll(async () => {
    await sandbox?.close();
    folder.remove();
  });

  test('a sidecar calls another one when an intention allows it', async () => {
    await answers(() => get('127.0.0.1:9191'), /^RBAC: access denied$/);
    await allow('api', 'web');
    await answers(() => get('127.0.0.1:9191'), /^api$/);
    expect(await get('127.0.0.1:9102/metrics')).toContain('consul_destination_service="api"');
  });

  test('a template follows keys and services, with the token of its task', async () => {
    const rendered = () => sandbox.run('sh', '-c', `cat ${NOMAD_DATA}/alloc/*/api/local/settings`);
    await answers(rendered, /{"say":"hello"} db=9003$/);
    await put('kv/shop/greeting', { say: 'goodbye' });
    await answers(rendered, /{"say":"goodbye"} db=9003$/);
    const tokens = await api('acl/tokens?authmethod=nomad-workloads');
    expect(tokens).toContain('"ServiceName":"web"');
    expect(tokens).toContain('"Name":"nomad-default-tasks"');
  });

  test('the ingress gateway serves', async () => {
    const call = () => get('-i', '-H', 'Host: api.example.com', '127.0.0.1:8080');
    await answers(call, /RBAC: access denied$/);
    await allow('api', 'web', 'ingress');
    await answers(call, /x-gateway: ingress[\s\S]*\napi$/);
  });

  test('the terminating gateway serves', async () => {
    await allow('db', 'web');
    await answers(() => get('127.0.0.1:9192'), /^db$/);
    await allow('db', 'api');
    await answers(() => get('127.0.0.1:9192'), /^curl: \((52|56)\)/);
  });

  test('the mesh gateway serves', async () => {
    const leaf = JSON.parse(await api('agent/connect/ca/leaf/web'));
    const { TrustDomain } = JSON.parse(await api('connect/ca/roots'));
    const identity = ['--cert', file('web.pem', leaf.CertPEM + leaf.PrivateKeyPEM)];
    const to = [
      '--connect-to',
      '::127.0.0.1:8443',
      `https://api.default.dc1.internal.${TrustDomain}`,
    ];
    // The certificate of a service has no host name that curl could verify.
    await answers(() => get('--insecure', ...identity, ...to), /^api$/);
  });

  test('the deployment succeeds, and no Envoy has refused its configuration', async () => {
    await answers(() => get('127.0.0.1:4646/v1/job/mesh/deployment'), /"Status":"successful"/);
    expect(agents[0]?.lines.filter((line) => /refuses|\[ERROR\]/.test(line))).toEqual([]);
  });
});
