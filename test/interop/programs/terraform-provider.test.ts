/** Goal: with Terraform's provider for Consul, each resource applies, and the second plan is empty. */

import { generateKeyPairSync } from 'node:crypto';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { pathOr, terraformProviderPeer } from '../peers/find.ts';
import { answers, Host, LIMIT_MS, programFor } from './host.ts';

const WHAT = "Terraform's provider";
const provider = pathOr(WHAT, terraformProviderPeer());
const terraform = provider && programFor(WHAT, 'terraform');

let host: Host;
let token = '';

const run = (...args: readonly string[]) =>
  host.sandbox.run(
    'env',
    `CONSUL_HTTP_TOKEN=${token}`,
    `TF_CLI_CONFIG_FILE=${host.path('terraformrc')}`,
    'TF_CLI_ARGS=-no-color',
    terraform ?? '',
    `-chdir=${host.path('shop')}`,
    ...args,
  );

describe.skipIf(!terraform)(WHAT, { timeout: LIMIT_MS }, () => {
  beforeAll(async () => {
    host = await Host.open();
    await host.startMobius();
    await answers(() => host.api('connect/ca/roots'), /RootCert/);
    const Policies = [{ Name: 'global-management' }];
    token = JSON.parse(await host.put('acl/token', { Policies })).SecretID;
    cpSync(new URL('../terraform', import.meta.url), host.path('shop'), { recursive: true });
    const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    host.file('shop/jwt.pem', String(publicKey.export({ type: 'spki', format: 'pem' })));
    mkdirSync(host.path('plugins'));
    symlinkSync(resolve(provider ?? ''), host.path('plugins/terraform-provider-consul'));
    // With this override, Terraform needs no `init` and asks no registry.
    host.file(
      'terraformrc',
      `provider_installation {\n dev_overrides {\n "hashicorp/consul" = "${host.path('plugins')}"\n }\n }`,
    );
  }, LIMIT_MS);

  afterAll(() => host?.close());

  test.each([
    ['are created', 'first'],
    ['are changed', 'second'],
  ])('all resources %s, and the next plan is empty', async (_, round) => {
    expect(await run('apply', '-auto-approve', `-var=round=${round}`)).toContain('Apply complete!');
    expect(await run('plan', `-var=round=${round}`)).toContain('No changes.');
    expect(JSON.parse(await host.api('config/service-router/api')).Meta).toEqual({ round });
  });

  test('all resources are destroyed', async () => {
    expect(await run('destroy', '-auto-approve', '-var=round=second')).toContain(
      'Destroy complete!',
    );
    for (const list of ['config/service-defaults', 'query', 'acl/roles', 'connect/intentions']) {
      expect(JSON.parse(await host.api(list)), list).toEqual([]);
    }
  });
});
