/**
 * A client that takes a lock with a session of its own, holds it for a while, then releases it,
 * destroys the session or stops renewing it. Records all answers.
 */

import { textOf } from '../../../src/base/errors/text.ts';
import { RegisterRequest } from '../../../src/model/catalog/catalog.ts';
import { DirEntry, KVSRequest } from '../../../src/model/kv/kv.ts';
import { Session, SessionRequest, SessionSpecificRequest } from '../../../src/model/kv/session.ts';
import { CATALOG_REGISTER } from '../../../src/rpc/methods/catalog.ts';
import { KVS_APPLY } from '../../../src/rpc/methods/kvs.ts';
import { SESSION_APPLY, SESSION_RENEW } from '../../../src/rpc/methods/session.ts';
import { pause } from '../../../src/world/pause.ts';
import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import type { Clock } from '../../../src/world/world.ts';
import type { LockCall, LockOperation } from '../linearizability/lock.ts';
import type { Callee } from './access.ts';
import { CALL_TIMEOUT_MS, refusedUndone } from './caller.ts';
import type { Cluster } from './cluster.ts';
import { DATACENTER } from './datacenter.ts';
import { SESSION_HASTE } from './endpoints.ts';
import { optionsOf } from './registers.ts';
import { limited } from './time-limit.ts';

const KEY = 'lock';
const NODE = 'lockers';
const PAUSE_MS_MAX = 150;
const HOLD_MS_MAX = 400;
/** A session with this TTL expires within a run when it is not renewed. */
export const MORTAL_TTL = '10s';
/** It never expires before that: a client that renews it more often keeps it. */
const MORTAL_MS = 10_000 / SESSION_HASTE;
const RENEW_MS_MAX = 400;
/** Share of renewals that come too late, as from a frozen client: about when the TTL ends. */
const LATE_SHARE = 0.1;
const LATE_MS = [1.8 * MORTAL_MS, 2.3 * MORTAL_MS] as const;
/** Sessions without a TTL, or with one much longer than a run, do not expire by themselves. */
const TTLS = ['', '10m', MORTAL_TTL, MORTAL_TTL] as const;
/** Share of the sessions with a short TTL that are left to expire. */
const LEFT_SHARE = 0.3;

interface OwnSession {
  readonly id: string;
  readonly name: string;
  readonly mortal: boolean;
  /** When the last acknowledged request that created or renewed it was sent. */
  renewedAt: number;
  /** When its destruction was acknowledged. */
  endedAt: number;
  /** `left`: not renewed any more; `forgotten`: not renewed for a while. */
  state: 'kept' | 'forgotten' | 'left';
}

export class Locker {
  readonly #calls: LockOperation[] = [];
  readonly #sessions: OwnSession[] = [];
  readonly #name: string;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #clock: Clock;
  readonly #agent: Callee | undefined;
  /** The session that it destroyed last. */
  #ended: string | undefined;
  /** Number of sessions that it has requested. */
  #asked = 0;
  #stopped = false;
  #busy = false;

  /** `agent`: called instead of the servers. */
  constructor(name: string, cluster: Cluster, random: SeededRandom, clock: Clock, agent?: Callee) {
    this.#agent = agent;
    this.#name = name;
    this.#cluster = cluster;
    this.#random = random;
    this.#clock = clock;
  }

  /** All recorded calls, and the time from which each session may have expired. */
  get history(): readonly LockOperation[] {
    const ends = this.#sessions
      .filter(({ mortal, renewedAt, endedAt }) => mortal && endedAt > renewedAt + MORTAL_MS)
      .filter((session) => this.#endMatters(session))
      .map((session) => this.#endOf(session));
    return [...this.#calls, ...ends];
  }

  /**
   * The first of `living` that was created twice: same name, but another ID than the one returned.
   */
  madeTwice(living: readonly Session[]): Session | undefined {
    return living.find(({ ID, Name }) =>
      this.#sessions.some(({ id, name }) => name === Name && id !== ID),
    );
  }

  /** Until it has destroyed its last session, or has given up on that. */
  get busy(): boolean {
    return this.#busy;
  }

  start(): void {
    void this.#work();
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Renews the session that it has destroyed: a replaced leader might still find it alive. */
  async askOfEnded(server: Callee): Promise<void> {
    if (this.#ended !== undefined)
      await this.#call({ kind: 'renew', session: this.#ended }, server);
  }

  async #work(): Promise<void> {
    this.#busy = true;
    while (!this.#stopped) {
      const session = await this.#begin();
      if (session !== undefined) await this.#use(session);
      await this.#rest(PAUSE_MS_MAX);
    }
    this.#busy = false;
  }

  /** Tries until it holds the lock, holds it, releases it; sometimes the session expires first. */
  async #use(own: OwnSession): Promise<void> {
    const { id: session, mortal } = own;
    if (mortal) void this.#keep(own);
    for (let rounds = 1 + Math.floor(this.#random.float() * 4); rounds > 0; rounds--) {
      if (this.#stopped) break;
      const held = await this.#call({ kind: 'acquire', session });
      await this.#rest(held === true ? HOLD_MS_MAX : PAUSE_MS_MAX);
      if (mortal && this.#random.chance(LATE_SHARE)) await this.#comeLate(own);
      if (held !== true || this.#random.chance(0.3)) continue;
      await this.#call({ kind: 'release', session });
    }
    own.state = 'left';
    if (mortal && this.#random.chance(LEFT_SHARE)) return;
    if ((await this.#call({ kind: 'destroy', session })) !== true) return;
    own.endedAt = this.#cluster.simulation.nowMs;
    this.#ended = session;
  }

  /** Renews a session while it is in use. */
  async #keep(own: OwnSession): Promise<void> {
    for (;;) {
      await this.#rest(RENEW_MS_MAX);
      if (own.state === 'left') return;
      if (own.state === 'kept') await this.#renew(own);
    }
  }

  async #comeLate(own: OwnSession): Promise<void> {
    own.state = 'forgotten';
    await pause(this.#clock, this.#random.between(...LATE_MS));
    await this.#renew(own);
    own.state = 'kept';
  }

  async #renew(own: OwnSession): Promise<void> {
    const askedAt = this.#cluster.simulation.nowMs;
    const renewed = await this.#call({ kind: 'renew', session: own.id });
    if (renewed === true) own.renewedAt = askedAt;
  }

  /**
   * Whether the session may have held the lock at its end, or had a call rejected afterwards. An
   * expiry that explains nothing only makes the search longer: it may have happened at any time.
   */
  #endMatters({ id, renewedAt }: OwnSession): boolean {
    const calls = this.#calls.filter(({ call }) => call.session === id);
    const last = calls.findLast(({ call }) => call.kind === 'acquire' || call.kind === 'release');
    const given = last?.call.kind === 'release' ? last.answer?.done === true : false;
    const never =
      last === undefined || (last.call.kind === 'acquire' && last.answer?.done === false);
    const after = calls.filter(({ answeredAt }) => answeredAt > renewedAt + MORTAL_MS);
    return !(given || never) || after.some(({ answer }) => answer?.done === false);
  }

  /** The TTL is over: the session may expire at any later time, without notice to the client. */
  #endOf({ id, renewedAt }: OwnSession): LockOperation {
    return {
      caller: this.#name,
      call: { kind: 'destroy', session: id },
      calledAt: renewedAt + MORTAL_MS,
      answer: undefined,
      answeredAt: Number.POSITIVE_INFINITY,
    };
  }

  /** Creates a session; `undefined` when none was returned. */
  async #begin(): Promise<OwnSession | undefined> {
    const node = RegisterRequest.of({ Datacenter: DATACENTER, Node: NODE, Address: '10.9.0.2' });
    const TTL = TTLS[Math.floor(this.#random.float() * TTLS.length)] as (typeof TTLS)[number];
    this.#asked += 1;
    const name = `${this.#name}.${this.#asked}`;
    const request = SessionRequest.of({
      Datacenter: DATACENTER,
      Op: 'create',
      Session: Session.of({
        Name: name,
        Node: NODE,
        Behavior: this.#random.chance(0.5) ? 'release' : 'delete',
        TTL,
        NodeChecks: [],
      }),
    });
    try {
      const registered = this.#chosen().call(CATALOG_REGISTER, node);
      await limited(registered, this.#clock, CALL_TIMEOUT_MS);
      const renewedAt = this.#cluster.simulation.nowMs;
      const made = this.#chosen().call(SESSION_APPLY, request);
      const id = await limited(made, this.#clock, CALL_TIMEOUT_MS);
      const mortal = TTL === MORTAL_TTL;
      const endedAt = Number.POSITIVE_INFINITY;
      const session = { id, name, mortal, renewedAt, endedAt, state: 'kept' } as const;
      this.#sessions.push(session);
      return session;
    } catch {
      return undefined;
    }
  }

  /** Returns whether the call took effect; `undefined` when that is unknown. */
  async #call(call: LockCall, server = this.#chosen()): Promise<boolean | undefined> {
    const { simulation } = this.#cluster;
    const calledAt = simulation.nowMs;
    let done: boolean | undefined;
    try {
      done = await limited(asked(server, call, this.#name), this.#clock, CALL_TIMEOUT_MS);
    } catch (error) {
      const text = textOf(error);
      if (refusedUndone(text)) return undefined;
      // Rejected because the session has ended in this server's store.
      if (text.includes('invalid session')) done = false;
      // A renewal of unknown outcome counts as none.
      if (call.kind === 'renew') return undefined;
    }
    const answer = done === undefined ? undefined : { done };
    const { nowMs: answeredAt } = simulation;
    this.#calls.push({ caller: this.#name, call, calledAt, answer, answeredAt });
    return done;
  }

  #chosen(): Callee {
    const { leader, servers } = this.#cluster;
    const anybody = servers[Math.floor(this.#random.float() * servers.length)] as Callee;
    return this.#agent ?? leader ?? anybody;
  }

  #rest(msMax: number): Promise<void> {
    return pause(this.#clock, this.#random.between(1, msMax));
  }
}

async function asked(server: Callee, call: LockCall, name: string): Promise<boolean> {
  const { kind, session } = call;
  if (kind === 'renew') {
    const own = { Datacenter: DATACENTER, SessionID: session };
    const options = await optionsOf(server, 'default');
    const { Sessions } = await server.call(
      SESSION_RENEW,
      SessionSpecificRequest.of({ ...own, ...options }),
    );
    return Sessions !== null;
  }
  if (kind === 'destroy') {
    const request = { Datacenter: DATACENTER, Op: 'destroy', Session: Session.of({ ID: session }) };
    await server.call(SESSION_APPLY, SessionRequest.of(request));
    return true;
  }
  const DirEnt = DirEntry.of({ Key: KEY, Value: Buffer.from(name), Session: session });
  const Op = kind === 'acquire' ? 'lock' : 'unlock';
  return server.call(KVS_APPLY, KVSRequest.of({ Datacenter: DATACENTER, Op, DirEnt }));
}
