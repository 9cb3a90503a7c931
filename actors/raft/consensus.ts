/**
 * The interface of the raft node for its callers. Proposals made in one turn of the event loop go
 * to the node as one batch. A busy leader gathers them for a little longer.
 */

import type { Message, Reply } from '../../machines/messages.ts';
import { followsThrough } from '../../machines/raft/follower.ts';
import { holdsLease } from '../../machines/raft/leader.ts';
import type { LogPoint } from '../../machines/raft/log-view.ts';
import { hasState } from '../../machines/raft/membership.ts';
import type { RaftNode } from '../../machines/raft/node.ts';
import { viewOf } from '../../machines/raft/view.ts';
import type { MemberChange, Proposal } from '../../machines/routes/raft.ts';
import type { Post } from '../../machines/routes.ts';
import {
  type CommandPiece,
  type Consensus,
  ConsensusError,
  type MemberChangeOptions,
  type RaftView,
  type StoredSnapshot,
} from '../../src/state/consensus.ts';
import { EMPTY_CONFIGURATION } from '../../src/wire/raft/servers.ts';
import type { Clock } from '../../src/world/world.ts';
import { UndeliveredError } from '../bus.ts';
import { handleOf } from '../handles.ts';
import { type Asker, OpenQuestions, refuse } from '../replies.ts';
import { AppliedWaiters } from './applied-waiters.ts';

export interface ConsensusDeps {
  readonly post: Post<'consensus'>;
  readonly clock: Clock;
  /** The current node; `undefined` before the disk is read, and after the node has ended. */
  node(): RaftNode | undefined;
}

/**
 * Each batch costs every server a message, a write and a step of its charts, however few entries it
 * has. So while this many entries are under way, new proposals wait for them, and form a larger batch.
 * With fewer writers nothing waits.
 */
const BUSY_ENTRIES_MIN = 4;
/** The longest such wait. Distant servers need several batches under way to keep up their rate. */
const GATHER_MS_MAX = 5;

const NOTHING = new Uint8Array(0);

const STOPPED_VIEW: RaftView = {
  role: 'shutdown',
  term: 0,
  leader: undefined,
  lastContactMs: undefined,
  obstacle: 'stopped',
  configuration: EMPTY_CONFIGURATION,
  configurationIndex: 0,
  lastIndex: 0,
  lastTerm: 0,
  commitIndex: 0,
  appliedIndex: 0,
  snapshotIndex: 0,
  snapshotTerm: 0,
};

/** The facade, with the methods that the actor calls. */
export interface CreatedConsensus extends Consensus {
  /** Refuses all calls that still wait for an answer. */
  ended(): void;
  applied(throughIndex: number): void;
}

export function createConsensus(deps: ConsensusDeps): CreatedConsensus {
  return new ConsensusFacade(deps);
}

type Questions =
  | 'leadership.verify'
  | 'leadership.transfer'
  | 'configuration.change'
  | 'cluster.bootstrap'
  | 'snapshot.create'
  | 'snapshot.restore';

type WithoutReply<M> = M extends unknown ? Omit<M, 'reply'> : never;

class ConsensusFacade implements CreatedConsensus {
  readonly #deps: ConsensusDeps;
  #batch: Proposal[] = [];
  readonly #questions = new OpenQuestions();
  readonly #asked = new Set<Reply<unknown>>();
  readonly #waiters: AppliedWaiters;

  constructor(deps: ConsensusDeps) {
    this.#deps = deps;
    this.#waiters = new AppliedWaiters(deps.clock);
  }

  applied(throughIndex: number): void {
    this.#waiters.applied(throughIndex);
  }

  ended(): void {
    for (const reply of this.#asked) refuse(reply, new ConsensusError('shutdown'));
  }

  apply(command: Uint8Array): Promise<unknown> {
    return this.#propose('command', command);
  }

  applyBatch(commands: readonly Uint8Array[]): Promise<readonly unknown[]> {
    return Promise.all(commands.map((command) => this.#propose('command', command)));
  }

  applyPieces(pieces: readonly CommandPiece[]): Promise<readonly unknown[]> {
    return Promise.all(
      pieces.map(({ data, extensions }) => this.#propose('command', data, extensions)),
    );
  }

  async barrier(): Promise<void> {
    await this.#propose('barrier', NOTHING);
  }

  async verifyLeader(): Promise<void> {
    await this.#ask({ type: 'leadership.verify' });
  }

  holdsLease(): boolean {
    const node = this.#deps.node();
    return node !== undefined && holdsLease(node, this.#deps.clock.monotonic());
  }

  async catchUp(entry: LogPoint, limitMs: number): Promise<boolean> {
    const node = this.#deps.node();
    if (node === undefined || !followsThrough(node, entry)) return false;
    if (node.appliedIndex >= entry.index) return true;
    if (node.commitIndex < entry.index) {
      this.#deps.post.send('raft', { type: 'commit.learned', entry });
    }
    return this.#waiters.wait(entry.index, limitMs);
  }

  view(): RaftView {
    const node = this.#deps.node();
    return node === undefined ? STOPPED_VIEW : viewOf(node, this.#deps.clock.monotonic());
  }

  lastIndexUpTo(term: number): number {
    return this.#deps.node()?.log.lastIndexUpTo(term) ?? 0;
  }

  addVoter(id: string, address: string, options: MemberChangeOptions): Promise<void> {
    return this.#change({ kind: 'add-voter', id, address }, options);
  }

  addNonvoter(id: string, address: string, options: MemberChangeOptions): Promise<void> {
    return this.#change({ kind: 'add-nonvoter', id, address }, options);
  }

  demoteVoter(id: string, options: MemberChangeOptions): Promise<void> {
    return this.#change({ kind: 'demote-voter', id }, options);
  }

  removeServer(id: string, options: MemberChangeOptions): Promise<void> {
    return this.#change({ kind: 'remove-server', id }, options);
  }

  async bootstrap(configuration: RaftView['configuration']): Promise<void> {
    await this.#ask({ type: 'cluster.bootstrap', configuration });
  }

  hasState(): boolean {
    const node = this.#deps.node();
    // Before the disk is read, callers must not conclude that it is empty.
    return node === undefined || hasState(node);
  }

  async snapshot(): Promise<StoredSnapshot> {
    return (await this.#ask({ type: 'snapshot.create' })) as StoredSnapshot;
  }

  async restore(snapshot: {
    readonly index: number;
    readonly size: number;
    readonly chunks: AsyncIterable<Uint8Array>;
  }): Promise<void> {
    await this.#ask({ type: 'snapshot.restore', ...snapshot, chunks: handleOf(snapshot.chunks) });
  }

  async leadershipTransfer(to?: { readonly id: string; readonly address: string }): Promise<void> {
    await this.#ask({ type: 'leadership.transfer', to: to ?? null });
  }

  async #change(change: MemberChange, { prevIndex }: MemberChangeOptions): Promise<void> {
    await this.#ask({ type: 'configuration.change', change, prevIndex });
  }

  #propose(
    kind: Proposal['kind'],
    data: Uint8Array,
    extensions: Uint8Array | null = null,
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const asker = { resolve, reject: (error: Error) => reject(asConsensusError(error)) };
      const reply = this.#batch.length > 0 ? this.#questions.open(asker) : this.#beginBatch(asker);
      this.#batch.push({ kind, data, extensions, reply });
    });
  }

  /** Returns the reply of the first proposal, which also hears that the batch was not delivered. */
  #beginBatch(first: Asker<unknown>): Reply<unknown> {
    const proposals = this.#batch;
    const reply = this.#questions.open({
      resolve: first.resolve,
      reject: (error) => {
        first.reject(error);
        if (error instanceof UndeliveredError)
          for (const one of proposals) refuse(one.reply, error);
      },
    });
    const node = this.#deps.node();
    const submit = () => this.#submitAfterTurn(proposals, reply);
    if (node?.leadership && node.log.lastIndex - node.appliedIndex >= BUSY_ENTRIES_MIN) {
      void this.#waiters.wait(node.log.lastIndex, GATHER_MS_MAX).then(submit);
    } else submit();
    return reply;
  }

  /** Waits for the end of the turn, not of this callback: each caller has a socket of its own. */
  #submitAfterTurn(proposals: readonly Proposal[], reply: Reply<unknown>): void {
    this.#deps.clock.setTimeout(() => {
      this.#batch = [];
      const wallMs = this.#deps.clock.now();
      this.#deps.post.send('raft', { type: 'proposals.submitted', proposals, wallMs, reply });
    }, 0);
  }

  #ask(question: WithoutReply<Message<Questions>>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const reply: Reply<unknown> = this.#questions.open({
        resolve: (answer) => {
          this.#asked.delete(reply);
          resolve(answer);
        },
        reject: (error) => {
          this.#asked.delete(reply);
          reject(asConsensusError(error));
        },
      });
      this.#asked.add(reply);
      this.#deps.post.send('raft', { ...question, reply } as Message<Questions>);
    });
  }
}

/** Callers always get a `ConsensusError`. An undelivered message means that there is no node. */
function asConsensusError(error: Error): ConsensusError {
  if (error instanceof ConsensusError) return error;
  return new ConsensusError('shutdown', undefined, { cause: error });
}
