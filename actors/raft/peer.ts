/**
 * Sends raft requests to one other server. Appends are pipelined on a connection of their own, so
 * that heartbeats and votes never wait behind them. A snapshot uses a third connection.
 */

import type { PeerAnswer, PeerMessage } from '../../machines/raft/node.ts';
import { toError } from '../../src/base/errors/text.ts';
import type { StoredSnapshot } from '../../src/state/consensus.ts';
import { encodeConfiguration, encodePeers } from '../../src/wire/raft/configuration.ts';
import {
  type InstallSnapshotRequest,
  type InstallSnapshotResponse,
  PROTOCOL_VERSION,
  type RaftRequest,
  type RaftResponse,
  SNAPSHOT_VERSION_MAX,
} from '../../src/wire/raft/messages.ts';
import type { RaftServer } from '../../src/wire/raft/servers.ts';
import { encodeRequest, ResponseParser, requestParts } from '../../src/wire/raft/transport.ts';
import type { ByteStream, Clock } from '../../src/world/world.ts';
import { WritePace } from '../../src/world/write-pace.ts';
import { PeerConnection, type PeerConnectionOptions, RPC_TIMEOUT_MS } from './peer-connection.ts';
import { askPreVote, type PreVote } from './pre-vote.ts';

/** Bytes of a snapshot for which its timeout grows by 10 s. */
const SNAPSHOT_STEP_BYTES = 262_144;

/** Concurrent pre-vote requests to one peer, each on its own connection. */
const PRE_VOTES_MAX = 4;

/** Opens a connection on which raft messages can be sent at once. */
export type RaftDial = (peer: {
  readonly id: string;
  readonly address: string;
}) => Promise<ByteStream>;

export interface PeerOptions {
  readonly clock: Clock;
  readonly self: { readonly id: string; readonly address: string };
  readonly dial: RaftDial;
  /** Timeout of heartbeats and votes: a later answer cannot keep or win leadership. */
  readonly controlTimeoutMs?: number;
  newestSnapshot(): Promise<StoredSnapshot>;
  answered(answer: PeerAnswer): void;
}

export class Peer {
  server: RaftServer;
  readonly #options: PeerOptions;
  readonly #lane: PeerConnectionOptions;
  readonly #appends: PeerConnection;
  readonly #control: PeerConnection;
  /** Pre-vote requests without an answer, the newest last. */
  readonly #preVotes: PreVote[] = [];
  #snapshotStream: ByteStream | undefined;
  #closed = false;

  constructor(server: RaftServer, options: PeerOptions) {
    this.server = server;
    this.#options = options;
    this.#lane = { clock: options.clock, dial: () => options.dial(this.server) };
    this.#appends = new PeerConnection(this.#lane);
    const { controlTimeoutMs: timeoutMs } = options;
    this.#control = new PeerConnection({
      ...this.#lane,
      ...(timeoutMs !== undefined && { timeoutMs }),
    });
  }

  send(message: PeerMessage): void {
    if (message.kind === 'snapshot') {
      this.#sendSnapshot(message).then(
        (answer) => this.#answered(answer),
        (error: unknown) => this.#failed(message, toError(error)),
      );
      return;
    }
    if (message.kind === 'pre-vote') {
      this.#askPreVote(message);
      return;
    }
    const request: RaftRequest =
      message.kind === 'append' || message.kind === 'heartbeat'
        ? { rpc: 'append-entries', body: message.body }
        : message.request;
    const lane = message.kind === 'append' ? this.#appends : this.#control;
    lane.send({
      rpc: request.rpc,
      term: message.term,
      encode: () => encodedOnce(request),
      answered: (body) => {
        const stranger = this.#strangerIn(body);
        if (stranger !== undefined) {
          this.#failed(message, stranger);
          return;
        }
        const answer = answerTo(message, body);
        if (answer !== undefined) this.#answered(answer);
      },
      failed: (error) => this.#failed(message, error),
    });
  }

  close(): void {
    this.#closed = true;
    this.#appends.close();
    this.#control.close();
    for (const preVote of [...this.#preVotes]) preVote.cancel();
    this.#snapshotStream?.destroy();
  }

  /**
   * The error when another server answers than the expected one. A server that lost its disk
   * returns with a new ID at the same address, and its answers must not count for the old ID.
   * hashicorp/raft before 1.3.7 does not send an ID.
   */
  #strangerIn({ ID }: { readonly ID?: string | undefined }): Error | undefined {
    const { id, address } = this.server;
    if (ID === undefined || ID === '' || ID === id) return undefined;
    return new Error(`${ID} answers at ${address}, where ${id} is expected`);
  }

  /**
   * Earlier requests stay open. A busy peer may answer only after the next one is sent, and the
   * late answer still counts.
   */
  #askPreVote(message: Extract<PeerMessage, { kind: 'pre-vote' }>): void {
    const { kind, term, request } = message;
    if (this.#preVotes.length >= PRE_VOTES_MAX) this.#preVotes.shift()?.cancel();
    const preVote = askPreVote(
      this.#lane,
      { term, request },
      (response) => {
        this.#preVoteOver(preVote);
        this.#answered({ kind, term, response });
      },
      (error) => {
        this.#preVoteOver(preVote);
        this.#failed(message, error);
      },
    );
    this.#preVotes.push(preVote);
  }

  #preVoteOver(preVote: PreVote): void {
    const at = this.#preVotes.indexOf(preVote);
    if (at !== -1) this.#preVotes.splice(at, 1);
  }

  #answered(answer: PeerAnswer): void {
    if (!this.#closed) this.#options.answered(answer);
  }

  #failed(message: PeerMessage, error: Error): void {
    const epoch = 'epoch' in message ? message.epoch : 0;
    this.#answered({ kind: 'failed', of: message.kind, term: message.term, epoch, error });
  }

  /** Streams the newest snapshot at the pace of the peer. */
  async #sendSnapshot(message: Extract<PeerMessage, { kind: 'snapshot' }>): Promise<PeerAnswer> {
    const { clock, self, newestSnapshot } = this.#options;
    const snapshot = await newestSnapshot();
    const stream = await this.#options.dial(this.server);
    this.#snapshotStream = stream;
    const exchange = new SnapshotExchange(stream);
    const steps = Math.max(1, Math.floor(snapshot.size / SNAPSHOT_STEP_BYTES));
    const timer = clock.setTimeout(
      () => exchange.fail(new Error('the snapshot was not taken in time: i/o timeout')),
      RPC_TIMEOUT_MS * steps,
    );
    try {
      const body = snapshotRequest(snapshot, message.term, self);
      await exchange.write(encodeRequest({ rpc: 'install-snapshot', body }));
      for await (const chunk of snapshot.chunks()) await exchange.write(chunk);
      const response = await exchange.response;
      const stranger = this.#strangerIn(response);
      if (stranger !== undefined) throw stranger;
      const { epoch, term } = message;
      return { kind: 'snapshot', term, epoch, index: snapshot.index, response };
    } finally {
      clock.clearTimeout(timer);
      stream.destroy();
      this.#snapshotStream = undefined;
    }
  }
}

/**
 * The request that was encoded last. One request to several peers is sent to them in a row, so it
 * is encoded only once.
 */
let latest:
  | { readonly body: RaftRequest['body']; readonly parts: readonly Uint8Array[] }
  | undefined;

function encodedOnce(request: RaftRequest): readonly Uint8Array[] {
  const { body } = request;
  if (latest?.body !== body) latest = { body, parts: requestParts(request) };
  return latest.parts;
}

function snapshotRequest(
  snapshot: StoredSnapshot,
  term: number,
  self: { readonly id: string; readonly address: string },
): InstallSnapshotRequest {
  return {
    ProtocolVersion: PROTOCOL_VERSION,
    ID: self.id,
    Addr: self.address,
    SnapshotVersion: SNAPSHOT_VERSION_MAX,
    Term: term,
    Leader: self.address,
    LastLogIndex: snapshot.index,
    LastLogTerm: snapshot.term,
    Peers: encodePeers(snapshot.configuration),
    Configuration: encodeConfiguration(snapshot.configuration),
    ConfigurationIndex: snapshot.configurationIndex,
    Size: snapshot.size,
  };
}

/** Messages on the two connections that are kept open. */
type ConnectionMessage = Exclude<PeerMessage, { readonly kind: 'snapshot' | 'pre-vote' }>;

function answerTo(message: ConnectionMessage, body: RaftResponse['body']): PeerAnswer | undefined {
  const { term } = message;
  switch (message.kind) {
    case 'append': {
      const { epoch, sentAtMs, lastIndex } = message;
      const prevIndex = message.body.PrevLogEntry;
      const response = body as never;
      return { kind: 'append', term, epoch, sentAtMs, prevIndex, lastIndex, response };
    }
    case 'heartbeat': {
      const { round, sentAtMs } = message;
      return { kind: 'heartbeat', term, round, sentAtMs, response: body as never };
    }
    case 'vote':
      return { kind: 'vote', term, response: body as never };
    case 'timeout-now':
      return undefined;
    default:
      return message satisfies never;
  }
}

/** A connection that carries one snapshot and its answer. */
class SnapshotExchange {
  readonly response: Promise<InstallSnapshotResponse>;
  readonly #stream: ByteStream;
  #resolve: (body: InstallSnapshotResponse) => void = () => {};
  #reject: (error: Error) => void = () => {};
  #error: Error | undefined;
  readonly #pace = new WritePace();

  constructor(stream: ByteStream) {
    this.#stream = stream;
    this.response = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    // `write` throws the error too. Without this handler, the rejection could be unhandled.
    this.response.catch(() => {});
    const parser = new ResponseParser({
      response: (_, error, body) => {
        if (error !== '' || body === null) this.fail(new Error(error || 'an empty answer'));
        else this.#resolve(body as InstallSnapshotResponse);
      },
      failed: (reason) => this.fail(new Error(`the peer does not speak raft: ${reason}`)),
    });
    parser.expect('install-snapshot');
    stream.listen({
      data: (chunk) => parser.feed(chunk),
      drain: () => this.#pace.drained(),
      end: () => this.fail(new Error('the peer has closed the connection')),
      closed: (error) => this.fail(error ?? new Error('the connection is closed')),
    });
  }

  fail(error: Error): void {
    this.#error ??= error;
    this.#reject(error);
    this.#pace.end();
  }

  async write(chunk: Uint8Array): Promise<void> {
    if (this.#error !== undefined) throw this.#error;
    if (this.#stream.write(chunk)) return;
    await this.#pace.room();
    if (this.#error !== undefined) throw this.#error;
  }
}
