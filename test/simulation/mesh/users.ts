/** A simulated hub and a secondary, whose hosts do what the users of `expose` and `reach` do. */

import { expect } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import type { CallHop } from '../../../src/model/catalog/own-sidecar.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';

const PATIENCE_MS = 180 * SECOND_MS;

/** A host as its user sees it. */
export class User {
  readonly at: InvitedHost;
  readonly #simulation: Simulation;

  constructor(simulation: Simulation, name: string, address: string, gateway: 'gateway' | 'none') {
    this.#simulation = simulation;
    this.at = new InvitedHost(simulation, name, address, gateway);
  }

  /** With the token that the commands take from the data directory. */
  async ask(method: 'GET' | 'PUT' | 'DELETE', path: string, body?: object) {
    const node = await this.#simulation.settle(ManagedNode.open(this.at.files));
    const token = node?.record.replicationToken || node?.record.agentToken || '';
    return this.at.ask(token, method, path, body && JSON.stringify(body));
  }

  async make(path: string, body?: object) {
    const { status, text } = await this.ask('PUT', path, body);
    expect(status, text).toBe(200);
    return JSON.parse(text);
  }

  /** A service that sends the name of its host, and keeps the connection. */
  serve(port: number) {
    const listening = this.at.host.world.network.listenTcp(
      { address: '127.0.0.1', port },
      (stream) => {
        stream.listen({ data: () => {}, end: () => stream.end() });
        stream.write(Buffer.from(this.at.name));
      },
    );
    return this.#simulation.settle(listening);
  }

  /** The host that answers; '' if none does. */
  call(port: number): Promise<string> {
    const { network } = this.at.host.world;
    const answer = network.connectTcp({ host: '127.0.0.1', port, timeoutMs: SECOND_MS }).then(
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
    return this.#simulation.settle(answer, PATIENCE_MS);
  }

  async until(read: () => Promise<string>, wanted: string): Promise<void> {
    const endMs = this.#simulation.nowMs + PATIENCE_MS;
    for (let found = await read(); found !== wanted; found = await read()) {
      if (this.#simulation.nowMs > endMs) expect(found, `at ${this.at.name}`).toBe(wanted);
      await this.#simulation.run(500);
    }
  }

  reaches(port: number, host: string): Promise<void> {
    return this.until(() => this.call(port), host);
  }

  /** Waits until `troubleshoot` names the hop; '' for none. Resolves with its text and remedy. */
  async failsAt(hop: string, query: string): Promise<string> {
    let failed: CallHop | undefined;
    await this.until(async () => {
      const { status, text } = await this.ask('GET', `/v1/agent/troubleshoot/${query}`);
      if (status !== 200) return text;
      failed = (JSON.parse(text) as CallHop[]).find(({ OK }) => !OK);
      return failed?.Hop === hop || failed === undefined ? (failed?.Hop ?? '') : failed.Text;
    }, hop);
    return `${failed?.Text} ${failed?.Remedy}`;
  }
}

export async function federation(seed: number) {
  const simulation = createSimulation({ seed });
  const hub = new User(simulation, 'hub-1', '10.1.0.11', 'gateway');
  const shop = new User(simulation, 'shop-1', '10.2.0.11', 'gateway');
  const token = await hub.at.found('hub', DAY_MS);
  const isWhole = () =>
    hub.at.until(token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
  await shop.at.join(await hub.at.invite(token, 'name=shop'));
  await hub.at.until(token, '/v1/catalog/nodes?dc=shop');
  await isWhole();
  return { simulation, hub, shop, token, isWhole };
}
