/**
 * Applies the `verify_*` settings to incoming and outgoing connections: whether TLS is used, which
 * server names are requested and verified, and which peers may use raft. Certificates can be
 * replaced while running (reload); existing connections keep the old ones.
 */

import { X509Certificate } from 'node:crypto';
import { splitCertificates } from '../../base/text/pem-certificates.ts';
import type {
  TlsClientOptions,
  TlsHandshake,
  TlsIdentity,
  TlsServerOptions,
} from '../../world/world.ts';

export interface TlsVersions {
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  /** Allowed cipher suites of TLS 1.2 in OpenSSL's format; absent: its defaults. */
  readonly ciphers?: string;
}

export interface TlsSettings extends TlsVersions {
  readonly datacenter: string;
  /** As configured; a trailing dot is dropped. */
  readonly domain: string;
  readonly verifyIncoming: boolean;
  readonly verifyIncomingRpc: boolean;
  readonly verifyOutgoing: boolean;
  readonly verifyServerHostname: boolean;
  /** Whether HTTPS requires client certificates. */
  readonly verifyIncomingHttps?: boolean;
  /** Absent: as for the server port. */
  readonly https?: TlsVersions;
  readonly grpc?: TlsVersions;
}

/** Certificates as PEM texts. */
export interface ListenerMaterial {
  readonly caPem: readonly string[];
  readonly identity?: TlsIdentity;
}

export interface TlsMaterial extends ListenerMaterial {
  /** Absent: as for the server port. */
  readonly https?: ListenerMaterial;
  readonly grpc?: ListenerMaterial;
}

/** What servers have sent to an agent that requested its certificate. */
export interface GivenMaterial {
  readonly identity?: TlsIdentity;
  /** CAs that the servers were configured with. */
  readonly caPem: readonly string[];
  readonly verifyServerHostname: boolean;
}

const NOTHING_GIVEN: GivenMaterial = { caPem: [], verifyServerHostname: false };

/** The destination of a connection with ALPN. */
export interface AlpnTarget {
  readonly datacenter: string;
  /** Node name without the datacenter; `*` when it is not known yet (the first WAN join). */
  readonly node: string;
  readonly alpn: string;
}

/** `consul/rpc-single` on a server that has the methods of `federation explain`. */
export const EXPLAIN_ALPN = 'mobius/rpc-single';

/** ALPN protocols of the server port, in the server's order of preference. */
export const ALPN_SERVER_ORDER = [
  EXPLAIN_ALPN,
  'consul/rpc-single',
  'consul/raft',
  'consul/rpc-multi',
  'consul/rpc-snapshot',
  'consul/rpc-gossip',
  'consul/rpc-grpc',
  'consul/wan-gossip/packet',
  'consul/wan-gossip/stream',
] as const;

/** Extended key usage: TLS client authentication (RFC 5280, 4.2.1.12). */
const CLIENT_AUTH_OID = '1.3.6.1.5.5.7.3.2';

export class TlsConfigurator {
  readonly #settings: TlsSettings;
  #material: TlsMaterial;
  readonly #meshRoots: () => readonly string[];
  #given = NOTHING_GIVEN;

  /**
   * `meshRoots`: the PEM texts of the mesh CA, if its certificates are trusted too
   * (`auto_encrypt.allow_tls`). It is called for each connection. These certificates never prove that
   * a peer is a server.
   */
  constructor(
    settings: TlsSettings,
    material: TlsMaterial,
    meshRoots = (): readonly string[] => [],
  ) {
    this.#meshRoots = meshRoots;
    this.#settings = settings;
    this.#material = material;
  }

  /** Replaces the certificates for new connections. */
  update(material: TlsMaterial): void {
    this.#material = material;
  }

  /**
   * Adds what servers have sent. If that includes a certificate for this agent, all outgoing
   * connections use TLS.
   */
  give(more: Partial<GivenMaterial>): void {
    this.#given = { ...this.#given, ...more };
  }

  /** The certificate that servers have sent; `undefined` without one. */
  givenIdentity(): TlsIdentity | undefined {
    return this.#given.identity;
  }

  /** PEM texts of the configured CAs, without the mesh CA. */
  configuredCaPem(): readonly string[] {
    return this.#material.caPem;
  }

  /** The current configured certificates. */
  configured(): TlsMaterial {
    return this.#material;
  }

  /** Whether outgoing connections verify the name of the server. */
  verifiesServerHostname(): boolean {
    return this.#settings.verifyServerHostname || this.#given.verifyServerHostname;
  }

  /** Whether a CA and a certificate are configured, which native TLS needs in both directions. */
  mutualTlsCapable(): boolean {
    return this.#material.caPem.length > 0 && this.#material.identity !== undefined;
  }

  /** Whether a classic connection must start with TLS. */
  refusesPlaintext(): boolean {
    return this.#settings.verifyIncoming || this.#settings.verifyIncomingRpc;
  }

  /** For connections with type byte 3; `undefined` when there is no certificate to serve. */
  incomingRpc(handshakeTimeoutMs: number): TlsServerOptions | undefined {
    return this.#withoutAlpn(this.refusesPlaintext() ? 'require' : 'none', handshakeTimeoutMs);
  }

  /**
   * For proxies that get their configuration by gRPC; `undefined` without a certificate. `fallback`
   * is served if there is no other.
   */
  incomingGrpc(
    clientCertificate: TlsServerOptions['clientCertificate'],
    handshakeTimeoutMs: number,
    fallback?: TlsIdentity,
  ): TlsServerOptions | undefined {
    const options = this.#incomingApi('grpc', clientCertificate, handshakeTimeoutMs, fallback);
    return options && { ...options, alpn: ['h2'] };
  }

  /** For type byte 7: no client certificate is requested, whatever the `verify_*` settings say. */
  incomingInsecure(handshakeTimeoutMs: number): TlsServerOptions | undefined {
    return this.#withoutAlpn('none', handshakeTimeoutMs);
  }

  /** For the HTTP API; `undefined` while there is no certificate to serve. */
  incomingHttps(handshakeTimeoutMs: number): TlsServerOptions | undefined {
    const clientCertificate = this.#settings.verifyIncomingHttps ? 'require' : 'none';
    return this.#incomingApi('https', clientCertificate, handshakeTimeoutMs);
  }

  #incomingApi(
    listener: 'https' | 'grpc',
    clientCertificate: TlsServerOptions['clientCertificate'],
    handshakeTimeoutMs: number,
    fallback?: TlsIdentity,
  ): TlsServerOptions | undefined {
    const own = this.#material[listener];
    // The only certificate of a client agent may be the one that servers have sent.
    const identity = own?.identity ?? this.#material.identity ?? this.#given.identity ?? fallback;
    if (identity === undefined) return undefined;
    return {
      caPem: own?.caPem ?? [...this.#trusted(), ...this.#given.caPem],
      identity,
      clientCertificate,
      ...this.#versions(this.#settings[listener]),
      handshakeTimeoutMs,
    };
  }

  /** For native TLS, which is always mutual; `undefined` without a CA or a certificate. */
  incomingAlpn(handshakeTimeoutMs: number): TlsServerOptions | undefined {
    const { caPem, identity } = this.#material;
    if (identity === undefined || caPem.length === 0) return undefined;
    return {
      caPem: this.#trusted(),
      identity,
      clientCertificate: 'require',
      alpn: ALPN_SERVER_ORDER,
      ...this.#versions(),
      handshakeTimeoutMs,
    };
  }

  /** For a classic connection to a server of `datacenter`; `undefined` means plaintext. */
  outgoingRpc(datacenter: string, handshakeTimeoutMs: number): TlsClientOptions | undefined {
    if (!this.#settings.verifyOutgoing && this.#given.identity === undefined) return undefined;
    const named = this.verifiesServerHostname();
    return {
      ...this.#clientBasis(handshakeTimeoutMs),
      verify: named ? 'name' : 'chain',
      ...(named && { servername: this.serverName(datacenter) }),
    };
  }

  /** For a connection that requests a certificate. Without any CA the server cannot be verified. */
  outgoingInsecure(datacenter: string, handshakeTimeoutMs: number): TlsClientOptions {
    const named = this.verifiesServerHostname();
    const { identity: _, ...basis } = this.#clientBasis(handshakeTimeoutMs);
    return {
      ...basis,
      verify: named ? 'name' : basis.caPem.length > 0 ? 'chain' : 'none',
      ...(named && { servername: this.serverName(datacenter) }),
    };
  }

  /**
   * For a connection through a mesh gateway. Throws when the settings or target do not allow it.
   */
  outgoingAlpn(target: AlpnTarget, handshakeTimeoutMs: number): TlsClientOptions {
    if (!this.mutualTlsCapable()) {
      throw new Error('cannot dial via a mesh gateway when outgoing TLS is disabled');
    }
    if (target.datacenter === '') {
      throw new Error('cannot dial using ALPN-RPC without a target datacenter');
    }
    if (target.node === '') throw new Error('cannot dial using ALPN-RPC without a target node');
    if (target.alpn === '') {
      throw new Error('cannot dial using ALPN-RPC without a target alpn protocol');
    }
    if (target.datacenter === this.#settings.datacenter) {
      throw new Error('cannot dial servers in the same datacenter via a mesh gateway');
    }
    return {
      ...this.#clientBasis(handshakeTimeoutMs),
      verify: 'name',
      servername: this.serverName(target.datacenter, target.node),
      alpn: [target.alpn],
    };
  }

  /** `server.<dc>.<domain>`, or `<node>.server.<dc>.<domain>` for a known node. */
  serverName(datacenter: string, node = '*'): string {
    const name = `server.${datacenter}.${this.#settings.domain.replace(/\.$/, '')}`;
    return node === '*' || node === '' ? name : `${node}.${name}`;
  }

  /**
   * Whether the peer's certificate proves that it is a server of `datacenter`. Names in
   * certificates of the mesh CA prove nothing, because their owners have chosen them.
   */
  isServerOf(tls: TlsHandshake, datacenter: string): boolean {
    const wanted = this.serverName(datacenter).toLowerCase();
    const named = (tls.peer?.dnsNames ?? []).some((name) => name.toLowerCase() === wanted);
    const usages = tls.peer?.extendedKeyUsage ?? [];
    const proven = this.#isOfConfiguredCa(tls.peer?.rootFingerprint);
    return named && proven && usages.includes(CLIENT_AUTH_OID);
  }

  /** Whether the peer is a server or a client agent of the local datacenter, by a configured CA. */
  isOfOwnAgent(tls: TlsHandshake | undefined): boolean {
    const server = this.serverName(this.#settings.datacenter).toLowerCase();
    const own = [server, server.replace(/^server/, 'client')];
    const named = (tls?.peer?.dnsNames ?? []).some((name) => own.includes(name.toLowerCase()));
    return named && this.#isOfConfiguredCa(tls?.peer?.rootFingerprint);
  }

  /**
   * Returns why a peer must not use raft; `undefined` if it may. If server names are verified, only
   * servers of this datacenter may use raft, otherwise every peer with a certificate of a
   * configured CA. With ALPN, names are always verified, because gateways forward such connections
   * from anywhere. Call this only where a client certificate was required: on a port that also
   * accepts plaintext there is nothing to check.
   */
  raftRefusal(tls: TlsHandshake): string | undefined {
    const allowed =
      tls.alpn !== null || this.verifiesServerHostname()
        ? this.isServerOf(tls, this.#settings.datacenter)
        : this.#isOfConfiguredCa(tls.peer?.rootFingerprint);
    if (allowed) return undefined;
    const names = tls.peer?.dnsNames ?? [];
    return `AuthorizeServerConn failed certificate validation for certificate with a SAN.DNSName of [${names.join(' ')}]`;
  }

  /**
   * Returns why a peer must not gossip with this server through gateways; `undefined` if it may. Only
   * servers do. Their datacenter and domain may be any, so that a wrong one can be diagnosed.
   */
  gossipRefusal({ peer }: TlsHandshake): string | undefined {
    const names = peer?.dnsNames ?? [];
    const isServer = names.some((name) => /^(server|\*)\./i.test(name));
    if (isServer && this.#isOfConfiguredCa(peer?.rootFingerprint)) return undefined;
    return `only servers gossip between datacenters, and this certificate is for [${names.join(' ')}]`;
  }

  #isOfConfiguredCa(rootFingerprint: string | undefined): boolean {
    // Only the configured CAs are trusted, so each verified certificate is from one of them.
    if (this.#meshRoots().length === 0) return true;
    return this.#material.caPem.some((pem) => fingerprintsOf(pem).includes(rootFingerprint ?? ''));
  }

  #trusted(): readonly string[] {
    return [...this.#material.caPem, ...this.#meshRoots()];
  }

  #withoutAlpn(
    clientCertificate: TlsServerOptions['clientCertificate'],
    handshakeTimeoutMs: number,
  ): TlsServerOptions | undefined {
    const { identity } = this.#material;
    if (identity === undefined) return undefined;
    return {
      caPem: this.#trusted(),
      identity,
      clientCertificate,
      ...this.#versions(),
      handshakeTimeoutMs,
    };
  }

  #versions({ minVersion, ciphers }: TlsVersions = this.#settings): TlsVersions {
    return ciphers === undefined ? { minVersion } : { minVersion, ciphers };
  }

  #clientBasis(handshakeTimeoutMs: number): Omit<TlsClientOptions, 'verify'> {
    const identity = this.#given.identity ?? this.#material.identity;
    return {
      caPem: [...this.#material.caPem, ...this.#given.caPem],
      ...(identity !== undefined && { identity }),
      ...this.#versions(),
      handshakeTimeoutMs,
    };
  }
}

/** SHA-256 of the certificates in a PEM text, lower-case hex. */
export function fingerprintsOf(pem: string): readonly string[] {
  return splitCertificates(pem).map((block) =>
    new X509Certificate(block).fingerprint256.replaceAll(':', '').toLowerCase(),
  );
}
