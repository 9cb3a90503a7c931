/**
 * TLS sessions, which let a peer skip certificates and signatures in later handshakes. OpenSSL
 * verifies nothing when it resumes one. So sessions belong to one set of roots and one own
 * certificate, and end before any of these, or a certificate of their peer, expires.
 */

import { randomBytes } from 'node:crypto';
import type { Server, TLSSocket } from 'node:tls';
import { cacheBytesMax } from '../cache-limits.ts';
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
/** What OpenSSL takes for a parsed identity with its authorities. */
export const CONTEXT_BYTES = 32 * 1024;
/** What a peer or a session takes besides its certificate, whose names are also kept as texts. */
const PEER_BYTES = 1024;
/**
 * Idle servers that are kept for each set of options. Each parses the certificates again, and with too
 * few of them a crowd of agents would need one for nearly every connection.
 */
const IDLE_SERVERS_MAX = 256;
/** They leave most of the cache to the sessions, which save bytes on the line. */
const IDLE_SERVERS_SHARE = 1 / 4;
const TICKET_KEY_BYTES = 48;

/** Adds to the size of the identity that some sessions belong to. */
export type Grow = (bytes: number) => void;

function bytesOfPeer({ der }: PeerCertificate): number {
  return PEER_BYTES + 2 * (der?.length ?? 0);
}

/** As `readPeer`, and counts a peer that is new. */
function countedPeer(
  socket: TLSSocket,
  known: Map<string, VerifiedPeer>,
  caPem: readonly string[],
  grow: Grow,
): VerifiedPeer | undefined {
  const before = known.size;
  const peer = readPeer(socket, known, caPem);
  if (peer !== undefined && known.size !== before) grow(bytesOfPeer(peer.certificate));
  return peer;
}

/** The sessions that one set of server options has granted. They end together, with their key. */
export class ServerSessions {
  readonly ticketKeys = randomBytes(TICKET_KEY_BYTES);
  /** Each runs one handshake at a time. */
  readonly #idle: Server[] = [];
  readonly #idleMax = Math.min(
    IDLE_SERVERS_MAX,
    (IDLE_SERVERS_SHARE * cacheBytesMax('tlsSessions')) / CONTEXT_BYTES,
  );
  readonly #peers = new Map<string, VerifiedPeer>();
  readonly #caPem: readonly string[];
  readonly #grow: Grow;
  #untilMs: number;

  constructor(caPem: readonly string[], ownChain: string, grow: Grow) {
    this.#grow = grow;
    this.#caPem = caPem;
    this.#untilMs = Math.min(Date.now() + SESSION_MS, nextExpiryOf([...caPem, ownChain]));
  }

  /** Then a new object takes over, and clients fall back to full handshakes. */
  get areOver(): boolean {
    return Date.now() >= this.#untilMs;
  }

  borrowServer(): Server | undefined {
    if (this.#idle.length > 0) this.#grow(-CONTEXT_BYTES);
    return this.#idle.pop();
  }

  returnServer(server: Server): void {
    if (this.#idle.length >= this.#idleMax) return;
    this.#idle.push(server);
    this.#grow(CONTEXT_BYTES);
  }

  /** The client of a completed handshake, or why its session does not count. */
  peerOf(socket: TLSSocket): PeerCertificate | TlsError | undefined {
    if (!socket.isSessionReused()) {
      const peer = countedPeer(socket, this.#peers, this.#caPem, this.#grow);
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
  for (let at = firstFieldOf(session); at < session.length;) {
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
  readonly #grow: Grow;
  #nextExpiryMs = 0;

  /** The certificates are parsed for the first session. */
  constructor(caPem: readonly string[], ownChain: string, grow: Grow) {
    this.#grow = grow;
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
    return countedPeer(socket, this.#peers, this.#caPem, this.#grow);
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
      const before = this.#kept.get(destination)?.ticket.length;
      this.#grow(
        ticket.length + (before === undefined ? PEER_BYTES + destination.length : -before),
      );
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
