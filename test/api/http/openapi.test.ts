/** Goal: what follows from the descriptions of the operations is complete and current. */

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { clientTypes } from '../../../src/api/http/openapi/client-types.ts';
import { offered, openApiDocument } from '../../../src/api/http/openapi/document.ts';
import { referencePage } from '../../../src/api/http/openapi/reference.ts';
import { routesOf } from '../../../src/api/http/operation.ts';
import { API_ROUTES, HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';
import { ONLY_READS } from '../../../src/rpc/effect.ts';
import { api } from '../../../src/wire/http/api.ts';
import { ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

const document = openApiDocument(API_ROUTES);

it('has each verb of each route that does not only refuse', () => {
  const served = API_ROUTES.filter(({ operations }) => !operations.every((one) => one.lacking));
  const described = Object.entries(document.paths).flatMap(([template, verbs]) => {
    const match = HTTP_ROUTE_TABLE.match(template);
    const path = match.kind === 'route' ? match.route.path : '';
    return Object.keys(verbs).map((verb) => `${verb.toUpperCase()} ${path}`);
  });
  const routed = served.flatMap(({ path, methods }) => methods.map((verb) => `${verb} ${path}`));
  expect(new Set(described)).toEqual(new Set(routed));
});

it('has a sentence for each operation and each parameter', () => {
  const texts = offered(API_ROUTES).flatMap(({ says, parameters = {} }) => [
    says,
    ...Object.values(parameters).map((one) => one.says),
  ]);
  expect(texts.filter((text) => !/^[A-Z`].*\.$/.test(text))).toEqual([]);
});

it('is served without a token', async () => {
  const agent = await startAclAgent('');
  try {
    const { status, text } = await agent.ask('GET', '/v1/openapi.json');
    expect(status).toBe(200);
    expect(JSON.parse(text)).toEqual(document);
  } finally {
    await agent.stop();
  }
});

it.each([
  ['docs/reference/http-operations.md', referencePage],
  ['src/wire/http/api-types.ts', clientTypes],
])('%s is current (npm run readme writes it)', (path, made) => {
  expect(readFileSync(path, 'utf8')).toBe(made(API_ROUTES));
});

it('has steps in CONTRIBUTING.md that show real code of four files', () => {
  const [, steps = ''] =
    /## Add an endpoint\n(.*?)\n## /s.exec(readFileSync('CONTRIBUTING.md', 'utf8')) ?? [];
  const examples = [...steps.matchAll(/```ts\s+\/\/ (\S+)(.*?)```/gs)];
  const squeezed = (text: string): string => text.replace(/\s+/g, ' ').trim();
  expect(examples).toHaveLength(4);
  for (const [, path = '', code = ''] of examples) {
    expect(squeezed(readFileSync(path, 'utf8'))).toContain(squeezed(code));
  }
});

it('refuses an operation of the agent that does not state its rights', () => {
  const handler = () => ({ status: 200, headers: {}, body: null });
  expect(() =>
    routesOf({ 'GET /v1/agent/new': { says: 'New.', effect: ONLY_READS, handler } }),
  ).toThrow('GET /v1/agent/new does not say what rights it needs');
});

it('asks for each of the rights that an operation names', async () => {
  const agent = await startAclAgent('');
  const statusWith = async (...kinds: readonly string[]): Promise<number> => {
    const Name = kinds.join('-');
    const Rules = kinds.map((kind) => `${kind}_prefix "" { policy = "read" }`).join('\n');
    await agent.ask('PUT', '/v1/acl/policy', { token: ROOT, body: { Name, Rules } });
    const body = { Policies: [{ Name }] };
    const made = await agent.ask('PUT', '/v1/acl/token', { token: ROOT, body });
    const token = JSON.parse(made.text).SecretID;
    return (await agent.ask('GET', '/v1/internal/ui/metrics-proxy/x', { token })).status;
  };
  try {
    expect(await statusWith('node')).toBe(403);
    expect(await statusWith('service')).toBe(403);
    expect(await statusWith('node', 'service')).toBe(404);
  } finally {
    await agent.stop();
  }
});

it('escapes the names and parameters of a client, and leaves out those without a value', () => {
  const values = { query: 'a/b?', stale: true, cached: false, dc: '', near: 'x&y', limit: 0 };
  expect(api('GET /v1/query/{query}/execute', values)).toBe(
    '/v1/query/a%2Fb%3F/execute?stale&near=x%26y&limit=0',
  );
  // @ts-expect-error: the operation has no such parameter.
  api('GET /v1/status/leader', { filter: 'x' });
  // @ts-expect-error: the name is missing.
  api('GET /v1/health/node/{node}');
});
