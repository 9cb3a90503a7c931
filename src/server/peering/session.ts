/**
 * Runs one stream with a cluster peer, from its first message to its end. Both sides export and
 * import, so it hands the peer's requests to an `Exporter` and its responses to an `Importer`, and
 * reports their progress to the `peering` actor.
 */

import { textOf } from '../../base/errors/text.ts';
import { peeringById } from '../../state/store/read/peering.ts';
import { WatchSet } from '../../state/store/watch.ts';
import { GRPC_CODES, GrpcError } from '../../wire/grpc/status.ts';
import { soon } from '../../world/microtask.ts';
import type { Needs } from '../endpoints/deps.ts';
import { ClosedRoutes, type ClosedRoutesOptions } from './closed-routes.ts';
import { Exporter, type ExporterOptions } from './exporter.ts';
import { closedRouteFault, failedExportFault, quoted, refusedImportFault } from './faults.ts';
import type { PeerAccount } from './import-room.ts';
import { readMarks } from './imported.ts';
import { Importer } from './importer.ts';
import { LIMITS } from './limits.ts';
import type { PeerLink } from './link.ts';
import { frameOf, RESOURCE, Request, type Response, readStreamMessage } from './messages.ts';
import type { StreamActivity } from './view.ts';

/**
 * The stream is ended if the peer acknowledges nothing for this many heartbeats, although responses
 * are waiting for an acknowledgement.
 */
const STALLED_BEATS_MAX = 8;
/**
 * The least number of heartbeats before a stream is restarted to get refused services again, so
 * that this cannot happen constantly.
 */
const BEATS_BEFORE_RETRY = 4;
/**
 * The session tells its listener that bytes have arrived from the peer at most once in this time.
 */
const HEARD_MS = 1_000;
const ROOTS_REFUSED = 'the list of peerings there shows why';
const KNOWN_TYPES: readonly string[] = Object.values(RESOURCE);

export interface SessionDeps
  extends Needs<'store' | 'raftApply' | 'clock' | 'datacenter'>,
    Pick<ExporterOptions, 'byDefault'>,
    Pick<ClosedRoutesOptions, 'defaultGatewayMode'> {
  readonly barrier: () => Promise<void>;
  /** Gets this stream its share of the memory for imports. */
  readonly openAccount: (peer: string) => PeerAccount;
}

export interface SessionStart {
  readonly id: string;
  readonly name: string;
  readonly link: PeerLink;
  /**
   * Whether this side has accepted the stream, and it is the first since the peer redeemed a token.
   */
  readonly isFirst: boolean;
}

export interface SessionListener {
  /**
   * Bytes have arrived, so the peer is alive. Its heartbeat alone would not show that while it
   * waits behind a large message.
   */
  heard(): void;
  /** Both ends rely on what carries the stream, and send no more heartbeats. */
  rested(): void;
  progressed(facts: StreamActivity): void;
  /** The peer has deleted the peering. */
  terminated(): void;
  ended(error: Error): void;
}

export class Session {
  readonly #deps: SessionDeps;
  readonly #start: SessionStart;
  readonly #listener: SessionListener;
  /**
   * The ID that the peer has for the peering; empty if this cluster accepts, and the peer dials.
   */
  readonly #peerId: string;
  readonly #exporter: Exporter;
  readonly #importer: Importer;
  readonly #closedRoutes: ClosedRoutes;
  readonly #stopped = new AbortController();
  readonly #unwatch: () => void;
  #lastHeartbeatMs: number | null = null;
  #lastReceiveMs: number | null = null;
  #heardMs = Number.NEGATIVE_INFINITY;
  #stall = { answers: -1, beats: 0 };
  #beats = 0;
  #heardMarks = '';
  #isTerminated = false;
  #isResting = false;

  constructor(deps: SessionDeps, start: SessionStart, listener: SessionListener) {
    const { id, name: peer, link, isFirst } = start;
    this.#deps = deps;
    this.#start = start;
    this.#listener = listener;
    this.#peerId = peeringById(deps.store.view(), id)?.PeerID ?? '';
    const { store, raftApply, clock, datacenter, barrier } = deps;
    const common = {
      ...{ store, clock, datacenter, peer },
      progressed: () => this.#report(),
      failed: (error: unknown) => this.#fail(error),
    };
    this.#exporter = new Exporter({ ...common, link, byDefault: deps.byDefault });
    this.#importer = new Importer({
      ...{ ...common, raftApply, barrier },
      account: deps.openAccount(peer),
      signal: this.#stopped.signal,
      stream: isFirst ? 'first after a token' : 'later',
      answer: (response, refusal) => this.#answer(response, refusal),
    });
    this.#closedRoutes = new ClosedRoutes({
      ...common,
      datacenter: deps.datacenter,
      defaultGatewayMode: deps.defaultGatewayMode,
      signal: this.#stopped.signal,
    });
    // An empty watch is woken only by the restore of a snapshot. That has replaced the imports, so
    // a new stream must bring them again.
    this.#unwatch = store.watch(new WatchSet(), () =>
      soon(() => this.#fail(new GrpcError('Aborted', 'a snapshot was restored'))),
    );
  }

  start(): void {
    const { link } = this.#start;
    const PeerID = this.#peerId;
    for (const ResourceURL of KNOWN_TYPES) {
      if (ResourceURL === RESOURCE.addresses && PeerID === '') continue;
      link.send(frameOf({ request: Request.of({ PeerID, ResourceURL }) }));
    }
    if (link.isWatched) this.#sendHeartbeat();
    this.#closedRoutes.start();
    link.listen({
      message: (bytes) => {
        try {
          this.#read(bytes);
        } catch (error) {
          this.#fail(error);
        }
      },
      heard: () => this.#hear(),
      drained: () => this.#exporter.resume(),
      ended: (error) => {
        this.#reportLastPing();
        this.#listener.ended(error);
      },
    });
  }

  /**
   * Sends a heartbeat if the peer needs one, and checks that it still acknowledges responses, which
   * its own heartbeats do not prove.
   */
  beat(): void {
    if (!this.#isResting) this.#sendHeartbeat();
    this.#importer.tryRootsAgain();
    this.#beats += 1;
    // The stream is restarted when a refused service may fit again. The protocol cannot ask for one
    // service, but on a new stream the peer sends all of them.
    if (this.#beats >= BEATS_BEFORE_RETRY && this.#importer.hasRoomAgain()) {
      this.#fail(new GrpcError('Aborted', 'there is room again for a service that was refused'));
      return;
    }
    const answers = this.#exporter.answersSoFar ?? -1;
    const beats = answers >= 0 && answers === this.#stall.answers ? this.#stall.beats + 1 : 0;
    this.#stall = { answers, beats };
    if (beats < STALLED_BEATS_MAX) return;
    this.#fail(new GrpcError('DeadlineExceeded', 'the peer acknowledges nothing that it is sent'));
  }

  /** Ends the stream. If the peering was deleted in this cluster, it first sends that to the peer. */
  stop(): void {
    const { link, id } = this.#start;
    this.#stopped.abort();
    this.#unwatch();
    this.#exporter.stop();
    this.#importer.stop();
    this.#closedRoutes.stop();
    const isDeleted = Boolean(peeringById(this.#deps.store.view(), id)?.DeletedAt);
    if (isDeleted) link.send(frameOf({ terminated: {} }));
    if (isDeleted || this.#isTerminated) link.close();
    else link.destroy();
  }

  #sendHeartbeat(): void {
    const { link } = this.#start;
    link.send(frameOf({ heartbeat: { IsWatched: link.isWatched } }));
  }

  /** A resting stream may have had no message for days, while its link has heard the peer all along. */
  #reportLastPing(): void {
    const [{ clock }, { heardAtMs }] = [this.#deps, this.#start.link];
    if (!this.#isResting || heardAtMs === undefined) return;
    this.#lastReceiveMs = Math.round(clock.now() - (clock.monotonic() - heardAtMs));
    this.#report();
  }

  #hear(): void {
    const nowMs = this.#deps.clock.monotonic();
    if (nowMs - this.#heardMs < HEARD_MS) return;
    this.#heardMs = nowMs;
    this.#listener.heard();
  }

  #read(bytes: Uint8Array): void {
    const { request, response, terminated, heartbeat, open } = readStreamMessage(bytes);
    this.#lastReceiveMs = this.#deps.clock.now();
    const url = (request ?? response)?.ResourceURL;
    if (open !== null) throw invalid('the stream is open already');
    if (request?.ResponseNonce) this.#exporter.answered(request);
    else if (url !== undefined && !KNOWN_TYPES.includes(url)) {
      throw invalid(`a message about the unknown resource URL: ${quoted(url)}`);
    } else if (request !== null) this.#subscribe(request);
    else if (response !== null) this.#take(response);
    else if (terminated !== null) {
      this.#isTerminated = true;
      this.#listener.terminated();
    } else if (heartbeat !== null) {
      if (heartbeat.IsWatched && this.#start.link.isWatched && !this.#isResting) {
        this.#isResting = true;
        this.#listener.rested();
      }
      const sinceMs = Math.abs(this.#lastReceiveMs - (this.#lastHeartbeatMs ?? 0));
      if (sinceMs < HEARD_MS) return;
      this.#lastHeartbeatMs = this.#lastReceiveMs;
      this.#report();
    }
  }

  /**
   * Begins to send what the peer subscribes to. Only the accepting side sends its addresses, since
   * only it is dialed.
   */
  #subscribe({ ResourceURL }: Request): void {
    if (ResourceURL !== RESOURCE.addresses || this.#peerId === '')
      this.#exporter.subscribe(ResourceURL);
  }

  #take(response: Response): void {
    const { Nonce, ResourceID, Resource } = response;
    if (
      Math.max(Nonce.length, ResourceID.length, Resource?.TypeURL.length ?? 0) > LIMITS.nameLength
    ) {
      throw invalid(`a name of more than ${LIMITS.nameLength} characters`);
    }
    // The content is copied, because a slice would keep the whole buffer around it in memory.
    const Value = Resource?.Value ? new Uint8Array(Resource.Value) : null;
    this.#importer.take({ ...response, Resource: Resource && { ...Resource, Value } });
    if (response.ResourceURL !== RESOURCE.roots || Value === null) return;
    const marks = readMarks(Value);
    if (marks === this.#heardMarks) return;
    this.#heardMarks = marks;
    this.#report();
  }

  #answer({ Nonce: ResponseNonce, ResourceURL }: Response, refusal: string | undefined): void {
    if (ResponseNonce === '') return;
    const Code = GRPC_CODES.indexOf('InvalidArgument');
    // The reason why roots are refused can name another peer, so this peer gets a general text.
    const Message = ResourceURL === RESOURCE.roots ? ROOTS_REFUSED : quoted(refusal ?? '');
    const error = refusal === undefined ? null : { Code, Message };
    this.#start.link.send(
      frameOf({ request: Request.of({ ResponseNonce, ResourceURL, Error: error }) }),
    );
  }

  #fail(cause: unknown): void {
    if (this.#stopped.signal.aborted) return;
    const error =
      cause instanceof GrpcError ? cause : new GrpcError('Internal', textOf(cause), { cause });
    this.#start.link.fail(error);
  }

  #report(): void {
    if (this.#stopped.signal.aborted) return;
    const { name } = this.#start;
    const [refused] = this.#importer.problems;
    const [unsent] = this.#exporter.problems;
    const { refusal } = this.#closedRoutes;
    this.#listener.progressed({
      imported: this.#importer.names,
      exported: this.#exporter.names,
      lastHeartbeatMs: this.#lastHeartbeatMs,
      lastReceiveMs: this.#lastReceiveMs,
      lastSendMs: this.#exporter.lastSendMs,
      heardMarks: this.#heardMarks,
      problem:
        (refused && refusedImportFault(name, ...refused)) ??
        (unsent && failedExportFault(name, ...unsent)) ??
        (refusal === null ? null : closedRouteFault(name, refusal)),
    });
  }
}

function invalid(why: string): GrpcError {
  return new GrpcError('InvalidArgument', why);
}
