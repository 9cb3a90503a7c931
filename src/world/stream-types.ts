/** Streams of bytes, and TLS over them: what the network of a `World` opens and takes. */

/** IP address (no brackets, no host names) and port. */
export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/** The events of a stream. Optional methods may be left out. */
export interface StreamListener {
  /** Bytes arrived. The chunk belongs to the listener. */
  data(chunk: Uint8Array): void;
  /** The peer has half-closed: nothing more will arrive, writing is still possible. */
  end?(): void;
  /** The write buffer, once full (`write` returned false), is empty again. */
  drain?(): void;
  /**
   * The connection has broken, and nothing that is written will arrive. The bytes that came before the
   * break follow, and then `closed` with the error. A listener without this method loses those bytes.
   */
  broken?(): void;
  /** The stream has closed both ways. Called exactly once, without `error` after a normal end. */
  closed?(error?: Error): void;
}

/**
 * A reliable, ordered, half-closable stream of bytes: TCP, or TLS over it.
 *
 * A stream starts paused and buffers until `listen` is called. `listen` may be called again to hand
 * the stream over to another owner (the server port does so after the first byte).
 */
export interface ByteStream {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  /** Filled when the stream is TLS. */
  readonly tls?: TlsHandshake;
  listen(listener: StreamListener): void;
  /** Puts bytes back in front of what has not been delivered yet. */
  unshift(chunk: Uint8Array): void;
  /** Returns false when the buffer is above its high-water mark: wait for `drain`. */
  write(chunk: Uint8Array): boolean;
  /** Half-closes after what was written. */
  end(): void;
  /** Drops the stream at once; `closed` follows. The peer may see an ordinary end. */
  destroy(error?: Error): void;
  /** Like `destroy`, but the peer sees an error. Only a unix socket has no means for that. */
  reset(error?: Error): void;
  /**
   * Like `reset`, but only when the peer has received all that was written. It has no time limit, and
   * `reset` still cuts at once.
   */
  resetAfterWrites?(error?: Error): void;
  pause(): void;
  resume(): void;
  /** Bytes accepted by `write` and not yet handed to the system; while a reset waits, not yet delivered. */
  readonly bufferedBytes: number;
  /** From now on, a chunk is valid only during the call of `data`. Only for `Network.join`. */
  lendChunks?(): void;
  /** How many bytes a write should have at most, so that the stream need not hold them. */
  readonly room?: number | undefined;
  /** From now on, reads are no larger than the room of the stream that gets their bytes. */
  readFor?(target: Pick<ByteStream, 'room'>): void;
  /** Makes an accepted connection find a dead peer as soon as a dialed one does. */
  probeSooner?(): void;
  /** After the peer's end: whether it is known to have closed for good, and not only its half. */
  isPeerGone?(): boolean;
  /** The process's limit of open files, if this stream has one of the last descriptors. */
  findReachedFileLimit?(): number | undefined;
  /** From now on, `write` keeps no reference to its chunk. */
  copyWrites?(): void;
  /** What TCP knows of its line now; `undefined` on a system that does not tell. */
  readCongestion?(): Congestion | undefined;
}

/** The state of the sending half of a TCP connection. */
export interface Congestion {
  /** The most bytes that TCP keeps in flight, and how many more it would send at once. That can be negative. */
  readonly windowBytes: number;
  readonly roomBytes: number;
  readonly packetBytes: number;
  /** The smoothed round trip, in which retransmissions do not count, and the lowest one. */
  readonly roundTripMs: number;
  readonly lowestRoundTripMs: number;
  /** Since the connection has opened: the packets with data, those of them that were repeats, and the bytes that have arrived. */
  readonly sentPackets: number;
  readonly retransmissions: number;
  readonly deliveredBytes: number;
  /** Whether each loss shrinks the window, as with cubic and not with bbr. */
  readonly yieldsToLoss: boolean;
}

/** The standard input and output of a process, for a command that passes bytes through. */
export interface StandardStream extends Pick<ByteStream, 'write' | 'pause' | 'resume'> {
  /** Whether a person types the input. */
  readonly isTerminal: boolean;
  /** Whether the program at the other end goes on after a SIGHUP, as under `nohup`. */
  readonly ignoresHangUp: boolean;
  /** `closed` is called only for a failure of either half. `hungUp` replaces the death by SIGHUP. */
  listen(
    listener: Required<Omit<StreamListener, 'closed' | 'broken'>> & { closed(error: Error): void },
    hungUp: () => void,
  ): void;
  /** Ends the output. Resolves when all that was written has left the process. */
  end(): Promise<void>;
}

/** The result of a TLS handshake. */
export interface TlsHandshake {
  /** Negotiated ALPN protocol; `null` when none was. */
  readonly alpn: string | null;
  /** SNI the client sent; `null` when none. */
  readonly servername: string | null;
  /** The verified certificate of the peer; absent when it sent none. */
  readonly peer?: PeerCertificate;
  /** The handshake has resumed a session; `peer` is from the first one. */
  readonly resumed?: true;
}

/** What operators need to know about a certificate. Times are Unix milliseconds. */
export interface CertificateSummary {
  readonly dnsNames: readonly string[];
  /** The common name of its CA. */
  readonly issuer: string;
  readonly validFromMs: number;
  readonly validToMs: number;
}

/** The fields of an X.509 certificate that decisions are based on. */
export interface PeerCertificate extends Partial<CertificateSummary> {
  readonly commonName: string;
  readonly dnsNames: readonly string[];
  /** Its names that are URIs, such as the identity of a service in the mesh. */
  readonly uris?: readonly string[];
  /** Upper-case hex. */
  readonly serialNumber?: string;
  /** SHA-256 of the DER, lower-case hex. */
  readonly fingerprint: string;
  /** The certificate itself; absent for those that only the simulation knows. */
  readonly der?: Uint8Array;
  /** The fingerprint of the root of its chain; absent when it is unknown. */
  readonly rootFingerprint?: string;
  /** Extended key usages as dotted OIDs. */
  readonly extendedKeyUsage: readonly string[];
}

/** PEM texts of a TLS identity. */
export interface TlsIdentity {
  readonly certPem: string;
  readonly keyPem: string;
}

export interface TlsClientOptions {
  /** PEM texts of the trusted roots; if it is empty, no certificate is trusted. */
  readonly caPem: readonly string[];
  readonly identity?: TlsIdentity;
  /** Sent as SNI; omitted when undefined. */
  readonly servername?: string;
  /** `name`: chain and host name `servername`; `chain`: chain only; `none`: no verification. */
  readonly verify: 'name' | 'chain' | 'none';
  readonly alpn?: readonly string[];
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  /** Allowed cipher suites in OpenSSL's format; its defaults when omitted. */
  readonly ciphers?: string;
  /** Accepts a server without secure renegotiation (RFC 5746), and never renegotiates. */
  readonly legacyServers?: true;
  /**
   * Offers no post-quantum key exchange. Newer releases of Node offer one by default, and its key makes
   * the ClientHello larger than a packet. Only for a probe of the path, which sends no secret.
   */
  readonly smallHello?: true;
  readonly handshakeTimeoutMs: number;
  /**
   * `tcp`: `end` half-closes only the TCP connection, without TLS's close_notify. For peers that
   * read nothing after the request: a system resets a connection that is closed with unread bytes,
   * and the end of the answer is lost.
   */
  readonly halfClose?: 'tcp';
  /**
   * Offers the session of an earlier connection to the same address and name, with the same roots
   * and identity, if the server is this program. A session ends before any certificate of either side.
   */
  readonly resumes?: true;
  /** The reader needs each chunk only during the call of `data`, which is faster. */
  readonly lends?: true;
  /** It carries many short answers, and will not be used for HTTP/2. Reading it can be cheaper. */
  readonly smallChunks?: true;
  /** An end without TLS's close_notify is an error. For bytes that do not show their own end. */
  readonly closeNotify?: 'required';
}

export interface TlsServerOptions {
  readonly caPem: readonly string[];
  readonly identity: TlsIdentity;
  /** `require`: a verified client certificate is required; `none`: none is requested. */
  readonly clientCertificate: 'require' | 'none';
  /** In server order of preference; omitted = ALPN is not offered. */
  readonly alpn?: readonly string[];
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  readonly ciphers?: string;
  readonly handshakeTimeoutMs: number;
  /** `none`: no session can be resumed. That saves a quarter of a handshake with a client certificate. */
  readonly sessions?: 'none';
  /** Adds the client's certificate to the error that refuses it. Each handshake then parses it. */
  readonly describesRefused?: true;
  /** These two are as for a client. */
  readonly lends?: true;
  readonly closeNotify?: 'required';
}
