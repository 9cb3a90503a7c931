// The view Access.

import { generateKeyPairSync } from 'node:crypto';
import { expect, it } from 'vitest';
import { flawsOf, visit } from './browser.ts';
import { confirm, press, write } from './editing.ts';
import { MARKUP, type PageLab } from './lab.ts';

export function accessTests(lab: PageLab): void {
  const read = async (path: string) => JSON.parse(await lab.api('GET', `/v1/acl/${path}`));

  it('creates a policy and a token, tries the token, and deletes it', async () => {
    const page = await lab.open('dc1/acls/policies/create');
    await page.getByLabel('Name').fill('deploy');
    await write(page, 'key_prefix "deploy/" {\n  policy = "write"\n}');
    expect(await flawsOf(page, 'policy-edit')).toEqual([]);
    await press(page, 'Review');
    await confirm(page, 'Create');
    await page.getByRole('heading', { name: 'deploy' }).waitFor();

    await press(page, 'Access');
    await press(page, 'New token');
    await page.getByLabel('Description').fill(MARKUP);
    await page.getByLabel('Policies').fill('deploy');
    await page.getByLabel('Service identities').fill('web:dc1');
    await page.getByLabel('Expires after').fill('1h');
    expect(await flawsOf(page, 'token-edit')).toEqual([]);
    await press(page, 'Review');
    await confirm(page, 'Create');
    await page.getByRole('heading', { name: MARKUP }).waitFor();
    const path = `token/${new URL(page.url()).pathname.split('/').at(-1)}`;
    const token = await read(path);
    expect(token).toMatchObject({
      Policies: [{ Name: 'deploy' }],
      ServiceIdentities: [{ ServiceName: 'web', Datacenters: ['dc1'] }],
    });
    expect(await page.content()).not.toContain(token.SecretID);
    expect(await flawsOf(page, 'token')).toEqual([]);

    await press(page, 'Edit');
    await press(page, 'Remove web:dc1');
    await lab.api('PUT', `/v1/acl/${path}`, { ...token, Description: 'theirs' });
    await press(page, 'Review');
    await page.getByText('while you were editing').waitFor();
    await press(page, 'Use only mine');
    await confirm(page, 'Save');
    const { ServiceIdentities, ...changed } = await read(path);
    expect([ServiceIdentities, changed.SecretID, changed.ExpirationTime]).toEqual([
      undefined,
      token.SecretID,
      token.ExpirationTime,
    ]);

    await press(page, 'Try a request');
    await page.getByLabel('Route').fill('/v1/kv/deploy/x');
    await page.getByText('Allowed.').waitFor();
    await page.getByLabel('Route').fill('/v1/kv/other');
    await page.getByLabel('Missing rules').getByText('"other"').waitFor();
    expect(await flawsOf(page, 'access-try')).toEqual([]);
    await press(page, 'Tokens');
    await page.getByRole('link', { name: MARKUP }).waitFor();
    expect(await flawsOf(page, 'tokens')).toEqual([]);
    await press(page, MARKUP);
    await press(page, 'Delete');
    await confirm(page, 'Delete');
    await expect(read(path)).rejects.toThrow('ACL not found');
  });

  it('creates a role, and an auth method with a binding rule in another datacenter', async () => {
    const page = await lab.open('access/roles/create');
    await page.getByLabel('Name', { exact: true }).fill('builders');
    await page.getByLabel('Node identities').fill('builder');
    await press(page, 'Review');
    await confirm(page, 'Create');
    expect((await read('role/name/builders')).NodeIdentities).toEqual([
      { NodeName: 'builder', Datacenter: 'dc1' },
    ]);

    const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    await visit(page, 'access/auth-methods/create?dc=dc2');
    await page.getByLabel('Name', { exact: true }).fill('ci');
    await write(
      page,
      JSON.stringify({ JWTValidationPubKeys: [publicKey.export({ type: 'spki', format: 'pem' })] }),
    );
    await press(page, 'Review');
    await confirm(page, 'Create');
    await press(page, 'New binding rule');
    await page.getByLabel('Bound name').fill('runner');
    await press(page, 'Review');
    await confirm(page, 'Create');
    await press(page, 'ci');
    await page.getByRole('row', { name: 'service runner' }).waitFor();
    expect(await flawsOf(page, 'auth-method')).toEqual([]);
    expect([await read('binding-rules'), await read('binding-rules?dc=dc2')]).toMatchObject([
      [],
      [{ AuthMethod: 'ci' }],
    ]);
  });

  it('names the rule that a weak token lacks, and says when ACLs are off', async () => {
    const weak = await lab.open('access', 'weak');
    await weak.getByText('acl = "read"').waitFor();
    await weak.getByRole('button', { name: 'New token', disabled: true }).waitFor();
    await (await lab.open('access', 'open')).getByText('ACLs are off').waitFor();
  });
}
