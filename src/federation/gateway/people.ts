/**
 * Admits laptops at a hub's gateway. `laptops/protocol.ts` describes their two kinds of connections.
 *
 * The gateway ends the outer TLS of a call, which shows that the caller has the certificate of a person.
 * The connection inside may then use the routes that only local sidecars have, above all those to sites.
 * It has the TLS of the mesh up to the service's sidecar, which decides whether the call is allowed.
 * That sidecar may not learn of a withdrawal, as in a site whose disk is full. So the gateway too ends the
 * connections of a withdrawn certificate.
 */

import { textOf } from '../../base/errors/text.ts';
import { FairShare } from '../../base/fair-share.ts';
import { SECOND_MS } from '../../base/time.ts';
import { readIdentity } from '../../model/ca/identity.ts';
import { senderOf } from '../../model/ip.ts';
import { markOfSerial } from '../../model/withdrawals/mark.ts';
import { RecentReads } from '../../wire/http/recent-reads.ts';
import { discard } from '../../world/join.ts';
import type { Log } from '../../world/log/log.ts';
import { type LimitedWarnings, limitedWarnings } from '../../world/log/repeats.ts';
import { type Bucket, type BucketRules, fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { ByteStream, TlsIdentity, World } from '../../world/world.ts';
import { PEOPLE_CALL_ALPN } from '../laptops/protocol.ts';
import type { ClientHello } from './client-hello.ts';
import { streamUseOf } from './onward.ts';

const HANDSHAKE_MS = 5 * SECOND_MS;
/** The connections that one sender may open to the servers, and its handshakes for calls that may fail. */
export const OF_ONE_SENDER: BucketRules = { rate: 20, burst: 200 };
/** The senders whose buckets are kept. The one that has been quiet for longest is forgotten. */
const SENDERS_MAX = 8_192;
/** The handshakes that are under way. Above that, the busiest sender loses its oldest. */
const HANDSHAKES_MAX = 512;
/** The open connections of one person. A port for all services keeps up to 200. */
const OF_ONE_PERSON_MAX = 1_024;
/** Sidecars get this long to end withdrawn calls first, since only they count them and record the reason. */
const SIDECARS_FIRST_MS = 2 * SECOND_MS;
const WITHDRAWN = 'its certificate was withdrawn';
/** The end of the name of each service in a datacenter, a site or a peer, and of no server. */
const NAME_OF_SERVICE = /\.(internal|external)\.[\da-f-]{36}\.consul$/;

export interface PeopleGateDeps {
  readonly world: Pick<World, 'network' | 'clock'>;
  readonly log: Log;
  readonly ownIdentity: () => Promise<TlsIdentity>;
  readonly readRoots: () => Promise<readonly string[]>;
  /** Reports until the returned function is called. */
  readonly watchMarks: (changed: (withdrawn: ReadonlySet<string>) => void) => () => void;
}

/** A connection in which a person has proved a certificate. */
export interface PersonArrival {
  readonly kind: 'person';
  /** Must be called once, when the connection has ended. */
  ended(): void;
}

export class PeopleGate {
  readonly #deps: PeopleGateDeps;
  readonly #warn: LimitedWarnings;
  readonly #buckets = new Map<string, Bucket>();
  readonly #handshakes = new FairShare<ByteStream>(HANDSHAKES_MAX);
  readonly #openByPerson = new Map<string, number>();
  readonly #open = new Map<ByteStream, { readonly person: string; readonly mark: string }>();
  #withdrawn: ReadonlySet<string> = new Set();
  #stopWatching: (() => void) | undefined;
  /** Begun at the first call, so that a gateway without people reads nothing for them. */
  #reads: RecentReads | undefined;
  /** The roots of the mesh, or why they have never been read. */
  #roots: readonly string[] | string = 'the agent has not answered';

  constructor(deps: PeopleGateDeps) {
    this.#deps = deps;
    this.#warn = limitedWarnings(deps.log, deps.world.clock);
  }

  /** Counts a connection of a caller that has proved nothing yet. False if its sender has opened too many. */
  admits(from: string): boolean {
    const sender = senderOf(from);
    const known = this.#buckets.get(sender) ?? fullBucket(OF_ONE_SENDER);
    const { bucket } = takeToken(known, OF_ONE_SENDER, this.#deps.world.clock.monotonic());
    const isAdmitted = bucket.tokens >= 0;
    this.#buckets.delete(sender);
    this.#buckets.set(sender, isAdmitted ? bucket : known);
    const [quietest = ''] = this.#buckets.size > SENDERS_MAX ? this.#buckets.keys() : [];
    this.#buckets.delete(quietest);
    if (!isAdmitted) this.#refuse(from, `it opens more than ${OF_ONE_SENDER.rate} a second`);
    return isAdmitted;
  }

  /** Takes over a connection whose ClientHello is still unread, and passes on the one inside it. */
  acceptCall(
    plain: ByteStream,
    from: string,
    proven: (inner: ByteStream, arrival: PersonArrival) => void,
  ): void {
    const sender = senderOf(from);
    for (const oldest of this.#handshakes.add(sender, plain)) oldest.destroy();
    this.#secure(plain)
      .then((inner) => {
        const arrival = this.#count(inner);
        this.#refund(sender);
        proven(inner, arrival);
      })
      .catch((error: unknown) => this.#refuse(from, textOf(error)))
      .finally(() => this.#handshakes.remove(sender, plain));
  }

  /** Must be called when the gateway stops. */
  close(): void {
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }

  #endWithdrawn(marks: ReadonlySet<string>): void {
    this.#withdrawn = marks;
    for (const [stream, { person, mark }] of [...this.#open]) {
      if (!marks.has(mark)) continue;
      this.#warn('ended a connection of a laptop', person, { person, reason: WITHDRAWN });
      stream.reset();
    }
  }

  async #secure(plain: ByteStream): Promise<ByteStream> {
    const { world, ownIdentity } = this.#deps;
    const [identity, caPem] = await Promise.all([ownIdentity(), this.#recentRoots()]).catch(
      (error: unknown) => {
        discard(plain);
        throw error;
      },
    );
    return world.network.tlsServer(plain, {
      ...{ identity, caPem, clientCertificate: 'require', sessions: 'none' },
      ...{ alpn: [PEOPLE_CALL_ALPN], minVersion: 'TLSv1.3', handshakeTimeoutMs: HANDSHAKE_MS },
    });
  }

  async #recentRoots(): Promise<readonly string[]> {
    this.#stopWatching ??= this.#deps.watchMarks((marks) => {
      this.#deps.world.clock.setTimeout(() => this.#endWithdrawn(marks), SIDECARS_FIRST_MS);
    });
    if (this.#reads === undefined) {
      this.#reads = new RecentReads(this.#deps.world.clock);
      this.#reads.follow({
        ask: this.#deps.readRoots,
        answered: (roots) => {
          this.#roots = roots;
        },
        // The last roots stay in use while the agent does not answer.
        failed: (error) => {
          if (typeof this.#roots === 'string') this.#roots = textOf(error);
        },
      });
    }
    await this.#reads.refresh();
    if (typeof this.#roots !== 'string') return this.#roots;
    throw new Error(`the roots of the mesh cannot be read: ${this.#roots}`);
  }

  /** Closes the stream and throws, unless it is that of a person who may open another one. */
  #count(stream: ByteStream): PersonArrival {
    const identity = readIdentity(stream.tls?.peer?.uris?.[0] ?? '');
    const mark = markOfSerial(stream.tls?.peer?.serialNumber ?? '') ?? '';
    const person = identity?.kind === 'person' ? identity.name : undefined;
    const open = this.#openByPerson.get(person ?? '') ?? 0;
    const refuse = (reason: string): Error => {
      discard(stream);
      return new Error(reason);
    };
    if (person === undefined) throw refuse('its certificate is not that of a person');
    if (this.#withdrawn.has(mark)) throw refuse(`${person}: ${WITHDRAWN}`);
    if (open >= OF_ONE_PERSON_MAX) throw refuse(`${person} has ${open} open connections`);
    this.#open.set(stream, { person, mark });
    this.#openByPerson.set(person, open + 1);
    const ended = (): void => {
      this.#open.delete(stream);
      const left = (this.#openByPerson.get(person) ?? 0) - 1;
      if (left > 0) this.#openByPerson.set(person, left);
      else this.#openByPerson.delete(person);
    };
    return { kind: 'person', ended };
  }

  /** Many people may share the address of an office. */
  #refund(sender: string): void {
    const bucket = this.#buckets.get(sender);
    if (bucket) this.#buckets.set(sender, { ...bucket, tokens: bucket.tokens + 1 });
  }

  #refuse(from: string, reason: string): void {
    this.#warn('connection of a laptop refused', from, { from, reason });
  }
}

/** Whether a person may ask for this: a service, and none of the protocols of servers and gateways. */
export function isCallOfService({ serverName, alpn }: ClientHello): boolean {
  return NAME_OF_SERVICE.test(serverName ?? '') && streamUseOf(alpn) !== 'plain';
}
