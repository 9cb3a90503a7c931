/**
 * Goal: a token that is deleted, or loses its rules, gets nothing more from reads that wait, are
 * cached or are streamed. Every route that reads is tried in each of these forms.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';
import type { Answered } from '../../support/acl/acl-agent.ts';
import { type AclCluster, type Member, startAclCluster } from '../../support/acl/acl-cluster.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const RULES = `acl = "read"\noperator = "read"\nservice "secret" { policy = "write" }
  ${['agent', 'event', 'key', 'node', 'query', 'service', 'session']
    .map((of) => `${of}_prefix "" { policy = "read" }`)
    .join('\n')}`;
const TOKEN_TTL_MS = 2_000;
const WAIT_MS = 8_000;

/** What follows a route's path where the name `secret` does not fit. */
const TARGETS: Readonly<Record<string, readonly string[]>> = {
  '/v1/kv/': ['secret', '?recurse', '?keys', 'secret?raw'],
  '/v1/config/': ['service-defaults', 'service-defaults/secret'],
  '/v1/query/': ['secret/execute', 'secret/explain'],
  '/v1/connect/intentions/match': ['?by=destination&name=secret'],
  '/v1/connect/intentions/exact': ['?source=a&destination=secret'],
};
/** These send their own test below, or no JSON. */
const STREAMS = ['/v1/agent/monitor', '/v1/agent/metrics/stream'];
/** The same for all callers; it describes commands for secrets. */
const MANUAL = '/v1/openapi.json';
const SKIPPED = [...STREAMS, MANUAL, '/v1/snapshot', '/v1/agent/host', '/v1/operator/keyring'];

const READS = HTTP_ROUTE_TABLE.routes
  .filter(
    ({ path, methods }) =>
      methods.includes('GET') && path.startsWith('/v1/') && !SKIPPED.includes(path),
  )
  .flatMap(({ path }) =>
    (TARGETS[path] ?? [path.endsWith('/') ? 'secret' : '']).map((rest) => path + rest),
  );

const withQuery = (target: string, query: string) =>
  `${target}${target.includes('?') ? '&' : '?'}${query}`;

/** Any caller may execute a query, and learns the name of its service. */
function showsSecret({ text }: Answered): boolean {
  return /secret|PRIVATE KEY/.test(text.replace('"Service":"secret","Nodes":[]', ''));
}

let cluster: AclCluster;
let round = 0;

/** Changes everything that the reads show. */
async function change(at: Member): Promise<void> {
  round += 1;
  const Meta = { round: `${round}` };
  const { root } = cluster;
  await root('PUT /v1/catalog/register', {
    ...{ Node: 'secret', Address: `10.9.0.${round}`, Service: { Service: 'secret', Meta } },
    Check: { CheckID: 'secret', ServiceID: 'secret', Status: 'passing', Output: `${round}` },
  });
  await root('PUT /v1/kv/secret', `secret ${round}`);
  await root('PUT /v1/session/create', { Node: 'secret', Checks: [] });
  await root('PUT /v1/config', { Kind: 'service-defaults', Name: 'secret', Meta });
  await root('PUT /v1/connect/intentions/exact?source=a&destination=secret', {
    Action: 'allow',
    Description: `${round}`,
  });
  await root('PUT /v1/agent/service/register', { Name: 'secret', Meta }, at);
  await root('PUT /v1/event/fire/secret', '', at);
}

beforeAll(async () => {
  const ttls = ['token', 'policy', 'role'].map((of) => `${of}_ttl = "${TOKEN_TTL_MS}ms"`);
  cluster = await startAclCluster(`acl { ${ttls.join(', ')} }`);
  await cluster.root('POST /v1/query', { Name: 'secret', Service: { Service: 'secret' } });
});
afterAll(() => cluster.stop());

describe.each<Member>(['leader', 'follower', 'client', 'secondary'])('at the %s', (at) => {
  const where = (target: string) => (at === 'secondary' ? withQuery(target, 'dc=dc1') : target);

  async function tokenAndEnd(how: string) {
    const { SecretID: token, AccessorID, policy } = await cluster.token(RULES);
    const end = async (): Promise<void> => {
      if (how === 'is deleted') await cluster.root(`DELETE /v1/acl/token/${AccessorID}`);
      else await cluster.root(`PUT /v1/acl/policy/${policy}`, { Name: `empty-${policy}` });
      // Client agents keep a token for its TTL.
      await cluster.simulation.run(TOKEN_TTL_MS + 500);
    };
    return { token, end };
  }

  it.each(['is deleted', 'loses its rules'])(
    'shows nothing more to a token that %s',
    async (how) => {
      await change(at);
      const { token, end } = await tokenAndEnd(how);
      await cluster.simulation.run(1_000);
      const read = (target: string) => cluster.send(at, `GET ${where(target)}`, { token });
      const all = (targets: readonly string[]) =>
        cluster.simulation.settle(Promise.all(targets.map(read)));
      const cached = READS.map((target) => withQuery(target, 'cached'));
      const first = await all(cached);

      const ended = new Map<string, Answered>();
      const waits = READS.flatMap((target, index) => {
        const { headers } = first[index] as Answered;
        const hash = headers['X-Consul-Contenthash'];
        const from =
          hash === undefined ? `index=${headers['X-Consul-Index'] ?? 1}` : `hash=${hash}`;
        return ['', '&cached', '&stale'].map((form) =>
          withQuery(target, `${from}&wait=${WAIT_MS}ms${form}`),
        );
      });
      for (const target of waits) void read(target).then((answer) => ended.set(target, answer));
      await cluster.simulation.run(500);
      const waiting = waits.filter((target) => !ended.has(target));
      expect(waiting.length).toBeGreaterThan(100);

      await end();
      const unchanged = await all(cached);
      // The wait for a key ends with its certificate, so its early answer counts too.
      const late = waiting.filter((target) => !ended.has(target) || target.includes('/ca/leaf/'));
      expect(late.join()).toMatch(/agent\/service\/secret.*ca\/leaf\/secret/);
      await change(at);
      await cluster.simulation.run(WAIT_MS + 1_000);

      const answers = [
        ...cached.map((target, index) => [target, unchanged[index]] as const),
        ...late.map((target) => [target, ended.get(target)] as const),
      ];
      const shown = answers.filter(
        ([, answer]) => answer === undefined || (answer.status === 200 && showsSecret(answer)),
      );
      expect(shown.map(([target]) => target)).toEqual([]);
      expect(first.filter(({ text }) => text.includes('secret')).length).toBeGreaterThan(25);
    },
  );

  it.each(['is deleted', 'loses its rules'])('ends the streams of a token that %s', async (how) => {
    const { token, end } = await tokenAndEnd(how);
    const heard: string[] = [];
    const streams = STREAMS.map((path) =>
      cluster.send(at, `GET ${path}?loglevel=debug`, { token, heard: () => heard.push(path) }),
    );
    const makeNews = async (): Promise<void> => {
      // An agent logs that it ignores a remote command.
      await cluster.root('PUT /v1/event/fire/_rexec', '{}', at);
      await cluster.simulation.run(10_000);
    };
    await cluster.simulation.run(1_000);
    await makeNews();
    expect(new Set(heard)).toEqual(new Set(STREAMS));
    await end();
    heard.length = 0;
    await makeNews();
    await cluster.simulation.settle(Promise.all(streams));
    expect(heard).toEqual([]);
  });
});
