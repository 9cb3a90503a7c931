/** What the actor `membership` reads, stores and tells gossip, with stand-ins for the rest of an agent. */

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type AnyActorLogic, createActor } from 'xstate';
import { membershipSpec } from '../../../actors/agent/membership.ts';
import {
  ownKey,
  pollServers,
  waitAtServer,
  waitAtStore,
} from '../../../actors/agent/membership-reads.ts';
import type { RpcParts } from '../../../actors/assembly/caller-parts.ts';
import type { AgentBase } from '../../../actors/assembly/foundation.ts';
import { type Expulsion, Membership } from '../../../src/model/federation/membership.ts';
import { readRequest } from '../../../src/wire/tls/pki/request.ts';
import { certificate, digest, expulsion, key, type Role } from '../../server/members/builders.ts';
import { failureOf, Leader, managedNode } from '../../server/members/leader.ts';

const IDENTITY = { certPem: certificate('web', 'client'), keyPem: key('web').pem };
const [KNOWN, NEW] = [expulsion('known'), expulsion('new')];
const NEVER = new Promise(() => {});
const { signal } = new AbortController();

const listing = (Index: number, fields: Partial<Membership> = {}) =>
  Membership.of({ Index, Key: key('web').digest, KnownLeader: true, ...fields });

/** The node `web`. `east` is its own store if it is a server, and answers its calls. */
class Agent {
  readonly east = new Leader();
  readonly node = managedNode({ node: 'web' });
  readonly sent: (readonly [string, unknown])[] = [];
  readonly closed: string[] = [];
  servers: readonly string[] = ['a', 'b', 'c'];
  raft: object | undefined = { leader: {}, appliedIndex: 2, snapshotIndex: 1 };
  drawn = 0;

  readonly base = {
    world: {
      clock: this.east.clock,
      random: { ...this.east.random, uint32: () => this.drawn, float: () => 0 },
    },
    plan: { datacenter: 'east', node: { name: 'web' } },
    log: this.east.log,
    tls: { configured: () => ({ identity: IDENTITY }) },
    tokens: { own: () => 'own token' },
    views: { lanKeys: [Buffer.from('gossip')] },
    raft: () => this.raft,
    refusalOfPeer: (peer: string) => (peer === 'b' ? 'expelled' : undefined),
    bus: {
      postFor: (from: string) => ({
        send: (to: string, message: unknown) => this.sent.push([`${from} to ${to}`, message]),
        ask: async (to: string, message: { readonly expulsions: readonly Expulsion[] }) => {
          this.sent.push([`${from} to ${to}`, message]);
          this.knows(...message.expulsions);
        },
      }),
    },
  } as unknown as AgentBase;

  readonly rpc = {
    router: {
      forwarder: this.east.members().rpc,
      view: () => ({ datacenters: this.servers.length > 0 ? [{ servers: this.servers }] : [] }),
    },
    pool: {
      call: (
        server: string,
        _: unknown,
        request: unknown,
        options: { readonly signal: AbortSignal },
      ) => this.east.ask(server, request, options.signal),
      closeTo: (isClosed: (peer: string) => boolean) =>
        this.closed.push(...this.servers.filter(isClosed)),
    },
  } as unknown as RpcParts;

  /** Puts expulsions into the node's directory. */
  knows(...expulsions: readonly Expulsion[]): this {
    Object.assign(this.node.record, {
      expulsions: [...(this.node.record.expulsions ?? []), ...expulsions],
    });
    return this;
  }

  async start(role: Role) {
    const { clock, store } = this.east;
    const { id, logic, input } = membershipSpec(
      this.base,
      this.node,
      this.rpc,
      role === 'server' ? store : undefined,
    );
    expect([id, input]).toEqual(['membership', { role }]);
    const actor = createActor(logic as AnyActorLogic, { input, clock }).start();
    onTestFinished(() => void actor.stop());
    await clock.advance(0);
    return actor;
  }

  /** What the LAN pool was told, in order. */
  get barred() {
    return this.sent
      .filter(([route]) => route === 'membership to gossip.lan')
      .map(([, message]) => message);
  }
}

const bar = (ids: readonly string[], names?: readonly string[]) => ({
  type: 'members.bar',
  ids,
  admitted: names ? { datacenter: 'east', names } : null,
});

describe('a read', () => {
  test('at the store waits for a later index, and compares with the own key and expulsions', async () => {
    const agent = new Agent().knows(KNOWN);
    const { east } = agent;
    const reading = waitAtStore(
      agent,
      east.expelled(KNOWN).store,
      { index: 1, waitMs: 1_000 },
      signal,
    );
    await east.clock.advance(500);
    east.member('web').expelled(NEW);
    expect(await east.settle(reading)).toEqual({
      index: 3,
      isListed: true,
      added: [NEW],
      hasLeader: true,
    });
  });

  test('at a server may be stale, and blocks for the given time', async () => {
    const agent = new Agent();
    agent.east.answer = () => listing(7, { Key: 'other', Expulsions: [NEW], KnownLeader: false });
    expect(await waitAtServer(agent, { index: 5, waitMs: 2 }, signal)).toEqual({
      index: 7,
      isListed: false,
      added: [NEW],
      hasLeader: false,
    });
    const request = {
      Datacenter: 'east',
      Node: 'web',
      AllowStale: true,
      MinQueryIndex: 5,
      MaxQueryTime: 2_000_000,
    };
    expect(agent.east.asked).toMatchObject([['Membership.Read', request]]);
  });

  test('of a node without a certificate has no key to compare', () => {
    expect(ownKey({ tls: { configured: () => ({}) } } as unknown as AgentBase)).toBe('');
  });
});

describe('a poll', () => {
  const first = { index: 5, isListed: false, added: [KNOWN], hasLeader: true };

  test.each([
    [['a', 'b', 'c'], 0, ['b']],
    [['a', 'b', 'c'], 1, ['c']],
    [['a', 'b', 'c'], 2, ['b']],
    [['a'], 0, []],
    [[], 0, []],
  ])(
    'of one among %j never asks the first, at which the node has waited (%i)',
    async (servers, drawn, asked) => {
      const agent = Object.assign(new Agent(), { servers, drawn });
      agent.east.answer = () => listing(4);
      expect(await pollServers(agent, { servers: 'one', first })).toEqual(first);
      expect(agent.east.asked.map(([server]) => server)).toEqual(asked);
    },
  );

  test('of all takes the highest index with the expulsions of any, and gives up after three seconds', async () => {
    const agent = new Agent();
    const answers: Record<string, unknown> = {
      a: listing(4, { Expulsions: [NEW] }),
      b: listing(9),
      c: NEVER,
    };
    const signals: AbortSignal[] = [];
    agent.east.answer = (server, _, given) => signals.push(given) && answers[server];
    const polling = pollServers(agent, { servers: 'all', first });
    await agent.east.clock.advance(2_999);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, false]);
    await agent.east.clock.advance(1);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, true]);
    expect(await polling).toEqual({
      index: 9,
      isListed: true,
      added: [KNOWN, NEW],
      hasLeader: true,
    });
  });

  test('fails if no server answers', async () => {
    const agent = Object.assign(new Agent(), { servers: [] });
    expect(await failureOf(pollServers(agent, { servers: 'all', first: null }))).toBe(
      'no server has answered',
    );
  });
});

describe('a client agent', () => {
  test('stores an expulsion that another server knows, closes its connections, and bars it once', async () => {
    const agent = new Agent();
    const Expulsions = [NEW, expulsion('lost', { NodeID: '' })];
    agent.east.answer = (server, { MinQueryIndex }: { MinQueryIndex: number }) =>
      MinQueryIndex > 0 ? NEVER : listing(5, server === 'b' ? { Expulsions } : {});
    await agent.start('client');
    await agent.east.clock.advance(100);
    expect(agent.sent).toEqual([
      ['membership to gossip.lan', bar([])],
      ['membership to node-directory', { type: 'expulsions.store', expulsions: Expulsions }],
      ['membership to gossip.lan', bar(['id-new'])],
    ]);
    expect([agent.closed, agent.east.logged]).toEqual([['b'], []]);
  });

  test.each([
    ['no leader', [9]],
    ["rpc: can't find service Membership.Read", []],
  ])(
    'warns once, at the tenth failure, unless its servers are of an earlier release: %s',
    async (text, warned) => {
      const [agent, error] = [new Agent(), new Error(text)];
      agent.east.answer = () => Promise.reject(error);
      await agent.start('client');
      await agent.east.clock.advance(27_000);
      const line = {
        actor: 'membership',
        text: 'cannot confirm that this node is a member',
        fields: { error },
      };
      const levels = Array.from({ length: 11 }, (_, at) =>
        warned.some((one) => one === at) ? 'warn' : 'debug',
      );
      expect(agent.east.log.lines).toEqual(levels.map((level) => ({ level, ...line })));
    },
  );
});

describe('a server', () => {
  const exposed = expulsion('thief', { Datacenter: 'west', GossipKeys: [digest('gossip')] });
  const ids = ['id-known', 'id-thief'];

  function afterTheft(): Agent {
    const agent = new Agent().knows(KNOWN, exposed);
    agent.east.member('web').expelled(KNOWN, exposed).catalog('Web').catalog('Old');
    return agent;
  }

  test('that is not listed enrols with its certificate, a proof of its key, and its token', async () => {
    const agent = new Agent();
    await agent.start('server');
    const request = {
      Datacenter: 'east',
      Node: 'web',
      Certificate: IDENTITY.certPem,
      AgentToken: 'own token',
    };
    expect(agent.east.asked).toMatchObject([['Membership.Enrol', request]]);
    const [[, { CSR }]] = agent.east.asked as [[string, { CSR: string }]];
    expect(readRequest(CSR).spki).toEqual(key('web').spki);
  });

  test('bars node IDs in both pools, and admits any name while the gossip key is safe', async () => {
    const agent = new Agent().knows(KNOWN);
    agent.east.member('web').expelled(KNOWN);
    await agent.start('server');
    await agent.east.clock.advance(100);
    expect(agent.sent).toEqual(
      ['lan', 'wan'].map((pool) => [`membership to gossip.${pool}`, bar(['id-known'])]),
    );
  });

  test('admits only known names while an expelled host has the gossip key, and follows its store', async () => {
    const agent = afterTheft();
    await agent.start('server');
    await agent.east.clock.advance(100);
    agent.raft = { leader: {}, appliedIndex: 5, snapshotIndex: 5 };
    await agent.east.member('new').clock.advance(100);
    expect(agent.barred).toEqual([bar(ids, ['web', 'old']), bar(ids, ['new', 'web', 'old'])]);
  });

  test('that has listed the known names does not read its store again while nothing changes', async () => {
    const agent = afterTheft();
    await agent.start('server');
    await agent.east.clock.advance(100);
    const reads = vi.spyOn(agent.east.store, 'view');
    await agent.east.clock.advance(10_000);
    expect(reads).not.toHaveBeenCalled();
  });

  test.each([
    ['raft has not started', undefined, false],
    ['it knows no leader', { appliedIndex: 2, snapshotIndex: 1 }, false],
    ['its store is that of a snapshot', { leader: {}, appliedIndex: 1, snapshotIndex: 1 }, true],
  ])('admits any name while %s', async (_, raft, looksAgain) => {
    const agent = Object.assign(afterTheft(), { raft });
    await agent.start('server');
    await agent.east.clock.advance(100);
    expect(agent.barred).toEqual([bar(ids)]);
    Object.assign(agent, { raft: { leader: {}, appliedIndex: 2, snapshotIndex: 1 } });
    await agent.east.clock.advance(2_000);
    expect(agent.barred).toHaveLength(looksAgain ? 2 : 1);
  });
});
