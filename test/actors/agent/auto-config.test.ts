// biome-ignore-all lint/suspicious/noTemplateCurlyInString: templates of another language

/**
 * Client agents that get their settings, a token and a certificate from a server, in a simulated
 * datacenter that denies everything without them.
 */

import { generateKeyPairSync } from 'node:crypto';
import { SignJWT } from 'jose';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { MINUTE_MS } from '../../../src/base/time.ts';
import { AutoConfigResponse } from '../../../src/model/cluster/auto-config.ts';
import { createCa, createCertificate } from '../../../src/wire/tls/pki/certificate.ts';
import { createMemoryLog, type MemoryLog } from '../../../src/world/log/log.ts';
import type { SimulatedHost } from '../../../src/world/simulated/host.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

const KEY = 'MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=';
const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const PUBLIC_KEY = publicKey.export({ format: 'pem', type: 'spki' }).toString();
const CLOUD_SECRET = 'cloud-secret';
const FILE = '/data/auto-config.json';

const COMMON = `
  ca_file = "/ca.pem"
  verify_incoming = true
  verify_outgoing = true
  verify_server_hostname = true
  data_dir = "/data"
  ports { http = -1, dns = -1 }
`;
const SERVER = `${COMMON}
  node_name = "one"
  server = true
  bootstrap = true
  bind_addr = "10.0.0.1"
  cert_file = "/cert.pem"
  key_file = "/key.pem"
  encrypt = "${KEY}"
  connect { enabled = true, ca_config { leaf_cert_ttl = "1h" } }
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }
  auto_config {
    authorization {
      enabled = true
      static {
        jwt_validation_pub_keys = [${JSON.stringify(PUBLIC_KEY)}]
        bound_issuer = "machines"
        bound_audiences = ["consul"]
        claim_mappings { host = "node" }
        claim_assertions = ["value.node == \\"\${node}\\""]
      }
    }
  }
`;
const CLIENT = `${COMMON}
  node_name = "two"
  bind_addr = "10.0.0.2"
  auto_config {
    enabled = true
    intro_token_file = "/jwt"
    server_addresses = ["provider=aws secret_access_key=${CLOUD_SECRET}", "10.0.0.1"]
  }
`;

const simulation = createSimulation({ seed: 1 });
const serverHost = simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
const clientHost = simulation.host({ name: 'two', addresses: ['10.0.0.2'] });
const log = createMemoryLog();
let server: RunningAgent;
let client: RunningAgent;

const start = ({ world }: SimulatedHost, config: string, to: MemoryLog) =>
  startSimulatedAgent(world, to, [config]);

async function write({ world }: SimulatedHost, files: Readonly<Record<string, string>>) {
  for (const [path, text] of Object.entries(files)) {
    await simulation.settle(world.disk.writeFileAtomic(path, Buffer.from(text), 0o600));
  }
}

function jwtFor(host: string): Promise<string> {
  const now = Math.floor(clientHost.world.clock.now() / 1000);
  return new SignJWT({ host })
    .setProtectedHeader({ alg: 'ES256' })
    .setIssuer('machines')
    .setAudience('consul')
    .setIssuedAt(now)
    .setExpirationTime(now + 86_400)
    .sign(privateKey);
}

/** Lets time pass while all processes are frozen, which takes no work. */
async function sleepFor(ms: number): Promise<void> {
  for (const host of [serverHost, clientHost]) host.freeze(ms);
  await simulation.run(ms);
}

/** Grows with each certificate that the client has renewed. */
const renewals = (): number => textOfLog().split('agent certificate renewed').length;

/**
 * Runs until `done`. Servers verify a JWT in real time: after each step, this waits for a signature
 * that takes as long, so that simulated time does not run ahead.
 */
async function until(done: () => boolean): Promise<void> {
  while (!done()) {
    await simulation.run(10);
    await jwtFor('nobody');
  }
}

async function started(starting: Promise<RunningAgent>): Promise<RunningAgent> {
  let isSettled = false;
  const settle = (): void => {
    isSettled = true;
  };
  starting.then(settle, settle);
  await until(() => isSettled);
  return starting;
}

async function stored(): Promise<AutoConfigResponse> {
  const bytes = await simulation.settle(clientHost.world.disk.readFile(FILE));
  return AutoConfigResponse.fromJson(JSON.parse(Buffer.from(bytes).toString('utf8')));
}

const textOfLog = (): string => JSON.stringify(log.lines);

beforeAll(async () => {
  const { random, clock } = serverHost.world;
  const making = { random, nowMs: clock.now() };
  const ca = createCa({ days: 30 }, making);
  const name = 'server.dc1.consul';
  const request = {
    commonName: name,
    days: 30,
    dnsNames: [name],
    ipAddresses: [],
    extendedUsage: ['serverAuth', 'clientAuth'] as const,
  };
  const issued = createCertificate(request, ca, making);
  await write(serverHost, {
    '/ca.pem': ca.certPem,
    '/cert.pem': issued.certPem,
    '/key.pem': issued.keyPem,
  });
  await write(clientHost, { '/ca.pem': ca.certPem, '/jwt': await jwtFor('other') });
  server = await simulation.settle(start(serverHost, SERVER, createMemoryLog()));
  await simulation.run(15_000);
});

afterAll(async () => {
  await simulation.settle(client.root.shutdown());
  await simulation.settle(server.root.shutdown());
});

describe('a client agent with auto_config', () => {
  it('retries until its JWT allows its name', async () => {
    const starting = start(clientHost, CLIENT, log);
    await until(() => textOfLog().includes('Permission denied: Failed JWT claim assertion'));
    await write(clientHost, { '/jwt': `${await jwtFor('two')}\n` });
    client = await started(starting);
  });

  it('runs with the settings of the datacenter', async () => {
    const { acls, gossip, join } = client.plan;
    expect(acls).toMatchObject({ enabled: true, defaultPolicy: 'deny', tokenTtlMs: 30_000 });
    expect(Buffer.from(gossip.encryptKey ?? []).toString('base64')).toBe(KEY);
    expect(join.retryLan.addresses).toEqual(['10.0.0.1:8301']);
  });

  it('registers itself with its token and its certificate', async () => {
    await simulation.run(60_000);
    const answer = await simulation.settle(
      answerOf(server, 'GET', '/v1/catalog/node/two', { token: ROOT }),
    );
    // Gossip registers the address, and only the agent itself the tagged addresses.
    expect(JSON.parse(answer.text).Node.TaggedAddresses).toMatchObject({ lan: '10.0.0.2' });
  });

  it.each([1, 2, 3])('renews the certificate, also in the file: time %i', async () => {
    const first = await stored();
    const before = renewals();
    await sleepFor(55 * MINUTE_MS);
    await until(() => renewals() > before);
    const second = await stored();
    expect(second.Certificate?.CertPEM).not.toBe(first.Certificate?.CertPEM);
    expect(second.Config).toEqual(first.Config);
  });

  it('starts again without a server', async () => {
    simulation.network.isolate('one');
    await simulation.settle(client.root.shutdown());
    client = await simulation.settle(start(clientHost, CLIENT, log));
    expect(client.plan.acls.enabled).toBe(true);
    simulation.network.heal();
  });

  it('requests everything again when its certificate has expired', async () => {
    const first = await stored();
    await simulation.settle(client.root.shutdown());
    const before = renewals();
    await sleepFor(120 * MINUTE_MS);
    client = await simulation.settle(start(clientHost, CLIENT, log));
    await until(() => renewals() > before);
    const second = await stored();
    expect(second.Config?.ACL?.Tokens?.Agent).not.toBe(first.Config?.ACL?.Tokens?.Agent);
  });

  it('requests everything again when its certificate is not valid yet', async () => {
    const early = await stored();
    await simulation.settle(client.root.shutdown());
    const before = renewals();
    for (const host of [serverHost, clientHost]) host.clockSkewMs = -30 * MINUTE_MS;
    client = await simulation.settle(start(clientHost, CLIENT, log));
    await until(() => renewals() > before);
    expect(textOfLog()).toContain('certificate is not valid yet');
    const second = await stored();
    expect(second.Config?.ACL?.Tokens?.Agent).not.toBe(early.Config?.ACL?.Tokens?.Agent);
  });

  it('logs no secret', async () => {
    const { Config, Certificate } = await stored();
    const jwt = await simulation.settle(clientHost.world.disk.readFile('/jwt'));
    const secrets = [
      CLOUD_SECRET,
      KEY,
      Config?.ACL?.Tokens?.Agent,
      Certificate?.PrivateKeyPEM.split('\n')[1],
      Buffer.from(jwt).toString('utf8').trim(),
    ];
    for (const secret of secrets) {
      expect(secret).toBeTruthy();
      expect(textOfLog()).not.toContain(secret);
    }
  });
});
