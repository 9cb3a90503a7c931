/** The latest views that other actors publish, for synchronous reads. */

import { LinkBoard } from '../../src/federation/links/view.ts';
import type { PrimaryView } from '../../src/federation/replication/conflict.ts';
import type { CopyStatus } from '../../src/federation/replication/copies.ts';
import type { CoordinatesView, MembersView } from '../../src/model/member.ts';
import type { RaftView } from '../../src/state/consensus.ts';

export class AgentViews {
  #lan: MembersView | undefined;
  #wan: MembersView | undefined;
  #lanCoordinates: CoordinatesView | undefined;
  #wanCoordinates: CoordinatesView | undefined;
  /** The current raft node; `undefined` on client agents. Cheap. */
  raft: () => RaftView | undefined = () => undefined;
  /** Each kind that this server copies from the primary; empty unless it leads a secondary. */
  copies: () => readonly CopyStatus[] = () => [];
  /** The primary as this server knows it, and disagreements about it. */
  primary: () => PrimaryView = () => ({ identity: null, conflicts: [] });
  /** The links to other datacenters; none on client agents. */
  readonly links = new LinkBoard();
  /** Keys of the LAN pool, the primary one first; empty without encryption. */
  lanKeys: readonly Uint8Array[] = [];
  wanKeys: readonly Uint8Array[] = [];
  /** Whether this server leads and has applied everything that former leaders committed. */
  readyForConsistentReads = false;

  takeMembers(view: MembersView): void {
    if (view.pool === 'lan') this.#lan = view;
    else this.#wan = view;
  }

  takeCoordinates(view: CoordinatesView): void {
    if (view.pool === 'lan') this.#lanCoordinates = view;
    else this.#wanCoordinates = view;
  }

  get lanCoordinates(): CoordinatesView | undefined {
    return this.#lanCoordinates;
  }

  get wanCoordinates(): CoordinatesView | undefined {
    return this.#wanCoordinates;
  }

  get lan(): MembersView | undefined {
    return this.#lan;
  }

  get wan(): MembersView | undefined {
    return this.#wan;
  }
}
