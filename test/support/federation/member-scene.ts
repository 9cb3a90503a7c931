/** A simulated federation of `start`, and what operators and former members try with it. */

import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import { SNAPSHOT_SAVE, SnapshotRequest } from '../../../src/model/cluster/operator.ts';
import type { ExpelPlan, RecordedNode } from '../../../src/model/federation/membership.ts';
import { NO_ARCHIVE } from '../../../src/rpc/snapshots.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import type { TlsIdentity } from '../../../src/world/world.ts';
import { type Forgery, forgedWith, identityIn, isAnswered } from '../acl/credentials.ts';
import { InvitedHost } from './invited-hosts.ts';

export const FEDERATION = '/v1/operator/federation';

export class MemberScene {
  readonly simulation: Simulation;
  token = '';
  readonly #datacenters = new Map<InvitedHost, string>();

  constructor(seed: number) {
    this.simulation = createSimulation({ seed });
  }

  async found(name: string, datacenter: string): Promise<InvitedHost> {
    const host = this.#host(name, datacenter, 'gateway');
    this.token = await host.found(datacenter, DAY_MS);
    return host;
  }

  /** A datacenter has the name of its first server, up to the hyphen. */
  async add(by: InvitedHost, kind: 'datacenter' | 'server' | 'client', name: string, as = name) {
    const datacenter = kind === 'datacenter' ? (name.split('-')[0] ?? '') : this.datacenterOf(by);
    const host = this.#host(name, datacenter, kind === 'client' ? 'none' : 'gateway', as);
    const query = kind === 'datacenter' ? `name=${datacenter}` : `name=${name}&kind=${kind}`;
    await host.join(await by.invite(this.token, query));
    return host;
  }

  /** Adds a server to the datacenter of `by` that has no gateway. */
  async addPlainServer(by: InvitedHost, name: string): Promise<InvitedHost> {
    const host = this.#host(name, this.datacenterOf(by), 'none');
    await host.join(await by.invite(this.token, `name=${name}&kind=server`));
    return host;
  }

  datacenterOf(host: InvitedHost): string {
    return this.#datacenters.get(host) ?? '';
  }

  async json<T>(at: InvitedHost, method: 'GET' | 'PUT', path: string, body = ''): Promise<T> {
    const { status, text } = await at.ask(this.token, method, path, body);
    if (status !== 200 && status !== 409) throw new Error(`${path}: ${status} ${text}`);
    return JSON.parse(text) as T;
  }

  /** Waits until the values of `field` in a list are exactly these. */
  untilListed(at: InvitedHost, path: string, field: string, wanted: readonly string[]) {
    return at.until(this.token, path, (text) => {
      const found = (JSON.parse(text) as readonly Record<string, string>[]).map(
        (row) => row[field],
      );
      return found.sort().join() === [...wanted].sort().join();
    });
  }

  untilVoters(at: InvitedHost, names: readonly string[]): Promise<void> {
    return at.until(this.token, '/v1/operator/raft/configuration', (text) => {
      const { Servers } = JSON.parse(text) as { Servers: { Node: string; Voter: boolean }[] };
      const found = Servers.map(({ Node, Voter }) => (Voter ? Node : `(${Node})`));
      return found.sort().join() === [...names].sort().join();
    });
  }

  untilRecorded(at: InvitedHost, names: readonly string[]): Promise<void> {
    return at.until(this.token, `${FEDERATION}/members`, (text) => {
      const nodes = (JSON.parse(text) as RecordedNode[]).filter(({ State }) => State === 'member');
      return nodes.map(({ Node }) => Node).join() === [...names].sort().join();
    });
  }

  plan(at: InvitedHost, name: string): Promise<ExpelPlan> {
    return this.json(at, 'PUT', `${FEDERATION}/expel?plan&name=${name}`);
  }

  async expel(at: InvitedHost, name: string, more = ''): Promise<void> {
    const plan = await this.json<ExpelPlan>(at, 'PUT', `${FEDERATION}/expel?name=${name}${more}`);
    if (plan.Refusals.length > 0) throw new Error(plan.Refusals.join(' '));
    await at.until(this.token, `${FEDERATION}/expel`, (text) => JSON.parse(text).Phase === 'done');
  }

  save(at: InvitedHost, { AllowStale = false } = {}): Promise<Buffer> {
    const request = SnapshotRequest.of({ Token: this.token, Op: SNAPSHOT_SAVE, AllowStale });
    const saving = async () => {
      const reply = await at.agent?.context.snapshots.exchange(request, NO_ARCHIVE);
      const pieces: Uint8Array[] = [];
      for await (const piece of reply?.archive ?? []) pieces.push(piece);
      return Buffer.concat(pieces);
    };
    return this.simulation.settle(saving());
  }

  async restore(at: InvitedHost, snapshot: Buffer): Promise<void> {
    const { status, text } = await at.ask(this.token, 'PUT', '/v1/snapshot', snapshot);
    if (status !== 200) throw new Error(text);
  }

  async agentToken(host: InvitedHost): Promise<string> {
    return (await this.simulation.settle(ManagedNode.open(host.files)))?.record.agentToken ?? '';
  }

  identity(host: InvitedHost): Promise<TlsIdentity> {
    return this.simulation.settle(identityIn(host.files));
  }

  forged(by: InvitedHost, forgery: Partial<Forgery> = {}): Promise<TlsIdentity> {
    const whole = { datacenter: this.datacenterOf(by), node: 'other', role: 'server' } as const;
    return this.simulation.settle(forgedWith(by.host.world, by.files, { ...whole, ...forgery }));
  }

  /** The names of the servers that answer a call with this certificate. */
  async accepting(identity: TlsIdentity, servers: readonly InvitedHost[]): Promise<string[]> {
    const answers = servers.map(async (server) => {
      const caPem = await server.files.read('trusted');
      const target = { datacenter: this.datacenterOf(server), address: server.address, caPem };
      return (await isAnswered(server.host.world, identity, target)) ? server.name : [];
    });
    return (await this.simulation.settle(Promise.all(answers))).flat();
  }

  /** Starts a host whose start may never be complete. */
  async switchOn(host: InvitedHost, seconds: number): Promise<void> {
    void host.begin().catch(() => {});
    await this.simulation.run(seconds * SECOND_MS);
  }

  /** A new host with the directory of a server, under another name, node ID and key. */
  async impostor(of: InvitedHost, name: string): Promise<InvitedHost> {
    const host = this.#host(name, this.datacenterOf(of), 'none');
    const { certPem, keyPem } = await this.forged(of, { node: name });
    const copying = async () => {
      const [node, authority] = [await ManagedNode.open(of.files), await of.files.authority()];
      if (node === undefined || authority === undefined) throw new Error('not a server');
      await host.files.keepAuthority(authority);
      await host.files.write('trusted', await of.files.read('trusted'));
      await host.files.write('gatewayToken', await of.files.read('gatewayToken'));
      await host.files.write('certificate', certPem);
      await host.files.write('key', keyPem);
      const place = { node: name, address: host.address, wanAddress: '', expulsions: [] };
      await ManagedNode.create(host.files, { ...node.record, ...place, invitation: 'none' });
    };
    await this.simulation.settle(copying());
    return host;
  }

  #host(name: string, datacenter: string, gateway: 'gateway' | 'none', as = name): InvitedHost {
    const address = `10.1.0.${11 + this.#datacenters.size}`;
    const host = new InvitedHost(this.simulation, name, address, gateway, as);
    this.#datacenters.set(host, datacenter);
    return host;
  }
}
