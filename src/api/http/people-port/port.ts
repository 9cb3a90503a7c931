/**
 * Serves the HTTP API to laptops, on the connections that gateways forward to the server port.
 *
 * Anybody can open such a connection. Its handshake waits for a turn, so that raft keeps its own. Until
 * it shows a session it may make only a few small requests, and gives way to newer connections. The
 * gateway limits how fast each sender opens them (`gateway/people.ts`).
 */

import { setMaxListeners } from 'node:events';
import { FairShare } from '../../../base/fair-share.ts';
import { SECOND_MS } from '../../../base/time.ts';
import { WorkQueue } from '../../../base/work-queue.ts';
import type { ClientHello } from '../../../federation/gateway/client-hello.ts';
import { PEOPLE_ALPN, WITHOUT_SESSION } from '../../../federation/laptops/protocol.ts';
import { takeSenderNote } from '../../../federation/laptops/sender-note.ts';
import { isLoopback, senderOf } from '../../../model/ip.ts';
import { UNKNOWN_CLIENT } from '../../../rpc/caller-path.ts';
import { Intake, type IntakeRules } from '../../../rpc/server/intake.ts';
import type { TlsConfigurator } from '../../../wire/tls/configurator.ts';
import { unmapped } from '../../../world/addresses.ts';
import { WaitController } from '../../../world/signals.ts';
import type { ByteStream, Http2Exchange, World } from '../../../world/world.ts';
import type { HttpContext } from '../context.ts';
import type { Serve } from '../exchange.ts';
import { exchangeHttp2 } from '../http2.ts';
import type { ListenOptions } from '../listen.ts';
import { emptyAnswer } from '../message.ts';
import type { RequestMemory } from '../request-memory.ts';
import { type RawRequest, serveRequest } from '../serve.ts';
import { admitRequest, hasSessionEnded } from './admission.ts';
import { ExchangeStream } from './stream.ts';

const HANDSHAKE_MS = 5 * SECOND_MS;
/** The connections that wait for their handshake's turn, and those that an unfit server delays before that. */
export const WAITING_MAX = 1_024;
const HANDSHAKES: IntakeRules = { eachTurn: 1, waitingMax: WAITING_MAX, waitMsMax: 4 * SECOND_MS };
/** The connections that have shown no session. A new one takes the place of the oldest. */
export const WITHOUT_SESSION_MAX = 512;
/** The connections of all sessions. Above that, the session with the most loses its oldest. */
const OF_SESSIONS_MAX = 8_192;
/** The open requests of one connection. */
const STREAMS_MAX = 64;

const TOO_MANY = 'more laptops connect than this server takes in time';

/** The settings of the agent's own listeners, which hold here too. */
export type ServedApi = Omit<ListenOptions<HttpContext>, 'at' | 'tls'> & {
  readonly memory: RequestMemory;
};

export interface PeoplePortDeps {
  readonly world: Pick<World, 'clock' | 'network'>;
  readonly tls: Pick<TlsConfigurator, 'incomingInsecure'>;
  readonly fitness: {
    /** Whether this server follows no leader, or has a wrong clock. */
    isUnfit(): Promise<boolean>;
    /** Delays a handshake, so that one with any other server wins the race. */
    yieldToOthers(): Promise<void>;
    /** Calls `end` when the leader has long been silent, unless the returned function is called before. */
    endWhenOutdated(end: () => void): () => void;
  };
}

interface Connection {
  /** That of the laptop, as the gateway has seen it. */
  readonly address: string;
  /** Whether it has begun while this server was unfit, so that the laptop has found no better one. */
  readonly isLastResort: boolean;
  /** Aborted to end the connection. */
  readonly over: WaitController;
  /** The accessor ID of the session that it has shown first; '' if none. */
  session: string;
  /** The token of the session that it has shown last. */
  token: string;
  /** How many of its requests have shown no session. */
  unproven: number;
  /** Checks one token after the other, so that a burst cannot pass that count. */
  readonly checks: WorkQueue;
}

export class PeoplePort {
  readonly #deps: PeoplePortDeps;
  readonly #handshakes: Intake;
  readonly #yielding = new FairShare<ByteStream>(WAITING_MAX);
  readonly #withoutSession = new FairShare<Connection>(WITHOUT_SESSION_MAX);
  readonly #ofSessions = new FairShare<Connection>(OF_SESSIONS_MAX);
  readonly #all = new Set<Connection>();
  readonly #closing = new AbortController();
  #api: ServedApi | undefined;

  constructor(deps: PeoplePortDeps) {
    this.#deps = deps;
    this.#handshakes = new Intake(deps.world.clock, HANDSHAKES);
    // Each blocking query adds a listener.
    setMaxListeners(0, this.#closing.signal);
  }

  /** Connections are refused before this, and after `close`. */
  open(api: ServedApi): void {
    this.#api = api;
  }

  close(): void {
    this.#api = undefined;
    this.#closing.abort(new Error('the agent is shutting down'));
    for (const { over } of this.#all) over.abort();
  }

  takes({ alpn }: ClientHello): boolean {
    return alpn.includes(PEOPLE_ALPN);
  }

  /** Takes over a connection whose ClientHello is still unread. Rejects if its handshake fails. */
  async serve(plain: ByteStream): Promise<void> {
    const { fitness, world } = this.#deps;
    const { clock, network } = world;
    const address = await takeSenderNote(clock, plain, HANDSHAKE_MS);
    const isLastResort = await fitness.isUnfit();
    const connection = {
      address,
      isLastResort,
      over: new WaitController(),
      session: '',
      token: '',
      unproven: 0,
      checks: new WorkQueue(),
    };
    const { over } = connection;
    const sender = senderOf(address);
    const end = () => over.abort();
    // A laptop that has found no better server stays for a while, and then looks again.
    let stopWatching = isLastResort ? undefined : fitness.endWhenOutdated(end);
    const review = (): void => {
      stopWatching ??= fitness.endWhenOutdated(end);
      timer = scheduleReview();
      void this.#endUnlessInSession(connection);
    };
    const scheduleReview = () => clock.setTimeout(review, WITHOUT_SESSION.lifeMs);
    let timer = scheduleReview();
    this.#all.add(connection);
    try {
      if (isLastResort) await this.#yieldToOthers(sender, plain);
      const stream = await this.#secure(plain);
      for (const oldest of this.#withoutSession.add(sender, connection)) oldest.over.abort();
      const accepted = (exchange: Http2Exchange) => this.#accept(connection, exchange);
      await network.http2Server(stream, accepted, { streamsMax: STREAMS_MAX, signal: over.signal });
    } finally {
      clock.clearTimeout(timer);
      stopWatching?.();
      over.abort();
      this.#all.delete(connection);
      this.#withoutSession.remove(sender, connection);
      this.#ofSessions.remove(connection.session, connection);
    }
  }

  /** Otherwise a removed person would keep places, blocking queries and watches. */
  async #endUnlessInSession({ token, over }: Connection): Promise<void> {
    const acls = this.#api?.context.acls;
    if (token === '' || (acls && (await hasSessionEnded(acls, this.#deps.fitness, token))))
      over.abort();
  }

  async #yieldToOthers(sender: string, plain: ByteStream): Promise<void> {
    for (const oldest of this.#yielding.add(sender, plain)) oldest.destroy();
    await this.#deps.fitness.yieldToOthers();
    if (!this.#yielding.remove(sender, plain)) throw new Error(TOO_MANY);
  }

  async #secure(plain: ByteStream): Promise<ByteStream> {
    const isAdmitted = await this.#handshakes.enter();
    const options = this.#api && this.#deps.tls.incomingInsecure(HANDSHAKE_MS);
    if (!isAdmitted || options === undefined) {
      plain.destroy();
      throw new Error(isAdmitted ? 'the API is not open' : TOO_MANY);
    }
    const own = { alpn: [PEOPLE_ALPN], minVersion: 'TLSv1.3', sessions: 'none' } as const;
    return this.#deps.world.network.tlsServer(plain, { ...options, ...own });
  }

  #accept(connection: Connection, exchange: Http2Exchange): void {
    const api = this.#api;
    const stream = new ExchangeStream(exchange);
    if (api === undefined) return void stream.destroy();
    const serve: Serve = {
      answer: (request) => this.#answer(api, connection, request),
      closing: this.#closing.signal,
      failed: (request, error) => api.failed?.(request, error),
    };
    // Some routes trust loopback, where a tunnel or a balancer on this host may have brought anybody.
    const remoteAddress = isLoopback(unmapped(connection.address))
      ? UNKNOWN_CLIENT
      : connection.address;
    const request = { stream, headers: exchange.headers, remoteAddress };
    void exchangeHttp2(request, serve, api.memory, this.#deps.world.clock);
  }

  async #answer(api: ServedApi, connection: Connection, request: RawRequest) {
    const admission = await connection.checks.run(() => this.#admit(api, connection, request));
    if ('refusal' in admission) return admission.refusal;
    const { token, isAboutSession } = admission;
    // `allow_write_http_from` keeps people from changing anything, but not from logging in.
    const { guards } = api;
    const mayWrite = () => isAboutSession || guards?.mayWrite('') === true;
    const options = guards ? { ...api, guards: { ...guards, mayWrite } } : api;
    const answer: Serve['answer'] = (raw) => serveRequest(raw, api.table, api.context, options);
    const headers = { ...request.headers, 'x-consul-token': token };
    return (api.around?.(answer) ?? answer)({ ...request, headers });
  }

  async #admit(api: ServedApi, connection: Connection, request: RawRequest) {
    const { over } = connection;
    if (connection.unproven >= WITHOUT_SESSION.requests) over.abort();
    if (over.signal.aborted) return { refusal: emptyAnswer(429) };
    const { fitness } = this.#deps;
    const admission = await admitRequest(api.context.acls, fitness, request);
    // The laptop repeats the request on a new connection, which a better server may get.
    if ('refusal' in admission && !connection.isLastResort && (await fitness.isUnfit()))
      over.abort();
    if ('refusal' in admission || admission.session === '') {
      connection.unproven += 1;
      return admission;
    }
    connection.token = admission.token;
    if (connection.session === '' && !over.signal.aborted) {
      connection.session = admission.session;
      this.#withoutSession.remove(senderOf(connection.address), connection);
      for (const oldest of this.#ofSessions.add(admission.session, connection)) oldest.over.abort();
    }
    return admission;
  }
}
