/** Numbered calls from `reach` to `expose` in a simulated federation, and services that record them. */

import { expect } from 'vitest';
import { SECOND_MS } from '../../../../src/base/time.ts';
import type { ByteStream } from '../../../../src/world/world.ts';
import type { InvitedHost } from '../../../support/federation/invited-hosts.ts';
import { SiteScene } from '../../sites/scene.ts';

const SERVICE_PORT = 5432;
const LIMIT_MS = 30 * SECOND_MS;
const BLOCK = new Uint8Array(64 * 1024).fill(120);

export interface Port {
  readonly from: InvitedHost;
  readonly port: number;
}

export interface Outcome {
  readonly text: string;
  /** The host that has answered; '' if the call has failed. */
  readonly by: string;
  readonly tookMs: number;
}

/**
 * A service answers each line with the name of its host. After a line `get N` it sends N bytes and ends.
 * The datacenter of a host is the part of its name before the hyphen.
 */
export class CallScene {
  readonly scene: SiteScene;
  /** Each line that a service has got. */
  readonly delivered: string[] = [];
  /** The connections that the services have accepted. */
  accepted = 0;
  readonly #siteTokens = new Map<string, string>();
  #ports = 0;
  #calls = 0;

  private constructor(scene: SiteScene) {
    this.scene = scene;
  }

  static async of(seed: number): Promise<CallScene> {
    return new CallScene(await SiteScene.of(seed));
  }

  get simulation() {
    return this.scene.simulation;
  }

  async place(name: string, kind: 'datacenter' | 'spoke' | 'site'): Promise<InvitedHost> {
    const { scene } = this;
    if (kind !== 'site') {
      const host = scene.host(`${name}-1`, kind === 'spoke' ? 'dials out' : 'gateway');
      return scene.add(host, `name=${name}`);
    }
    const site = await scene.site(name);
    this.#siteTokens.set(name, await scene.tokenOf(site));
    return site;
  }

  /** A client agent of the hub. */
  client(name: string): Promise<InvitedHost> {
    return this.scene.add(this.scene.host(name, 'none'), `kind=client&name=${name}`);
  }

  async put(at: InvitedHost, path: string, body?: object): Promise<void> {
    const token = this.#siteTokens.get(placeOf(at));
    await this.scene.eventually(() => this.scene.json(at, 'PUT', `/v1/${path}`, body, token));
  }

  async serve(at: InvitedHost): Promise<void> {
    const endpoint = { address: '127.0.0.1', port: SERVICE_PORT };
    const listening = at.host.world.network.listenTcp(endpoint, (stream) => {
      this.accepted += 1;
      let left = 0;
      const pump = (): void => {
        while (left > 0) {
          const block = BLOCK.subarray(0, left);
          left -= block.length;
          const hasRoom = stream.write(block);
          if (left === 0) stream.end();
          if (!hasRoom) return;
        }
      };
      const data = readLines((line) => {
        this.delivered.push(line);
        if (!line.startsWith('get ')) return void stream.write(Buffer.from(`${at.name}\n`));
        left = Number(line.slice(4));
        pump();
      });
      stream.listen({ data, drain: pump, end: () => left === 0 && stream.end() });
    });
    await this.simulation.settle(listening);
  }

  async expose(at: InvitedHost, ...Allow: readonly string[]): Promise<void> {
    await this.serve(at);
    await this.put(at, `agent/expose/db-${placeOf(at)}`, { Port: SERVICE_PORT, Allow });
  }

  /** Resolves once a call through the new port has been answered. */
  async reach(from: InvitedHost, place: string, Datacenter = place): Promise<Port> {
    const port = { from, port: 9000 + ++this.#ports };
    await this.put(from, `agent/reach/${port.port}`, {
      As: 'till',
      Service: `db-${place}`,
      Datacenter,
    });
    await this.untilAnswered(port);
    return port;
  }

  untilAnswered(port: Port): Promise<void> {
    return this.scene.eventually(async () => expect((await this.call(port)).by).not.toBe(''));
  }

  connect({ from, port }: Port): Promise<ByteStream> {
    return from.host.world.network.connectTcp({ host: '127.0.0.1', port, timeoutMs: SECOND_MS });
  }

  /** Makes a call, while the caller runs the simulation. */
  async begin(port: Port): Promise<Outcome> {
    const text = `call ${++this.#calls}`;
    const beganAtMs = this.simulation.nowMs;
    const stream = await this.connect(port).catch(() => undefined);
    const by = stream === undefined ? '' : await this.ask(port, stream, text);
    stream?.end();
    return { text, by, tookMs: this.simulation.nowMs - beganAtMs };
  }

  /** Sends one line on an open call, and resolves with the answer, or with ''. */
  ask({ from }: Port, stream: ByteStream, text: string): Promise<string> {
    return new Promise((resolve) => {
      from.host.world.clock.setTimeout(() => resolve(''), LIMIT_MS);
      stream.listen({ data: readLines(resolve), closed: () => resolve('') });
      if (!stream.write(Buffer.from(`${text}\n`))) resolve('');
    });
  }

  call(port: Port): Promise<Outcome> {
    return this.simulation.settle(this.begin(port), 2 * LIMIT_MS);
  }

  /** Begins calls at an interval, without waiting for their answers in between. */
  async series(port: Port, count: number, intervalMs: number): Promise<readonly Outcome[]> {
    const begun: Promise<Outcome>[] = [];
    for (let left = count; left > 0; left -= 1) {
      begun.push(this.begin(port));
      if (intervalMs > 0) await this.simulation.run(intervalMs);
    }
    return this.simulation.settle(Promise.all(begun), 2 * LIMIT_MS);
  }

  /** Gives the hosts of a place a line with this round trip to all others. */
  slowLine(at: InvitedHost, roundTripMs: number, bytesPerMs = Infinity): void {
    const latencyMs = [roundTripMs / 2, roundTripMs / 2] as const;
    this.simulation.network.link(at.name, '*', { latencyMs, bytesPerMs });
  }

  expectNoneTwice(): void {
    const calls = this.delivered.filter((line) => line.startsWith('call '));
    expect(calls.filter((line, at) => calls.indexOf(line) !== at)).toEqual([]);
  }
}

function placeOf({ name }: InvitedHost): string {
  return name.split('-')[0] ?? '';
}

function readLines(take: (line: string) => void): (chunk: Uint8Array) => void {
  let rest = '';
  return (chunk) => {
    const lines = (rest + Buffer.from(chunk).toString()).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) take(line);
  };
}

/** How many of the calls each host has answered. Failed ones count for ''. */
export function sharesOf(outcomes: readonly Outcome[]): Record<string, number> {
  const shares: Record<string, number> = {};
  for (const { by } of outcomes) shares[by] = (shares[by] ?? 0) + 1;
  return shares;
}
