/** A federation of `start` whose secrets are replaced, and what its hosts have on their disks. */

import { expect } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import { isIssuedBy } from '../../../src/federation/secrets/succession.ts';
import type { RotationPlan, RotationProgress } from '../../../src/model/federation/rotation.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';

export const PATH = '/v1/operator/federation';
const PATIENCE_MS = 300 * SECOND_MS;

export interface Held {
  readonly name: string;
  readonly datacenter: string;
  readonly ring: readonly string[];
  readonly tokens: readonly string[];
  /** With its chain. */
  readonly certificates: readonly string[];
  readonly trusted: readonly string[];
  /** '' on a client agent. */
  readonly authority: string;
}

export class RotationScene {
  readonly simulation: Simulation;
  readonly #hosts = new Map<string, InvitedHost>();
  /** The management token in use. */
  token = '';

  constructor(seed: number) {
    this.simulation = createSimulation({ seed });
  }

  /** Names are `DATACENTER-NUMBER` for servers and `DATACENTER-app`; the first is the primary's. */
  static async of(seed: number, names: readonly string[]): Promise<RotationScene> {
    const scene = new RotationScene(seed);
    for (const name of names) await scene.add(name);
    await scene.untilWhole();
    // A host that is off before it is on record, or its datacenter known, is not one that catches up.
    await scene.eventually(async () => {
      const first = scene.hosts[0] as InvitedHost;
      const plan = await scene.json<RotationPlan>(first, 'PUT', `${PATH}/rotate?plan`);
      expect(plan.Warnings.join()).not.toMatch(/away|by gossip/);
    });
    return scene;
  }

  get hosts(): readonly InvitedHost[] {
    return [...this.#hosts.values()];
  }

  host(name: string): InvitedHost {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`no host ${name}`);
    return host;
  }

  async add(name: string): Promise<InvitedHost> {
    const [first] = this.hosts;
    const [datacenter = '', number] = name.split('-');
    const address = `10.1.0.${11 + this.#hosts.size}`;
    const host = new InvitedHost(
      this.simulation,
      name,
      address,
      number === 'app' ? 'none' : 'gateway',
    );
    this.#hosts.set(name, host);
    const node = `name=${name}&dc=${datacenter}&kind=${number === 'app' ? 'client' : 'server'}`;
    if (first === undefined) this.token = await host.found(datacenter, 90 * DAY_MS);
    else
      await host.join(await first.invite(this.token, number === '1' ? `name=${datacenter}` : node));
    await (first ?? host).until(this.token, `/v1/catalog/nodes?dc=${datacenter}`);
    return host;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.simulation.random.float() * choices.length)] as T;
  }

  async json<T>(at: InvitedHost, method: 'GET' | 'PUT', path: string, body = ''): Promise<T> {
    const { status, text } = await at.ask(this.token, method, path, body);
    expect(status, text).toBe(200);
    return JSON.parse(text) as T;
  }

  /** Resolves when the rotation has begun, and `at` knows the new management token. */
  async begin(at: InvitedHost, query = ''): Promise<void> {
    const plan = await this.json<RotationPlan>(at, 'PUT', `${PATH}/rotate?${query}`);
    this.token = plan.ManagementToken || this.token;
  }

  /** `undefined` if `at` cannot tell now. */
  async progress(at: InvitedHost): Promise<RotationProgress | undefined> {
    const asked = at.ask(this.token, 'GET', `${PATH}/rotation`);
    const { status, text } = await asked.catch(() => ({ status: 0, text: '' }));
    return status === 200 ? JSON.parse(text) : undefined;
  }

  async rotate(at: InvitedHost, query = ''): Promise<RotationProgress> {
    await this.begin(at, query);
    await at.until(this.token, `${PATH}/rotation`, (text) => JSON.parse(text).Phase === 'done');
    return this.json(at, 'GET', `${PATH}/rotation`);
  }

  /** Repeats `check` until it no longer throws. */
  async eventually(check: () => Promise<void>): Promise<void> {
    const endMs = this.simulation.nowMs + PATIENCE_MS;
    for (;;) {
      try {
        return await check();
      } catch (error) {
        if (this.simulation.nowMs > endMs) throw error;
      }
      await this.simulation.run(SECOND_MS);
    }
  }

  /** Each host sees all of its pools alive and reaches all datacenters, and each server votes. */
  untilWhole(hosts = this.hosts): Promise<void> {
    const of = (host: InvitedHost) => host.name.split('-')[0];
    const servers = hosts.filter(({ name }) => !name.endsWith('-app'));
    type Member = { readonly Status: number };
    const alive = async (at: InvitedHost, query: string) =>
      (await this.json<Member[]>(at, 'GET', `/v1/agent/members${query}`)).filter(
        ({ Status }) => Status === 1,
      ).length;
    return this.eventually(async () => {
      for (const at of hosts) {
        expect(await alive(at, ''), at.name).toBe(hosts.filter((one) => of(one) === of(at)).length);
        if (servers.includes(at)) expect(await alive(at, '?wan=1'), at.name).toBe(servers.length);
        for (const name of new Set(hosts.map(of))) {
          const path = `/v1/operator/raft/configuration?dc=${name}`;
          const { Servers } = await this.json<{ Servers: { Voter: boolean }[] }>(at, 'GET', path);
          const voters = Servers.filter(({ Voter }) => Voter);
          expect(voters.length).toBeGreaterThanOrEqual(
            servers.filter((one) => of(one) === name).length,
          );
        }
      }
    });
  }

  /** Reads the disk of a host, also of one that is off. */
  held({ name, files, host }: InvitedHost): Promise<Held> {
    const certificatesIn = async (file: 'certificate' | 'trusted') =>
      (await files.read(file)).match(/-----BEGIN[^-]+-----[^-]+-----END[^-]+-----\n/g) ?? [];
    const read = async (): Promise<Held> => {
      const { record } = (await ManagedNode.open(files)) as ManagedNode;
      const ring = await host.world.disk.readFile('/data/serf/local.keyring');
      const inFile = async (file: 'gatewayToken' | 'managementToken') =>
        (await files.has(file)) ? (await files.read(file)).trim() : '';
      const inFiles = [await inFile('gatewayToken'), await inFile('managementToken')];
      return {
        name,
        datacenter: record.datacenter,
        ring: JSON.parse(Buffer.from(ring).toString('utf8')),
        tokens: [record.agentToken, record.replicationToken, ...inFiles].filter(Boolean),
        certificates: await certificatesIn('certificate'),
        trusted: await certificatesIn('trusted'),
        authority: (await files.authority())?.certPem ?? '',
      };
    };
    return this.simulation.settle(read());
  }

  async allHeld(hosts = this.hosts): Promise<readonly Held[]> {
    const all: Held[] = [];
    for (const host of hosts) all.push(await this.held(host));
    return all;
  }

  async knows(at: InvitedHost, secret: string): Promise<boolean> {
    const { status, text } = await at.ask(secret, 'GET', '/v1/acl/token/self');
    expect([200, 403], text).toContain(status);
    return status === 200;
  }

  /** No host has or accepts a secret of `before`, and what each has works. */
  untilReplaced(before: readonly Held[], hosts = this.hosts): Promise<void> {
    const oldTokens = [...new Set(before.flatMap(({ tokens }) => tokens))];
    return this.eventually(async () => {
      const now = await this.allHeld(hosts);
      expect(new Set(now.flatMap(({ ring }) => ring)).size).toBe(1);
      for (const held of now) {
        const at = this.host(held.name);
        for (const old of before) {
          expect(old.ring, held.name).not.toContain(held.ring[0]);
          expect(accepts(held, old), `${held.name} accepts the old ${old.name}`).toBe(false);
        }
        for (const other of now)
          expect(mustAccept(held, other) && !accepts(held, other)).toBe(false);
        expect(held.authority && isIssuedBy(held.certificates[0] ?? '', held.authority)).not.toBe(
          false,
        );
        for (const secret of held.tokens)
          expect(await this.knows(at, secret), held.name).toBe(true);
        for (const secret of oldTokens) expect(await this.knows(at, secret), held.name).toBe(false);
      }
    });
  }
}

export function accepts({ trusted }: Held, { certificates }: Held): boolean {
  return certificates.some((certificate) => trusted.some((root) => isIssuedBy(certificate, root)));
}

/** Servers talk to all servers, and client agents to their own datacenter. */
export function mustAccept(one: Held, other: Held): boolean {
  return one.datacenter === other.datacenter || (one.authority !== '' && other.authority !== '');
}
