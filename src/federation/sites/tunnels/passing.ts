/**
 * Passes a site's new tunnel on to the sibling that it asks for. A connection can be resumed only by the
 * process that has it, and a load balancer may send the site's next dial to any gateway. So a site with
 * open connections names the gateway that it has reached before, in a second ALPN protocol.
 *
 * The gateway in between reads nothing but the ClientHello. The sibling checks the proof as always.
 */

import { SECOND_MS } from '../../../base/time.ts';
import { SITE_TUNNEL_ALPN } from '../../../wire/tunnel/messages.ts';
import type { Joined } from '../../../world/join-types.ts';
import type { ByteStream, Network } from '../../../world/world.ts';
import { digestOf } from '../../members/digest.ts';
import type { Tunnel } from '../../paths/tunnel.ts';

const CONNECT_MS = SECOND_MS;

/** The protocol that asks for the gateway with this ID. It is sent in the clear, so it has only a digest. */
export function askingFor(gateway: string): string {
  return `${SITE_TUNNEL_ALPN}/${digestOf(gateway).slice(0, 16)}`;
}

export class PassedTunnels {
  readonly #network: Pick<Network, 'connectTcp' | 'join'>;
  /** By the tunnel that this gateway has dialed to the sibling, which shows whether that one lives. */
  readonly #passed = new WeakMap<Tunnel, Set<Joined>>();

  constructor(network: Pick<Network, 'connectTcp' | 'join'>) {
    this.#network = network;
  }

  /** Resolves with false if the stream is still unread, and this gateway should take it itself. */
  async pass(stream: ByteStream, protocols: readonly string[], siblings: readonly Tunnel[]) {
    // The sibling reads the same list. If a second name counted, it could pass the dial back, without end.
    const asked = protocols.find((one) => one.startsWith(`${SITE_TUNNEL_ALPN}/`));
    const sibling = siblings.find(
      ({ endpoint, peer }) => endpoint !== undefined && askingFor(peer.id) === asked,
    );
    if (sibling?.endpoint === undefined) return false;
    sibling.session.probe();
    const to = { ...sibling.endpoint.address, timeoutMs: CONNECT_MS };
    // The tunnel to the sibling reports that it is down. The site then gets its tunnel here.
    const far = await this.#network.connectTcp(to).catch(() => undefined);
    if (far === undefined) return false;
    const all = this.#passed.get(sibling) ?? new Set();
    const listener = { forward() {}, backward() {}, closed: () => void all.delete(joined) };
    const joined = this.#network.join(stream, far, listener);
    this.#passed.set(sibling, all.add(joined));
    this.changed(sibling);
    return true;
  }

  /** Ends what was passed to a sibling that no longer answers, so that the sites dial again at once. */
  changed(sibling: Tunnel): void {
    if (!sibling.session.isSilent && !sibling.session.isOver) return;
    for (const joined of [...(this.#passed.get(sibling) ?? [])]) joined.destroy();
  }
}
