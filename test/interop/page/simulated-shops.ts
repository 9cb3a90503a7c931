// A simulated federation of `start` for the tests of the page: a hub with a client agent, spokes that
// call its services and keep their backups there, and one peer.

import type { PoolContext } from '../../../machines/gossip/pool.ts';
import { DAY_MS, MINUTE_MS } from '../../../src/base/time.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';

/** A public key of age, whose secret half no test needs. */
const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
/** Each service of the hub, with its port and the callers that may reach it. */
const SERVICES = [
  ['orders', 9001, ['till']],
  ['stock', 9002, ['till', 'orders']],
  ['auth', 9003, ['orders']],
] as const;
/** Only so many spokes make calls and backups, because both cost much. */
const BUSY_SPOKES = 6;

export class SimulatedShops {
  readonly simulation: Simulation = createSimulation({ seed: 1, epochMs: Date.now() });
  readonly hub = new InvitedHost(this.simulation, 'hub-1', '10.1.0.11', 'gateway');
  readonly app = new InvitedHost(this.simulation, 'app-1', '10.1.0.12', 'none');
  readonly acme = new InvitedHost(this.simulation, 'acme-1', '10.200.0.11', 'gateway');
  readonly spokes: InvitedHost[] = [];
  token = '';
  acmeToken = '';

  /** With the management token, at the hub. Throws unless the answer is 200. */
  async ask(method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: object | string) {
    return asked(this.hub, this.token, method, path, body);
  }

  async start(): Promise<void> {
    const { hub, app } = this;
    makeBackups(hub);
    this.token = await hub.found('hub', 90 * DAY_MS);
    await app.join(await hub.invite(this.token, 'kind=client&name=app-1'));
    await this.addSpoke();
    for (const [name, port, Allow] of SERVICES) {
      const listening = hub.host.world.network.listenTcp(
        { address: '127.0.0.1', port },
        (stream) => {
          stream.listen({ data: () => {}, end: () => stream.end() });
          stream.write(Buffer.from(name));
        },
      );
      await this.simulation.settle(listening);
      await this.#asHost(hub, `/v1/agent/expose/${name}`, { Port: port, Allow });
    }
    await this.#asHost(hub, '/v1/agent/reach/15002', { As: 'orders', Service: 'stock' });
    await this.#asHost(hub, '/v1/agent/reach/15003', { As: 'orders', Service: 'auth' });
    await this.ask('PUT', `/v1/operator/backups?add-keeper=shop-1&recipients=${RECIPIENT}`);
    this.acmeToken = await this.acme.found('acme', 90 * DAY_MS);
  }

  async addSpoke(): Promise<void> {
    const number = this.spokes.length + 1;
    const dc = `shop-${number}`;
    const spoke = new InvitedHost(this.simulation, `${dc}-a`, `10.2.${number}.11`, 'dials out');
    makeBackups(spoke);
    this.spokes.push(spoke);
    await spoke.join(await this.hub.invite(this.token, `name=${dc}`));
    await this.hub.until(this.token, `/v1/catalog/nodes?dc=${dc}`);
    if (number > BUSY_SPOKES) return;
    await this.#asHost(spoke, '/v1/agent/reach/15001', { As: 'till', Service: 'orders' });
    await this.#asHost(spoke, '/v1/agent/reach/15002', { As: 'till', Service: 'stock' });
    await asked(
      spoke,
      this.token,
      'PUT',
      `/v1/operator/backups?add-keeper=hub&recipients=${RECIPIENT}`,
    );
  }

  /** Calls each port of `reach` once. */
  async makeCalls(): Promise<void> {
    const running = this.spokes.slice(0, BUSY_SPOKES).filter(({ agent }) => agent);
    for (const spoke of running) for (const port of [15_001, 15_002]) await this.call(spoke, port);
    for (const port of [15_002, 15_003]) await this.call(this.hub, port);
  }

  /** Resolves with the name of the service that answers; '' if none does. */
  call({ host }: InvitedHost, port: number): Promise<string> {
    const answer = host.world.network
      .connectTcp({ host: '127.0.0.1', port, timeoutMs: 1_000 })
      .then(
        (stream) =>
          new Promise<string>((resolve) => {
            const end = (text: string): void => {
              resolve(text);
              stream.destroy();
            };
            stream.listen({
              data: (chunk) => end(Buffer.from(chunk).toString()),
              end: () => end(''),
              closed: () => resolve(''),
            });
          }),
        () => '',
      );
    return this.simulation.settle(answer, 180_000);
  }

  /**
   * Runs until the gossip of the hub's datacenter has dropped its dead nodes, which it keeps for 30 s.
   * As in memberlist, they count among the nodes that could confirm a suspicion. In so small a pool,
   * the next suspicion would wait for a confirmation that cannot come, and last 34 s instead of 12.
   */
  untilDeadNodesAreDropped(): Promise<void> {
    const hasOnlyLiveNodes = ({ agent }: InvitedHost): boolean => {
      if (agent === undefined) return false;
      const { pool }: PoolContext = agent.root.actor.system.get('gossip.lan').getSnapshot().context;
      return [...pool.nodes.values()].every(({ state }) => state === 'alive');
    };
    const hosts = [this.hub, this.app];
    return this.simulation.runUntil(() => hosts.every(hasOnlyLiveNodes), 2 * MINUTE_MS);
  }

  async #asHost(host: InvitedHost, path: string, body: object): Promise<void> {
    const node = await this.simulation.settle(ManagedNode.open(host.files));
    await asked(host, node?.record.replicationToken ?? '', 'PUT', path, body);
  }
}

async function asked(
  host: InvitedHost,
  token: string,
  method: 'GET' | 'PUT' | 'POST' | 'DELETE',
  path: string,
  body: object | string = '',
): Promise<string> {
  const { status, text } = await host.ask(
    token,
    method,
    path,
    typeof body === 'string' ? body : JSON.stringify(body),
  );
  if (status !== 200) throw new Error(`${method} ${path} at ${host.name}: ${status} ${text}`);
  return text;
}

function makeBackups({ settings }: InvitedHost): void {
  settings.set('backup.enabled', true).set('backup.keeper_max_mb', 100);
}
