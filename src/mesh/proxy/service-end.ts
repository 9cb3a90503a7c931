/**
 * The last hop of an inbound call: from the sidecar to its service. Many programs trust 127.0.0.1, so a
 * service of `expose` is dialed from an address that stands for the caller, and may get a PROXY header.
 */

import { writeProxyHeader } from '../../federation/gateway/proxy-header.ts';
import { FROM } from '../../model/calls/addresses.ts';
import { type CallerId, callerOfSource, writeCaller } from '../../model/calls/callers.ts';
import { callerOf } from '../../model/intention/caller.ts';
import { ipFamily } from '../../model/ip.ts';
import type { PeerRoots } from '../../model/peering/peering.ts';
import { familyOf, isIpv4Loopback } from '../../world/addresses.ts';
import { codeOf } from '../../world/errors.ts';
import { discard } from '../../world/join.ts';
import type { ByteStream, ConnectOptions, HostAddress, Network } from '../../world/world.ts';
import { CallerAddresses, type CallerAddressesDeps } from './caller-addresses.ts';
import { resolveService } from './offered-dial.ts';
import type { ProxyRights } from './rights.ts';
import { type InboundSettings, IPV6_LOOPBACK, type ListenerSettings } from './settings.ts';
import type { UdpFlows } from './udp/flows.ts';

/** What the system chooses if no source was given. */
const TRUSTED_ADDRESSES = ['127.0.0.1', IPV6_LOOPBACK];
/** The range that Linux has for the source ports of connections. */
const SOURCE_PORTS = { first: 32_768, count: 28_232 } as const;
const PORT_IS_TAKEN = ['EADDRINUSE', 'EADDRNOTAVAIL', 'EACCES'];

interface ServiceEndDeps extends CallerAddressesDeps {
  readonly network: Pick<Network, 'connectTcp' | 'connectUnix' | 'interfaces' | 'resolve'>;
  readonly flows: Pick<UdpFlows, 'connect'>;
}

/** The service that a sidecar stands for, and its settings when a call has arrived. */
interface Called {
  readonly service: string;
  readonly listener: InboundSettings;
}

export class ServiceEnd {
  readonly #network: ServiceEndDeps['network'];
  readonly #addresses: CallerAddresses;
  readonly #flows: ServiceEndDeps['flows'];
  #turn: number;

  constructor(deps: ServiceEndDeps) {
    this.#network = deps.network;
    this.#flows = deps.flows;
    this.#addresses = new CallerAddresses(deps);
    // A sidecar that has restarted should not begin with the ports of its last calls.
    this.#turn = Math.floor(deps.clock.now()) % SOURCE_PORTS.count;
  }

  usePeers(peers: readonly PeerRoots[]): void {
    this.#addresses.usePeers(peers);
  }

  /** Gets the addresses of the callers that intentions allow by name. */
  prepare(service: string, listeners: readonly ListenerSettings[], { rules }: ProxyRights): void {
    if (!listeners.some((one) => one.kind === 'inbound' && namesCallers(one))) return;
    const allowed = (rules[0]?.Rules ?? []).filter(({ Allows }) => Allows);
    this.#addresses.askAhead(service, allowed.map(callerOf).map(callerOfSource));
  }

  /** The address to bind for a datagram to the IP address `host`; `undefined` for any. */
  async #chooseSource({ service, listener }: Called, caller: CallerId, host: string) {
    const { from } = listener;
    if (from === undefined || ipFamily(from) !== 0) return from;
    if (host !== IPV6_LOOPBACK && !isIpv4Loopback(host)) return undefined;
    if (from === FROM.caller && host !== IPV6_LOOPBACK)
      return this.#addresses.find(service, caller);
    const own = listOwnAddresses(this.#network).find((one) => familyOf(one) === familyOf(host));
    if (own === undefined) throw lacksAddress(host);
    return own;
  }

  async connect(called: Called, caller: CallerId): Promise<ByteStream> {
    const { service, listener } = called;
    if (listener.isUdp) {
      // No answer tells which address of a name works, and most devices have only IPv4.
      const all = await resolveService(this.#network, listener);
      const address = all.find((one) => ipFamily(one) === 4) ?? all[0];
      const source = await this.#chooseSource(called, caller, address);
      return this.#flows.connect({ address, port: listener.service.port }, source, caller.Place);
    }
    const address = namesCallers(listener) ? await this.#addresses.find(service, caller) : '';
    const far = await (listener.offers
      ? this.#dialOffered(listener, address)
      : this.#dial(listener, address));
    if (listener.proxyProtocol) {
      // A unix socket has no address, and the two in a header must be of one family.
      const isIpv4 = ipFamily(far.remote.address) === 4;
      const to = isIpv4 ? far.remote : { address: '127.0.0.1', port: listener.service.port };
      far.write(writeProxyHeader({ address, port: far.local.port }, to, writeForHeader(caller)));
    }
    return far;
  }

  async #dialOffered(listener: InboundSettings, address: string): Promise<ByteStream> {
    const dial = (host: string) =>
      this.#dial({ ...listener, service: { ...listener.service, host } }, address);
    const [first, ...others] = await resolveService(this.#network, listener);
    return others.reduce((before, host) => before.catch(() => dial(host)), dial(first));
  }

  async #dial(listener: InboundSettings, address: string): Promise<ByteStream> {
    const network = this.#network;
    const { service, serviceSocket, from, connectTimeoutMs: timeoutMs } = listener;
    if (serviceSocket) return network.connectUnix(serviceSocket);
    const to = { host: service.host, port: service.port, timeoutMs, use: 'join-tls' } as const;
    if (from === undefined) return network.connectTcp(to);
    if (ipFamily(from) !== 0) return this.#dialBound({ sourceAddress: from, ...to });
    const dialFrom = (loopbackSources: readonly string[]) =>
      this.#dialBound({ loopbackSources, ...to });
    // Only a name or `::1` may need more than the caller's address, and the host's cost a system call.
    const others = ipFamily(to.host) === 4 ? [] : listOwnAddresses(network);
    const far =
      from === FROM.caller
        ? await dialFrom([address, ...others]).catch((error: unknown) => {
            // macOS has only 127.0.0.1 on its loopback interface.
            if (codeOf(error) !== 'EADDRNOTAVAIL') throw error;
            return dialFrom(listOwnAddresses(network));
          })
        : await dialFrom(listOwnAddresses(network));
    const seen = far.local.address;
    if (!TRUSTED_ADDRESSES.includes(seen)) return far;
    discard(far);
    throw lacksAddress(seen);
  }

  /**
   * For a bound address, Linux searches a port that no closed connection still has. At 200 calls a second
   * that takes milliseconds, and then fails. A port that is named may be one of those, so the ports take turns.
   */
  #dialBound(to: ConnectOptions): Promise<ByteStream> {
    this.#turn = (this.#turn + 1) % SOURCE_PORTS.count;
    const sourcePort = SOURCE_PORTS.first + this.#turn;
    return this.#network.connectTcp({ sourcePort, ...to }).catch((error: unknown) => {
      if (!PORT_IS_TAKEN.includes(codeOf(error) ?? '')) throw error;
      return this.#network.connectTcp(to);
    });
  }
}

/** A site invents its names. None may move its place from the end, nor end the text early for a reader in C. */
function writeForHeader(caller: CallerId): string {
  return writeCaller({ ...caller, Name: caller.Name.replace(/[\p{Cc}/]/gu, encodeURIComponent) });
}

function namesCallers({ from, proxyProtocol, serviceSocket }: InboundSettings): boolean {
  return proxyProtocol === true || (from === FROM.caller && !serviceSocket);
}

function lacksAddress(address: string): Error {
  return new Error(
    `this host has no address but ${address} to dial the service from, and the service may trust that one. To accept that, expose it with -from=${address}`,
  );
}

/** The host's addresses outside loopback. Those of the default route come first. */
export function listOwnAddresses(network: Pick<Network, 'interfaces'>): readonly string[] {
  const rank = (one: HostAddress): number => (one.hasDefaultRoute ? 0 : one.noCarrier ? 2 : 1);
  return network
    .interfaces()
    .filter(({ internal, address }) => !internal && !address.toLowerCase().startsWith('fe80:'))
    .toSorted((a, b) => rank(a) - rank(b))
    .map(({ address }) => address);
}
