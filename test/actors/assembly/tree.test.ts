/**
 * The supervisor tree of whole agents in a simulated world: its shape, and the effect of failures
 * that no restart can repair.
 */

import { describe, expect, it } from 'vitest';
import type { AnyActorRef } from 'xstate';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import type { ChildView, SupervisorContext } from '../../../machines/supervisor.types.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import { NodeService } from '../../../src/model/catalog/catalog.ts';
import { CATALOG_LIST_NODES, CATALOG_LIST_SERVICES } from '../../../src/rpc/methods/catalog.ts';
import { STATUS_PING } from '../../../src/rpc/methods/status.ts';
import { createMemoryLog, type MemoryLog } from '../../../src/world/log/log.ts';
import { pause } from '../../../src/world/pause.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import type { World } from '../../../src/world/world.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import { UNHEARD } from '../../support/replies.ts';

const ADDRESS = '10.0.0.1';

/** Simulated agents have no HTTP listener, because Node itself serves HTTP. */
const COMMON = `
  node_name = "one"
  datacenter = "dc1"
  data_dir = "/data"
  bind_addr = "${ADDRESS}"
  ports { http = -1, dns = -1 }
`;
const SERVER = `${COMMON} server = true bootstrap = true`;

/** A command of a type that no version supports, without the flag that allows to ignore it. */
const UNKNOWN_COMMAND = Uint8Array.of(99, 0xc0);

interface Scene {
  readonly simulation: Simulation;
  readonly world: World;
  readonly log: MemoryLog;
}

function scene(): Scene {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'one', addresses: [ADDRESS] });
  return { simulation, world, log: createMemoryLog() };
}

function start({ simulation, world, log }: Scene, config: string): Promise<RunningAgent> {
  return simulation.settle(startSimulatedAgent(world, log, [config]));
}

/** Names of the nodes in the catalog; includes every acknowledged registration. */
async function nodesOf(agent: RunningAgent): Promise<readonly string[]> {
  const request = DCSpecificRequest.of({ Datacenter: 'dc1', RequireConsistent: true });
  const { Nodes } = await agent.context.rpc.call(CATALOG_LIST_NODES, request);
  return [...(Nodes ?? [])].map(({ Node }) => Node);
}

/** One line for each actor, indented by its depth, with the strategy of supervisors. */
function drawn(actor: AnyActorRef, depth = 0): readonly string[] {
  const snapshot = actor.getSnapshot();
  const { strategy, intensity, view } = (snapshot.context ?? {}) as Partial<SupervisorContext>;
  const policy = strategy === undefined ? '' : `  ${strategy}, ${intensity}`;
  const line = `${'  '.repeat(depth)}${actor.id}${policy}`;
  if (strategy === undefined) return [line];
  const below = (view ?? []).map(({ id }: ChildView) => snapshot.children[id] as AnyActorRef);
  return [line, ...below.flatMap((child) => drawn(child, depth + 1))];
}

describe('the tree of an agent', () => {
  it('of a server separates the state from the port, the pools, HTTP and the joiners', async () => {
    const at = scene();
    const agent = await start(at, SERVER);
    expect(`\n${drawn(agent.root.actor).join('\n')}\n`).toMatchInlineSnapshot(`
      "
      mobius  one-for-one, 0
        supervisor.agent  one-for-one, 5
          process.programs
          agent
          tls-material
          agent-files
          history
          call-records
          reload
        supervisor.state  one-for-all, 3
          fsm
          raft
        supervisor.server  one-for-one, 5
          store-quota
          rpc-router
          links
          raft-bootstrap
          coordinate-batcher
          charter-record
          member-record
          share-record
          copies
          ca-record
          federation-support
          flood-joiner
          primary-announcer
          charter-watch
          upkeep
          position-watch.group
          stuck-store
          position-announcer.lan
          position-watch.primary
          position-announcer.wan
          link-trials
          precautions
          beside-consul
          history-copier
          data-comparison
          change-log
          leader-duties
          alpn-listener
        supervisor.pools  one-for-one, 5
          socket-transport.wan
          gossip.wan
          socket-transport.lan
          gossip.lan
        supervisor.local  one-for-one, 5
          absence-report
          unsaved-report
          unmet-report
          port-report
          local-view
          checks
          local-services
          coordinate-sender
          address-watch
        supervisor.listeners  one-for-one, 5
          http-listener
          own-sidecars
          declared-ports
          watches
          server-certificate
          process.sidecars
        supervisor.joiners  one-for-one, 5
          retry-join.lan
          retry-join.wan
      "
    `);
    await at.simulation.settle(agent.root.shutdown());
  });

  it('of a client has no state and no server port', async () => {
    const at = scene();
    const agent = await start(at, COMMON);
    expect(`\n${drawn(agent.root.actor).join('\n')}\n`).toMatchInlineSnapshot(`
      "
      mobius  one-for-one, 0
        supervisor.agent  one-for-one, 5
          process.programs
          agent
          tls-material
          agent-files
          call-records
          rpc-router
          reload
        supervisor.pools  one-for-one, 5
          socket-transport.lan
          gossip.lan
        supervisor.local  one-for-one, 5
          absence-report
          unsaved-report
          unmet-report
          port-report
          local-view
          checks
          local-services
          coordinate-sender
          address-watch
        supervisor.listeners  one-for-one, 5
          http-listener
          own-sidecars
          declared-ports
          watches
          process.sidecars
        supervisor.joiners  one-for-one, 5
          retry-join.lan
      "
    `);
    await at.simulation.settle(agent.root.shutdown());
  });

  it('lets a new leader register the members that joined before its election', async () => {
    const at = scene();
    const agent = await start(at, SERVER);
    const request = DCSpecificRequest.of({ Datacenter: 'dc1' });
    const registered = async (): Promise<void> => {
      for (;;) {
        const { Services } = await agent.context.rpc.call(CATALOG_LIST_SERVICES, request);
        if (Services?.has('consul')) return;
        await pause(at.world.clock, 100);
      }
    };
    await at.simulation.settle(registered(), 30_000);
    await at.simulation.settle(agent.root.shutdown());
  });

  it('limits its calls as configured', async () => {
    const at = scene();
    const agent = await start(at, `${SERVER} limits { rpc_rate = 10, rpc_max_burst = 20 }`);
    const ping = (): Promise<unknown> => agent.context.rpc.call(STATUS_PING, {});
    const pings = Array.from({ length: 30 }, () => ping().catch((error: Error) => error.message));
    const refused = (await at.simulation.settle(Promise.all(pings))).slice(20);
    expect(refused).toEqual(Array(10).fill('RPC rate limit exceeded'));
    await at.simulation.settle(pause(at.world.clock, 1000));
    expect(await at.simulation.settle(ping())).toEqual({});
    await at.simulation.settle(agent.root.shutdown());
  });

  it('rejects requests above the limit of a server, except those of operators', async () => {
    const at = scene();
    const limits = 'limits { request_limits { mode = "enforcing", read_rate = 0 } }';
    const agent = await start(at, `${SERVER} ${limits}`);
    const { rpc } = agent.context;
    const read = rpc.call(CATALOG_LIST_NODES, DCSpecificRequest.of({ Datacenter: 'dc1' }));
    await expect(at.simulation.settle(read)).rejects.toThrow(/^rate limit exceeded, try again/);
    expect(await at.simulation.settle(rpc.call(STATUS_PING, {}))).toEqual({});
    await at.simulation.settle(agent.root.shutdown());
  });

  it('ends with one clear log line when the server port is in use', async () => {
    const at = scene();
    await at.simulation.settle(
      at.world.network.listenTcp({ address: ADDRESS, port: 8300 }, () => {}),
    );
    const run = async (): Promise<unknown> => (await start(at, SERVER)).ended;
    await expect(at.simulation.settle(run())).rejects.toThrow(
      `Failed to start RPC layer: listen tcp ${ADDRESS}:8300: bind: address already in use`,
    );
    expect(at.log.lines.filter((line) => line.level === 'error')).toEqual([]);
  });

  it('replays the log to a restarted state machine, and reports no leader meanwhile', async () => {
    const at = scene();
    const agent = await start(at, SERVER);
    const heard: string[] = [];
    agent.bus.observe(({ from, to, message }) => {
      if (from === 'raft' && to === 'leader-duties') heard.push(message.type);
    });
    const registered = async (): Promise<void> => {
      while ((await nodesOf(agent)).length === 0) await pause(at.world.clock, 100);
    };
    await at.simulation.settle(registered(), 30_000);
    heard.length = 0;
    // Simulates a bug: no actor sends such a batch.
    agent.root.actor.system.get('fsm')?.send({ type: 'entries.committed', entries: null });
    await at.simulation.runUntil(() => heard.includes('leadership.gained'), 30_000);
    expect(await at.simulation.settle(nodesOf(agent), 30_000)).toEqual(['one']);
    expect(heard.filter((type) => type.startsWith('leadership'))).toEqual([
      'leadership.lost',
      'leadership.gained',
    ]);
    const state = agent.root.actor.getSnapshot().children['supervisor.state'];
    expect(state.getSnapshot().context.view).toMatchObject([
      { id: 'fsm', status: 'running', restarts: 1 },
      { id: 'raft', status: 'running', restarts: 0 },
    ]);
    await at.simulation.settle(agent.root.shutdown());
  });

  it('keeps the registrations of clients when the actor of the local services fails', async () => {
    const at = scene();
    const agent = await start(at, SERVER);
    const { local } = agent.context;
    const register = (id: string): Promise<void> => {
      const row = NodeService.of({ ID: id, Service: id });
      const service = { service: row, token: '', origin: 'client' } as const;
      const registration = { service, checks: [], sidecar: null };
      return at.simulation.settle(local.registerService(registration, 'replace'));
    };
    await register('before');
    // Simulates a bug: no actor sends such a view.
    agent.root.actor.system
      .get('local-services')
      ?.send({ type: 'lan-members.changed', view: null });
    const supervisor = agent.root.actor.getSnapshot().children['supervisor.local'];
    const restarted = (): boolean => {
      const { view } = supervisor.getSnapshot().context;
      const child = view.find(({ id }: { id: string }) => id === 'local-services');
      return child.restarts === 1 && child.status === 'running';
    };
    await at.simulation.runUntil(restarted, 30_000);
    await register('after');
    expect([...local.view().services.keys()]).toEqual(['before', 'after']);
    expect(await at.simulation.settle(at.world.disk.list('/data/services'))).toHaveLength(2);
    await at.simulation.settle(agent.root.shutdown());
  });

  it('ends at a command that cannot be applied, without a retry', async () => {
    const at = scene();
    const agent = await start(at, SERVER);
    let leads = false;
    agent.bus.observe(({ message }) => {
      leads ||= message.type === 'leadership.gained';
    });
    await at.simulation.runUntil(() => leads, 30_000);
    agent.bus.postFor('consensus').send('raft', {
      type: 'proposals.submitted',
      proposals: [{ kind: 'command', data: UNKNOWN_COMMAND, extensions: null, reply: UNHEARD }],
      reply: UNHEARD,
    });
    await expect(at.simulation.settle(agent.ended)).rejects.toThrow(
      /^entry \d+: failed to apply request of unknown type 99\. .*install a version/,
    );
  });
});
