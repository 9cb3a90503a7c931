/**
 * TLS sessions, which let a peer skip certificates and signatures in later handshakes. OpenSSL
 * verifies nothing when it resumes one. So sessions belong to one set of roots and one own
 * certificate, and end before any of these, or a certificate of their peer, expires.
 */

import { randomBytes } from 'node:crypto';
import type { Server, TLSSocket } from 'node:tls';
import { TlsError } from '../errors.ts';
import type { PeerCertificate } from '../world.ts';
import { hexOf, nextExpiryOf, readPeer, type VerifiedPeer } from './tls-peers.ts';

/**
 * After this time, peers must prove again that they have their keys. The odd number marks the
 * tickets of this program, and no others are kept: Consul's proxy and library ask for intentions
 * while they verify a certificate, so they would let a resumed session in without.
 */
export const SESSION_SECONDS = 3_593;
const SESSION_MS = SESSION_SECONDS * 1_000;
/** `[9] INTEGER` in OpenSSL's form of a session: the lifetime that the server has stated. */
const LIFETIME_TAG = 0xa9;
/** A sequence with a length of two bytes, as any session with a certificate has. */
const SEQUENCE = Buffer.of(0x30, 0x82);
const OWN_LIFETIME = Buffer.of(0x02, 2, SESSION_SECONDS >> 8, SESSION_SECONDS & 0xff);
/** Above this number of peers or destinations, all sessions end. */
const PEERS_MAX = 4_096;
/**
 * Idle servers that are kept for each set of options. Each parses the certificates again, and with too
 * few of them a crowd of agents would need one for nearly every connection.
 */
const IDLE_SERVERS_MAX = 256;
const TICKET_KEY_BYTES = 48;

/** The sessions that one set of server options has granted. They end together, with their key. */
export class ServerSessions {
  readonly ticketKeys = randomBytes(TICKET_KEY_BYTES);
  /** Each runs one handshake at a time. */
  readonly #idle: Server[] = [];
  readonly #peers = new Map<string, VerifiedPeer>();
  readonly #caPem: readonly string[];
  #untilMs: number;

  constructor(caPem: readonly string[], ownChain: string) {
    this.#caPem = caPem;
    this.#untilMs = Math.min(Date.now() + SESSION_MS, nextExpiryOf([...caPem, ownChain]));
  }

  /** Then a new object takes over, and clients fall back to full handshakes. */
  get areOver(): boolean {
    return Date.now() >= this.#untilMs || this.#peers.size >= PEERS_MAX;
  }

  borrowServer(): Server | undefined {
    return this.#idle.pop();
  }

  returnServer(server: Server): void {
    if (this.#idle.length < IDLE_SERVERS_MAX) this.#idle.push(server);
  }

  /** The client of a completed handshake, or why its session does not count. */
  peerOf(socket: TLSSocket): PeerCertificate | TlsError | undefined {
    if (!socket.isSessionReused()) {
      const peer = readPeer(socket, this.#peers, this.#caPem);
      this.#untilMs = Math.min(this.#untilMs, peer?.untilMs ?? this.#untilMs);
      return peer?.certificate;
    }
    const leaf = socket.getPeerX509Certificate();
    const peer = leaf && this.#peers.get(hexOf(leaf));
    // A client can begin a handshake in time, and complete it later.
    if (peer !== undefined && Date.now() < peer.untilMs) return peer.certificate;
    return new TlsError('expired', 'x509: the certificate of a resumed session has expired');
  }
}

/** Whether a server of this program has granted the session. */
function isOwn(session: Buffer): boolean {
  for (let at = firstFieldOf(session); at < session.length; ) {
    const { start, end } = contentAt(session, at);
    if (session[at] === LIFETIME_TAG) return session.subarray(start, end).equals(OWN_LIFETIME);
    at = end;
  }
  return false;
}

/** OpenSSL's session is a sequence in DER up to the end. Node 26 puts the server's name before it. */
function firstFieldOf(session: Buffer): number {
  for (let at = session.indexOf(SEQUENCE); at >= 0; at = session.indexOf(SEQUENCE, at + 1)) {
    const { start, end } = contentAt(session, at);
    if (end === session.length) return start;
  }
  return session.length;
}

function contentAt(der: Buffer, at: number): { readonly start: number; readonly end: number } {
  const first = der[at + 1] ?? 0;
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const start = at + 2 + lengthBytes;
  const long = der.subarray(at + 2, start).reduce((length, byte) => length * 256 + byte, 0);
  return { start, end: start + (lengthBytes === 0 ? first : long) };
}

export interface KeptSession {
  readonly ticket: Buffer;
  readonly certificate: PeerCertificate;
  readonly untilMs: number;
}

/** The sessions that servers have granted to one set of client options. */
export class ClientSessions {
  readonly #kept = new Map<string, KeptSession>();
  readonly #peers = new Map<string, VerifiedPeer>();
  readonly #pems: readonly string[];
  readonly #caPem: readonly string[];
  #nextExpiryMs = 0;

  /** The certificates are parsed for the first session. */
  constructor(caPem: readonly string[], ownChain: string) {
    this.#caPem = caPem;
    this.#pems = [...caPem, ownChain];
  }

  /** The session to offer to this destination. */
  find(destination: string): KeptSession | undefined {
    const kept = this.#kept.get(destination);
    return kept !== undefined && Date.now() < kept.untilMs ? kept : undefined;
  }

  /** The server of a full handshake. */
  peerOf(socket: TLSSocket): VerifiedPeer | undefined {
    if (this.#peers.size >= PEERS_MAX) this.#peers.clear();
    return readPeer(socket, this.#peers, this.#caPem);
  }

  /**
   * Must be called before the handshake: TLS 1.2 sends its ticket within it, 1.3 afterwards. Returns
   * the function to call once the server of a full handshake is verified.
   */
  collect(socket: TLSSocket, destination: string): (peer: VerifiedPeer) => void {
    let ticket: Buffer | undefined;
    let verified: VerifiedPeer | undefined;
    const keep = (): void => {
      if (ticket === undefined || verified === undefined) return;
      if (this.#kept.size >= PEERS_MAX) this.#kept.clear();
      if (this.#nextExpiryMs <= Date.now()) this.#nextExpiryMs = nextExpiryOf(this.#pems);
      const untilMs = Math.min(verified.untilMs, this.#nextExpiryMs, Date.now() + SESSION_MS);
      this.#kept.set(destination, { ticket, certificate: verified.certificate, untilMs });
    };
    socket.once('session', (received: Buffer) => {
      if (isOwn(received)) ticket = received;
      keep();
    });
    return (peer) => {
      verified = peer;
      keep();
    };
  }
}
