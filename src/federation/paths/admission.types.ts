/** The data by which a gateway decides which tunnels it admits. */

import type { Shape } from '../../model/federation/shape.ts';
import type { HostGap, SeenHistory } from '../../wire/lineage-stamp.ts';
import type { Claimant } from './rivals.ts';
import type { GatewayEndpoint } from './topology.ts';
import type { Greeting } from './tunnel.ts';

/** The other end of a tunnel that has shown a valid certificate and has sent its greeting. */
export interface Applicant {
  /** The number by which this gateway identifies the tunnel. */
  readonly tunnel: number;
  readonly peer: Greeting;
  /** The endpoint that this gateway has dialed; `undefined` if the other end has dialed. */
  readonly endpoint: GatewayEndpoint | undefined;
  /** The IP address of the other end. */
  readonly from: string;
  /** The digest of the key in its certificate, and the node that the certificate names. */
  readonly key: string;
  readonly node: string;
  /** Whether this gateway has said in its own greeting that its host was found to be a clone. */
  readonly greetedAsCopy: boolean;
}

/** What this gateway remembers about one process of another gateway that has dialed it. */
interface Run extends Claimant {
  /** Describes the host in warnings for the operator: its node name, address and start time. */
  readonly text: string;
  readonly lastSeenMs: number;
  /**
   * Set while this gateway process is refused because another one, the `rival`, claims to be the
   * same host or datacenter and has won. `sinceMs` is when that began.
   */
  readonly contest?:
    | { readonly rival: Pick<Claimant, 'run' | 'key' | 'host'>; readonly sinceMs: number }
    | undefined;
  /**
   * Set once this host and its rival are known to run at the same time. `copy`: this host is a
   * clone. `waits`: it is not known as a member of its datacenter, but may still become one.
   */
  readonly verdict?: 'copy' | 'waits' | undefined;
  /** With the verdict `copy`: what this host lacks, if it is refused as an old image. */
  readonly gap?: HostGap | undefined;
}

/** What a gateway remembers about the other ends of its tunnels in one datacenter. */
export interface Remote {
  readonly datacenter: string;
  readonly tunnels: readonly (Applicant & { readonly isSilent: boolean })[];
  /**
   * The gateway processes of that datacenter that have dialed this one, admitted or refused. The
   * one that has dialed most recently is last.
   */
  readonly runs: readonly Run[];
}

/** The part of the topology that admission depends on. */
export interface AdmissionRules {
  /** The ID of this gateway. */
  readonly id: string;
  readonly shape: Shape;
  /**
   * The node names of the registered gateways, by datacenter. Only datacenters whose gateways all
   * run inside `mobius start` are listed.
   */
  readonly startedNodes: ReadonlyMap<string, ReadonlySet<string>>;
}

/** What the actor reads from the clock, the store and the tunnels at the time of a decision. */
export interface Circumstances {
  /** The time of the decision, by the monotonic clock. */
  readonly nowMs: number;
  /** When bytes last arrived in each of the tunnels concerned, by its number. */
  readonly heardAtMs: ReadonlyMap<number, number>;
  /**
   * The key digests of expelled servers. `isSealed` says that the expulsion has a seal, a new key
   * that countersigns the real members, so that certificates which the server forges are refused
   * too.
   */
  readonly expelled: readonly { readonly key: string; readonly isSealed: boolean }[];
  /** The stored stamps of the datacenters that have one server, by name. */
  readonly knownStamps?: ReadonlyMap<string, SeenHistory> | undefined;
  /** The primary datacenter; '' unless the gateway runs under `start`. */
  readonly primary: string;
  /** Whether this host has recorded on disk that it was found to be a clone of another host. */
  readonly isCopy: boolean;
}
