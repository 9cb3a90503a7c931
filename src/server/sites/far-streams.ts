/**
 * Carries the stream of a peering between a site and a datacenter that is not its hub. The site opens it in
 * its link, as it does for a partner. The hub's leader passes its bytes on in calls of `Site.Relay`, which
 * find the other leader on any path of the federation.
 *
 *     hub's leader                 the other leader
 *     open              -->        writes the peering if it is new, and takes the stream
 *     write, bytes      -->        one at a time
 *     read              -->
 *                       <--        bytes; none after a minute. The hub asks again at once.
 *     close             -->
 *
 * Any failure ends the stream, and the site opens a new one. The calls of services do not pass here.
 */

import { toError } from '../../base/errors/text.ts';
import { MINUTE_MS } from '../../base/time.ts';
import {
  CONFIRMED_DOMAIN_META,
  markOf,
  readSiteDomain,
  siteNamed,
} from '../../federation/sites/records.ts';
import { randomUuid } from '../../model/uuid.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { type RelayRequest, SITE_RELAY } from '../../rpc/methods/sites.ts';
import { peeringByName } from '../../state/store/read/peering.ts';
import { MadeStream } from '../../world/made-stream.ts';
import { pauseUnless } from '../../world/pause.ts';
import { WaitController } from '../../world/signals.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import { writePeering } from '../peering/writes.ts';
import { type EndDeps, PeeringStreams } from './end.ts';
import { createLinkedPeering } from './peerings.ts';

/** How long a read or a write waits for the stream. */
const WAIT_MS = MINUTE_MS;
/** Beyond so many unread bytes, the peering is asked to pause. */
const UNREAD_BYTES_MAX = 256 * 1024;
const NOWHERE = { address: '', port: 0 };
const NO_ENDS = { local: NOWHERE, remote: NOWHERE };
const NO_BYTES = new Uint8Array(0);

/** At the hub: the stream to `datacenter` for one of its sites. */
export function openFarStream(
  deps: EndDeps,
  site: { readonly name: string; readonly key: string },
  datacenter: string,
): ByteStream | Error {
  const Domain = readSiteDomain(deps.store.view(), site);
  if (Domain === '') return new Error('the site has not told its hub its trust domain');
  const Session = randomUuid(deps.random);
  const over = new WaitController();
  const ask = (Step: string, Offset = 0, Bytes: Uint8Array = NO_BYTES) => {
    const named = { Datacenter: datacenter, Site: site.name, Mark: markOf(site.key), Session };
    const request = { Step, Offset, Bytes, Domain, Token: deps.federationToken(), ...named };
    return deps.forwarder.call(SITE_RELAY, request, Step === 'close' ? undefined : over.signal);
  };
  const fail = (error: unknown): void => stream.reset(toError(error));
  const opened = ask('open');
  let [writes, sent, resume] = [opened.then(() => {}), 0, (): void => {}];
  const stream: MadeStream = new MadeStream(NO_ENDS, {
    written: (chunk) => {
      const offset = sent;
      sent += chunk.length;
      writes = writes.then(() => ask('write', offset, chunk)).then(() => stream.drained());
      writes.catch(fail);
      return false;
    },
    ended: () => void writes.then(() => stream.reset(), fail),
    resumed: () => resume(),
    closed: () => {
      over.abort();
      resume();
      // Without this notice, the other leader ends the stream when no read comes.
      ask('close').catch(() => {});
    },
  });
  const read = async (): Promise<void> => {
    await writes;
    for (let received = 0; !over.signal.aborted;) {
      const { Bytes } = await ask('read', received);
      if (!Bytes?.length) continue;
      received += Bytes.length;
      if (!stream.push(Bytes) && !over.signal.aborted) {
        await new Promise<void>((resolve) => {
          resume = resolve;
        });
      }
    }
  };
  read().catch(fail);
  return stream;
}

/** At the other datacenter: its end of one such stream. */
class FarEnd {
  readonly session: string;
  readonly stream: MadeStream;
  readonly #clock: Clock;
  #unread: Uint8Array[] = [];
  #unreadBytes = 0;
  #offsets = { read: 0, write: 0 };
  #changed = new WaitController();
  #readAtMs: number;
  #isOver = false;

  constructor(clock: Clock, session: string, closed: () => void) {
    this.session = session;
    this.#clock = clock;
    this.#readAtMs = clock.monotonic();
    const wake = (): void => {
      this.#changed.abort();
      this.#changed = new WaitController();
    };
    this.stream = new MadeStream(NO_ENDS, {
      written: (chunk) => {
        this.#unread.push(chunk);
        this.#unreadBytes += chunk.length;
        wake();
        return this.#unreadBytes < UNREAD_BYTES_MAX;
      },
      ended: () => this.stream.pushEnd(),
      resumed: wake,
      closed: () => {
        this.#isOver = true;
        wake();
        closed();
      },
    });
    void this.#watchReads();
  }

  async write({ Offset, Bytes }: RelayRequest): Promise<void> {
    this.#advance('write', Offset, Bytes?.length ?? 0);
    this.stream.push(Bytes ?? NO_BYTES);
    await this.#until(() => this.stream.isFlowing);
    if (!this.stream.isFlowing)
      throw new RpcError('the peering does not take the bytes of its site');
  }

  async read({ Offset }: RelayRequest): Promise<Uint8Array> {
    this.#readAtMs = this.#clock.monotonic();
    await this.#until(() => this.#unreadBytes > 0);
    const bytes = Buffer.concat(this.#unread.splice(0));
    this.#unreadBytes = 0;
    if (this.#isOver && bytes.length === 0) throw ended();
    this.#advance('read', Offset, bytes.length);
    this.stream.drained();
    return bytes;
  }

  /** A call that a server has repeated, or whose answer was lost, must not leave a gap in the stream. */
  #advance(step: 'read' | 'write', offset: number, bytes: number): void {
    if (this.#offsets[step] !== offset) {
      this.stream.reset();
      throw ended();
    }
    this.#offsets[step] += bytes;
  }

  async #until(holds: () => boolean, waitMs = WAIT_MS): Promise<void> {
    const clock = this.#clock;
    for (
      const endMs = clock.monotonic() + waitMs;
      !this.#isOver && !holds() && clock.monotonic() < endMs;
    )
      await pauseUnless(this.#changed.signal, clock, Math.ceil(endMs - clock.monotonic()));
  }

  /** The hub's leader may be lost without a word. */
  async #watchReads(): Promise<void> {
    while (!this.#isOver && this.#clock.monotonic() - this.#readAtMs < 2 * WAIT_MS)
      await this.#until(() => false);
    this.stream.reset();
  }
}

function ended(): RpcError {
  return new RpcError('the stream of that site has ended');
}

/** The method with which this datacenter takes the streams of the sites of other hubs. */
export function serveFarStreams(deps: EndDeps): ServedMethod {
  const { store, datacenter, clock } = deps;
  const ends = new Map<string, FarEnd>();
  const peerings = new PeeringStreams(deps, '');
  const open = async ({ Site: name, Mark, Domain, Session }: RelayRequest): Promise<void> => {
    const site = siteNamed(store.view(), name);
    if (
      site === undefined ||
      site.removed ||
      site.hub === datacenter ||
      markOf(site.key) !== Mark
    ) {
      throw new RpcError(`${datacenter} does not know ${name} as a site of another hub`);
    }
    if (peeringByName(store.view(), name) === undefined) {
      const made = createLinkedPeering(deps.random, name, Mark);
      await writePeering(deps, {
        ...made,
        Meta: { ...made.Meta, [CONFIRMED_DOMAIN_META]: Domain },
      });
    }
    const end: FarEnd = new FarEnd(
      clock,
      Session,
      () => ends.get(name) === end && ends.delete(name),
    );
    if (!peerings.take(end.stream, name)) throw ended();
    ends.set(name, end);
  };
  return serve(SITE_RELAY, async (request) => {
    const { Step, Site, Session } = request;
    const end = ends.get(Site);
    if (Step === 'open') await open(request);
    else if (end?.session !== Session) throw ended();
    else if (Step === 'read') return { Bytes: await end.read(request) };
    else if (Step === 'write') await end.write(request);
    else end.stream.reset();
    return { Bytes: NO_BYTES };
  });
}
