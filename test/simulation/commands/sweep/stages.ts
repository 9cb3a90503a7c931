/** The simulated hosts on which the sweep runs a command. Each trial builds them again from the same seed. */

import { setMaxListeners } from 'node:events';
import type { RunningAgent } from '../../../../actors/assembly/start.ts';
import { DAY_MS, SECOND_MS } from '../../../../src/base/time.ts';
import {
  createSimulation,
  type SimulatedHost,
  type Simulation,
} from '../../../../src/world/simulated/simulation.ts';
import { ROOT } from '../../../support/acl/acl-agent.ts';
import { InvitedHost } from '../../../support/federation/invited-hosts.ts';
import { WanDatacenter } from '../../../support/federation/wan-datacenter.ts';
import { type AgentClient, createSimulatedClient } from '../../../support/whole/agent-client.ts';

export const FIRST_GOSSIP_KEY = Buffer.alloc(32, 1).toString('base64');

export interface StageNode {
  readonly host: SimulatedHost;
  /** Absent while the host is off. */
  agent(): RunningAgent | undefined;
  crash(): void;
  start(): Promise<void>;
}

export class Stage {
  readonly simulation: Simulation;
  /** Commands ask the last one. */
  readonly nodes: readonly StageNode[];
  /** The host on which commands run. It has no agent, so a command outlives the crash of one. */
  readonly desk: SimulatedHost;
  readonly #token: string;
  readonly #connections = new Map<StageNode, AbortController>();
  /** Whether the hub has former addresses, which are then among its objects. */
  hasMoved = false;
  /** What happens just before the command. Its steps are failed like those of the command. */
  prelude = async (): Promise<void> => {};

  constructor(simulation: Simulation, nodes: readonly StageNode[], token: string) {
    this.simulation = simulation;
    this.nodes = nodes;
    this.#token = token;
    // A gateway takes calls to a site only from the networks of its catalog.
    this.desk = simulation.host({
      name: 'desk',
      addresses: [{ address: '10.1.0.99', segment: 'all' }],
    });
  }

  get asked(): StageNode {
    const last = this.nodes.at(-1);
    if (last === undefined) throw new Error('the stage has no node');
    return last;
  }

  connect(node: StageNode, token = ''): AgentClient {
    const atWork = () => {
      const connection = this.#connections.get(node) ?? new AbortController();
      this.#connections.set(node, connection);
      setMaxListeners(0, connection.signal);
      const agent = node.agent();
      return agent && { context: agent.context, gone: connection.signal };
    };
    const options = { readsChunks: true };
    return createSimulatedClient(atWork, this.desk.world.clock, token || this.#token, options);
  }

  /** Cuts the power of the host with this name. A name in the WAN pool ends with the datacenter. */
  crash(name: string): void {
    for (const node of this.nodes.filter(({ host }) => host.name === name.split('.')[0])) {
      this.#connections.get(node)?.abort();
      this.#connections.delete(node);
      node.crash();
    }
  }

  /** Cuts the power of all hosts at once, so that only what is on their disks remains. */
  async restart(): Promise<void> {
    for (const { host } of this.nodes) this.crash(host.name);
    for (const node of this.nodes) await node.start();
  }
}

function invitedNode(invited: InvitedHost): StageNode {
  return {
    host: invited.host,
    agent: () => invited.agent,
    crash: () => invited.crash(),
    start: () => invited.start(),
  };
}

/**
 * A hub of `start` with the client agent `app-1`, whose calls all cross the network. The datacenter
 * `west` and the site `shop` are there only if the command lines name them. For `retire-address`
 * the hub has moved to port 443, while the site `kiosk` is off and still needs the former one.
 */
export async function buildFederation(lines: string, asked: 'client' | 'server'): Promise<Stage> {
  const simulation = createSimulation({ seed: 1 });
  const hub = new InvitedHost(simulation, 'hub-1', '10.1.0.11', 'gateway');
  hub.settings.set('backup.enabled', lines.includes('backup'));
  const token = await hub.found('hub', 90 * DAY_MS);
  const others: InvitedHost[] = [];
  if (lines.includes('west')) {
    const west = new InvitedHost(simulation, 'west-1', '10.1.0.12', 'gateway');
    west.settings.set('backup.enabled', lines.includes('backup')).set('backup.keeper_max_mb', 64);
    await west.join(await hub.invite(token, 'kind=datacenter&name=west'));
    others.push(west);
  }
  if (/shop(?!\/)/.test(lines)) {
    const shop = new InvitedHost(simulation, 'shop-1', '10.1.0.13', 'dials out');
    if (lines.includes('operator restart')) shop.installed = 'sound';
    await shop.join(await hub.invite(token, 'kind=site&name=shop'));
    await hub.until(token, '/v1/catalog/nodes?dc=shop');
    if (lines.includes('ssh.shop')) await exposeSsh(simulation, shop);
  }
  if (lines.includes('retire-address')) {
    const kiosk = new InvitedHost(simulation, 'kiosk-1', '10.1.0.15', 'dials out');
    await kiosk.join(await hub.invite(token, 'kind=site&name=kiosk'));
    await hub.until(token, '/v1/catalog/nodes?dc=kiosk');
    kiosk.crash();
    await hub.moveTo('10.1.0.11:443');
    const path = '/v1/operator/federation/former-addresses';
    await hub.until(token, path, (text) => text.includes('kiosk'));
  }
  const client = new InvitedHost(simulation, 'app-1', '10.1.0.14', 'none');
  await client.join(await hub.invite(token, 'kind=client&name=app-1'));
  const hosts = asked === 'client' ? [hub, ...others, client] : [hub];
  const stage = new Stage(simulation, hosts.map(invitedNode), token);
  stage.hasMoved = lines.includes('retire-address');
  return stage;
}

/** The service `ssh` sends the name of its host. The hub's `admin` and the site's own `till` may call it. */
async function exposeSsh(simulation: Simulation, shop: InvitedHost): Promise<void> {
  const listening = shop.host.world.network.listenTcp(
    { address: '127.0.0.1', port: 22 },
    (call) => {
      call.listen({ data: () => {}, end: () => call.end() });
      call.write(Buffer.from(`${shop.name}\n`));
    },
  );
  await simulation.settle(listening);
  const token = (await simulation.settle(shop.files.read('managementToken'))).trim();
  const body = JSON.stringify({ Port: 22, Allow: ['admin@hub', 'till'] });
  const { status, text } = await shop.ask(token, 'PUT', '/v1/agent/expose/ssh', body);
  if (status !== 200) throw new Error(`ssh was not exposed: ${text}`);
}

/** The same hub after its first five seconds, so that its history has a time to go back to. */
export async function buildAgedFederation(): Promise<Stage> {
  const stage = await buildFederation('', 'client');
  await stage.simulation.run(5 * SECOND_MS);
  return stage;
}

async function startByHand() {
  const simulation = createSimulation({ seed: 1 });
  const east = new WanDatacenter(simulation, { datacenter: 'east', number: 1, joins: [2] });
  const west = new WanDatacenter(simulation, { datacenter: 'west', number: 2, joins: [1] });
  for (const datacenter of [east, west]) {
    datacenter.settings = { encrypt: FIRST_GOSSIP_KEY };
    await datacenter.start();
    await datacenter.led();
  }
  await east.json('PUT', '/v1/acl/policy', { Name: 'payroll' });
  await west.until('a replica', async () =>
    (await west.ask('GET', '/v1/acl/policies')).text.includes('payroll'),
  );
  const nodes = [east, west].flatMap((datacenter) =>
    datacenter.hosts.map((host) => ({
      host,
      agent: () => datacenter.agents[0],
      crash: () => datacenter.crash(),
      start: () => datacenter.start(),
    })),
  );
  return { east, west, stage: new Stage(simulation, nodes, ROOT) };
}

/** Two datacenters of `agent`, in which no server hands out the gossip keys that a member has missed. */
export async function buildByHand(): Promise<Stage> {
  return (await startByHand()).stage;
}

/** The same, and the primary returns without its data. Only the secondary then has the policy `payroll`. */
export async function buildEmptiedPrimary(): Promise<Stage> {
  const { east, west, stage } = await startByHand();
  // The secondary compares as soon as it notices the loss, so those calls must be among the steps.
  stage.prelude = async () => {
    await east.replaceDisks();
    await east.start();
    const endMs = stage.simulation.nowMs + 120_000;
    const hasStopped = async () =>
      /"Cause": ?"\w/.test((await west.ask('GET', '/v1/operator/primary-join')).text);
    await west.until('a stop', async () => {
      // A primary that has crashed before its first answer must return, or there is no loss to notice.
      await east.start();
      return stage.simulation.nowMs > endMs || hasStopped();
    });
    await stage.simulation.run(10_000);
  };
  return stage;
}
