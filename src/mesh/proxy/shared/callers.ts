/**
 * All shared connections that one sidecar has accepted. It decides whether a new connection may be
 * shared, and retires one as soon as a new handshake of its caller would fail or lead elsewhere.
 */

import { readIdentity } from '../../../model/ca/identity.ts';
import { CALLS_ALPN, RECALL_ALPN } from '../../../wire/calls/messages.ts';
import type { AgentHttp } from '../../../wire/http/agent-client.ts';
import type { TunnelStream } from '../../../wire/tunnel/stream.ts';
import type { ByteStream, TlsHandshake } from '../../../world/world.ts';
import type { ProxyIdentity } from '../agent-client.ts';
import type { InboundSettings, ListenerSettings } from '../settings.ts';
import { AcceptedConnection } from './accepted.ts';
import { isValidAt, SHARED_CONNECTIONS_MAX, type SharingDeps } from './life.ts';
import { type Grounds, OwnInstance } from './own-instance.ts';

/** Of so many closed connections, the last opening is remembered for a `recall`. */
const CLOSED_MAX = 1_000;

export interface CallersDeps extends SharingDeps {
  readonly agent: Pick<AgentHttp, 'lookUp' | 'watch'>;
  /** The ID of the sidecar at its agent. Without one it cannot follow its own health, and shares nothing. */
  readonly id: string | undefined;
}

/** What held when a connection was accepted. */
export interface Terms {
  readonly service: string;
  readonly identity: ProxyIdentity;
  readonly listener: InboundSettings;
}

/** A shared connection, as its calls see it. */
export interface SharedCaller extends Terms {
  readonly connection: AcceptedConnection;
  readonly tls: TlsHandshake | undefined;
  /** The name of the peer or site from which it comes; '' for this mesh. */
  readonly peer: string;
  readonly grounds: Grounds;
}

export class SharedCallers {
  readonly #deps: CallersDeps;
  readonly #process: string;
  readonly #open = new Map<number, SharedCaller>();
  /** The oldest first. */
  readonly #closed = new Map<number, { readonly uri: string; readonly lastId: number }>();
  #own: OwnInstance | undefined;
  #identity: ProxyIdentity | undefined;
  #listeners: readonly ListenerSettings[] = [];
  #count = 0;

  constructor(deps: CallersDeps) {
    this.#deps = deps;
    this.#process = Buffer.from(deps.world.random.bytes(12)).toString('base64url');
  }

  /**
   * Returns which of the `offered` protocols to accept, if the connection is to be shared. Any
   * other client must get no list of protocols, since TLS would refuse it if its own is missing there.
   */
  async protocolFor(
    stream: ByteStream,
    offered: readonly string[],
    { service }: Terms,
  ): Promise<string | undefined> {
    const { agent, id, world } = this.#deps;
    if (id === undefined) return undefined;
    const protocol = [CALLS_ALPN, RECALL_ALPN].find((one) => offered.includes(one));
    if (protocol === undefined || this.#open.size >= SHARED_CONNECTIONS_MAX) return undefined;
    // The sidecar has stopped meanwhile, and must not begin a watch.
    if (this.#identity === undefined) return undefined;
    const deps = { agent, clock: world.clock, service, id, changed: () => this.#review() };
    this.#own ??= new OwnInstance(deps, stream.local.address);
    const own = this.#own;
    await own.refresh();
    return protocol === RECALL_ALPN || own.mayShare ? protocol : undefined;
  }

  /** Takes over a connection whose handshake has chosen such a protocol. */
  adopt(
    stream: ByteStream,
    terms: Terms & Pick<SharedCaller, 'peer'>,
    opened: (call: TunnelStream, caller: SharedCaller) => void,
  ): void {
    const { tls } = stream;
    const uri = uriOf(tls);
    const number = ++this.#count;
    const connection: AcceptedConnection = new AcceptedConnection(this.#deps, {
      name: `from ${readIdentity(uri)?.name} at ${stream.remote.address}`,
      connection: stream,
      hello: { type: 'hello', process: this.#process, connection: number },
      owner: {
        opened: (call) => opened(call, accepted),
        recall: (other) => this.#recall(other, uri),
        ended: () => this.#forget(number, { uri, lastId: connection.lastId }),
      },
    });
    const own = this.#own;
    // A connection that has come only for a `recall` has no grounds, and so gets no call.
    const grounds = own?.mayShare ? own.grounds : { mark: '', gateways: [] };
    const accepted: SharedCaller = { ...terms, connection, tls, grounds };
    this.#open.set(number, accepted);
    if (own !== undefined) connection.report(own.counts);
  }

  /** Whether the connection may bring a further call. If not, it is retired. */
  async admits(caller: SharedCaller): Promise<boolean> {
    await this.#own?.refresh();
    return this.#check(caller);
  }

  use(identity: ProxyIdentity): void {
    this.#identity = identity;
    this.#review();
  }

  follow(listeners: readonly ListenerSettings[]): void {
    this.#listeners = listeners;
    this.#review();
  }

  close(reason: string): void {
    this.#own?.stop();
    this.#own = undefined;
    this.#identity = undefined;
    for (const { connection } of [...this.#open.values()]) connection.close(reason);
  }

  #review(): void {
    for (const caller of [...this.#open.values()]) this.#check(caller);
  }

  /** Retires the connection, or else tells its caller what is new. Returns whether it may bring calls. */
  #check(caller: SharedCaller): boolean {
    const own = this.#own;
    const reason = this.#reasonToLeave(caller) ?? own?.reasonToLeave(caller.grounds);
    if (reason !== undefined) caller.connection.retire(reason);
    else if (own !== undefined) caller.connection.report(own.counts);
    return reason === undefined;
  }

  #reasonToLeave({ identity, listener, peer, tls }: SharedCaller): string | undefined {
    if (this.#identity === undefined) return 'the sidecar stops';
    if (!this.#listeners.includes(listener)) return 'its listener has changed';
    if (!isValidAt(tls, this.#deps.world.clock.now())) {
      return 'the certificate of its caller is no longer valid';
    }
    if (identity === this.#identity) return undefined;
    const trusted = rootsFor(this.#identity, peer);
    const isTrusted = rootsFor(identity, peer).every((root) => trusted.includes(root));
    return isTrusted ? undefined : 'a root of its caller was withdrawn';
  }

  #recall(number: number, uri: string): number | undefined {
    const open = this.#open.get(number);
    if (open === undefined) {
      const closed = this.#closed.get(number);
      return closed?.uri === uri ? closed.lastId : undefined;
    }
    if (uriOf(open.tls) !== uri) return undefined;
    open.connection.retire('its caller has found it silent');
    return open.connection.lastId;
  }

  #forget(number: number, closed: { readonly uri: string; readonly lastId: number }): void {
    this.#open.delete(number);
    this.#closed.set(number, closed);
    const [oldest = number] = this.#closed.keys();
    if (this.#closed.size > CLOSED_MAX) this.#closed.delete(oldest);
  }
}

function uriOf(tls: TlsHandshake | undefined): string {
  return tls?.peer?.uris?.[0] ?? '';
}

function rootsFor({ rootsPem, peers = [] }: ProxyIdentity, peer: string): readonly string[] {
  return peer === '' ? rootsPem : (peers.find(({ PeerName }) => PeerName === peer)?.RootPEMs ?? []);
}
