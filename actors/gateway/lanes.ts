/**
 * Binds the charts `lane` of a gateway to its tunnels. One core encrypts all of a tunnel, so an
 * overloaded gateway asks the other end for lanes, and new connections then take the tunnel and its
 * lanes in rotation. A gateway that was never overloaded has nothing here.
 */

import { type Actor, type AnyActorRef, createActor } from 'xstate';
import { type LaneEvent, laneMachine } from '../../machines/gateway/lane.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { Visited } from '../../src/federation/gateway/onward.ts';
import { LaneEnd, type LaneEndDeps } from '../../src/federation/paths/lane-end.ts';
import { isRestarted, processOf } from '../../src/federation/paths/resumptions.ts';
import type { Tunnel } from '../../src/federation/paths/tunnel.ts';
import { LANE_CORES_MAX } from '../../src/wire/tunnel/limits.ts';
import { discard } from '../../src/world/join.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { ByteStream } from '../../src/world/world.ts';
import { mayOutliveParent } from '../ended-parent.ts';
import type { TunnelTable } from './tunnel.ts';

/** While an overload lasts, the wish for lanes is renewed this often. */
const RENEW_MS = 10_000;
/** For one key. Its holder chooses the IDs of its gateways, and could make up any number. */
const BUNDLES_MAX = 8;

export interface LanesDeps extends LaneEndDeps {
  readonly parent: AnyActorRef;
  readonly log: Log;
  readonly tunnels: TunnelTable;
  /** Takes a connection that has arrived in a lane of this tunnel. */
  opened(tunnel: Tunnel, stream: ByteStream, visited: Visited): void;
}

interface RunningLane {
  readonly end: LaneEnd;
  readonly actor: Actor<typeof laneMachine>;
}

/** The lanes to one process of another gateway. They outlive its tunnels, as their connections do. */
interface Bundle {
  readonly name: string;
  /** The newest admitted tunnel, or the last one. */
  tunnel: Tunnel;
  readonly lanes: Map<number, RunningLane>;
  wanted: { readonly cores: number; readonly atMs: number };
  turn: number;
}

/** Two gateways may each have dialed the other. */
function nameOf(tunnel: Tunnel): string {
  return `${processOf(tunnel)} ${tunnel.endpoint === undefined ? 'accepted' : 'dialed'}`;
}

export class Lanes {
  readonly #deps: LanesDeps;
  readonly #bundles = new Map<string, Bundle>();
  readonly #carried = new WeakMap<ByteStream, Bundle>();

  constructor(deps: LanesDeps) {
    this.#deps = deps;
  }

  /** This gateway is overloaded by the traffic of the tunnel, and may use so many cores. */
  widen(tunnel: Tunnel, available: number): void {
    const cores = Math.min(available, LANE_CORES_MAX);
    if (tunnel.peer.lanes !== true || tunnel.error !== undefined) return;
    if (this.want(tunnel, cores)) tunnel.session.send({ type: 'lanes', cores });
  }

  /** Starts the lanes that so many cores need beside the tunnel. Returns false if that is no news. */
  want(tunnel: Tunnel, cores: number): boolean {
    const [name, atMs] = [nameOf(tunnel), this.#deps.clock.monotonic()];
    const known = this.#bundles.get(name);
    if (known && cores <= known.wanted.cores && atMs - known.wanted.atMs < RENEW_MS) return false;
    if (known === undefined && this.#countOf(tunnel.holder.key) >= BUNDLES_MAX) return false;
    const wanted = { cores, atMs };
    const bundle = known ?? { name, tunnel, lanes: new Map(), wanted, turn: 0 };
    bundle.wanted = wanted;
    this.#bundles.set(name, bundle);
    for (let number = 1; number < cores; number++) {
      const lane = bundle.lanes.get(number);
      if (lane === undefined) this.#start(bundle, number);
      else this.#deps.tunnels.post(lane.actor, { type: 'lane.wanted' });
    }
    return true;
  }

  /** Opens a connection in the lane whose turn it is; `undefined` if the tunnel should carry it. */
  open(tunnel: Tunnel, visited: Visited): ByteStream | undefined {
    const bundle = this.#bundleOf(tunnel);
    if (bundle === undefined) return undefined;
    const usable = [...bundle.lanes.values()].filter(({ actor }) =>
      actor.getSnapshot().matches({ running: { connection: 'up', demand: 'wanted' } }),
    );
    bundle.turn += 1;
    const stream = usable[bundle.turn % (usable.length + 1)]?.end.open(visited);
    if (stream === undefined || stream instanceof Error) return undefined;
    this.#carried.set(stream, bundle);
    return stream;
  }

  /** Takes a connection whose ClientHello asks for a lane. Never rejects. */
  async accept(stream: ByteStream, protocols: readonly string[]): Promise<void> {
    const lane = [...this.#bundles.values()]
      .filter(({ tunnel }) => tunnel.endpoint === undefined && tunnel.error === undefined)
      .flatMap(({ lanes }) => [...lanes.values()])
      .find(({ end }) => protocols.includes(end.protocol));
    // The dial can overtake the message that asks for the lane, and is then repeated.
    if (lane === undefined) return discard(stream);
    await lane.end
      .accept(stream)
      .catch((error: unknown) => this.#deps.log.debug('lane refused', { reason: textOf(error) }));
  }

  /** The tunnel beside which this connection is carried; `undefined` if it is in no lane. */
  tunnelOf(stream: ByteStream): Tunnel | undefined {
    return this.#carried.get(stream)?.tunnel;
  }

  has(tunnel: Tunnel): boolean {
    return this.#bundleOf(tunnel) !== undefined;
  }

  /** Must be called after the table of tunnels has learned of a change. */
  changed(tunnel: Tunnel): void {
    for (const bundle of this.#bundles.values()) {
      const { session } = bundle.tunnel;
      if ((session.isOver || session.isSilent) && isRestarted(bundle.tunnel, tunnel)) {
        this.#tell(bundle, { type: 'close', reason: 'the other gateway has restarted' });
      }
    }
    const bundle = this.#bundleOf(tunnel);
    if (bundle === undefined) return;
    const [newest, before] = [this.#openTo(bundle).at(-1), bundle.tunnel];
    bundle.tunnel = newest ?? before;
    if (newest === undefined) this.#tell(bundle, { type: 'tunnel.closed' });
    else if (newest !== before) this.#tell(bundle, { type: 'tunnel.admitted' });
  }

  /** The tunnel is about to be closed for good. Its lanes end, unless another one leads there. */
  ending(tunnel: Tunnel, reason: string): void {
    const bundle = this.#bundleOf(tunnel);
    if (bundle === undefined || this.#openTo(bundle).some((one) => one !== tunnel)) return;
    this.#tell(bundle, { type: 'close', reason });
  }

  close(reason: string): void {
    for (const bundle of this.#bundles.values()) this.#tell(bundle, { type: 'close', reason });
  }

  #countOf(key: string): number {
    return [...this.#bundles.values()].filter(({ tunnel }) => tunnel.holder.key === key).length;
  }

  #bundleOf(tunnel: Tunnel): Bundle | undefined {
    return this.#bundles.size === 0 ? undefined : this.#bundles.get(nameOf(tunnel));
  }

  #openTo({ name }: Bundle): readonly Tunnel[] {
    return this.#deps.tunnels.open.filter((one) => one.error === undefined && nameOf(one) === name);
  }

  #tell({ lanes }: Bundle, event: LaneEvent): void {
    for (const { actor } of lanes.values()) this.#deps.tunnels.post(actor, event);
  }

  #start(bundle: Bundle, number: number): void {
    const { parent, log, tunnels, opened } = this.#deps;
    const { datacenter, endpoint, peer } = bundle.tunnel;
    const end = new LaneEnd(this.#deps, bundle.tunnel, number, {
      changed: (change) => {
        tunnels.post(actor, { type: change === 'failed' ? 'lane.lost' : `lane.${change}` });
      },
      opened: (stream, visited) => {
        if (visited.length > 1 || visited[0] !== peer.id) return discard(stream);
        this.#carried.set(stream, bundle);
        opened(bundle.tunnel, stream, visited);
      },
    });
    const failed = (error: unknown): void => {
      log.debug('cannot open a lane', { datacenter, number, reason: textOf(error) });
      tunnels.post(actor, { type: 'lane.lost' });
    };
    const logic = laneMachine.provide({
      actions: {
        dial: () => void (bundle.tunnel.endpoint && end.dial(bundle.tunnel.endpoint).catch(failed)),
        detach: () => end.detach(),
        askIdle: () => end.askIdle(),
        close: (_, { reason }) => {
          end.close(reason);
          bundle.lanes.delete(number);
          if (bundle.lanes.size > 0) return;
          this.#bundles.delete(bundle.name);
          log.info('lanes closed', { datacenter, reason });
        },
      },
    });
    const side = endpoint === undefined ? 'acceptor' : 'dialer';
    const id = `lane.${peer.id}.${side}.${number}`;
    const actor: Actor<typeof laneMachine> = createActor(logic, { parent, id, input: { side } });
    if (bundle.lanes.size === 0) log.info('opens lanes, to use more cores', { datacenter });
    bundle.lanes.set(number, { end, actor });
    mayOutliveParent(actor);
    actor.start();
  }
}
