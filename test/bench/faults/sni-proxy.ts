/**
 * A mesh gateway that decrypts nothing: it reads the server name of a TLS connection and forwards
 * the bytes. Names of the local datacenter are routed to its servers, others to the gateways in the
 * federation states. It uses nothing but Consul's HTTP API, so that both programs are measured with
 * the same gateways.
 */

import { connect, createServer, type Server, type Socket } from 'node:net';
import { ClientHelloReader } from '../../../src/federation/gateway/client-hello.ts';
import { pause } from '../../interop/program.ts';

const SERVER_PORT = 8300;
const CONNECT_LIMIT_MS = 2_000;
const STATES_WAIT_S = 60;
const RETRY_MS = 250;

export interface SniProxyOptions {
  readonly address: string;
  readonly port: number;
  readonly dc: string;
  /** Addresses of the servers of its datacenter by node name. */
  readonly servers: ReadonlyMap<string, string>;
  /** Base URL of the HTTP API that returns the gateways of the other datacenters. */
  readonly http: string;
}

interface Place {
  readonly host: string;
  readonly port: number;
}

interface GatewayEntry {
  readonly Service: {
    readonly TaggedAddresses: { readonly wan: { readonly Address: string; readonly Port: number } };
  };
  readonly Checks: readonly { readonly Status: string }[];
}

type Gateways = Readonly<Record<string, readonly GatewayEntry[]>>;

export class SniProxy {
  readonly #options: SniProxyOptions;
  readonly #sockets = new Set<Socket>();
  readonly #watching = new AbortController();
  #gateways: Gateways = {};
  #server: Server | undefined;

  constructor(options: SniProxyOptions) {
    this.#options = options;
  }

  async listen(): Promise<void> {
    const { address, port } = this.#options;
    const server = createServer((socket) => this.#accept(socket));
    this.#server = server;
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject).listen({ host: address, port }, resolve);
    });
    void this.#watchStates();
  }

  /** Ends like a killed process: connections break, and the listener is closed. */
  async kill(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    this.#watching.abort();
    const closed = new Promise((resolve) => server?.close(resolve) ?? resolve(undefined));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  async #watchStates(): Promise<void> {
    const path = '/v1/internal/federation-states/mesh-gateways?stale';
    let index = '0';
    while (!this.#watching.signal.aborted) {
      try {
        const url = `${this.#options.http}${path}&index=${index}&wait=${STATES_WAIT_S}s`;
        const answer = await fetch(url, { signal: this.#watching.signal });
        this.#gateways = ((await answer.json()) ?? {}) as Gateways;
        index = answer.headers.get('x-consul-index') ?? '0';
      } catch {
        // The last known gateways stay in use while the server is down.
        await pause(RETRY_MS);
      }
    }
  }

  #accept(inside: Socket): void {
    this.#keep(inside);
    const hello = new ClientHelloReader();
    const read = (chunk: Buffer): void => {
      const outcome = hello.push(chunk);
      if (outcome.state === 'incomplete') return;
      inside.off('data', read).pause();
      const name = outcome.state === 'complete' ? (outcome.hello.serverName ?? '') : '';
      void this.#open(this.#placesOf(name)).then((outside) => {
        if (outside === undefined || inside.destroyed) {
          outside?.destroy();
          inside.destroy();
          return;
        }
        outside.write(hello.bytes);
        inside.pipe(outside).pipe(inside);
        inside.once('close', () => outside.destroy());
        outside.once('close', () => inside.destroy());
      });
    };
    inside.on('data', read);
  }

  /** Targets for a server name, the best first. */
  #placesOf(name: string): readonly Place[] {
    const [, node, dc = ''] = /^(?:(.+)\.)?server\.([^.]+)\.consul$/.exec(name) ?? [];
    const { servers } = this.#options;
    if (dc === this.#options.dc) {
      const one = node === undefined ? undefined : servers.get(node);
      return (one === undefined ? [...servers.values()] : [one]).map(serverPlace);
    }
    const entries = this.#gateways[dc] ?? [];
    return entries
      .toSorted((a, b) => Number(failing(a)) - Number(failing(b)))
      .map(({ Service }) => Service.TaggedAddresses.wan)
      .map(({ Address, Port }) => ({ host: Address, port: Port }));
  }

  async #open(places: readonly Place[]): Promise<Socket | undefined> {
    for (const place of places) {
      const socket = await dial(place);
      if (socket === undefined) continue;
      this.#keep(socket);
      return socket;
    }
    return undefined;
  }

  #keep(socket: Socket): void {
    this.#sockets.add(socket);
    socket.setNoDelay(true);
    socket.on('error', () => {});
    socket.once('close', () => this.#sockets.delete(socket));
  }
}

function serverPlace(host: string): Place {
  return { host, port: SERVER_PORT };
}

function failing({ Checks }: GatewayEntry): boolean {
  return Checks.some(({ Status }) => Status === 'critical');
}

function dial(place: Place): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ ...place, timeout: CONNECT_LIMIT_MS });
    const fail = (): void => {
      socket.destroy();
      resolve(undefined);
    };
    socket.once('error', fail).once('timeout', fail);
    socket.once('connect', () => {
      socket.off('error', fail).off('timeout', fail).setTimeout(0);
      resolve(socket);
    });
  });
}
