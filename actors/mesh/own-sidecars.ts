/**
 * Decides which sidecars of `expose` and `reach` run; `sidecar-runner` runs them in a child process.
 * Each is a client of the agent's API with the token of its registration, like `connect proxy`, and
 * so has no more rights than that. Their requests are made here, so the tokens stay in the agent.
 */

import { fromCallback, fromPromise } from 'xstate';
import { ownSidecarsMachine } from '../../machines/mesh/own-sidecars.ts';
import type { Message } from '../../machines/messages.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { namesUnknownToken } from '../../src/acl/errors.ts';
import type { LocalView } from '../../src/agent/local/definitions.ts';
import { type OwnApi, ownApiClient } from '../../src/api/http/own-api.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { sameValue } from '../../src/base/same-value.ts';
import type { Publish } from '../../src/base/views.ts';
import { digestOf } from '../../src/federation/members/digest.ts';
import { closedPortOf } from '../../src/federation/overview/closed-ports.ts';
import { fetchHostToken } from '../../src/mesh/own/access.ts';
import { isAddressGone } from '../../src/mesh/own/addresses.ts';
import { listFormerTokens, listHandOvers, withHolder } from '../../src/mesh/own/holders.ts';
import { reachSettings } from '../../src/mesh/own/reach-settings.ts';
import {
  type RegisteredSidecar,
  registeredSidecars,
  type SidecarState,
  withToken,
} from '../../src/mesh/own/registrations.ts';
import { PRIVATE_DOMAINS } from '../../src/mesh/proxy/browser-requests.ts';
import { ADDRESS_GONE, ALL_SERVICES } from '../../src/model/catalog/own-sidecar.ts';
import type { HttpAnswer, HttpRequest } from '../../src/wire/http/client.ts';
import { type LimitedWarnings, limitedWarnings } from '../../src/world/log/repeats.ts';
import { WaitController } from '../../src/world/signals.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';
import { OpenCalls } from '../processes/api-calls.ts';
import { refuse } from '../replies.ts';

/** A host without a permit asks for a token no more often. */
const RENEWAL_PAUSE_MS = 2_000;
/** A port that has not listened for so long is reported. A restart of its process takes less. */
const OPENING_MS = 15_000;
/** Stored ports are known at once after the start, and those of the configuration within a minute. */
const START_MS = { stored: 1_000, declared: 60_000 } as const;
const REGISTER_TIMEOUT_MS = 30_000;

/** `kept`: the servers of this datacenter still have the token that another one has refused. */
type Renewed = 'kept' | undefined;

interface Running {
  readonly sidecar: RegisteredSidecar;
  /** Whether it belongs to the start of the node. */
  readonly isEarly: boolean;
  state: SidecarState;
  token: string;
  formerTokens: readonly string[];
  /** Aborted when the token is replaced, so that waiting requests are made again with the new one. */
  tokenEnd: AbortController;
  /** When it was last seen to listen, or was set up, on the monotonic clock. */
  openAtMs: number;
  /** The last attempt to replace the token `gone`. */
  renewal?: { readonly gone: string; readonly atMs: number; readonly done: Promise<Renewed> };
}

export function ownSidecarsSpec(base: Foundation, api: OwnApi): ChildSpec {
  const pool = new SidecarPool(base, api);
  const logic = ownSidecarsMachine.provide({
    actors: {
      upkeep: fromCallback(() => () => pool.close()),
      checkTokens: fromPromise(() => pool.checkTokens()),
    },
    actions: {
      reconcile: (_, { view }) => pool.reconcile(view),
      noteState: (_, { key, state }) => pool.enter(key, state),
      reportMiss: (_, { key }) => pool.reportMiss(key),
      serve: (_, question) => pool.serve(question),
      cancel: (_, { call }) => pool.cancel(call),
      forgetProcess: () => pool.forgetProcess(),
    },
  });
  return child('own-sidecars', logic);
}

class SidecarPool {
  readonly #base: Foundation;
  readonly #api: OwnApi;
  readonly #publish: Publish<ReadonlyMap<string, SidecarState>>;
  readonly #warn: LimitedWarnings;
  /** The agent's token, if it has one, so that a restart adds no holder of certificates at the servers. */
  readonly #seed: string;
  /** By `keyOf`. */
  readonly #running = new Map<string, Running>();
  readonly #calls = new OpenCalls();
  /** Whether the last message to the actor `port-report` listed a closed port. */
  #hasClosedPorts = false;
  /** The keys that the runner was last told, as JSON. An agent without sidecars tells it nothing. */
  #told = '[]';
  #startedAtMs: number | undefined;
  /** The registrations of which the backups know. Each comparison with the catalog repeats them. */
  #registered: readonly RegisteredSidecar[] = [];

  constructor(base: Foundation, api: OwnApi) {
    this.#base = base;
    this.#api = api;
    this.#seed = base.tokens.secret('agent') || digestOf(base.world.random.bytes(16));
    this.#publish = base.own('sidecars');
    this.#warn = limitedWarnings(base.log.child('sidecar'), base.world.clock);
  }

  reconcile(view: LocalView): void {
    const nowMs = this.#base.world.clock.monotonic();
    this.#startedAtMs ??= nowMs;
    const upMs = nowMs - this.#startedAtMs;
    const registered = registeredSidecars(view);
    const wanted = new Map(registered.map((one) => [keyOf(one), one]));
    for (const key of this.#running.keys()) if (!wanted.has(key)) this.#running.delete(key);
    const renewed: Running[] = [];
    for (const [key, sidecar] of wanted) {
      const { token } = sidecar;
      const known = this.#running.get(key);
      const isEarly = upMs < START_MS[sidecar.Origin ? 'declared' : 'stored'];
      if (known === undefined) this.#running.set(key, { isEarly, ...begin(sidecar, nowMs) });
      else if (known.token !== token) renewed.push(replaceToken(known, token));
    }
    this.#handOver(renewed);
    if (this.#keys() !== this.#told) {
      this.#publishStates();
      this.#tellRunner();
      this.#reportPorts();
    }
    if (sameValue(registered, this.#registered)) return;
    this.#registered = registered;
    this.#base.bus.postFor('own-sidecars').send('backups', { type: 'own-sidecars.changed' });
  }

  /** Passes the certificates of former tokens on to the present ones. */
  #handOver(renewed: readonly Running[]): void {
    const all = [...this.#running.values()];
    for (const running of renewed) {
      for (const request of listHandOvers(this.#seed, running, all)) {
        this.#ask(running, request).catch((error: unknown) =>
          this.#warn('the open calls of a sidecar will end with its former token', '', {
            id: running.sidecar.ID,
            reason: textOf(error),
          }),
        );
      }
    }
  }

  close(): void {
    this.#running.clear();
    this.#reportPorts();
    this.forgetProcess();
    if (this.#told !== '[]') this.#tellRunner();
  }

  /** No sidecar listens any more, and none waits for its answers. */
  forgetProcess(): void {
    this.#calls.cancelAll();
    for (const running of this.#running.values()) running.state = 'no certificate';
    this.#publishStates();
  }

  async checkTokens(): Promise<void> {
    const all = [...this.#running.values()];
    this.#reportPorts();
    // A process that has failed to start is tried again only for a new message.
    const isStale = this.#keys() !== this.#told;
    if (isStale || all.some(({ state }) => state === 'no certificate')) this.#tellRunner();
    for (const running of all.filter(({ token }) => token !== '')) {
      // The request replaces a token that is gone, and logs it if it cannot.
      await this.#ask(running, { method: 'GET', path: '/v1/acl/token/self?stale' }).catch(() => {});
    }
  }

  enter(key: string, state: SidecarState): void {
    const running = this.#running.get(key);
    if (running === undefined || running.state === state) return;
    running.state = state;
    this.#publishStates();
    if (state !== 'listening') return;
    this.#reportPorts();
    const post = this.#base.bus.postFor('own-sidecars');
    post.send('checks', { type: 'local-proxy.listens', id: running.sidecar.ID });
  }

  reportMiss(key: string): void {
    const id = this.#running.get(key)?.sidecar.Service;
    if (id === undefined) return;
    this.#base.bus.postFor('own-sidecars').send('checks', { type: 'local-service.missed', id });
  }

  serve(question: Message<'sidecar.ask'>): void {
    const running = this.#running.get(question.key);
    if (running === undefined) refuse(question.reply, new Error('the sidecar was removed'));
    else this.#calls.serve(question, (request) => this.#ask(running, request));
  }

  cancel(call: number): void {
    this.#calls.cancel(call);
  }

  #reportPorts(): void {
    const nowMs = this.#base.world.clock.monotonic();
    const closed = [...this.#running.values()].flatMap((running) => {
      const { sidecar, state } = running;
      // A listener outlives its address, but then gets no call.
      const isGone = state !== 'no certificate' && isAddressGone(this.#base.world.network, sidecar);
      if (state === 'listening' && !isGone) running.openAtMs = nowMs;
      const isClosed = sidecar.Kind === 'reach' && nowMs - running.openAtMs >= OPENING_MS;
      return isClosed ? closedPortOf({ ...sidecar, State: isGone ? ADDRESS_GONE : state }) : [];
    });
    if (closed.length === 0 && !this.#hasClosedPorts) return;
    this.#hasClosedPorts = closed.length > 0;
    const post = this.#base.bus.postFor('own-sidecars');
    post.send('port-report', { type: 'closed-ports.changed', items: closed });
  }

  /** An expelled host hears of no withdrawal, and an Envoy would go on admitting its certificates. */
  #listWanted(): readonly (readonly [string, Running])[] {
    return this.#base.views.isExpelled ? [] : [...this.#running];
  }

  #keys(): string {
    return JSON.stringify(this.#listWanted().map(([key]) => key));
  }

  #tellRunner(): void {
    const { bus, world, plan } = this.#base;
    this.#told = this.#keys();
    const isStarting = world.clock.monotonic() - (this.#startedAtMs ?? 0) < START_MS.declared;
    const pagesOf = ({ Service }: RegisteredSidecar) => ({
      hosts: plan.http.allowedHosts,
      ownHosts: [
        plan.node.name,
        ...(Service === ALL_SERVICES ? [] : [Service]),
        ...PRIVATE_DOMAINS,
      ],
      origins: plan.http.reachOrigins,
    });
    const sidecars = this.#listWanted().map(([key, { sidecar, isEarly }]) => ({
      key,
      // A mistyped name would wait for as long as a place that is not ready yet.
      isEarly: isEarly && isStarting && sidecar.Service !== ALL_SERVICES,
      id: sidecar.ID,
      source: sidecar.Kind === 'expose' ? sidecar.ID : reachSettings(sidecar, pagesOf(sidecar)),
    }));
    const localDials = world.localDials ?? [];
    const wanted = { type: 'sidecars.wanted', sidecars, localDials } as const;
    bus.postFor('own-sidecars').send('sidecar-runner', wanted);
  }

  #publishStates(): void {
    const all = Array.from(this.#running.values(), (one) => [one.sidecar.ID, one.state] as const);
    this.#publish(new Map(all));
  }

  /**
   * A request that is refused for a deleted token is repeated with a new one. A rotation may delete that
   * one too, if it was made while the old tokens of agents could still fetch it.
   */
  async #ask(running: Running, request: HttpRequest): Promise<HttpAnswer> {
    const { token, tokenEnd } = running;
    const over = new WaitController();
    const ends = [request.signal ?? [], request.method === 'GET' ? tokenEnd.signal : []].flat();
    const end = (): void => over.abort();
    if (request.signal?.aborted) end();
    for (const signal of ends) signal.addEventListener('abort', end);
    try {
      const asked = { ...withHolder(this.#seed, running, request), signal: over.signal };
      return await ownApiClient(this.#api, token).expectOk(asked);
    } catch (error) {
      if (over.signal.aborted && !request.signal?.aborted) return this.#ask(running, request);
      if (token === '' || !namesUnknownToken(textOf(error))) throw error;
      const renewed = running.token === token ? await this.#renewal(running) : undefined;
      if (running.token !== token) return this.#ask(running, request);
      // One of two datacenters lags. That is no refusal, after which the sidecar would forget its instances.
      throw renewed === 'kept' ? new Error(textOf(error), { cause: error }) : error;
    } finally {
      for (const signal of ends) signal.removeEventListener('abort', end);
    }
  }

  #renewal(running: Running): Promise<Renewed> {
    const atMs = this.#base.world.clock.monotonic();
    const gone = running.token;
    if (running.renewal?.gone !== gone || atMs - running.renewal.atMs >= RENEWAL_PAUSE_MS) {
      const { ID: id, As: service } = running.sidecar;
      const renewed = this.#renew(running).catch((error: unknown) => {
        // A rotation may delete the new token before the catalog has taken its registration.
        if (!namesUnknownToken(textOf(error))) throw error;
        return this.#renew(running);
      });
      const done = renewed.catch((error: unknown): undefined => {
        this.#warn('the token of a sidecar is gone, and it gets no new one', id, {
          ...{ id, service },
          reason: textOf(error),
        });
      });
      running.renewal = { gone, atMs, done };
    }
    return running.renewal.done;
  }

  async #renew(running: Running): Promise<Renewed> {
    const { tokens, bus, log } = this.#base;
    const { ID, As } = running.sidecar;
    if (this.#api.context.local.view().services.get(ID)?.isOfUser) {
      throw new Error('it has run with the token of a user: open the port again with another one');
    }
    const { SecretID, AccessorID } = await fetchHostToken(this.#api.context, As, tokens.own());
    if (SecretID === running.token) return 'kept';
    const registration = withToken(this.#api.context.local.view(), ID, SecretID);
    const isCurrent = this.#running.get(keyOf(running.sidecar)) === running;
    if (registration === undefined || !isCurrent) return undefined;
    const question = { type: 'local-service.register', registration, others: 'keep' } as const;
    await bus
      .postFor('own-sidecars')
      .ask('local-services', question, { timeoutMs: REGISTER_TIMEOUT_MS });
    log.child('sidecar').info('has a new token', { id: ID, accessor: AccessorID });
    return undefined;
  }
}

function begin(sidecar: RegisteredSidecar, openAtMs: number): Omit<Running, 'isEarly'> {
  const [{ token }, tokenEnd] = [sidecar, new WaitController()];
  return { sidecar, state: 'no certificate', token, formerTokens: [], tokenEnd, openAtMs };
}

function replaceToken(running: Running, token: string): Running {
  const { tokenEnd } = running;
  running.formerTokens = listFormerTokens(running, token);
  running.token = token;
  running.tokenEnd = new WaitController();
  tokenEnd.abort();
  return running;
}

/** The sidecar of `expose` follows changes of its registration by itself. */
function keyOf({ ID, As, Service, Datacenter, IsPeer }: RegisteredSidecar): string {
  return JSON.stringify([ID, As, Service, Datacenter, IsPeer]);
}
