/**
 * Goal: the audit stream misses no write, and the declared effects are true. Each method is called by
 * each way in, with all rights and with none. The state machines show whether something has changed.
 */

import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { isRefusal } from '../../../src/acl/errors.ts';
import { textOf } from '../../../src/base/errors/text.ts';
import { callInGrpc } from '../../../src/rpc/client/grpc-form.ts';
import { isRoutine, kindOfCall } from '../../../src/rpc/effect.ts';
import { isUnknownMethod } from '../../../src/rpc/errors.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { othersData, WRITES } from '../../acl/refusals/writes.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { type AnyMethod, allMethods } from '../../support/protocols/all-methods.ts';
import { TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import { filesAt } from '../../support/two-datacenters/history.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

type Line = Readonly<Record<string, string | undefined>>;
type Token = { readonly secret: string; readonly accessor: string };

const METHODS = [...(await allMethods()).values()];
const SECRET = 'very-secret';
const IS_SECRET = /Secret|Bearer|PeeringToken|JWT|Ticket|Rules|AgentToken/;
const LONG = { timeout: 600_000 };

let sites: TwoDatacenters;
let strong: Token;
let weak: Token;
let linesRead = 0;
/** How many commands the servers have applied. */
let commands = 0;

afterAll(() => vi.restoreAllMocks());
beforeAll(async () => {
  const { apply } = Fsm.prototype;
  vi.spyOn(Fsm.prototype, 'apply').mockImplementation(function (this: Fsm, entries, through) {
    commands += entries.length;
    return apply.call(this, entries, through);
  });
  sites = await TwoDatacenters.start({ seed: 1, servers: 1, more: { audit: { enabled: true } } });
  strong = await sites.token('', { Policies: [{ Name: 'global-management' }] });
  weak = await sites.token('');
  await sites.simulation.run(130_000);
}, LONG.timeout);

const server = () => sites.agent('server1');

/** The lines that the server has written since the last call. None of them has a secret. */
async function newLines(waitMs = 2_000): Promise<readonly Line[]> {
  await sites.simulation.run(waitMs);
  const text = await filesAt(sites, 'server1', '/data/audit');
  for (const secret of [SECRET, ROOT, strong.secret, weak.secret])
    expect(text).not.toContain(secret);
  const all = text.trim().split('\n');
  const fresh = all.slice(linesRead);
  linesRead = all.length;
  return fresh.map((line) => JSON.parse(line));
}

/** Gives each text of a request a value, at any depth. */
function filled(value: unknown, field = ''): unknown {
  if (value === '' && field !== 'Filter')
    return IS_SECRET.test(field) ? SECRET : field.toLowerCase();
  if (typeof value !== 'object' || value?.constructor !== Object) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, filled(one, name)]));
}

function requestOf(
  { request, routing }: AnyMethod,
  { secret }: Token,
): Readonly<Record<string, unknown>> {
  const fields = Object.entries(filled(request.zero()) as object);
  const given: Line = {
    Datacenter: 'dc1',
    TargetDatacenter: 'dc1',
    Token: secret,
    PeerName: '',
    ...(routing?.datacenter && { Name: 'dc1' }),
  };
  return Object.fromEntries(fields.map(([name, value]) => [name, given[name] ?? value]));
}

type Way = (method: AnyMethod, request: object) => Promise<unknown>;

const from =
  (agent: string): Way =>
  (method, request) =>
    (sites.agent(agent).running ?? expect.fail(`${agent} is down`)).context.rpc.call(
      method,
      request,
    );

const byGrpc: Way = async ({ grpc }, request) => {
  const client = await sites.users[0].serverClient(server());
  return callInGrpc(client, grpc ?? expect.fail(), request).finally(() => client.close());
};

/** These are answered by the server that they reach, so another datacenter's are not sent here. */
const staysThere = ({ routing, request }: AnyMethod): boolean =>
  routing?.to === 'here' ||
  routing?.datacenter !== undefined ||
  !('Datacenter' in (request.zero() as object));

const WAYS = [
  ['a client agent', from('client1'), METHODS],
  ['another datacenter', from('server9'), METHODS.filter((one) => !staysThere(one))],
  ['gRPC', byGrpc, METHODS.filter(({ grpc }) => grpc !== undefined)],
] as const;

it.each(WAYS)(
  'each call from %s has the line that its effect declares',
  LONG,
  async (_, way, methods) => {
    for (const token of [strong, weak]) {
      await newLines();
      const wanted = new Map<AnyMethod, readonly object[]>();
      for (const method of methods) {
        const { name, effect } = method;
        const request = requestOf(method, token);
        const call = async () => {
          const before = commands;
          const answer = way(method, request).then(
            (reply) => ({ reply, error: '' }),
            (error: unknown) => ({ reply: undefined, error: textOf(error) }),
          );
          return { ...(await sites.simulation.settle(answer)), isChanged: before !== commands };
        };
        const { reply, error, isChanged } = await call();
        // Only servers of `start` have it, or it is served on another kind of connection.
        if (isUnknownMethod(error)) continue;
        const Effect = kindOfCall(effect, request, reply);
        // The servers may have written something of their own at that moment, but not twice.
        const isRepeated = isChanged && Effect !== 'change';
        if (isRepeated) {
          await sites.simulation.run(7_000);
          expect([name, (await call()).isChanged]).toEqual([name, false]);
        }
        const isRefused = isRefusal(error);
        const isNews = Effect === 'change' || (Effect === 'read secrets' && error === '');
        const line = {
          ...{ Type: name === 'ACL.Login' ? 'login' : 'rpc', Effect, Via: expect.any(String) },
          ...(way === byGrpc && { Via: undefined, From: '10.9.0.1' }),
          ...('Token' in request && name !== 'ACL.Login' && { Token: token.accessor }),
          ...(isRefused && { Outcome: 'refused' }),
          ...(Effect === 'change' &&
            !Object.values(request).includes(null) && { Name: expect.any(String) }),
        };
        const count = isRefused || (isNews && !isRoutine(effect)) ? 1 + Number(isRepeated) : 0;
        wanted.set(
          method,
          Array.from({ length: count }, () => line),
        );
      }
      const lines = (await newLines()).filter(
        ({ Token }) => Token === undefined || Token === token.accessor,
      );
      for (const [{ name }, own] of wanted) {
        const found = lines
          .filter(({ Operation }) => Operation === name)
          .map((one) => ({ Via: undefined, ...one }));
        expect.soft(found, name).toMatchObject(own);
      }
      expect(wanted.size).toBeGreaterThan(methods.length * 0.8);
    }
  },
);

/** They would end the agent or the test, or are carried out by the agent alone. */
const LEFT_OUT = /\/agent\/|\/keyring|\/raft\/|\/snapshot|\/acl\/clone/;

it(
  'each write over HTTP has one line, and one that changes the store is listed as a change',
  LONG,
  async () => {
    const other = await sites.token('');
    const names = await othersData({
      root: (line, body) => sites.root(server(), line, body),
      token: async () => ({ AccessorID: other.accessor, SecretID: other.secret, policy: 'none' }),
    });
    await sites.simulation.run(10_000);
    await newLines();
    let changes = 0;
    for (const [template, body] of WRITES.filter(
      ([line]) => !LEFT_OUT.test(line) && !line.includes('dry-run'),
    )) {
      const request = template.replace(/\{(\w+)\}/, (_, name) => names[name] ?? '');
      const before = commands;
      const { status: Status } = await sites.ask(server(), request, strong.secret, body);
      const isChanged = Status === 200 && before !== commands;
      const lines = (await newLines(1_200)).filter(({ Token }) => Token === strong.accessor);
      const line = {
        From: '10.9.0.1',
        Status,
        ...(isChanged && { Effect: 'change', Name: expect.any(String) }),
      };
      expect.soft(lines, request).toMatchObject([line]);
      changes += Number(isChanged);
    }
    expect(changes).toBeGreaterThan(40);
  },
);

it.each(['server1', 'client1', 'server9'])(
  'a snapshot through %s has one line on the server',
  LONG,
  async (at) => {
    await newLines();
    const agent = sites.agent(at);
    for (const { secret } of [strong, weak]) {
      await sites.ask(agent, 'GET /v1/snapshot?dc=dc1', secret);
      await sites.ask(agent, 'PUT /v1/snapshot?dc=dc1', secret, 'no archive');
    }
    const lines = (await newLines()).filter(({ Operation }) => /snapshot/i.test(Operation ?? ''));
    expect(lines).toMatchObject([
      { Effect: 'read secrets', Outcome: 'done', Token: strong.accessor, Name: 'the whole state' },
      { Effect: 'change', Outcome: 'failed', Token: strong.accessor },
      { Effect: 'read secrets', Outcome: 'refused', Token: weak.accessor },
      { Effect: 'change', Outcome: 'refused', Token: weak.accessor },
    ]);
  },
);
