/** What the HTTP API needs from the agent it belongs to; the agent implements it. */

import type { HostReport } from '../../agent/host-report.ts';
import type { Coordinate, Member, PoolKind } from '../../model/cluster/member.ts';
import type { LogLine } from '../../world/log/log.ts';
import type { RequestDefaults } from './options.ts';

/** A user event as this agent has seen it. */
export interface SeenEvent {
  readonly id: string;
  readonly name: string;
  readonly payload: Uint8Array | null;
  readonly nodeFilter: string;
  readonly serviceFilter: string;
  readonly tagFilter: string;
  readonly version: number;
  readonly ltime: bigint;
}

/** An event to be fired. */
export type FiredEvent = Omit<SeenEvent, 'id' | 'version' | 'ltime'>;

/** `/v1/agent/self`, without the fields that the HTTP API adds itself. */
export interface AgentSelf {
  readonly nodeId: string;
  readonly server: boolean;
  /** Runtime settings under Consul's internal names. */
  readonly debugConfig: Readonly<Record<string, DebugValue>>;
  readonly coordinate: Coordinate | null;
  readonly member: Member;
  /** Section → key → text. */
  readonly stats: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly meta: Readonly<Record<string, string>>;
  /** xDS ports for proxies, -1 = disabled; `null` when both are disabled. */
  readonly xds: { readonly plain: number; readonly tls: number } | null;
}

export type DebugValue =
  null | boolean | number | string | readonly DebugValue[] | { readonly [key: string]: DebugValue };

export interface AgentAccess {
  readonly own: RequestDefaults;
  /** DNS domains that this agent answers for, with the trailing dot. */
  readonly domains: readonly string[];
  readonly role: 'server' | 'client';
  /** Token for requests that have none; `''` = anonymous. */
  defaultToken(): string;
  self(): Promise<AgentSelf>;
  host(): Promise<HostReport>;
  /**
   * Passes each log line of the agent to `reader`, at all levels. Returns a function that stops it.
   */
  onLog(reader: (line: LogLine) => void): () => void;
  /** Members of a pool; `[]` for the WAN pool of a client agent. */
  members(pool: PoolKind): readonly Member[];
  /** Rejects when no address could be reached; the text joins one error per address. */
  join(pool: PoolKind, addresses: readonly string[]): Promise<void>;
  /** Leaves both pools; the process ends after that. Resolves when the leave is over. */
  leave(): Promise<void>;
  /** Changes a failed member to `left`. Rejects when no member of the pools has this name. */
  forceLeave(node: string, how: 'leave' | 'prune', pools: 'both' | 'wan'): Promise<void>;
  reload(): Promise<void>;
  /** Events seen, oldest first, at most 256. */
  events(): readonly SeenEvent[];
  /** Calls `seen` once, at the next event. Returns a function that cancels this. */
  onEvent(seen: () => void): () => void;
  /** Fires an event in the LAN pool of a datacenter; resolves to the event's ID. */
  fireEvent(datacenter: string, event: FiredEvent, token: string): Promise<string>;
}
