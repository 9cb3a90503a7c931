/** Goal: a token learns neither the names of keys that it may not read, nor values from before its rights. */

import { expect, onTestFinished, test } from 'vitest';
import { ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

async function start() {
  const agent = await startAclAgent('');
  onTestFinished(() => agent.stop());
  const put = async (path: string, body: object | string) =>
    JSON.parse((await agent.ask('PUT', `/v1/${path}`, { token: ROOT, body })).text);
  const tokenWith = async (Name: string, Rules: string): Promise<string> => {
    await put('acl/policy', { Name, Rules });
    return (await put('acl/token', { Policies: [{ Name }] })).SecretID;
  };
  return { agent, put, tokenWith };
}

test('the index of a list does not tell whether a prefix has hidden keys', async () => {
  const { agent, put, tokenWith } = await start();
  const token = await tokenWith('app', 'key_prefix "app/" { policy = "read" }');
  for (const key of ['app/a', 'merger/acme', 'other']) await put(`kv/${key}`, 'value');
  const indexOf = async (query: string, by = token) =>
    (await agent.ask('GET', `/v1/kv/${query}`, { token: by })).headers['X-Consul-Index'];
  for (const form of ['recurse', 'keys']) {
    expect(await indexOf(`merger/a?${form}`, ROOT)).not.toBe(
      await indexOf(`merger/b?${form}`, ROOT),
    );
    expect(await indexOf(`merger/a?${form}`)).toBe(await indexOf(`merger/b?${form}`));
    expect(await indexOf(`app/?${form}`)).toBe(await indexOf(`app/?${form}`, ROOT));
  }
});

test('the history shows a former value only to tokens that could read it then, or may write it', async () => {
  const { agent, put, tokenWith } = await start();
  const rule = (policy: string) => `key "password" { policy = "${policy}" }`;
  const early = await tokenWith('early', rule('read'));
  const widened = await tokenWith('widened', '');
  for (const value of ['former', 'present']) await put('kv/password', value);
  const [late, writer] = [
    await tokenWith('late', rule('read')),
    await tokenWith('writer', rule('write')),
  ];
  const { text } = await agent.ask('GET', '/v1/acl/policy/name/widened', { token: ROOT });
  await put(`acl/policy/${JSON.parse(text).ID}`, { Name: 'widened', Rules: rule('read') });
  await agent.simulation.run(5_000);
  const seenBy = async (token: string) => {
    const page = await agent.ask('GET', '/v1/history?kind=key&values', { token });
    return ['former', 'present'].filter((value) => page.text.includes(value));
  };
  for (const token of [early, writer]) expect(await seenBy(token)).toEqual(['former', 'present']);
  for (const token of [late, widened]) expect(await seenBy(token)).toEqual(['present']);
});
