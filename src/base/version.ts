/** The version of this program, and the Consul version whose protocol it speaks. */

export const MOBIUS_VERSION = '1.1.0';

/** The build defines it. */
declare const BUILD_COMMIT: string | undefined;

/** The commit that this program was built from, with `+` if files were changed; '' if unknown. */
export const MOBIUS_COMMIT = typeof BUILD_COMMIT === 'undefined' ? '' : BUILD_COMMIT;

/**
 * The Consul release that peers see in the `build` tag and in the API. Real servers and clients
 * derive from it which features they may use, so it names the level of the protocol, not of this
 * program. From 1.11 on, a leader expects every server to assign virtual addresses; from 1.14 on,
 * Nomad reads `GRPCTLSPort`. From 2.1 on, a leader would write feature gates, which the store lacks.
 */
export const CONSUL_VERSION = '2.0.0';

/** Consul's RPC protocol versions: the one in use and the supported range. */
export const PROTOCOL = { spoken: 2, min: 2, max: 3 } as const;
