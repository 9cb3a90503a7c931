/** Goal: a caller without a token cannot have an agent do work that grows faster than its request. */

import { RE2JS, RE2Set } from 're2js';
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { PARAMETERS_MAX } from '../../../src/api/http/query.ts';
import { API_ROUTES } from '../../../src/api/http/routes.ts';
import { type AclAgent, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

/** Each of its ranges takes milliseconds to compile, and a request has room for thousands. */
const SLOW = `(?i)${'[B-\u{1e900}]'.repeat(3)}`;
const ROUTER = {
  Kind: 'service-router',
  Name: 'a',
  Routes: [{ Match: { HTTP: { PathRegex: SLOW } } }],
};

let agent: AclAgent;
beforeAll(async () => {
  agent = await startAclAgent('primary_datacenter = "dc1"');
}, 60_000);

function watchCompiler(): () => boolean {
  const spies = [vi.spyOn(RE2JS, 'compile'), vi.spyOn(RE2Set.prototype, 'add')];
  for (const spy of spies) onTestFinished(() => spy.mockRestore());
  return () => spies.some(({ mock }) => mock.calls.some(([source]) => source === SLOW));
}

it('no parameter of any operation compiles a slow expression', async () => {
  const hasCompiled = watchCompiler();
  for (const { verb, template, parameters } of API_ROUTES.flatMap((route) => route.operations)) {
    for (const name of Object.keys(parameters ?? {})) {
      const value = name === 'filter' ? `ID matches "${SLOW}"` : SLOW;
      const target = `${template.replaceAll(/\{.*?\}/g, 'a')}?${name}=${encodeURIComponent(value)}`;
      await agent.ask(verb, target, {});
      expect(hasCompiled(), `${verb} ${template}?${name}`).toBe(false);
    }
  }
}, 60_000);

it('a config entry does not, also if the write fails before its rights are checked', async () => {
  const hasCompiled = watchCompiler();
  const limited = await startAclAgent('limits { rpc_rate = 0.000001, rpc_max_burst = 1 }');
  await limited.ask('GET', '/v1/catalog/nodes', {});
  expect((await limited.ask('PUT', '/v1/config', { body: ROUTER })).status).toBe(429);
  expect((await agent.ask('PUT', '/v1/config', { body: ROUTER })).status).toBe(403);
  expect(hasCompiled()).toBe(false);
  await agent.ask('PUT', '/v1/config', { token: ROOT, body: ROUTER });
  expect(hasCompiled()).toBe(true);
}, 60_000);

it.each([
  [PARAMETERS_MAX, 200],
  [PARAMETERS_MAX + 1, 414],
])('a URL with %i parameters gets the status %i', async (length, status) => {
  const query = Array.from({ length }, (_, at) => `node-meta=${at}`).join('&');
  expect((await agent.ask('GET', `/v1/catalog/nodes?${query}`, {})).status).toBe(status);
});
