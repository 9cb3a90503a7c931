import type { PathReport } from '../../wire/tunnel/messages.ts';

/** A connection from one datacenter to another, and what the caller knows of its path. */
export interface Dialed {
  readonly from: string;
  readonly to: string;
  /** `host:port` of the gateway that was dialed. Most errors contain it. */
  readonly via?: string;
  /** LAN addresses of the gateways of `from`. */
  readonly local: readonly string[];
  /** WAN addresses of the gateways of `to`; empty if they are not known. */
  readonly remote: readonly string[];
  /** What the gateways of `from` report, if they have tunnels. */
  readonly way?: PathReport | undefined;
  /** Whether the caller was set up by `mobius start`, which makes and renews certificates. */
  readonly renews?: boolean;
}
