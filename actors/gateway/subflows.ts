/**
 * Binds the charts `subflows` of a gateway to its tunnels, and opens the subflows that either end asks for.
 *
 * A subflow proves what its tunnel has proved, and then shows a ticket that the acceptor has sent in that
 * tunnel. It has no rights of its own: it carries only the tunnel's streams, and closes with it.
 */

import { type Actor, type AnyActorRef, createActor } from 'xstate';
import { subflowsMachine } from '../../machines/gateway/subflows.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { GatewayEndpoint } from '../../src/federation/paths/topology.ts';
import type { Tunnel } from '../../src/federation/paths/tunnel.ts';
import type { LineVerdict } from '../../src/wire/tunnel/line-judge.ts';
import type { TunnelMessage } from '../../src/wire/tunnel/messages.ts';
import type { Spread } from '../../src/wire/tunnel/spread.ts';
import { readTicket, TICKET_BYTES } from '../../src/wire/tunnel/subflow.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { ByteStream, World } from '../../src/world/world.ts';
import { mayOutliveParent } from '../ended-parent.ts';
import { tell } from '../tell.ts';

type Wish = Omit<Extract<TunnelMessage, { type: 'subflows' }>, 'type'>;
export type SpreadTunnel = Pick<Tunnel, 'session' | 'endpoint' | 'datacenter'>;

export interface SubflowsDeps<One extends SpreadTunnel> {
  readonly world: Pick<World, 'clock' | 'random'>;
  readonly parent: AnyActorRef;
  readonly log: Pick<Log, 'debug'>;
  /** Opens a further secure connection to the gateway at the other end of a tunnel that this one has dialed. */
  dial(tunnel: One, endpoint: GatewayEndpoint): Promise<ByteStream>;
}

interface Watched {
  readonly spread: Spread;
  actor?: Actor<typeof subflowsMachine>;
  /** Made by the acceptor when it is first needed. */
  ticket?: string;
  dials: number;
}

export class Subflows<One extends SpreadTunnel = Tunnel> {
  readonly #deps: SubflowsDeps<One>;
  readonly #watched = new WeakMap<One, Watched>();
  /** The accepted tunnels that have a ticket. */
  readonly #byTicket = new Map<string, Spread>();
  #lastNumber = 0;

  constructor(deps: SubflowsDeps<One>) {
    this.#deps = deps;
  }

  /** Must be called when a tunnel to another gateway is admitted, and when it closes. */
  changed(tunnel: One): void {
    const watched = this.#watched.get(tunnel);
    if (tunnel.session.isOver) {
      this.#byTicket.delete(watched?.ticket ?? '');
      if (watched?.actor) tell(watched.actor, { type: 'tunnel.closed' });
    } else if (watched === undefined) {
      const spread = tunnel.session.allowSpread((verdict) => this.#judged(tunnel, verdict));
      if (spread !== undefined) this.#watched.set(tunnel, { spread, dials: 0 });
    }
  }

  /** Takes a wish of either end. The acceptor answers each with its ticket, and the dialer dials for that. */
  ask(tunnel: One, { count, ticket }: Wish): void {
    const watched = this.#watched.get(tunnel);
    if (watched === undefined || tunnel.session.isOver) return;
    if (tunnel.endpoint === undefined) {
      watched.ticket ??= Buffer.from(this.#deps.world.random.bytes(TICKET_BYTES)).toString('hex');
      this.#byTicket.set(watched.ticket, watched.spread);
      tunnel.session.send({ type: 'subflows', count, ticket: watched.ticket });
    } else if (ticket !== undefined) {
      for (let open = watched.spread.subflowCount + watched.dials; open < count; open += 1)
        void this.#dial(tunnel, tunnel.endpoint, watched, ticket);
    }
  }

  /** Takes a connection whose caller has passed the checks of a tunnel. Never rejects. */
  async accept(secure: ByteStream): Promise<void> {
    const ticket = await readTicket(this.#deps.world.clock, secure);
    const spread = ticket === undefined ? undefined : this.#byTicket.get(ticket);
    if (spread !== undefined) return spread.add(secure, 'acceptor');
    // That is no fault: a load balancer may have chosen another gateway than for the tunnel.
    secure.destroy();
    this.#deps.log.debug('a subflow has no ticket of this gateway');
  }

  async #dial(tunnel: One, endpoint: GatewayEndpoint, watched: Watched, ticket: string) {
    const { dial, log } = this.#deps;
    watched.dials += 1;
    try {
      const secure = await dial(tunnel, endpoint);
      secure.write(Buffer.from(ticket, 'hex'));
      watched.spread.add(secure, 'dialer');
    } catch (error) {
      log.debug('cannot open a subflow', { datacenter: tunnel.datacenter, reason: textOf(error) });
    } finally {
      watched.dials -= 1;
    }
  }

  #judged(tunnel: One, verdict: LineVerdict | 'ended'): void {
    const watched = this.#watched.get(tunnel);
    if (watched === undefined) return;
    const { actor, spread } = watched;
    if (actor?.getSnapshot().status !== 'active') {
      if (verdict === 'lossy') this.#start(tunnel, watched);
    } else if (verdict === 'ended') tell(actor, { type: 'transfer.ended' });
    else tell(actor, { type: `line.${verdict}`, open: spread.provenCount });
  }

  #start(tunnel: One, watched: Watched): void {
    const [{ parent, log }, { datacenter }] = [this.#deps, tunnel];
    const logic = subflowsMachine.provide({
      actions: {
        use: (_, { width }) => watched.spread.setWidth(width),
        ask: (_, { width: count }) => {
          if (tunnel.endpoint === undefined) this.ask(tunnel, { count });
          else tunnel.session.send({ type: 'subflows', count });
        },
        announceSpreading: () => log.debug('spreads a transfer on a lossy line', { datacenter }),
        announceOverrun: () => log.debug('gives up subflows that only add loss', { datacenter }),
        announceUnavailable: () => log.debug('gets no subflow for a lossy line', { datacenter }),
      },
    });
    const id = `subflows.${datacenter}.${++this.#lastNumber}`;
    watched.actor = createActor(logic, { parent, id });
    mayOutliveParent(watched.actor);
    watched.actor.start();
  }
}
