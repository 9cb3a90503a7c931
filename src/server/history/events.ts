/**
 * Passes what a server observes on to its history: leaders, members, gateways, links, backups and
 * rotations. Nothing is written to the Raft log for them, so they are recorded during an outage too.
 */

import { storeStatuses } from '../../federation/backups/health.ts';
import type { BackupSettings } from '../../federation/backups/settings.ts';
import type { State, Subject } from '../../federation/changes/subjects.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { sharedSecretsIn } from '../../federation/secrets/shared-secrets.ts';
import { HEALTH_CRITICAL, HEALTH_PASSING } from '../../model/catalog/health-check.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { caRootsTable, systemMetadataTable } from '../../state/store/tables.ts';
import type { StoreView } from '../../state/store/view.ts';
import type { ServerHistory } from './history.ts';

/** Even a busy server sees an election within this time. */
const ELECTION_SEEN_MS = 5_000;

export interface EventSources {
  readonly datacenter: string;
  readonly store: StoreSource;
  readonly backups: BackupSettings;
  term(): number;
  isServer(node: string): boolean;
}

/** Subjects that only the history follows. What they are at the start is no event. */
export function storedSubjects(sources: EventSources): readonly Subject[] {
  const { store, datacenter: Datacenter } = sources;
  const stateOf = (
    Kind: string,
    Name: string,
    stage: string,
    Text: string,
    Health = HEALTH_PASSING,
  ): State => ({
    ...{ Datacenter, Kind, Name, Node: '', Service: '', Health, Text, stage },
    key: `${Kind} ${Name}`,
  });
  function* states(view: StoreView): Iterable<State> {
    for (const { Store, Name, Error: error } of storeStatuses(view, sources.backups)) {
      const failed = `A backup to ${Store} has failed: ${error.replace(/\.$/, '')}.`;
      if (error !== '') yield stateOf('backup', Store, 'failed', failed, HEALTH_CRITICAL);
      else if (Name !== '')
        yield stateOf('backup', Store, Name, `The backup ${Name} is saved in ${Store}.`);
    }
    const { rotation } = sharedSecretsIn(view);
    if (rotation !== undefined) {
      const { id, phase, parts } = rotation;
      const Text = `The rotation of secrets (${parts.join(', ')}) is ${phase === 'done' ? phase : `in the phase "${phase}"`}.`;
      yield stateOf('rotation', 'secrets', `${id} ${phase}`, Text);
    }
    for (const { ID, Active } of view.rows(caRootsTable)) {
      if (Active)
        yield stateOf('rotation', 'mesh', ID, `The mesh signs with the root certificate ${ID}.`);
    }
    const moves = charterIn(view).Moves;
    const move = moves.at(-1);
    if (move !== undefined) {
      yield stateOf(
        'server',
        'primary',
        String(moves.length),
        `${move.To} is the primary datacenter.`,
      );
    }
  }
  const version = () =>
    [systemMetadataTable, caRootsTable].map(({ slot }) => store.view().trees[slot]);
  return [{ version, states: () => states(store.view()), gone: () => null }];
}

export class EventNotes {
  readonly #history: ServerHistory;
  readonly #sources: EventSources;
  /** The clients whose failure or leave has been noted. */
  readonly #away = new Set<string>();
  /** When a leader, or the lack of one, was last noted. */
  #leaderMs = 0;

  constructor(history: ServerHistory, sources: EventSources) {
    this.#history = history;
    this.#sources = sources;
  }

  add(states: readonly State[]): void {
    for (const state of states) {
      if (!this.#isNews(state)) continue;
      const { Kind, Name, Health, Text, stage } = state;
      // Two servers report the same event if its `Action` is the same.
      const leads = Health === HEALTH_PASSING ? `${stage} ${this.#sources.term()}` : 'none';
      const Action = Kind === 'leader' ? leads : `${stage} ${Health}`;
      const time = Kind === 'leader' && { TimeMs: this.#timeOfLeader(Health) };
      this.#history.note({ Kind, Name, Node: state.Node, Health, Text, Action, ...time });
    }
  }

  /** Servers look only once a second. A new leader must still be listed before its first write. */
  #timeOfLeader(health: string): number {
    const { capture, deps } = this.#history;
    const { term, beganMs } = capture.latestTerm;
    const nowMs = deps.clock.now();
    const isNew = term === this.#sources.term() && beganMs > nowMs - ELECTION_SEEN_MS;
    const atMs = health === HEALTH_PASSING && isNew ? Math.max(beganMs, this.#leaderMs + 1) : nowMs;
    this.#leaderMs = Math.floor(Math.min(atMs, nowMs));
    return this.#leaderMs;
  }

  /** Each datacenter records its own members and gateways, and health comes from the log. */
  #isNews({ Datacenter, Kind, Node, Health }: State): boolean {
    if (Datacenter !== this.#sources.datacenter || Kind === 'health') return false;
    if (Kind !== 'member' || this.#sources.isServer(Node)) return true;
    // A server that starts finds thousands of clients alive. The catalog records those that join.
    if (Health === HEALTH_PASSING) return this.#away.delete(Node);
    this.#away.add(Node);
    return true;
  }
}
