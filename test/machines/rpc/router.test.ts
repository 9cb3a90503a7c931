import { describe, expect, it } from 'vitest';
import { rpcRouterMachine } from '../../../machines/rpc/router.ts';
import type { PingTarget, RouterEvent, RouterInput } from '../../../machines/rpc/router.types.ts';
import { silenceFault } from '../../../src/federation/links/faults.ts';
import type { Link } from '../../../src/federation/links/view.ts';
import type { Member, MemberStatus, MembersView } from '../../../src/model/cluster/member.ts';
import type { RouterView } from '../../../src/rpc/router-view.ts';
import type { RaftView } from '../../../src/state/consensus.ts';
import { MEMBER_VERSIONS } from '../../support/gossip/member-versions.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';

const INPUT: RouterInput = { datacenter: 'dc1', role: 'server', node: 'a', seed: 7 };

function member(name: string, dc: string, status: MemberStatus = 'alive', tags = {}): Member {
  return {
    name,
    address: `10.0.0.${name.charCodeAt(0)}`,
    port: 8301,
    tags: { role: 'consul', dc, port: '8300', id: `id-${name}`, ...tags },
    status,
    versions: MEMBER_VERSIONS,
  };
}

function members(pool: 'lan' | 'wan', ...list: readonly Member[]): MembersView {
  return {
    pool,
    self: 'a',
    version: 1,
    members: new Map(list.map((one) => [one.name, one])),
    changes: list.map((one) => ({ kind: 'join', member: one })),
  };
}

const raft = (change: Partial<RaftView>): RouterEvent => ({
  type: 'raft.changed',
  view: { role: 'follower', leader: undefined, lastContactMs: undefined, ...change } as RaftView,
});
const lan = (...list: readonly Member[]): RouterEvent => ({
  type: 'lan-members.changed',
  view: members('lan', ...list),
});
const wan = (...list: readonly Member[]): RouterEvent => ({
  type: 'wan-members.changed',
  view: members('wan', ...list),
});
const linked = (state: Link['state']): RouterEvent => {
  const fault = state === 'up' ? null : silenceFault({ from: 'dc1', to: 'dc2' });
  const link = { datacenter: 'dc2', state, fault, sinceMs: 0 } as Link;
  return { type: 'links.changed', links: new Map([['dc2', link]]) };
};
const answered = (node: string): RouterEvent => ({
  type: 'link.answered',
  datacenter: 'dc2',
  node,
});
const failed = (
  datacenter: string,
  node: string,
  fault: 'path' | 'server' = 'server',
): RouterEvent => ({
  type: 'call.failed',
  datacenter,
  node,
  error: 'rpc error making call: EOF',
  fault,
});
const pinged = (
  round: 'rebalance' | 'doubt',
  alive: string | null,
  datacenter = 'dc1',
): RouterEvent => ({
  type: 'pings.finished',
  round,
  results: [{ datacenter, alive, ...(alive === null && { error: 'refused' }) }],
});
const lookAgain = { type: 'xstate.after.doubt.rpc-router.reach.doubted' } as never;
const rebalance = { type: 'xstate.after.rebalance.rpc-router.balance.settled' } as never;

function viewAfter(...events: readonly RouterEvent[]): RouterView {
  const stepper = createStepper(rpcRouterMachine);
  let { snapshot } = stepper.start(INPUT);
  for (const event of events) snapshot = stepper.next(snapshot, event).snapshot;
  return snapshot.context.view;
}

const nodesOf = (view: RouterView, name: string): string[] =>
  (view.datacenters.find((dc) => dc.name === name)?.servers ?? []).map((server) => server.node);

describe('the RPC router', () => {
  it('reaches all states and transitions', () => {
    const coverage = modelTest(rpcRouterMachine, {
      inputs: [INPUT, { ...INPUT, role: 'client' }],
      events: [
        lan(member('a', 'dc1')),
        wan(member('x.dc2', 'dc2'), member('y.dc2', 'dc2')),
        raft({ role: 'leader' }),
        linked('down'),
        answered('x'),
        failed('dc1', 'a'),
        { type: 'call.outdated', datacenter: 'dc1', node: 'a' } as RouterEvent,
        { type: 'call.succeeded', datacenter: 'dc1' } as RouterEvent,
        pinged('doubt', null),
        pinged('doubt', 'a'),
        pinged('rebalance', null),
      ],
      key: (context) => [
        context.role,
        context.raft?.role,
        context.view.datacenters.map((dc: { name: string; health: string }) => [
          dc.name,
          dc.health,
        ]),
        context.underWay,
      ],
      invariant: ({ snapshot: { context } }) => {
        // No call goes to a server of another datacenter than the one that it is meant for.
        expect(nodesOf(context.view, 'dc1').filter((node) => node !== 'a')).toEqual([]);
        expect(nodesOf(context.view, 'dc2')).not.toContain('a');
        expect(context.view.leading).toBe(context.raft?.role === 'leader');
      },
    });
    expect(coverage.missing).toEqual([]);
  });

  it('takes local servers from the LAN, others from the WAN, by their short names', () => {
    const view = viewAfter(
      lan(member('a', 'dc1'), member('b', 'dc1'), member('web', 'dc1', 'alive', { role: 'node' })),
      wan(
        member('a.dc1', 'dc1'),
        member('c.dc1', 'dc1'),
        member('x.dc2', 'dc2'),
        member('n.o.dc3', 'dc3'),
      ),
    );
    expect(view.datacenters.map((dc) => dc.name)).toEqual(['dc1', 'dc2', 'dc3']);
    expect(nodesOf(view, 'dc1').sort()).toEqual(['a', 'b']);
    expect(nodesOf(view, 'dc2')).toEqual(['x']);
    expect(nodesOf(view, 'dc3')).toEqual(['n.o']);
    expect(view.datacenters[1]?.servers[0]?.address).toEqual({ address: '10.0.0.120', port: 8300 });
  });

  it('tries servers that gossip reports as failed after all others, but none that left', () => {
    const alone = viewAfter(wan(member('x.dc2', 'dc2', 'failed'), member('z.dc3', 'dc3', 'left')));
    expect(alone.datacenters.map(({ name }) => name)).toEqual(['dc2']);
    expect(nodesOf(alone, 'dc2')).toEqual(['x']);
    expect(alone.datacenters[0]?.unavailable.map(({ node }) => node)).toEqual(['x']);
    const some = [
      member('x.dc2', 'dc2', 'failed'),
      member('y.dc2', 'dc2'),
      member('z.dc2', 'dc2', 'failed'),
    ];
    const view = viewAfter(wan(...some));
    expect(nodesOf(view, 'dc2')[0]).toBe('y');
    expect(nodesOf(view, 'dc2').sort()).toEqual(['x', 'y', 'z']);
    // The alive one cannot be reached: the next one is first, until gossip has news.
    const turned = viewAfter(wan(...some), failed('dc2', 'y'), lan(member('a', 'dc1')));
    expect(nodesOf(turned, 'dc2')[2]).toBe('y');
  });

  it('calls local servers only while they are alive', () => {
    const view = viewAfter(lan(member('a', 'dc1'), member('b', 'dc1', 'failed')));
    expect(nodesOf(view, 'dc1')).toEqual(['a']);
    expect(view.datacenters[0]?.unavailable.map(({ node }) => node)).toEqual(['b']);
  });

  it('does not move a server back when no gateway could be reached', () => {
    const servers = wan(member('x.dc2', 'dc2'), member('y.dc2', 'dc2'));
    const order = nodesOf(viewAfter(servers), 'dc2');
    const view = viewAfter(servers, failed('dc2', order[0] as string, 'path'));
    expect(nodesOf(view, 'dc2')).toEqual(order);
  });

  it('on a client agent, pings the servers after a failed call until one answers', () => {
    const stepper = createStepper(rpcRouterMachine);
    const { snapshot } = stepper.start({ ...INPUT, role: 'client' });
    let step = stepper.next(snapshot, lan(member('x', 'dc1')));
    const pings = (): number =>
      step.effects
        .filter(({ type }) => type === 'ping')
        .flatMap(({ params }) => (params as { targets: readonly unknown[] }).targets).length;
    expect(pings()).toBe(0);
    const next = (event: RouterEvent): void => {
      step = stepper.next(step.snapshot, event);
    };
    next(failed('dc1', 'x'));
    expect(pings()).toBe(0);
    next(lookAgain);
    expect(pings()).toBe(1);
    next(lookAgain);
    expect(pings()).toBe(0);
    next(pinged('doubt', null));
    next(lookAgain);
    expect(pings()).toBe(1);
    expect(step.snapshot.context.view.datacenters[0]?.health).toBe('failing');
    next(pinged('doubt', 'x'));
    next(lookAgain);
    expect(step.snapshot.value).toMatchObject({ reach: 'known' });
  });

  it('refuses a datacenter while its link is down, and prefers the server that answered', () => {
    const servers = wan(member('x.dc2', 'dc2'), member('y.dc2', 'dc2'));
    expect(viewAfter(servers, linked('down')).down?.get('dc2')).toMatch(
      /^No answer from dc2 .* Down since 1970-01-01T00:00:00Z\.$/,
    );
    for (const state of ['unknown', 'up', 'degraded'] as const) {
      expect(viewAfter(servers, linked('down'), linked(state)).down?.size).toBe(0);
    }
    expect(nodesOf(viewAfter(servers, answered('x'), rebalance), 'dc2')).toEqual(['x', 'y']);
    expect(nodesOf(viewAfter(servers, answered('y'), rebalance), 'dc2')).toEqual(['y', 'x']);
  });

  it('moves a server that failed behind the others, once', () => {
    const events = [wan(member('x.dc2', 'dc2'), member('y.dc2', 'dc2'), member('z.dc2', 'dc2'))];
    const [first, second, third] = nodesOf(viewAfter(...events), 'dc2') as [string, string, string];
    const view = viewAfter(...events, failed('dc2', first), failed('dc2', first));
    expect(nodesOf(view, 'dc2')).toEqual([second, third, first]);
  });

  it('keeps the order when members join and leave', () => {
    const three = wan(member('x.dc2', 'dc2'), member('y.dc2', 'dc2'), member('z.dc2', 'dc2'));
    const order = nodesOf(viewAfter(three), 'dc2');
    const without = viewAfter(three, wan(member('x.dc2', 'dc2'), member('z.dc2', 'dc2')));
    expect(nodesOf(without, 'dc2')).toEqual(order.filter((node) => node !== 'y'));
  });

  it('finds the leader by address, else by ID, else not at all', () => {
    const servers = lan(member('a', 'dc1'), member('b', 'dc1'));
    const leader = (id: string, address: string): string | undefined =>
      viewAfter(servers, raft({ leader: { id, address }, lastContactMs: 5 })).leader?.node;
    expect(leader('', '10.0.0.98:8300')).toBe('b');
    expect(leader('id-b', '10.9.9.9:8300')).toBe('b');
    expect(leader('id-q', '10.9.9.9:8300')).toBeUndefined();
    expect(viewAfter(servers, raft({ role: 'leader' }))).toMatchObject({
      leading: true,
      heardFromLeader: true,
    });
    expect(viewAfter(servers, raft({})).heardFromLeader).toBe(false);
  });

  describe('with a leader that gossip does not list as alive', () => {
    const B = { id: 'id-b', address: '10.0.0.98:8300' };
    const following = (leader: typeof B): RouterEvent => raft({ leader, lastContactMs: 5 });
    const withB = (status: MemberStatus): RouterEvent =>
      lan(member('a', 'dc1'), member('b', 'dc1', status), member('c', 'dc1', 'failed'));

    function pingsAfter(...events: readonly RouterEvent[]): readonly PingTarget[] {
      const stepper = createStepper(rpcRouterMachine);
      let { snapshot } = stepper.start(INPUT);
      for (const event of events) snapshot = stepper.next(snapshot, event).snapshot;
      return stepper
        .next(snapshot, lookAgain)
        .effects.filter(({ type }) => type === 'ping')
        .flatMap(({ params }) => (params as { targets: readonly PingTarget[] }).targets);
    }

    it.each<readonly [string, RouterEvent, string]>([
      ['failed', withB('failed'), 'b'],
      ['left', withB('left'), 'b'],
      ['unknown', lan(member('a', 'dc1')), B.address],
    ])('pings it, and calls it once it has answered: %s', (_, gossip, node) => {
      const server = { node, datacenter: 'dc1', address: { address: '10.0.0.98', port: 8300 } };
      const silent = [gossip, following(B), lookAgain, pinged('doubt', null, 'dc1')];
      expect(viewAfter(...silent).leader).toBeNull();
      expect(pingsAfter(...silent)).toEqual([{ datacenter: 'dc1', servers: [server] }]);
      const answering = [...silent, lookAgain, pinged('doubt', node, 'dc1')];
      expect(viewAfter(...answering).leader).toEqual(server);
      expect(pingsAfter(...answering)).toEqual([]);
    });

    it('does not count an answer for a later failure, or for another leader', () => {
      const pongs = [withB('failed'), following(B), lookAgain, pinged('doubt', 'b', 'dc1')];
      expect(viewAfter(...pongs, withB('alive'), withB('failed')).leader).toBeNull();
      expect(viewAfter(...pongs, raft({}), following(B)).leader).toBeNull();
      const other = following({ id: 'id-c', address: '10.0.0.99:8300' });
      expect(viewAfter(...pongs, other).leader).toBeNull();
      expect(viewAfter(withB('failed'), other, pinged('doubt', 'b', 'dc1')).leader).toBeNull();
    });

    it('pings neither itself nor an address without a port', () => {
      expect(pingsAfter(raft({ role: 'leader', leader: B }))).toEqual([]);
      expect(pingsAfter(withB('alive'), following({ id: '', address: 'nowhere' }))).toEqual([]);
    });
  });

  it('publishes nothing when raft changes but the leader stays', () => {
    const stepper = createStepper(rpcRouterMachine);
    const start = stepper.start(INPUT).snapshot;
    const leader = { id: 'x', address: '10.0.0.1:8300' };
    const led = stepper.next(start, raft({ leader, lastContactMs: 5 }));
    expect(led.effects.map((effect) => effect.type)).toContain('publish');
    const later = stepper.next(led.snapshot, raft({ leader, lastContactMs: 900 }));
    expect(later.effects.map((effect) => effect.type)).not.toContain('publish');
  });

  it('on a client agent, pings each server first in some round, and moves only after an answer', () => {
    const stepper = createStepper(rpcRouterMachine);
    let { snapshot } = stepper.start({ ...INPUT, role: 'client' });
    const servers = ['x', 'y', 'z'].map((name) => member(name, 'dc1'));
    snapshot = stepper.next(snapshot, lan(...servers)).snapshot;
    const tried = new Set<string>();
    for (let rounds = 0; rounds < 20; rounds += 1) {
      const round = stepper.next(snapshot, rebalance);
      expect(round.snapshot.context.view).toEqual(snapshot.context.view);
      const ping = round.effects.find(({ type }) => type === 'ping');
      const { targets } = (ping?.params ?? {}) as { readonly targets: readonly PingTarget[] };
      const first = targets[0]?.servers[0]?.node ?? '';
      tried.add(first);
      snapshot = stepper.next(round.snapshot, pinged('rebalance', first)).snapshot;
      expect(nodesOf(snapshot.context.view, 'dc1')[0]).toBe(first);
    }
    expect([...tried].sort()).toEqual(['x', 'y', 'z']);
  });

  describe('on a client agent, when servers join or return', () => {
    const [x, y, z] = [member('x', 'dc1'), member('y', 'dc1'), member('z', 'dc1')];

    /** The servers that fifty agents with different seeds call after the same events. */
    function calledAfter(...events: readonly RouterEvent[]): readonly (string | undefined)[] {
      const stepper = createStepper(rpcRouterMachine);
      const called = Array.from({ length: 50 }, (_, seed) => {
        let { snapshot } = stepper.start({ ...INPUT, role: 'client', seed });
        for (const event of events) snapshot = stepper.next(snapshot, event).snapshot;
        return nodesOf(snapshot.context.view, 'dc1')[0];
      });
      return [...new Set(called)].sort();
    }

    it('stays with a server that has answered', () => {
      const withFailed = lan(x, member('y', 'dc1', 'failed'));
      const success: RouterEvent = { type: 'call.succeeded', datacenter: 'dc1' };
      expect(calledAfter(withFailed, success, lan(x, y, z))).toEqual(['x']);
      expect(calledAfter(withFailed, pinged('rebalance', 'x'), lan(x, y, z))).toEqual(['x']);
    });

    it('takes any of them if no server has answered', () => {
      expect(calledAfter(lan(x), lan(x, y), lan(x, y, z))).toEqual(['x', 'y', 'z']);
    });
  });

  it('on a client agent, marks the servers offline when none answered, until one does', () => {
    const stepper = createStepper(rpcRouterMachine);
    let { snapshot } = stepper.start({ ...INPUT, role: 'client' });
    snapshot = stepper.next(snapshot, lan(member('x', 'dc1'), member('y', 'dc1'))).snapshot;
    const round = stepper.next(snapshot, rebalance);
    const ping = round.effects.find(({ type }) => type === 'ping');
    expect(ping?.params).toMatchObject({ round: 'rebalance' });
    snapshot = stepper.next(round.snapshot, pinged('rebalance', null)).snapshot;
    expect(snapshot.context.view.datacenters[0]).toMatchObject({
      health: 'offline',
      lastError: 'refused',
    });
    snapshot = stepper.next(snapshot, pinged('doubt', null)).snapshot;
    expect(snapshot.context.view.datacenters[0]?.health).toBe('offline');
    snapshot = stepper.next(snapshot, pinged('doubt', 'y')).snapshot;
    expect(snapshot.context.view.datacenters[0]?.health).toBe('reachable');
    expect(nodesOf(snapshot.context.view, 'dc1')[0]).toBe('y');
  });
});
