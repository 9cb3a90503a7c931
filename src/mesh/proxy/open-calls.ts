/**
 * The open calls of one sidecar, each with its owner. The sidecar judges all owners again when its view
 * of the rights changes, and resets the calls of those that have lost their right. Only a definite denial
 * ends a call, never a missing answer.
 */

import { readIdentity } from '../../model/ca/identity.ts';
import type { PeerRoots } from '../../model/peering/peering.ts';
import { describeBar, type Party } from '../../model/withdrawals/bars.ts';
import { markOfSerial } from '../../model/withdrawals/mark.ts';
import { cutError } from '../../world/cuts.ts';
import type { Joined } from '../../world/join-types.ts';
import type { Clock } from '../../world/world.ts';
import type { ProxyAgentClient } from './agent-client.ts';
import {
  admits,
  type CallingParty,
  denies,
  doubts,
  findBarIn,
  NO_RIGHTS,
  type ProxyRights,
} from './rights.ts';

const PEER_GONE = 'the site or peer of its caller may no longer call this service';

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

/** A caller may not call. The message names it, and says why. */
export class Denial extends Error {}

/** A gateway or the other sidecar may reset a call first. One that broke so lately still counts as ended. */
const LATELY_MS = 3_000;
/** Beyond so many owners, those without a call are forgotten. */
const OWNERS_MAX = 1_024;

interface Owned {
  readonly owner: Owner;
  readonly calls: Set<Call>;
  /** How many of its calls broke in a row, each lately after the one before, and when the last one did. */
  broken: number;
  brokenAtMs: number;
}

export interface OpenCallsDeps {
  readonly agent: Pick<ProxyAgentClient, 'authorize'>;
  readonly clock: Pick<Clock, 'monotonic'>;
  /** Gets the number of calls that have ended because the other end has lost its right. */
  readonly ended?: ((service: string, count: number) => void) | undefined;
}

export class OpenCalls {
  readonly #deps: OpenCallsDeps;
  /** Calls with equal owners are judged together. */
  readonly #byOwner = new Map<string, Owned>();
  readonly #keys = new Map<Call, string>();
  #rights = NO_RIGHTS;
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
    this.#rights = rights;
    this.#judgeAll();
  }

  /** A removed site could otherwise keep a connection that it has opened at the public gateway. */
  usePeers(peers: readonly PeerRoots[]): void {
    this.#peerDomains = new Set(peers.map(({ TrustDomain }) => TrustDomain));
    this.#judgeAll();
  }

  /** Rejects with a `Denial` if the call may not begin, and with another error if that is unknown. */
  async admit(owner: Owner): Promise<void> {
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
    const owned = this.#byOwner.get(key) ?? { owner, calls: new Set(), broken: 0, brokenAtMs: 0 };
    this.#byOwner.set(key, owned);
    owned.calls.add(call);
    this.#keys.set(call, key);
    if (version !== this.#version || owner.called !== undefined) this.#judge(owned);
  }

  has(call: Call): boolean {
    return this.#keys.has(call);
  }

  /** `error` is what has broken the call, if anything has. */
  delete(call: Call, error?: Error): void {
    const key = this.#keys.get(call) ?? '';
    const owned = this.#byOwner.get(key);
    this.#keys.delete(call);
    if (!owned?.calls.delete(call) || error === undefined) return;
    owned.broken = this.#countBroken(owned, LATELY_MS) + 1;
    owned.brokenAtMs = this.#deps.clock.monotonic();
  }

  destroy(): void {
    for (const call of [...this.#keys.keys()]) call.destroy();
  }

  #countBroken({ broken, brokenAtMs }: Owned, withinMs: number): number {
    return this.#deps.clock.monotonic() - brokenAtMs < withinMs ? broken : 0;
  }

  #forgetIdle(keptMs: number): void {
    for (const [key, owned] of this.#byOwner) {
      if (owned.calls.size + this.#countBroken(owned, keptMs) === 0) this.#byOwner.delete(key);
    }
  }

  #judgeAll(): void {
    this.#version += 1;
    this.#forgetIdle(LATELY_MS);
    for (const owned of [...this.#byOwner.values()]) this.#judge(owned);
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
    const count = open.length + this.#countBroken(owned, LATELY_MS);
    owned.broken = 0;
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
    if (!caller?.isOfPeer) return undefined;
    const isGone = this.#peerDomains?.has(readIdentity(caller.uri)?.host ?? '') === false;
    return isGone ? PEER_GONE : undefined;
  }

  async #ask(service: string, { uri, serialNumber, peer }: CallingParty): Promise<void> {
    const decision = await this.#deps.agent.authorize(service, uri, colonHex(serialNumber), peer);
    if (!decision.Authorized) throw new Denial(`${uri} is denied: ${decision.Reason}`);
  }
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
