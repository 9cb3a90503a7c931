/**
 * The open calls of one sidecar, each with its owner. The sidecar judges all owners again when its view
 * of the rights changes, and resets the calls of those that have lost their right. Only a definite denial
 * ends a call, never a missing answer. An intention or a person's session that has an end needs no message:
 * the sidecar judges that by its own clock.
 */

import { readIdentity } from '../../model/ca/identity.ts';
import { LATE_REASON_MS, type RecordedCall } from '../../model/calls/recorder.ts';
import { hasEnded, nextEnd } from '../../model/intention/expiry.ts';
import type { PeerRoots } from '../../model/peering/peering.ts';
import { describeBar, type Party } from '../../model/withdrawals/bars.ts';
import { markOfSerial } from '../../model/withdrawals/mark.ts';
import { cutError } from '../../world/cuts.ts';
import type { Joined } from '../../world/join-types.ts';
import type { Clock, TimerId } from '../../world/world.ts';
import type { ProxyAgentClient } from './agent-client.ts';
import {
  admits,
  type CallingParty,
  denies,
  doubts,
  findBarIn,
  listEnds,
  NO_RIGHTS,
  type ProxyRights,
  withoutEnded,
} from './rights.ts';

const PEER_GONE = 'the site or peer of its caller may no longer call this service';
const SESSION_OVER = 'the time of its caller is over';

/** The certificates on which a call depends. */
export interface Owner {
  /** The service that the sidecar stands for, and its own certificate. */
  readonly service: string;
  readonly own: Party | undefined;
  /** Set for an inbound call. */
  readonly caller?: CallingParty;
  /** Set for an outbound call, once the other sidecar has taken it. */
  readonly called?: Party;
}

type Call = Pick<Joined, 'destroy'>;
type Recorded = Pick<RecordedCall, 'explain'>;

/** A caller may not call. The message names it, and says why. */
export class Denial extends Error {}

/** Beyond so many owners, those without a call are forgotten. */
const OWNERS_MAX = 1_024;
/** A timer does not notice that the clock is set, so it waits no longer than this for an end. */
const LOOK_MS = 2_000;

interface Owned {
  readonly owner: Owner;
  readonly calls: Set<Call>;
  /** Its calls that broke lately, the oldest first. They count as ended if the owner loses its right. */
  readonly broken: { readonly atMs: number; readonly recorded: Recorded | undefined }[];
}

export interface OpenCallsDeps {
  readonly agent: Pick<ProxyAgentClient, 'authorize'>;
  readonly clock: Pick<Clock, 'monotonic' | 'now' | 'setTimeout' | 'clearTimeout'>;
  /** Gets the number of calls that have ended because the other end has lost its right. */
  readonly ended?: ((service: string, count: number) => void) | undefined;
}

export class OpenCalls {
  readonly #deps: OpenCallsDeps;
  /** Calls with equal owners are judged together. */
  readonly #byOwner = new Map<string, Owned>();
  readonly #keys = new Map<Call, string>();
  /** The view as it was read, and without the intentions that have ended. */
  #given = NO_RIGHTS;
  #rights = NO_RIGHTS;
  /** When the next intention or session ends. The timer runs only while there are calls. */
  #nextEndMs = Infinity;
  #timer: TimerId | undefined;
  /** The trust domains of the peers that may call, once that is known. */
  #peerDomains: ReadonlySet<string> | undefined;
  /** Rises with each change of the rights, so that a call which was opening meanwhile is judged again. */
  #version = 0;

  constructor(deps: OpenCallsDeps) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#keys.size;
  }

  get version(): number {
    return this.#version;
  }

  useRights(rights: ProxyRights): void {
    this.#given = rights;
    this.#judgeAll();
  }

  /** A removed site could otherwise keep a connection that it has opened at the public gateway. */
  usePeers(peers: readonly PeerRoots[]): void {
    this.#peerDomains = new Set(peers.map(({ TrustDomain }) => TrustDomain));
    this.#judgeAll();
  }

  /** Rejects with a `Denial` if the call may not begin, and with another error if that is unknown. */
  async admit(owner: Owner): Promise<void> {
    this.#noticeEnd();
    const reason = this.#findCertainReason(owner);
    if (reason !== undefined) throw new Denial(reason);
    const { caller, service } = owner;
    if (caller !== undefined && !admits(this.#rights, caller)) await this.#ask(service, caller);
  }

  /** Notes a call, or the fuller owner of a known one. `version` is the one at which it was admitted. */
  add(call: Call, owner: Owner, version: number): void {
    this.delete(call);
    if (this.#byOwner.size - this.#keys.size > OWNERS_MAX) this.#forgetIdle(0);
    const key = keyOfOwner(owner);
    const owned = this.#byOwner.get(key) ?? { owner, calls: new Set(), broken: [] };
    this.#byOwner.set(key, owned);
    owned.calls.add(call);
    this.#keys.set(call, key);
    const endMs = endOfSession(owner);
    if (endMs !== 0) this.#nextEndMs = Math.min(this.#nextEndMs, endMs);
    if (version !== this.#version || owner.called !== undefined) this.#judge(owned);
    this.#awaitEnd();
  }

  has(call: Call): boolean {
    return this.#keys.has(call);
  }

  /** `error` is what has broken the call, if anything has. */
  delete(call: Call, error?: Error, recorded?: Recorded): void {
    const key = this.#keys.get(call) ?? '';
    const owned = this.#byOwner.get(key);
    this.#keys.delete(call);
    if (this.#keys.size === 0) this.#stopTimer();
    if (!owned?.calls.delete(call) || error === undefined) return;
    const { clock } = this.#deps;
    this.#forgetBroken(owned, LATE_REASON_MS);
    owned.broken.push({ atMs: clock.monotonic(), recorded });
    // No timer waits for the end of a session that has no call left.
    const endMs = endOfSession(owned.owner);
    if (endMs !== 0 && hasEnded(endMs, clock.now() + LATE_REASON_MS))
      recorded?.explain(SESSION_OVER);
  }

  destroy(): void {
    for (const call of [...this.#keys.keys()]) call.destroy();
  }

  #forgetBroken({ broken }: Owned, keptMs: number): void {
    const nowMs = this.#deps.clock.monotonic();
    while (broken[0] !== undefined && nowMs - broken[0].atMs >= keptMs) broken.shift();
  }

  #forgetIdle(keptMs: number): void {
    for (const [key, owned] of this.#byOwner) {
      this.#forgetBroken(owned, keptMs);
      if (owned.calls.size + owned.broken.length === 0) this.#byOwner.delete(key);
    }
  }

  #judgeAll(): void {
    this.#version += 1;
    this.#forgetIdle(LATE_REASON_MS);
    const all = [...this.#byOwner.values()];
    const [ends, nowMs] = [listEnds(this.#given), this.#deps.clock.now()];
    this.#rights = ends.length === 0 ? this.#given : withoutEnded(this.#given, nowMs);
    this.#nextEndMs = nextEnd([...ends, ...all.map(({ owner }) => endOfSession(owner))], nowMs);
    for (const owned of all) this.#judge(owned);
    this.#awaitEnd();
  }

  #noticeEnd(): void {
    if (this.#nextEndMs !== Infinity && this.#nextEndMs <= this.#deps.clock.now()) this.#judgeAll();
  }

  #awaitEnd(): void {
    if (this.#nextEndMs === Infinity || this.#keys.size === 0 || this.#timer !== undefined) return;
    const { clock } = this.#deps;
    const look = (): void => {
      this.#timer = undefined;
      this.#noticeEnd();
      this.#awaitEnd();
    };
    this.#timer = clock.setTimeout(
      look,
      Math.max(1, Math.min(this.#nextEndMs - clock.now(), LOOK_MS)),
    );
  }

  #stopTimer(): void {
    if (this.#timer !== undefined) this.#deps.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #judge(owned: Owned): void {
    const { caller, service } = owned.owner;
    const reason = this.#findCertainReason(owned.owner);
    if (reason !== undefined) this.#end(owned, [...owned.calls], reason);
    else if (caller !== undefined && doubts(this.#rights, caller)) {
      // Calls that begin later are admitted on later grounds.
      const judged = [...owned.calls];
      this.#ask(service, caller).catch((error: unknown) => {
        if (error instanceof Denial) this.#end(owned, judged, error.message);
        else if (denies(this.#rights, caller)) this.#end(owned, judged, `${caller.uri} is denied`);
      });
    }
  }

  #end(owned: Owned, judged: readonly Call[], reason: string): void {
    const open = judged.filter((call) => this.has(call));
    this.#forgetBroken(owned, LATE_REASON_MS);
    const count = open.length + owned.broken.length;
    for (const { recorded } of owned.broken.splice(0)) recorded?.explain(reason);
    for (const call of open) {
      this.delete(call);
      call.destroy(cutError(reason));
    }
    // If this end has lost its right, the other one counts the calls.
    if (count > 0 && !this.#isOwnWithdrawn(owned.owner))
      this.#deps.ended?.(owned.owner.service, count);
  }

  #isOwnWithdrawn({ own }: Owner): boolean {
    return own !== undefined && findBarIn(this.#rights, own) === 'withdrawn';
  }

  /** What ends a call without a question to the agent, since no later write takes it back. */
  #findCertainReason(owner: Owner): string | undefined {
    const { service, caller, called } = owner;
    if (this.#isOwnWithdrawn(owner))
      return `the certificate of this sidecar of ${service} was withdrawn`;
    if (called !== undefined) {
      const bar = findBarIn(this.#rights, called);
      return bar && `${called.uri} is refused: ${describeBar(bar, called)}`;
    }
    const endMs = endOfSession(owner);
    if (endMs !== 0 && hasEnded(endMs, this.#deps.clock.now())) return SESSION_OVER;
    if (!caller?.isOfPeer) return undefined;
    const isGone = this.#peerDomains?.has(readIdentity(caller.uri)?.host ?? '') === false;
    return isGone ? PEER_GONE : undefined;
  }

  async #ask(service: string, { uri, serialNumber, peer }: CallingParty): Promise<void> {
    const decision = await this.#deps.agent.authorize(service, uri, colonHex(serialNumber), peer);
    if (!decision.Authorized) throw new Denial(`${uri} is denied: ${decision.Reason}`);
  }
}

/** 0 unless a person has made the call. */
function endOfSession({ caller }: Owner): number {
  if (!caller?.uri.includes('/people/')) return 0;
  const untilMs = readIdentity(caller.uri)?.person?.untilMs;
  return untilMs === undefined ? 0 : Math.max(1, untilMs);
}

/** A renewed certificate has the same mark, and so the same owner. */
function keyOfOwner({ service, own, caller, called }: Owner): string {
  const keyOfParty = (party?: Party) => party && `${party.uri} ${markOfSerial(party.serialNumber)}`;
  return `${service} ${keyOfParty(own)} ${keyOfParty(caller)} ${caller?.peer} ${keyOfParty(called)}`;
}

/** `0a:1b`, as Consul writes serial numbers. */
function colonHex(hex: string): string {
  return hex.toLowerCase().match(/../g)?.join(':') ?? '';
}
