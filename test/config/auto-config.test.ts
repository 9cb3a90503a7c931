// biome-ignore-all lint/suspicious/noTemplateCurlyInString: templates of another language
/** Rules of `auto_config`. `test/interop/consul/validate.test.ts` compares them with Consul's. */

import { generateKeyPairSync } from 'node:crypto';
import { expect, it } from 'vitest';
import { type LoadedPlan, loadPlan } from '../../src/config/load.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';

const simulation = createSimulation({ seed: 1 });
const { world } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const PUBLIC_KEY = JSON.stringify(publicKey.export({ format: 'pem', type: 'spki' }));

function load(config: string, introToken?: string): Promise<LoadedPlan> {
  const nothing = { paths: [], format: undefined, lists: new Map(), others: new Map() };
  const request = {
    mode: 'normal',
    ...nothing,
    pieces: [`data_dir = "/data" ${config}`],
    introToken,
  } as const;
  return simulation.settle(loadPlan({ ...request, certificates: 'elsewhere' }, world, 'one'));
}

async function reasonOf(config: string): Promise<string> {
  const loaded = await load(config);
  return loaded.ok ? 'accepted' : loaded.text;
}

const client = (more: string, tls = 'ca_file = "ca.pem" verify_outgoing = true'): string =>
  `${tls} auto_config { enabled = true ${more} }`;
const server = (rules: string): string => `server = true cert_file = "a.pem" key_file = "b.pem"
  connect { enabled = true }
  auto_config { authorization { enabled = true static { ${rules} } } }`;

it('takes the token from the environment before all files', async () => {
  const config = client('intro_token = "file" server_addresses = ["10.0.0.9"]');
  const loaded = await load(config, 'environment');
  expect(loaded.ok && loaded.plan.autoConfig.introToken).toBe('environment');
  expect(loaded.warnings.join()).toContain('Using the value from the environment variable');
  expect(await load(client('server_addresses = ["10.0.0.9"]'), 'x')).toMatchObject({ ok: true });
});

it('rejects a client that could not get its settings', async () => {
  const TOKEN = 'intro_token = "x"';
  const AT = 'server_addresses = ["10.0.0.9"]';
  expect(await reasonOf(client(`${TOKEN} ${AT}`, ''))).toContain('without configuring TLS');
  expect(await reasonOf(client(AT))).toContain('CONSUL_INTRO_TOKEN environment variable must be');
  expect(await reasonOf(client(TOKEN))).toContain('without providing a list of addresses');
  const both = `${client(`${TOKEN} ${AT}`)} auto_encrypt { tls = true }`;
  expect(await reasonOf(both)).toContain('both auto_encrypt.tls and auto_config.enabled');
});

it('rejects a server whose rules for tokens are invalid', async () => {
  const key = `jwt_validation_pub_keys = [${PUBLIC_KEY}]`;
  const valid = `${key} claim_assertions = ["value.node == \\"\${node}\\""]`;
  expect(await reasonOf(server(valid))).toBe('accepted');
  expect(await reasonOf(server(''))).toContain('exactly one of');
  expect(await reasonOf(server(`${key} claim_assertions = ["other == 1"]`))).toContain(
    'claim_assertion "other == 1" is invalid',
  );
});

it('does not ask an identity provider, which may be down', async () => {
  expect(await reasonOf(server('jwks_url = "https://nowhere.invalid/keys"'))).toBe('accepted');
});
