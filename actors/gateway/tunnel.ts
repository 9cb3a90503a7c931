/**
 * Binds the chart `tunnel` to the network, and keeps the live tunnels for the charts, which know a
 * tunnel only by its number. A gateway has one such table, and so has a server for the tunnels to
 * its local gateways.
 */

import type { AnyActorRef, EventObject } from 'xstate';
import { type Failure, type TunnelEvent, tunnelMachine } from '../../machines/gateway/tunnel.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { findHostRefusal } from '../../src/federation/paths/rivals.ts';
import type { GatewayEndpoint } from '../../src/federation/paths/topology.ts';
import type { Tunnel } from '../../src/federation/paths/tunnel.ts';
import { codeOf } from '../../src/world/errors.ts';
import { discard } from '../../src/world/join.ts';
import { soon } from '../../src/world/microtask.ts';
import type { Network } from '../../src/world/world.ts';
import { tell } from '../tell.ts';

/** The time limit of a dial that tests an endpoint which takes no tunnels. */
const CHECK_MS = 2_000;

export interface TunnelDials {
  /** The network on which this endpoint is dialed. */
  networkFor(endpoint: GatewayEndpoint): Network;
  /** Resolves when both ends have admitted the tunnel. */
  open(network: Network, endpoint: GatewayEndpoint): Promise<Tunnel>;
}

export function failureOfDial(error: unknown): Failure {
  const isSilent = ['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH'].includes(codeOf(error) ?? '');
  // The local port differs with each dial. Without it, the same failure is logged only once.
  return {
    error: textOf(error).replace(/tcp [^\s>]+->\S+: /, ''),
    isSilent,
    ...findHostRefusal(error),
  };
}

/** The event that says what has just happened to an established tunnel. */
export function changeOf({ error, session }: Tunnel) {
  if (error !== undefined) return 'tunnel.closed';
  return session.isSilent ? 'tunnel.silent' : 'tunnel.heard';
}

export class TunnelTable {
  readonly #dials: TunnelDials;
  readonly #tunnels = new Map<number, Tunnel>();
  readonly #numbers = new WeakMap<Tunnel, number>();
  /** For each tunnel that this side has dialed, the actor that has asked for it. */
  readonly #dialers = new WeakMap<Tunnel, AnyActorRef>();
  readonly #outbox: (readonly [AnyActorRef, EventObject])[] = [];
  #lastNumber = 0;
  #isClosed = false;

  constructor(dials: TunnelDials) {
    this.#dials = dials;
  }

  /** The chart `tunnel`, bound to this table. */
  bind(): typeof tunnelMachine {
    return tunnelMachine.provide({
      actions: {
        dial: ({ self }, { endpoint }) => void this.#dial(self, endpoint),
        limitRest: (_, { tunnel, restMs }) =>
          this.get(tunnel)?.session.limitRest(restMs ?? Infinity),
        close: (_, { tunnel, reason }) => this.get(tunnel)?.retire(reason),
      },
    });
  }

  /** The admitted tunnels that are still open. */
  get open(): readonly Tunnel[] {
    return [...this.#tunnels.values()].filter(({ isAdmitted }) => isAdmitted);
  }

  get(number: number): Tunnel | undefined {
    return this.#tunnels.get(number);
  }

  /** Adds the tunnel if it is new. Numbers are never reused. */
  numberOf(tunnel: Tunnel): number {
    const known = this.#numbers.get(tunnel);
    if (known !== undefined) return known;
    this.#lastNumber += 1;
    this.#numbers.set(tunnel, this.#lastNumber);
    this.#tunnels.set(this.#lastNumber, tunnel);
    return this.#lastNumber;
  }

  remove(number: number): void {
    this.#tunnels.delete(number);
  }

  /** Must be called for each change of an established tunnel. Tells the chart that has dialed it. */
  changed(tunnel: Tunnel): void {
    const { error, session } = tunnel;
    const number = this.numberOf(tunnel);
    if (error !== undefined) this.remove(number);
    const failure = { error: error?.message ?? 'no answer', isSilent: session.isSilent };
    const type = changeOf(tunnel);
    const idleMs = session.idleAtEndMs;
    const event: TunnelEvent =
      type === 'tunnel.heard'
        ? { type, tunnel: number }
        : { type, tunnel: number, failure, ...(idleMs !== undefined && { idleMs }) };
    this.post(this.#dialers.get(tunnel), event);
  }

  /**
   * Delivers an event after the running code, in the order of posting. An action of one chart may
   * close a tunnel, and no other chart should learn of that in the middle of that transition.
   */
  post(to: AnyActorRef | undefined, event: EventObject): void {
    if (to !== undefined && this.#outbox.push([to, event]) === 1) soon(() => this.flush());
  }

  /** Delivers the posted events now. Must not be called from an action. */
  flush(): void {
    while (this.#outbox.length > 0) {
      for (const [to, event] of this.#outbox.splice(0)) {
        tell(to, event);
      }
    }
  }

  /** Closes all tunnels, and dials no more. */
  close(reason: string): void {
    this.#isClosed = true;
    for (const tunnel of [...this.#tunnels.values()]) tunnel.close(reason);
  }

  async #dial(dialer: AnyActorRef, endpoint: GatewayEndpoint): Promise<void> {
    if (this.#isClosed) return;
    const answer = (event: TunnelEvent): void => {
      this.post(dialer, event);
      this.flush();
    };
    const connecting = this.#connect(endpoint);
    const tunnel = await connecting.catch((error: unknown) => ({ error, isFailure: true }));
    if (tunnel === undefined) answer({ type: 'dial.succeeded', tunnel });
    else if ('isFailure' in tunnel || tunnel.error !== undefined) {
      answer({ type: 'dial.failed', failure: failureOfDial(tunnel.error) });
    } else if (this.#isClosed || dialer.getSnapshot().status !== 'active') {
      tunnel.retire('it is no longer needed');
    } else {
      this.#dialers.set(tunnel, dialer);
      answer({ type: 'dial.succeeded', tunnel: this.numberOf(tunnel) });
    }
  }

  async #connect(endpoint: GatewayEndpoint): Promise<Tunnel | undefined> {
    const network = this.#dials.networkFor(endpoint);
    if (endpoint.takesTunnels) return this.#dials.open(network, endpoint);
    discard(await network.connectTcp({ ...endpoint.address, timeoutMs: CHECK_MS }));
    return undefined;
  }
}
