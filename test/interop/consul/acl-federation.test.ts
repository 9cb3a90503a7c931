/**
 * Federation with a real Consul 1.9.1 through mesh gateways, with ACLs, policy `deny`: policies,
 * roles and tokens of the primary are valid in both datacenters, whichever program is the primary.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  ask,
  type Datacenter,
  type MixedFederation,
  type Program,
  startMixedFederation,
  untilHolds,
} from '../../support/federation/mixed-federation.ts';
import { consulPeer, pathOr } from '../peers/find.ts';

const CONSUL = pathOr('ACLs with a real Consul', consulPeer()) ?? '';
const installed = CONSUL !== '';

const ROOT = '5ec2e700-0000-4000-8000-000000000001';
const READY_MS = 150_000;
const POLL_MS = 50;
/** Replication takes up to 1.2 s. This stays below the 30 s for which a token is cached. */
const SOON_MS = 20_000;
/** How long a server that cannot reach the primary tries other paths. */
const CUT_MS = 20_000;

interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
}
interface Status {
  readonly Running: boolean;
  readonly ReplicatedIndex: number;
  readonly ReplicatedRoleIndex: number;
  readonly ReplicatedTokenIndex: number;
}

/** Repeats a request with a token until it has the expected status. */
async function untilAnswers(
  datacenter: Datacenter,
  path: string,
  token: string,
  status: number,
): Promise<void> {
  const giveUpAt = performance.now() + SOON_MS;
  for (;;) {
    const answer = await ask(datacenter, path, undefined, token);
    if (answer.status === status) return;
    if (performance.now() > giveUpAt) expect(answer).toMatchObject({ status });
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

describe.skipIf(!installed).each<[string, readonly [Program, Program]]>([
  ['our primary, a real secondary', ['mobius', 'consul']],
  ['a real primary, our secondary', ['consul', 'mobius']],
])('%s', (_, programs) => {
  let federation: MixedFederation;
  let primary: Datacenter;
  let secondary: Datacenter;

  const put = async <Reply>(at: Datacenter, path: string, body: unknown): Promise<Reply> => {
    const { status, text } = await ask(at, path, JSON.stringify(body));
    expect({ status, text }).toMatchObject({ status: 200 });
    return JSON.parse(text) as Reply;
  };

  beforeAll(async () => {
    federation = startMixedFederation({ consul: CONSUL, programs, rootToken: ROOT });
    ({ primary, secondary } = federation);
    await untilHolds(secondary, '/v1/acl/replication', (body) => {
      // Policies, roles and tokens each have their own pause after the failures of the start.
      const { Running, ReplicatedIndex, ReplicatedRoleIndex, ReplicatedTokenIndex } =
        body as Status;
      return Running && Math.min(ReplicatedIndex, ReplicatedRoleIndex, ReplicatedTokenIndex) > 0;
    });
    for (const datacenter of [primary, secondary]) {
      await untilHolds(datacenter, '/v1/internal/federation-states', (body) => {
        const states = body as readonly { readonly MeshGateways: readonly unknown[] | null }[];
        return (
          states.length === 2 && states.every(({ MeshGateways }) => MeshGateways?.length === 1)
        );
      });
    }
  }, READY_MS);

  afterAll(async () => {
    if (process.env['INTEROP_LOGS'] !== undefined) {
      for (const { name, log } of [primary, secondary]) {
        process.stdout.write(`--- ${name}\n${log.join('\n')}\n`);
      }
    }
    await federation?.stop();
  });

  it('a token has its rights in both, by policy and by role, until it is deleted', async () => {
    const Rules = 'key_prefix "app/" { policy = "write" }';
    const { ID } = await put<{ ID: string }>(primary, '/v1/acl/policy', { Name: 'app', Rules });
    await put(secondary, '/v1/acl/role', { Name: 'people', Policies: [{ ID }] });
    for (const [at, links] of [
      [primary, { Policies: [{ Name: 'app' }] }],
      [secondary, { Roles: [{ Name: 'people' }] }],
    ] as const) {
      const { SecretID, AccessorID } = await put<Token>(at, '/v1/acl/token', links);
      for (const datacenter of [primary, secondary]) {
        await untilAnswers(datacenter, '/v1/kv/app/a', SecretID, 404);
        expect((await ask(datacenter, '/v1/kv/other', undefined, SecretID)).status).toBe(403);
      }
      const across = await ask(secondary, '/v1/kv/app/a?dc=dc1', 'hello', SecretID);
      expect(across).toEqual({ status: 200, text: 'true' });
      await ask(primary, '/v1/kv/app/a?recurse', undefined, ROOT);
      const gone = await fetch(`${primary.http}/v1/acl/token/${AccessorID}`, {
        method: 'DELETE',
        headers: { 'X-Consul-Token': ROOT },
      });
      expect(gone.status).toBe(200);
      for (const datacenter of [primary, secondary]) {
        await untilAnswers(datacenter, '/v1/kv/app/a', SecretID, 403);
      }
      await fetch(`${primary.http}/v1/kv/app/a`, {
        method: 'DELETE',
        headers: { 'X-Consul-Token': ROOT },
      });
    }
  });

  it('a local token of the secondary is unknown in the primary', async () => {
    const Policies = [{ Name: 'global-management' }];
    const token = { Local: true, Policies };
    const { SecretID } = await put<Token>(secondary, '/v1/acl/token', token);
    expect((await ask(secondary, '/v1/kv/a', undefined, SecretID)).status).toBe(404);
    expect((await ask(secondary, '/v1/kv/a?dc=dc1', undefined, SecretID)).status).toBe(403);
    const nodes = await ask(secondary, '/v1/catalog/nodes?dc=dc1', undefined, SecretID);
    expect(nodes).toEqual({ status: 200, text: '[]' });
  });

  it(
    'without a connection to the primary, the secondary still accepts the tokens it has',
    async () => {
      const { SecretID } = await put<Token>(primary, '/v1/acl/token', {
        Policies: [{ Name: 'app' }],
      });
      await untilAnswers(secondary, '/v1/kv/app/b', SecretID, 404);
      await federation.stopGateway(primary);
      expect((await ask(secondary, '/v1/kv/app/b', undefined, SecretID)).status).toBe(404);
      await put<Token>(secondary, '/v1/acl/token', { Local: true });
      expect((await ask(secondary, '/v1/acl/token', '{}')).status).toBe(500);
    },
    SOON_MS + CUT_MS,
  );
});
