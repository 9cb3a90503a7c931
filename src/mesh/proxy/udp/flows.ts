/** The UDP sockets of one sidecar: the port of `reach` with a flow for each sender, and one socket for each flow to a service. */

import { SECOND_MS } from '../../../base/time.ts';
import { LIMIT_MARK } from '../../../model/catalog/traffic.ts';
import { familyOf } from '../../../world/addresses.ts';
import { endpointText } from '../../../world/errors.ts';
import type { ByteStream, Clock, Endpoint, Listener, Network } from '../../../world/world.ts';
import { FLOW_LIMITS, Flow, type FlowRoom } from './flow.ts';

/** A flow that was used within this time may still get an answer, and does not give way to a new one. */
const IN_USE_MS = 2 * SECOND_MS;
/** A sender does not notice a refusal. After one, new flows wait, or each datagram would cost the line a handshake. */
const RETRY_MS = SECOND_MS;
const SERVICE_IDLE_MS = FLOW_LIMITS.idleMs + 15 * SECOND_MS;
const TOO_MANY = `${FLOW_LIMITS.flowsMax} flows of UDP`;

interface Slot {
  flow?: Flow;
}

export class UdpFlows {
  readonly #network: Pick<Network, 'bindUdp'>;
  readonly #room: FlowRoom;
  /** The flows to the service, by the place of their caller. One whose socket is being bound has no `flow` yet. */
  readonly #toService = new Map<string, Set<Slot>>();

  constructor(network: Pick<Network, 'bindUdp'>, clock: Clock, dropped: FlowRoom['dropped']) {
    this.#network = network;
    this.#room = { clock, dropped, waitingBytes: 0 };
  }

  /** Like `listenTcp`: the first datagram from an address and port is a new stream. */
  async listen(at: Endpoint, accepted: (stream: ByteStream) => void): Promise<Listener> {
    const flows = new Map<string, Flow>();
    const { clock } = this.#room;
    let failedAtMs = Number.NEGATIVE_INFINITY;
    const begin = (remote: Endpoint, key: string): Flow | undefined => {
      if (flows.size >= FLOW_LIMITS.flowsMax)
        endQuietest(flows.values(), clock.monotonic() - IN_USE_MS);
      if (flows.size >= FLOW_LIMITS.flowsMax) return void this.#room.dropped(TOO_MANY);
      const flow = new Flow(this.#room, {
        local: socket.endpoint,
        remote,
        idleMs: FLOW_LIMITS.idleMs,
        send: (datagram) => socket.send(datagram, remote),
        ended: (error) => {
          flows.delete(key);
          if (error !== undefined) failedAtMs = clock.monotonic();
        },
      });
      flows.set(key, flow);
      const pauseMs = Math.ceil(failedAtMs + RETRY_MS - clock.monotonic());
      if (pauseMs > 0)
        clock.setTimeout(() => flows.get(key) === flow && accepted(flow.stream), pauseMs);
      else accepted(flow.stream);
      return flow;
    };
    const socket = await this.#network.bindUdp(at, {
      received: (datagram, from) => {
        const key = endpointText(from);
        (flows.get(key) ?? begin(from, key))?.receive(datagram);
      },
    });
    const close = (): Promise<void> => {
      for (const flow of [...flows.values()]) flow.finish();
      return socket.close();
    };
    return { endpoint: socket.endpoint, close };
  }

  /** Like `connectTcp`. Only answers from that address and port return to the caller. */
  async connect(peer: Endpoint, source: string | undefined, place: string): Promise<ByteStream> {
    if (!this.#makeRoomFor(place)) throw new Error(`${LIMIT_MARK}${TOO_MANY}`);
    const slot: Slot = {};
    const slots = this.#toService.get(place) ?? new Set();
    this.#toService.set(place, slots.add(slot));
    const release = (): void => {
      slots.delete(slot);
      if (slots.size === 0) this.#toService.delete(place);
    };
    const address = source ?? (familyOf(peer.address) === familyOf('::') ? '::' : '0.0.0.0');
    const binding = this.#network.bindUdp(
      { address, port: 0 },
      // A closed port is not reported to the caller, and must not end a flow whose service is restarting.
      { peer, received: (datagram) => slot.flow?.receive(datagram), failed: () => {} },
    );
    binding.catch(release);
    const socket = await binding;
    slot.flow = new Flow(this.#room, {
      local: socket.endpoint,
      remote: peer,
      idleMs: SERVICE_IDLE_MS,
      send: (datagram) => socket.send(datagram, peer),
      ended: () => {
        release();
        void socket.close();
      },
    });
    return slot.flow.stream;
  }

  /** No place loses a flow to one that has more, and the one with the most gives up even a flow in use. */
  #makeRoomFor(place: string): boolean {
    const all = [...this.#toService.values()];
    const hasRoom = (): boolean =>
      all.reduce((sum, { size }) => sum + size, 0) < FLOW_LIMITS.flowsMax;
    if (hasRoom()) return true;
    const ownSize = this.#toService.get(place)?.size ?? 0;
    const noSmaller = all.filter(({ size }) => size >= ownSize);
    endQuietest(flowsIn(noSmaller), this.#room.clock.monotonic() - IN_USE_MS);
    const largest = all.reduce((most, one) => (one.size > most.size ? one : most));
    if (!hasRoom() && largest.size > ownSize + 1)
      endQuietest(flowsIn([largest]), Number.POSITIVE_INFINITY);
    return hasRoom();
  }
}

function flowsIn(places: readonly ReadonlySet<Slot>[]): readonly Flow[] {
  const flows: Flow[] = [];
  for (const slots of places) for (const { flow } of slots) if (flow) flows.push(flow);
  return flows;
}

/** A resolver takes a new port for each question, so most flows are over long before they count as idle. */
function endQuietest(flows: Iterable<Flow>, usedBeforeMs: number): void {
  let quietest: Flow | undefined;
  for (const flow of flows)
    if (flow.usedAtMs < (quietest?.usedAtMs ?? usedBeforeMs)) quietest = flow;
  quietest?.finish();
}
