/** Goal: old clients create and change tokens by the API before Consul 1.4. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer('by tokens');
});
afterAll(() => server.close());

/** Status and body of the response. */
async function ask(method: string, path: string, body?: unknown, token = 'root-token') {
  const response = await fetch(`${server.target.baseUrl}/v1/${path}`, {
    method,
    headers: { 'X-Consul-Token': token },
    ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
  });
  const text = await response.text();
  return `${response.status} ${text}`;
}

async function created(body: object): Promise<string> {
  const text = await ask('PUT', 'acl/create', body);
  expect(text).toMatch(/^200 /);
  return (JSON.parse(text.slice(4)) as { readonly ID: string }).ID;
}

test('a token contains its own rules, which apply to names by prefix', async () => {
  const token = await created({ Name: 'shop', Rules: 'key "shop" { policy = "write" }' });
  expect(await ask('PUT', 'kv/shop/a', 'x', token)).toBe('200 true');
  expect(await ask('PUT', 'kv/other', 'x', token)).toMatch(/^403 /);
  const Rules = 'key "other" { policy = "write" }';
  expect(await ask('PUT', 'acl/update', { ID: token, Rules })).toBe(`200 {"ID":"${token}"}`);
  expect(await ask('PUT', 'kv/other', 'x', token)).toBe('200 true');
  expect(await ask('PUT', 'kv/shop/a', 'x', token)).toMatch(/^403 /);

  const copy = await ask('PUT', `acl/clone/${token}`);
  const { ID } = JSON.parse(copy.slice(4));
  expect(await ask('PUT', 'kv/other', 'x', ID)).toBe('200 true');
  expect(JSON.parse((await ask('GET', `acl/info/${ID}`)).slice(4))).toMatchObject([
    { ID, Name: '', Type: 'client', Rules },
  ]);
  expect(await ask('PUT', `acl/destroy/${token}`)).toBe('200 true');
  expect(await ask('GET', `acl/info/${token}`)).toBe('200 []');
  expect(await ask('PUT', 'kv/other', 'x', token)).toBe('403 ACL not found');
});

test('a token of type `management` has all rights', async () => {
  const token = await created({ ID: 'chosen', Type: 'management' });
  expect(token).toBe('chosen');
  expect(await ask('GET', 'acl/list', undefined, token)).toContain('"ID":"chosen"');
});

test('a token with identities cannot be changed by the old API', async () => {
  const made = await ask('PUT', 'acl/token', { ServiceIdentities: [{ ServiceName: 'web' }] });
  const { SecretID } = JSON.parse(made.slice(4));
  expect(await ask('PUT', 'acl/update', { ID: SecretID })).toBe(
    '500 Cannot use legacy endpoint to modify a non-legacy token',
  );
  expect(await ask('GET', `acl/info/${SecretID}`)).toBe('200 []');
});

test.each([
  ['acl/create', { Type: 'other' }, '500 Invalid ACL Type'],
  ['acl/create', { Rules: 'key "a" {}' }, /^500 ACL rule compilation failed: Invalid key policy/],
  ['acl/create', { ID: 'deny' }, '403 Permission denied: Cannot modify root ACL'],
  ['acl/create', '{', /^400 Request decode failed: /],
  ['acl/update', {}, '400 ACL ID must be set'],
  ['acl/destroy/', undefined, '400 Missing ACL'],
  ['acl/destroy/anonymous', undefined, '403 Permission denied: Cannot delete anonymous token'],
  ['acl/clone/unknown', undefined, '403 Permission denied'],
])('%s %j is rejected', async (path, body, text) => {
  expect(await ask('PUT', path, body)).toEqual(
    typeof text === 'string' ? text : expect.stringMatching(text),
  );
});

test('each request needs `acl:write`, except for reading a token by its secret', async () => {
  const token = await created({ Rules: 'acl = "read"' });
  expect(await ask('PUT', 'acl/create', {}, token)).toMatch(
    /^403 Permission denied: .* 'acl:write'$/,
  );
  expect(await ask('GET', 'acl/list', undefined, token)).toMatch(
    /^403 Permission denied: .* 'acl:write'$/,
  );
  expect(await ask('PUT', `acl/destroy/${token}`, undefined, token)).toMatch(
    /^403 Permission denied: .* 'acl:write'$/,
  );
  expect(await ask('GET', `acl/info/${token}`, undefined, '')).toContain(token);
});
