/** Leader duties and the flood joiner, with real stores and a bus. */

import { describe, expect, test } from 'vitest';
import { createActor } from 'xstate';
import { createBus } from '../../../actors/bus.ts';
import { createFloodJoinerActor } from '../../../actors/federation/flood-joiner.ts';
import { createFederationAntiEntropyActor } from '../../../actors/leader/federation-anti-entropy.ts';
import { createFederationPrunerActor } from '../../../actors/leader/federation-pruner.ts';
import { createFederationReplicatorActor } from '../../../actors/leader/federation-replicator.ts';
import { REPLICATION_PAUSES } from '../../../actors/leader/replicator.ts';
import { answer, refuse as refuseWith } from '../../../actors/replies.ts';
import { copyReporter } from '../../../actors/server/copies.ts';
import type { Message } from '../../../machines/messages.ts';
import {
  type FederationState,
  FederationStateRequest,
} from '../../../src/model/federation/federation-state.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { createRaftApply, type RaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { federationStates } from '../../../src/state/store/read/small-tables.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { startCopies } from '../../support/federation/copies.ts';
import {
  gateway,
  membersView,
  record,
  server,
} from '../../support/federation/federation-fixture.ts';

const HOUR = 3_600_000;

function setUp(seed: number) {
  const simulation = createSimulation({ seed });
  const { world } = simulation.host({ name: 'a', addresses: ['10.0.0.1'] });
  const log = createMemoryLog();
  const bus = createBus({ clock: world.clock, log });
  const fsm = new Fsm({ log });
  let index = 0;
  const refusals: string[] = [];
  const raftApply = createRaftApply({
    consensus: {
      apply: async (data) => {
        const [refusal] = refusals;
        if (refusal !== undefined) throw new Error(refusal);
        index += 1;
        return fsm.apply([{ index, term: 1, data, extensions: null }], index).responses[0];
      },
    },
    random: world.random,
    log,
  });
  const put = (datacenter: string, ...gateways: Parameters<typeof record>[1]) =>
    raftApply(
      COMMAND_TYPES.FederationState,
      FederationStateRequest,
      FederationStateRequest.of({ Op: 'upsert', State: record(datacenter, gateways) }),
    );
  const names = () => federationStates(fsm.store.view()).result.map((s) => s.Datacenter);
  const start = (logic: Parameters<typeof createActor>[0], input?: unknown) => {
    const actor = createActor(logic, { input, clock: world.clock } as never);
    actor.start();
    return actor;
  };
  const copies = startCopies(bus, world.clock);
  return { simulation, world, log, copies, bus, fsm, raftApply, refusals, put, names, start };
}

const unreachable: RpcCaller = {
  call: () => Promise.reject(new Error('Remote DC has no server currently reachable')),
};

describe('federation pruner', () => {
  test('hourly, records of datacenters without servers are deleted, not the local one', async () => {
    const t = setUp(1);
    for (const dc of ['dc1', 'DC2', 'dc3']) await t.put(dc);
    t.start(
      createFederationPrunerActor({
        log: t.log,
        raftApply: t.raftApply,
        store: t.fsm.store,
        datacenter: 'dc1',
        knownDatacenters: () => ['dc2'],
      }),
    );
    await t.simulation.run(HOUR - 1000);
    expect(t.names()).toEqual(['dc1', 'DC2', 'dc3']);
    await t.simulation.run(2000);
    expect(t.names()).toEqual(['dc1', 'DC2']);
    expect(t.log.lines).toMatchObject([
      { text: 'pruning stale federation state', fields: { datacenter: 'dc3' } },
    ]);
  });

  test('a failure is logged once with its details, and retried an hour later', async () => {
    const t = setUp(2);
    await t.put('dc3');
    t.refusals.push('leadership lost while committing log');
    const deps = { log: t.log, raftApply: t.raftApply, store: t.fsm.store, datacenter: 'dc1' };
    t.start(createFederationPrunerActor({ ...deps, knownDatacenters: () => [] }));
    await t.simulation.run(HOUR + 1000);
    const [, failure] = t.log.lines;
    expect(failure).toMatchObject({ text: 'error pruning stale federation states' });
    expect(String(failure?.fields['error'])).toBe(
      'Error: Failed to delete federation state dc3: leadership lost while committing log',
    );
    t.refusals.pop();
    await t.simulation.run(HOUR);
    expect(t.names()).toEqual([]);
  });
});

describe('federation replicator', () => {
  type Outcome = Message<'replication.failed' | 'replication.succeeded'>;

  /** The replicator of dc2, the results that it reports to the locator, and its writes. */
  function replicate(t: ReturnType<typeof setUp>, rpc: RpcCaller, supported = () => true) {
    const reported: Outcome[] = [];
    const written: string[] = [];
    t.bus.receive<Outcome['type']>('gateway-locator', (message) => {
      reported.push(message);
    });
    const raftApply: RaftApply = (type, codec, request) => {
      const { Op, State } = request as unknown as FederationStateRequest;
      written.push(`${Op} ${State?.Datacenter} at ${t.simulation.nowMs}`);
      return t.raftApply(type, codec, request);
    };
    const deps = {
      post: t.bus.postFor('federation-replicator'),
      reportCopy: copyReporter(t.bus, t.world.clock, 'federation-replicator'),
      log: t.log,
      clock: t.world.clock,
      random: t.world.random,
      rpc,
      raftApply,
      store: t.fsm.store,
      isDiskFailing: () => false,
      supported,
      datacenter: 'dc2',
      primaryDatacenter: 'dc1',
      token: () => '',
    };
    const actor = t.start(createFederationReplicatorActor(deps), REPLICATION_PAUSES);
    return { reported, written, actor };
  }

  /** A primary that answers the first poll, and after it only once its index is another one. */
  function primary(list: { index: number; readonly states: FederationState[] }): RpcCaller {
    const call = (_: unknown, { MinQueryIndex }: { readonly MinQueryIndex: number }) =>
      MinQueryIndex === list.index
        ? new Promise(() => {})
        : Promise.resolve({ Index: list.index, States: list.states });
    return { call } as unknown as RpcCaller;
  }

  test('an unreachable primary is reported to the locator each time, without a warning', async () => {
    const t = setUp(3);
    const { reported } = replicate(t, unreachable);
    await t.simulation.run(8000);
    const text =
      'failed to retrieve federation states: Remote DC has no server currently reachable';
    expect(reported).toEqual(Array(4).fill({ type: 'replication.failed', error: text }));
    expect(t.log.lines.filter(({ level }) => level !== 'debug')).toEqual([]);
    expect(t.copies.view()).toMatchObject([
      { kind: 'federation states', state: 'failing', lagMs: 8000, lastError: text },
    ]);
  });

  test('any other failure is logged once, and a new token ends the pause', async () => {
    const t = setUp(3);
    const { reported, actor } = replicate(t, {
      call: () => Promise.reject(new Error('ACL not found')),
    });
    await t.simulation.run(200_000);
    expect(t.log.lines.filter(({ level }) => level === 'warn')).toMatchObject([
      { fields: { error: 'failed to retrieve federation states: ACL not found' } },
    ]);
    const attempts = reported.length;
    actor.send({ type: 'tokens.changed' });
    await t.simulation.run(10);
    expect(reported).toHaveLength(attempts + 1);
  });

  test('a round: fetch, compare, then one write after the other, deletions first', async () => {
    const t = setUp(9);
    await t.put('dc3');
    const states = [record('dc1', [], { ModifyIndex: 5 }), record('dc2', [], { ModifyIndex: 9 })];
    const { reported, written } = replicate(t, primary({ index: 9, states }));
    await t.simulation.run(1000);
    expect(written).toEqual(['delete dc3 at 0', 'upsert dc1 at 10', 'upsert dc2 at 20']);
    expect(t.names()).toEqual(['dc1', 'dc2']);
    expect(reported).toEqual([{ type: 'replication.succeeded', index: 9 }]);
  });

  test('a failed write is retried soon after a record has changed here', async () => {
    const t = setUp(10);
    await t.put('dc1');
    t.refusals.push('leadership lost while committing log');
    const states = [record('dc1', [], { ModifyIndex: 5 })];
    const { reported } = replicate(t, primary({ index: 5, states }));
    await t.simulation.run(100);
    expect(reported).toEqual([{ type: 'replication.succeeded', index: 5 }]);
    expect(t.log.lines.map(({ fields }) => fields['error'])).toEqual([
      'failed to apply local federation state updates: leadership lost while committing log',
    ]);
    t.refusals.pop();
    await t.put('dc3');
    await t.simulation.run(100);
    expect(t.names()).toEqual(['dc1']);
  });

  test('nothing is fetched before all servers support federation states', async () => {
    const t = setUp(11);
    let supported = false;
    const { reported, actor } = replicate(t, unreachable, () => supported);
    await t.simulation.run(60_000);
    expect(reported).toEqual([]);
    supported = true;
    actor.send({ type: 'federation-states.supported' });
    await t.simulation.run(10);
    expect(reported).toHaveLength(1);
  });
});

describe('federation anti-entropy', () => {
  const deps = (t: ReturnType<typeof setUp>, datacenter: string) => ({
    log: t.log,
    clock: t.world.clock,
    random: t.world.random,
    rpc: unreachable,
    raftApply: t.raftApply,
    verifyLeader: async () => {},
    store: t.fsm.store,
    supported: () => true,
    datacenter,
    primaryDatacenter: 'dc1',
    token: () => '',
  });

  test('in the primary the empty record is written at once, and nothing after it', async () => {
    const t = setUp(4);
    t.start(createFederationAntiEntropyActor(deps(t, 'dc1')));
    await t.simulation.run(HOUR);
    const [own] = federationStates(t.fsm.store.view()).result;
    expect(own).toMatchObject({ Datacenter: 'dc1', MeshGateways: null, ModifyIndex: 1 });
    expect(t.fsm.store.view().appliedIndex).toBe(1);
  });

  test('an unreachable primary is tried again without a warning, at growing intervals', async () => {
    const t = setUp(5);
    t.start(createFederationAntiEntropyActor(deps(t, 'dc2')));
    await t.simulation.run(15_000);
    expect(t.log.lines).toHaveLength(4);
    expect(t.log.lines[0]).toMatchObject({
      level: 'debug',
      text: 'error performing anti-entropy sync of federation state',
      fields: {
        error:
          'error performing federation state anti-entropy sync: Remote DC has no server currently reachable',
      },
    });
  });

  test('without support nothing is read, written or logged; with support all is', async () => {
    const t = setUp(6);
    let supported = false;
    const actor = t.start(
      createFederationAntiEntropyActor({ ...deps(t, 'dc1'), supported: () => supported }),
    );
    await t.simulation.run(60_000);
    expect(t.names()).toEqual([]);
    expect(t.log.lines).toEqual([]);
    supported = true;
    actor.send({ type: 'federation-states.supported' });
    await t.simulation.run(10);
    expect(t.names()).toEqual(['dc1']);
  });

  test('a stopped leader writes nothing: the read ends with the actor', async () => {
    const t = setUp(7);
    const actor = t.start(createFederationAntiEntropyActor(deps(t, 'dc1')));
    await t.simulation.run(1000);
    expect(t.fsm.store.waiting).toBe(1);
    actor.stop();
    await t.simulation.run(1000);
    expect(t.fsm.store.waiting).toBe(0);
    await t.put('dc1', gateway());
    expect(t.log.lines.filter((line) => line.level === 'error')).toEqual([]);
  });
});

describe('flood joiner', () => {
  test('joins by name and WAN port, and repeats a failed join after a minute', async () => {
    const t = setUp(8);
    const joined: string[] = [];
    let refuse = true;
    t.bus.receive<'members.join'>('gossip.wan', ({ addresses, reply }) => {
      joined.push(...addresses);
      if (refuse) refuseWith(reply, new Error('no route to host'));
      else answer(reply, { joined: 1, errors: [] });
    });
    const logic = createFloodJoinerActor({ post: t.bus.postFor('flood-joiner'), log: t.log });
    const actor = t.start(logic, { datacenter: 'dc1' });
    const lan = membersView('lan', [server('a', 'dc1'), server('b', 'dc1')]);
    actor.send({ type: 'wan-members.changed', view: membersView('wan', [server('a.dc1', 'dc1')]) });
    actor.send({ type: 'lan-members.changed', view: lan });
    await t.simulation.run(1000);
    expect(joined).toEqual(['b.dc1/10.0.0.1:8302']);
    expect(t.log.lines.at(-1)).toMatchObject({ level: 'warn' });
    refuse = false;
    await t.simulation.run(60_000);
    expect(joined).toHaveLength(2);
    expect(t.log.lines.at(-1)?.text).toBe(
      'Successfully performed flood-join for server at address',
    );
  });
});
