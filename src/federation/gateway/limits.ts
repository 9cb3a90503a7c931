/**
 * Sets the limits of the built-in gateway: how many connections it takes, and how long it waits for
 * a client and for each address.
 */

export interface GatewayLimits {
  /** Maximum number of concurrent connections; further ones are closed immediately and counted. */
  readonly connectionsMax: number;
  /** Time from accepting a connection until its ClientHello is complete. */
  readonly helloTimeoutMs: number;
  /** Timeout for one address while there are others to try. */
  readonly connectFirstTimeoutMs: number;
  /** Timeout for the last address. */
  readonly connectLastTimeoutMs: number;
  /** Maximum number of addresses tried for one connection. */
  readonly attemptsMax: number;
}

export const GATEWAY_LIMITS: GatewayLimits = {
  connectionsMax: 20_000,
  helloTimeoutMs: 10_000,
  // After a dead address, another one must fit into the peer's handshake timeout of 5 s.
  connectFirstTimeoutMs: 1_500,
  // Consul's `connectTimeout` for the clusters of a gateway.
  connectLastTimeoutMs: 5_000,
  attemptsMax: 4,
};
