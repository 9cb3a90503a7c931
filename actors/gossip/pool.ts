/** Connects a pool to the world: its clock, its streams, its files and the actors around it. */

import { withFastPath } from '../../machines/fast-path.ts';
import type { PoolConfig } from '../../machines/gossip/config.ts';
import type { ReplyOrder } from '../../machines/gossip/effects.ts';
import { poolFastPath } from '../../machines/gossip/fast-path.ts';
import { type PoolMachineEvent, poolMachine } from '../../machines/gossip/pool.ts';
import type { ReceivedQuery } from '../../machines/gossip/serf-requests.ts';
import type { PoolInput } from '../../machines/gossip/start.ts';
import type { GossipPeer, OutgoingPacket } from '../../machines/routes/gossip.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { CoordinatesView, MembersView, UserEvent } from '../../src/model/cluster/member.ts';
import type { KeyRing } from '../../src/wire/gossip/keyring.ts';
import { labelHeader } from '../../src/wire/gossip/packet.ts';
import { NO_KEY_FITS, NONCE_BYTES, seal } from '../../src/wire/gossip/seal.ts';
import type { Query } from '../../src/wire/gossip/serf.ts';
import {
  EMPTY_SNAPSHOT,
  type SnapshotLine,
  type SnapshotState,
} from '../../src/wire/gossip/snapshot.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { TimerId, World } from '../../src/world/world.ts';
import { objectOf } from '../handles.ts';
import { answer, refuse } from '../replies.ts';
import { timed } from './event-times.ts';
import { Exchanges } from './exchanges.ts';
import { resolveJoinAddresses } from './join-addresses.ts';
import { type KeyRingSource, loadKeyRing } from './keyring-file.ts';
import { loadSnapshot, SnapshotFile } from './snapshot-file.ts';

/** Sends the messages of a pool to other actors. */
export interface PoolOutputs {
  sendPackets(packets: readonly OutgoingPacket[]): void;
  openStream(id: number, to: GossipPeer, timeoutMs: number): void;
  publish(view: MembersView): void;
  publishCoordinates(view: CoordinatesView): void;
  /** Resolves when the keys are on the disk. */
  saveKeys(path: string, ring: KeyRing): Promise<null>;
  deliverEvents(events: readonly UserEvent[]): void;
  deliverQueries(queries: readonly ReceivedQuery[]): void;
}

export interface PoolFiles {
  /** Null: there is no such file. */
  readonly snapshot: string | null;
  readonly keyRing: string | null;
}

export interface PoolDeps {
  readonly world: World;
  readonly log: Log;
  readonly outputs: PoolOutputs;
  readonly config: PoolConfig;
  readonly files: PoolFiles;
  /** Called with each new key ring. */
  readonly keysChanged?: (ring: KeyRing) => void;
  /**
   * Called with the address of a peer whose stream no key decrypts. Datagrams are not reported, since
   * their source can be forged.
   */
  readonly streamUndecryptable?: (address: string) => void;
}

export interface PoolSource {
  readonly world: World;
  readonly log: Log;
  readonly config: PoolConfig;
  readonly snapshot: string | null;
  readonly keyRing: KeyRingSource;
}

/** Reads a pool's files and creates the input of its machine. Rejects when a file is invalid. */
export async function loadPoolInput(source: PoolSource): Promise<PoolInput> {
  const { world, log, config } = source;
  const snapshot =
    source.snapshot === null
      ? EMPTY_SNAPSHOT
      : await loadSnapshot(world, source.snapshot, config.afterLeave);
  const keyRing = await loadKeyRing(world, log, source.keyRing);
  const seed = world.random.uint32();
  return { config, seed, nowMs: world.clock.monotonic(), keyRing, snapshot };
}

/** The machine with its effects. Its input comes from `loadPoolInput`. */
export function createPoolActor(deps: PoolDeps): typeof poolMachine {
  const runtime = new PoolRuntime(deps);
  const machine = poolMachine.provide({
    actions: {
      sendPackets: (_, params) => runtime.sendPackets(params.packets, params.seal),
      openExchanges: ({ self }, params) => {
        runtime.attach(self);
        for (const order of params.orders) runtime.exchanges.start(order);
      },
      answerExchanges: (_, params) => {
        for (const answer of params.answers) runtime.exchanges.answer(answer);
      },
      useStream: (_, params) =>
        runtime.exchanges.use(params.id, objectOf(params.stream), params.keyRing),
      serveStream: ({ self }, params) => {
        runtime.attach(self);
        runtime.exchanges.serve(objectOf(params.stream), params.keyRing);
      },
      dropExchange: (_, params) => runtime.exchanges.fail(params.id, params.error.message),
      resolveAddresses: ({ self }, params) => {
        runtime.attach(self);
        for (const order of params.orders) void runtime.resolve(order.joinId, order.addresses);
      },
      deliverReplies: (_, params) => {
        for (const order of params.replies) deliverReply(order);
      },
      publishMembers: ({ context }, { view }) => {
        const { alive } = context.input.snapshot;
        deps.outputs.publish(alive.size === 0 ? view : { beforeRestart: alive, ...view });
      },
      publishCoordinates: (_, params) => deps.outputs.publishCoordinates(params.view),
      deliverEvents: (_, params) => deps.outputs.deliverEvents(params.events),
      deliverQueries: (_, params) => deps.outputs.deliverQueries(params.queries),
      saveSnapshot: ({ context }, params) => runtime.save(params.lines, context.input.snapshot),
      saveKeyRing: ({ self }, params) => {
        runtime.attach(self);
        runtime.saveKeys(params.keyRing, params.queries);
      },
      writeLogs: (_, params) => {
        for (const line of params.logs) deps.log[line.level](line.text, line.fields);
      },
      note: (_, params) => deps.log[params.level](params.text),
      wake: ({ self }, params) => {
        runtime.attach(self);
        runtime.wake(params.atMs);
      },
      endLeave: (_, params) => {
        runtime.rest();
        for (const leaver of params.leavers) answer(leaver, null);
      },
      refuse: (_, params) => {
        const { event } = params;
        if ('reply' in event) refuse(event.reply, new Error(params.text));
      },
    },
  });
  return timed(withFastPath(machine, poolFastPath), {
    nowMs: () => deps.world.clock.monotonic(),
    stopped: () => runtime.stop(),
    resume: (input) => runtime.resume(input),
  });
}

/** Answers or refuses a question, as the pool has decided. */
export function deliverReply(order: ReplyOrder): void {
  if ('refusal' in order) refuse(order.reply, new Error(order.refusal));
  else answer(order.reply, order.answer);
}

type Send = { send(event: PoolMachineEvent): void };

/** The timer, streams and files of a running pool. */
class PoolRuntime {
  readonly exchanges: Exchanges;
  #snapshot: SnapshotFile | null = null;
  #keyRing: KeyRing | null = null;
  readonly #deps: PoolDeps;
  readonly #label: Buffer;
  #self: Send | null = null;
  #timer: TimerId | null = null;

  constructor(deps: PoolDeps) {
    this.#deps = deps;
    this.#label = labelHeader(deps.config.label);
    const { world, config } = deps;
    const { label, incomingPlaintext, outgoing, compression, timing } = config;
    this.exchanges = new Exchanges(
      world,
      {
        label,
        incomingPlaintext,
        outgoing,
        compression,
        streamTimeoutMs: timing.streamTimeoutMs,
      },
      {
        answered: (id, message) => this.#send({ type: 'exchange.answered', id, message }),
        failed: (id, error) => this.#send({ type: 'exchange.failed', id, error }),
        requested: (id, from, message) =>
          this.#send({ type: 'exchange.requested', id, from, message }),
        refused: (from, error) => {
          if (error === NO_KEY_FITS) deps.streamUndecryptable?.(from.address);
          this.#send({ type: 'exchange.refused', from, error });
        },
        crashed: (error) => deps.log.error('an exchange of gossip state failed', { error }),
        open: (id, to, timeoutMs) => deps.outputs.openStream(id, to, timeoutMs),
      },
    );
  }

  attach(self: Send): void {
    this.#self = self;
  }

  #send(event: PoolMachineEvent): void {
    this.#self?.send(event);
  }

  sendPackets(
    packets: readonly { readonly to: GossipPeer; readonly bytes: Uint8Array }[],
    key: Uint8Array | null,
  ): void {
    const { outputs, world } = this.#deps;
    if (key === null && this.#label.length === 0) {
      outputs.sendPackets(packets);
      return;
    }
    const associated = this.#label.subarray(2);
    outputs.sendPackets(
      packets.map(({ to, bytes }) => {
        const body =
          key === null ? bytes : seal(key, world.random.bytes(NONCE_BYTES), bytes, associated);
        return { to, bytes: this.#label.length === 0 ? body : Buffer.concat([this.#label, body]) };
      }),
    );
  }

  async resolve(joinId: number, addresses: readonly string[]): Promise<void> {
    const { world, config } = this.#deps;
    const found = await resolveJoinAddresses(world.network, addresses, config.port);
    this.#send({ type: 'addresses.resolved', joinId, ...found });
  }

  /** Appends lines to the snapshot file. `facts` is what the file contained at the start. */
  save(lines: readonly SnapshotLine[], facts: SnapshotState): void {
    const { world, log, config, files } = this.#deps;
    if (files.snapshot === null) return;
    const { afterLeave } = config;
    this.#snapshot ??= new SnapshotFile({ world, log, path: files.snapshot, afterLeave, facts });
    this.#snapshot.append(lines);
  }

  /** Has the keys saved, and then lets the pool answer the `queries` that have asked for them. */
  saveKeys(ring: KeyRing, queries: readonly Query[]): void {
    const { files, outputs, keysChanged } = this.#deps;
    if (ring !== this.#keyRing) keysChanged?.(ring);
    this.#keyRing = ring;
    const saved =
      files.keyRing === null ? Promise.resolve(null) : outputs.saveKeys(files.keyRing, ring);
    saved.then(
      () => this.#send({ type: 'keys.written', queries, error: null }),
      (error: unknown) => this.#send({ type: 'keys.written', queries, error: textOf(error) }),
    );
  }

  wake(atMs: number): void {
    const { clock } = this.#deps.world;
    if (this.#timer !== null) clock.clearTimeout(this.#timer);
    const fire = (): void => {
      this.#timer = null;
      this.#send({ type: 'tick' });
    };
    this.#timer = clock.setTimeout(fire, Math.max(0, atMs - clock.monotonic()));
  }

  /** Stops the timer and the streams, and closes the snapshot file. */
  rest(): void {
    if (this.#timer !== null) this.#deps.world.clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.exchanges.stop();
    void this.#snapshot?.close();
  }

  /** Called at the end of a run. The next run of the actor uses this object again. */
  stop(): void {
    this.rest();
    this.#self = null;
  }

  /**
   * The input of a run: the keys and members of the previous run, or else what was read from disk.
   */
  resume(input: PoolInput): PoolInput {
    return {
      ...input,
      nowMs: this.#deps.world.clock.monotonic(),
      keyRing: this.#keyRing ?? input.keyRing,
      snapshot: this.#snapshot?.facts ?? input.snapshot,
    };
  }
}
