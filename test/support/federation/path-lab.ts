/**
 * Real gateways in a simulated network, without agents: one catalog stands for all of them. Behind
 * the gateways of each datacenter, a server sends its name and then returns what it gets.
 */

import {
  type GatewayProcess,
  startGatewayProcess,
} from '../../../actors/gateway/gateway-process.ts';
import type { AgentClient } from '../../../src/federation/gateway/agent-client.ts';
import type { ServiceInstance } from '../../../src/federation/gateway/instances.ts';
import {
  makeRegistration,
  type Registration,
} from '../../../src/federation/gateway/registration.ts';
import type { InstancesByDatacenter } from '../../../src/federation/gateway/snapshot.ts';
import { DEFAULT_SHAPE, type Shape } from '../../../src/model/federation/shape.ts';
import type { PathReport } from '../../../src/wire/tunnel/messages.ts';
import type { JoinListener } from '../../../src/world/join-types.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { simulatedAuthority } from '../../../src/world/simulated/certificates.ts';
import { encodeClientHello } from '../../../src/world/simulated/client-hello.ts';
import {
  createSimulation,
  type SimulatedHost,
  type Simulation,
} from '../../../src/world/simulated/simulation.ts';
import type { ByteStream, TlsIdentity, World } from '../../../src/world/world.ts';

const AUTHORITY = simulatedAuthority('federation');
const PORT = 8443;
const SERVER_PORT = 8300;
/** No host has it, so a dial gets no answer. */
const BLACK_HOLE = '192.0.2.254';

/** `plain`: without a certificate, as an Envoy. */
export type GatewayKind = 'accepts' | 'dials out' | 'plain';

export interface LabGateway {
  readonly name: string;
  readonly datacenter: string;
  readonly kind: GatewayKind;
  readonly lan: string;
  readonly wan: string;
  readonly host: SimulatedHost;
  readonly log: ReturnType<typeof createMemoryLog>;
  /** Addresses to which its firewall drops new connections. */
  readonly blocked: Set<string>;
  /** Its timers, and what it has written to the tunnels that it accepted. */
  readonly work: { timers: number; writes: number; bytes: number };
  /** The listeners of the pairs that it has joined. */
  readonly joins: JoinListener[];
  identity: TlsIdentity;
  process: GatewayProcess | undefined;
}

/** An open connection to the server of another datacenter. */
export interface Call {
  readonly stream: ByteStream;
  /** The name that the server has sent; '' before that. */
  answeredBy: string;
  /** Bytes that have come back after the ClientHello. */
  echoed: number;
  isClosed: boolean;
}

class Followed<Value> {
  readonly #followers = new Set<(value: Value) => void>();
  value: Value;

  constructor(value: Value) {
    this.value = value;
  }

  set(value: Value): void {
    this.value = value;
    for (const follower of [...this.#followers]) follower(value);
  }

  readonly follow = (changed: (value: Value) => void): (() => void) => {
    this.#followers.add(changed);
    changed(this.value);
    return () => void this.#followers.delete(changed);
  };
}

export function identityOf(name: string): TlsIdentity {
  return AUTHORITY.issue({ commonName: name });
}

export function materialOf(name: string) {
  return { caPem: [AUTHORITY.pem], identity: identityOf(name) };
}

export class PathLab {
  readonly simulation: Simulation;
  readonly gateways: LabGateway[] = [];
  /** The datacenters whose certificates are refused. */
  readonly removed = new Set<string>();
  readonly #servers = new Map<string, { readonly host: SimulatedHost; readonly address: string }>();
  readonly #catalog = new Followed<InstancesByDatacenter>(new Map());
  readonly #shape = new Followed(DEFAULT_SHAPE);

  constructor(seed: number) {
    this.simulation = createSimulation({ seed });
  }

  /** Starts a datacenter, whose gateways are `NAME-1` and so on. */
  add(datacenter: string, ...kinds: readonly GatewayKind[]): void {
    const number = this.#servers.size + 1;
    const address = `10.${number}.0.100`;
    const host = this.simulation.host({
      name: datacenter,
      addresses: [{ address, segment: datacenter }],
    });
    this.#servers.set(datacenter, { host, address });
    void host.world.network.listenTcp({ address, port: SERVER_PORT }, (stream) => {
      stream.write(Buffer.from(datacenter.padEnd(16)));
      stream.listen({
        data: (chunk) => void (stream.write(chunk) || stream.pause()),
        drain: () => stream.resume(),
        end: () => stream.end(),
      });
    });
    for (const [at, kind] of kinds.entries()) {
      const [name, lan, wan] = [
        `${datacenter}-${at + 1}`,
        `10.${number}.0.${at + 1}`,
        `198.18.${number}.${at + 1}`,
      ];
      const addresses = [
        { address: lan, segment: datacenter },
        { address: wan, segment: 'wan' },
      ];
      const gateway: LabGateway = {
        ...{ name, datacenter, kind, lan, wan },
        host: this.simulation.host({ name, addresses }),
        log: createMemoryLog(),
        blocked: new Set(),
        work: { timers: 0, writes: 0, bytes: 0 },
        joins: [],
        identity: identityOf(`gateway.${datacenter}.consul`),
        process: undefined,
      };
      this.gateways.push(gateway);
      this.start(gateway);
    }
  }

  gateway(name: string): LabGateway {
    const found = this.gateways.find((one) => one.name === name);
    if (found === undefined) throw new Error(`there is no gateway ${name}`);
    return found;
  }

  declare(given: Partial<Shape>): void {
    this.#shape.set({ ...DEFAULT_SHAPE, ...given });
  }

  start(gateway: LabGateway): void {
    const { name, kind, lan, wan, log, blocked, work } = gateway;
    const { network, clock } = gateway.host.world;
    const connectTcp: typeof network.connectTcp = (to) =>
      network.connectTcp(blocked.has(to.host) ? { ...to, host: BLACK_HOLE } : to);
    const tlsServer: typeof network.tlsServer = async (plain, options) => {
      const stream = await network.tlsServer(plain, options);
      const write = stream.write.bind(stream);
      stream.write = (chunk) => {
        work.writes += 1;
        work.bytes += chunk.length;
        return write(chunk);
      };
      return stream;
    };
    const join: typeof network.join = (near, far, listener) => {
      gateway.joins.push(listener);
      return network.join(near, far, listener);
    };
    const setTimeout: typeof clock.setTimeout = (...timer) => {
      work.timers += 1;
      return clock.setTimeout(...timer);
    };
    const world: World = {
      ...gateway.host.world,
      clock: Object.assign(Object.create(clock), { setTimeout }),
      network: { ...network, connectTcp, tlsServer, join },
    };
    const dialsOut = kind === 'dials out';
    const places = (dialsOut ? [lan] : [lan, wan]).map((host) => ({ host, port: PORT }));
    const trust = {
      material: async () => ({ caPem: [AUTHORITY.pem], identity: gateway.identity }),
      refusal: (_: unknown, datacenter: string) =>
        this.removed.has(datacenter) ? 'it was removed' : undefined,
    };
    const request = {
      service: 'mesh-gateway',
      id: name,
      address: `${lan}:${PORT}`,
      wanAddress: dialsOut ? '' : `${wan}:${PORT}`,
      bindAddresses: [],
      exposesServers: true,
      deregisterAfter: '6h',
    };
    gateway.process = startGatewayProcess({
      world,
      log,
      agent: this.#agentOf(gateway),
      listenAt: places,
      own: places,
      exposesServers: true,
      registration: makeRegistration(request, network.interfaces()),
      tunnels: kind === 'plain' ? undefined : { world, trust, dialsOut },
      drainMs: 10_000,
    });
  }

  /** A crash is silent; after a kill, the system resets its connections. */
  stop(gateway: LabGateway, how: 'kill' | 'crash'): void {
    gateway.process = undefined;
    gateway.host[how]();
  }

  /** As the node world does when the open connections of a gateway fill its core. */
  overload(name: string, cores: number): void {
    for (const listener of this.gateway(name).joins) listener.overloaded?.(cores);
  }

  path(from: string, to: string): PathReport | undefined {
    return this.gateway(from).process?.paths()?.reportOf(to);
  }

  /** The address that a gateway has published for other datacenters. */
  published({ datacenter, name }: LabGateway): string | undefined {
    const instance = this.#catalog.value
      .get(datacenter)
      ?.find(({ Service }) => Service.ID === name);
    return instance?.Service.TaggedAddresses?.['wan']?.Address;
  }

  /** Connects to a gateway from the server of its datacenter. */
  connect(from: string): Promise<ByteStream> {
    const { datacenter, lan } = this.gateway(from);
    const { network } = (this.#servers.get(datacenter) as { host: SimulatedHost }).host.world;
    return network.connectTcp({ host: lan, port: PORT, timeoutMs: 1_000 });
  }

  /** As a server of the gateway's datacenter does. The caller runs the simulation. */
  async open(from: string, to: string): Promise<Call> {
    const stream = await this.connect(from);
    const named = { servername: `server.${to}.consul`, alpn: [], versions: ['TLSv1.3'] as const };
    const hello = encodeClientHello(named, new Uint8Array(32));
    const call = { stream, answeredBy: '', echoed: -16 - hello.length, isClosed: false };
    let head = '';
    const closed = (): void => {
      call.isClosed = true;
      stream.destroy();
    };
    const data = (chunk: Uint8Array): void => {
      if (head.length < 16) head += Buffer.from(chunk.subarray(0, 16 - head.length)).toString();
      call.echoed += chunk.length;
      if (call.echoed >= 0) call.answeredBy = head.trim();
    };
    stream.listen({ data, end: closed, closed });
    stream.write(hello);
    return call;
  }

  /** Makes all calls at once, and returns for each whether the right server has answered in time. */
  async reach(pairs: readonly (readonly [from: string, to: string])[], limitMs = 1_000) {
    const { simulation } = this;
    const calls = await simulation.settle(
      Promise.all(pairs.map(([from, to]) => this.open(from, to))),
    );
    const endMs = simulation.nowMs + limitMs;
    const isOpen = ({ answeredBy, isClosed }: Call): boolean => answeredBy === '' && !isClosed;
    while (calls.some(isOpen) && simulation.nowMs < endMs) await simulation.run(10);
    for (const { stream } of calls) stream.destroy();
    return calls.map(({ answeredBy }, at) => answeredBy === pairs[at]?.[1]);
  }

  #agentOf({ datacenter, name, lan }: LabGateway): AgentClient {
    const fixed =
      <Value>(value: Value) =>
      (changed: (value: Value) => void) => {
        changed(value);
        return () => {};
      };
    const Address = this.#servers.get(datacenter)?.address ?? '';
    const server = {
      Node: { Node: 's', Address },
      Service: { ID: 'consul', Service: 'consul', Address, Port: SERVER_PORT },
    };
    const store = (registration: Registration | undefined): void => {
      const others = (this.#catalog.value.get(datacenter) ?? []).filter(
        ({ Service }) => Service.ID !== name,
      );
      const own: readonly ServiceInstance[] = registration
        ? [
            {
              Node: { Node: name, Address: lan },
              Service: { ...registration, Service: registration.Name, Proxy: null },
            },
          ]
        : [];
      this.#catalog.set(new Map(this.#catalog.value).set(datacenter, [...others, ...own]));
    };
    const never = () => new Promise<never>(() => {});
    return {
      watchAgent: fixed({ datacenter, domain: 'consul' }),
      watchServers: fixed([server]),
      watchGateways: this.#catalog.follow,
      mesh: {
        trustDomain: fixed(''),
        resolvers: fixed(new Map()),
        shape: this.#shape.follow,
        serviceNames: fixed([]),
        problem: () => '',
        instances: never,
        mayRead: never,
      },
      trouble: () => 'none',
      register: async (registration) => store(registration),
      knows: async () => true,
      report: () => Promise.resolve(),
      deregister: async () => store(undefined),
      service: never,
      gateways: never,
    };
  }
}
