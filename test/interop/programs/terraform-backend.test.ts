/** Goal: Terraform keeps and locks its state in mobius, with a token that has only the rights for that. */

import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { answers, Host, LIMIT_MS, programFor } from './host.ts';

const terraform = programFor("Terraform's backend", 'terraform');

const RULES = `
  key_prefix "state/" { policy = "write" }
  session_prefix "" { policy = "write" }`;
/** Only resources that are built in, so that no provider is downloaded. */
const MAIN = `
  terraform {
    backend "consul" {
      address = "127.0.0.1:8500"
      path    = "state/shop"
    }
  }
  variable "until" { default = "/" }
  resource "terraform_data" "text" { input = file("text") }
  resource "terraform_data" "wait" {
    triggers_replace = var.until
    provisioner "local-exec" { command = "until [ -e \${var.until} ]; do sleep 0.1; done" }
  }
  output "length" { value = length(terraform_data.text.output) }`;

let host: Host;
let token = '';

const command = (secret: string, ...args: readonly string[]) => [
  'env',
  `CONSUL_HTTP_TOKEN=${secret}`,
  'TF_CLI_ARGS=-no-color',
  terraform ?? '',
  `-chdir=${host.path('shop')}`,
  ...args,
];
const run = (...args: readonly string[]) => host.sandbox.run(...command(token, ...args));
const keys = async (): Promise<string[]> => JSON.parse((await host.api('kv/state?keys')) || '[]');

describe.skipIf(!terraform)("Terraform's backend", { timeout: LIMIT_MS }, () => {
  beforeAll(async () => {
    host = await Host.open();
    await host.startMobius();
    token = await host.tokenWith('terraform', RULES);
    mkdirSync(host.path('shop'));
    host.file('shop/main.tf', MAIN);
    expect(await run('init')).toContain('Successfully configured the backend "consul"');
  }, LIMIT_MS);

  afterAll(() => host?.close());

  test('a state that is too large for one key is stored in chunks, and read again', async () => {
    host.file('shop/text', randomBytes(200_000).toString('hex'));
    expect(await run('apply', '-auto-approve')).toContain('length = 400000');
    expect((await keys()).filter((key) => key.includes('/tfstate.')).length).toBeGreaterThan(1);
    expect(await run('plan')).toContain('No changes.');
  });

  test('a second run is refused while the first one has the lock', async () => {
    host.file('shop/text', 'short');
    const apply = ['apply', '-auto-approve', `-var=until=${host.path('go-on')}`];
    const first = host.sandbox.run(...command(token, ...apply));
    await answers(() => host.api('kv/state?keys'), /\.lockinfo/);
    expect(await run('plan')).toMatch(/Error acquiring the state lock[\s\S]*OperationTypeApply/);
    host.file('go-on', '');
    expect(await first).toContain('length = 5');
    expect(await keys()).toEqual(['state/shop']);
  });

  test('a run without the token gets no lock', async () => {
    expect(await host.sandbox.run(...command('', 'plan'))).toContain('Permission denied');
  });
});
