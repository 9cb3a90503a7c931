/**
 * The open link between the leader of a site and the leader of its hub. It has the frames and streams
 * of a tunnel, but none of its messages: a site offers no paths, and learns none.
 *
 * Either end opens streams. The first frame of a stream is `PARTY/KIND`, where a tunnel has the visited
 * gateways. The party is `_` for the other end itself. For a stream between two sites it is the other
 * site: the receiver on the way to the hub, and the sender, as the hub has proved it, from there on.
 */

import { toError } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { OWN_PROTOCOL } from '../../model/cluster/protocol.ts';
import { CallStream } from '../../rpc/client/call-stream.ts';
import { encodeRequest } from '../../wire/rpc/headers.ts';
import type { LineMeter } from '../../wire/tunnel/line-meter.ts';
import type { ResumableStreams } from '../../wire/tunnel/resumable.ts';
import { TunnelSession } from '../../wire/tunnel/session.ts';
import { WindowBudget } from '../../wire/tunnel/window-budget.ts';
import { turnAway } from '../../world/join.ts';
import { fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import { LINK_LIMITS, NEW_STREAMS } from './limits.ts';

/**
 * `calls`: RPC. `peering`: the stream of the peering. `mesh`: a call that no tunnel delivers.
 * `news`: empty; the hub asks the site to report now.
 */
const STREAM_KINDS = ['calls', 'peering', 'mesh', 'news'] as const;
export type StreamKind = (typeof STREAM_KINDS)[number];

const DIRECT = '_';
/**
 * The link watches an idle line for the site's tunnels too. After a change of address, they must be back
 * before the hub gives up a connection to which it has just written, which takes 45 s.
 */
const HEARTBEAT_MS = 20 * SECOND_MS;

export interface SiteLinkListener {
  /** `party` is `undefined` for a stream between the two ends themselves. */
  opened(stream: ByteStream, kind: StreamKind, party: string | undefined): void;
  /** `quietMs`: for how long nothing has arrived. */
  silenceChanged(isSilent: boolean, quietMs: number): void;
  closed(error: Error): void;
}

export interface SiteLinkOptions {
  /** That of the other end, from the handshake; absent: the same as this end's. */
  readonly protocol?: number;
  readonly connection: ByteStream;
  readonly side: 'dialer' | 'acceptor';
  readonly clock: Clock;
  readonly listener: SiteLinkListener;
  /** Lets the connections of sidecars outlive the link. `peer` is the proven name of the other end. */
  readonly resumable?: { readonly streams: ResumableStreams; readonly peer: string };
}

/** The other end has answered a call with an error. The text is the other end's own. */
export class AnsweredError extends Error {
  override readonly name = 'AnsweredError';
}

export class SiteLink {
  /** The protocol number of the other end. */
  readonly protocol: number;
  readonly #session: TunnelSession;
  readonly #clock: Clock;
  readonly #resumable: SiteLinkOptions['resumable'];
  #newStreams = fullBucket(NEW_STREAMS);
  #calls = 0;
  /** The connections that were opened after a rest, and when the link was heard before. */
  #doubtful = { heardAtMs: 0, streams: [] as ByteStream[] };

  constructor({ connection, side, clock, listener, resumable, protocol }: SiteLinkOptions) {
    this.protocol = protocol ?? OWN_PROTOCOL;
    this.#resumable = resumable;
    this.#clock = clock;
    this.#session = new TunnelSession({
      ...{ connection, side, clock },
      part: new WindowBudget(LINK_LIMITS.unreadBytes, resumable?.streams.windows),
      listener: {
        message: () => this.close('the other end has sent a message of a tunnel'),
        opened: (stream, [head = ''], use) => {
          const [party, named] = head.split('/');
          const kind = STREAM_KINDS.find((known) => known === named);
          if (kind === undefined || !this.#hasRoom()) return turnAway(stream);
          const opened = (one: ByteStream): void =>
            listener.opened(one, kind, party === DIRECT ? undefined : party);
          if (use === 'plain') opened(stream);
          else if (kind !== 'mesh' || resumable === undefined) turnAway(stream);
          else resumable.streams.accept(resumable.peer, this.#session, stream, opened);
        },
        silenceChanged: () => {
          this.#resetDoubtful();
          const { isSilent, heardAtMs } = this.#session;
          listener.silenceChanged(isSilent, clock.monotonic() - heardAtMs);
        },
        closed: (error) => listener.closed(error),
      },
    });
    resumable?.streams.resume(resumable.peer, this.#session);
  }

  get meter(): LineMeter {
    return this.#session.meter;
  }

  /** The last one, and that of the empty line; `undefined` before the first answer to a ping. */
  get roundTrips(): Readonly<Record<'latestMs' | 'emptyMs', number | undefined>> {
    return { latestMs: this.#session.latestRoundTripMs, emptyMs: this.#session.roundTripMs };
  }

  get isSilent(): boolean {
    return this.#session.isSilent;
  }

  /** From now on the link has only a slow heartbeat while nothing waits for an answer. */
  allowRest(): void {
    this.#session.allowRest(HEARTBEAT_MS);
  }

  /** Finds out within seconds whether the other end is still there. */
  probe(): void {
    this.#session.probe();
  }

  open(kind: StreamKind, party = DIRECT): ByteStream | Error {
    // The last streams are kept for calls and peerings, so that connections cannot crowd them out.
    const most = LINK_LIMITS.streams - (kind === 'mesh' ? 4 * LINK_LIMITS.calls : 0);
    if (this.#session.streamCount >= most) return new Error(`the link carries ${most} connections`);
    const [head, resumable] = [[`${party}/${kind}`], this.#resumable];
    if (kind !== 'mesh' || resumable === undefined) return this.#session.open(head);
    const stream = resumable.streams.open(resumable.peer, this.#session, head);
    const { heardAtMs, workedAtMs } = this.#session;
    if (this.#doubtful.heardAtMs !== heardAtMs) this.#doubtful = { heardAtMs, streams: [] };
    if (!(stream instanceof Error) && workedAtMs !== heardAtMs) this.#doubtful.streams.push(stream);
    return stream;
  }

  /** Makes one call, and resolves with the bytes of its reply, which the caller must still check. */
  async call(
    method: string,
    body: Uint8Array,
    { signal, timeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs: number },
  ): Promise<Buffer> {
    signal.throwIfAborted();
    if (this.#calls >= LINK_LIMITS.calls) {
      throw new Error(`${LINK_LIMITS.calls} calls are in progress on the link: try again`);
    }
    const opened = this.open('calls');
    if (opened instanceof Error) throw opened;
    const stream = new CallStream(opened, LINK_LIMITS.replyBytes);
    const late = (): void => stream.abandon(new Error(`no answer within ${timeoutMs / 1000} s`));
    const left = (): void => stream.abandon(toError(signal.reason));
    const timer = this.#clock.setTimeout(late, timeoutMs);
    signal.addEventListener('abort', left);
    this.#calls += 1;
    try {
      const answer = await stream.exchange(encodeRequest({ ServiceMethod: method, Seq: 1 }, body));
      if (answer.error !== '') throw new AnsweredError(answer.error);
      return Buffer.isBuffer(answer.body) ? answer.body : Buffer.concat(answer.body);
    } finally {
      this.#calls -= 1;
      this.#clock.clearTimeout(timer);
      signal.removeEventListener('abort', left);
      opened.destroy();
    }
  }

  close(reason: string): void {
    this.#session.close(new Error(reason));
  }

  /** A link that has died while it rested would have refused these, had it been watched closely. */
  #resetDoubtful(): void {
    const { heardAtMs, streams } = this.#doubtful;
    for (const stream of streams.splice(0))
      if (heardAtMs === this.#session.heardAtMs) stream.reset();
  }

  #hasRoom(): boolean {
    const { bucket } = takeToken(this.#newStreams, NEW_STREAMS, this.#clock.monotonic());
    if (bucket.tokens < 0) return false;
    this.#newStreams = bucket;
    return this.#session.streamCount <= LINK_LIMITS.streams;
  }
}
