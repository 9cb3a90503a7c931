/**
 * The status of cluster peerings that only the leader knows, and that is not in the store: whether
 * a stream is open, and what it has carried. Times are Unix milliseconds.
 */

import { remedyText } from '../../base/shell/remedy.ts';
import { isLive, PEERING_STATE, type Peering, StreamStatus } from '../../model/peering/peering.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import type { PeerFault } from './faults.ts';

export interface StreamActivity {
  readonly imported: readonly string[];
  readonly exported: readonly string[];
  readonly lastHeartbeatMs: number | null;
  readonly lastReceiveMs: number | null;
  readonly lastSendMs: number | null;
  /** The withdrawn marks in the last roots that have arrived, whether or not they could be stored. */
  readonly heardMarks: string;
  /** What the open stream fails to import or export; `null` if all is well. */
  readonly problem: PeerFault | null;
}

export interface PeeringReport {
  readonly name: string;
  readonly isConnected: boolean;
  /** The peer's address on the open stream, or on the last one. */
  readonly address: string;
  /**
   * What the stream has carried. It is kept after the stream ends, and then shows how old the
   * imports are.
   */
  readonly facts: StreamActivity;
  /** Why there is no stream. */
  readonly fault: PeerFault | null;
  /** The time until the next dial; `null` if none is planned. */
  readonly retryInMs: number | null;
}

export interface PeeringStatus extends PeeringReport {
  /** When `isConnected` last changed. */
  readonly sinceMs: number;
  readonly reportedMs: number;
}

/** The status of each peering by its ID; empty on a follower. */
export type PeeringsView = ReadonlyMap<string, PeeringStatus>;

/** The stored peering together with the status of its stream, as the API shows it. */
export function withStatus(peering: Peering, view: PeeringsView): Peering {
  const status = view.get(peering.ID);
  if (status === undefined) return { ...peering, StreamStatus: StreamStatus.of({}) };
  const { isConnected, facts, retryInMs, reportedMs } = status;
  const time = (ms: number | null) => (ms === null ? null : goTimeFromUnixMs(ms));
  const fault = isConnected ? facts.problem : status.fault;
  const running = isConnected ? PEERING_STATE.ACTIVE : fault && PEERING_STATE.FAILING;
  return {
    ...peering,
    State: (isLive(peering) && running) || peering.State,
    StreamStatus: {
      ImportedServices: facts.imported,
      ExportedServices: facts.exported,
      LastHeartbeat: time(facts.lastHeartbeatMs),
      LastReceive: time(facts.lastReceiveMs),
      LastSend: time(facts.lastSendMs),
      Address: status.address,
      Fault: fault && {
        ID: fault.id,
        Cause: fault.cause,
        Remedy: remedyText(fault.remedy),
        Since: isConnected ? null : time(status.sinceMs),
        NextAttempt: time(retryInMs === null ? null : reportedMs + retryInMs),
      },
    },
  };
}
