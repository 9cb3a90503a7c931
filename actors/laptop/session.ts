/**
 * Binds the chart `laptop-session` to a person's hub, and to one port of `reach`. The port is that of the
 * built-in sidecar. It differs only in where its certificate and its destinations come from.
 */

import { type Actor, createActor, fromCallback, fromPromise } from 'xstate';
import { laptopSessionMachine, type Renewal } from '../../machines/laptop/session.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { LaptopWorld } from '../../src/federation/laptops/dial.ts';
import type { HubSession } from '../../src/federation/laptops/session.ts';
import { LaptopCredentials } from '../../src/mesh/laptop/credentials.ts';
import { ConnectProxy } from '../../src/mesh/proxy/proxy.ts';
import { watchRights } from '../../src/mesh/proxy/rights.ts';
import type { ProxySettings } from '../../src/mesh/proxy/settings.ts';
import { createWindowBudget } from '../../src/wire/tunnel/window-budget.ts';
import { onClockSet } from '../../src/world/clock-steps.ts';
import { turnAway } from '../../src/world/join.ts';
import type { Log } from '../../src/world/log/log.ts';
import { trafficCores } from '../../src/world/traffic-cores.ts';
import type { ByteStream } from '../../src/world/world.ts';
import { createPausesStarter } from '../mesh/connection-pool.ts';
import { createLifeStarter } from '../mesh/shared-connection.ts';

/** The calls that may wait for a certificate. Further ones are reset. */
const WAITING_MAX = 1_024;

export interface LaptopPortDeps {
  readonly world: LaptopWorld;
  readonly log: Log;
  readonly session: HubSession;
  readonly settings: ProxySettings;
}

export class LaptopPort {
  /** Resolves when the port has closed. `over`: the hub has ended the session. */
  readonly ended: Promise<'over' | 'stopped'>;
  readonly #settings: ProxySettings;
  readonly #credentials: LaptopCredentials;
  readonly #proxy: ConnectProxy;
  readonly #actor: Actor<typeof laptopSessionMachine>;
  #waiting: (() => void)[] = [];

  constructor(deps: LaptopPortDeps) {
    const { world, log, session, settings } = deps;
    this.#settings = settings;
    this.#credentials = new LaptopCredentials(world, session, log);
    this.#proxy = new ConnectProxy({
      ...this.#credentials.dialing,
      ...{ log, agent: this.#credentials.agent, id: undefined, needsEnvoy: () => {} },
      whenIdentified: (stream, accept) => this.#hold(stream, accept),
      cores: trafficCores({}, log, 1),
      // The smallest budget, since one person fills few lines.
      windows: createWindowBudget(0),
      startLife: createLifeStarter(() => this.#actor, log),
      startPauses: createPausesStarter(() => this.#actor),
    });
    const input = { spread: world.random.float() };
    this.#actor = createActor(this.#bind(deps), {
      id: 'laptop-session',
      clock: world.clock,
      input,
    });
    this.ended = new Promise((resolve, reject) => {
      const complete = () =>
        resolve(this.#actor.getSnapshot().matches('over') ? 'over' : 'stopped');
      this.#actor.subscribe({ complete, error: reject });
    });
  }

  /** Opens the port, which needs no hub. Rejects if it cannot be opened. */
  async open(): Promise<void> {
    const { problems } = await this.#proxy.follow(this.#settings);
    if (problems.length === 0) return void this.#actor.start();
    this.#proxy.close();
    throw new Error(`Cannot open ${problems.join('; ')}`);
  }

  stop(): void {
    if (this.#actor.getSnapshot().status === 'active') this.#actor.send({ type: 'shutdown' });
  }

  /** After a sleep, the first call would otherwise go out with a certificate that has expired. */
  #hold(stream: ByteStream, accept: () => void): void {
    if (this.#credentials.isFresh) accept();
    else if (this.#waiting.length >= WAITING_MAX) turnAway(stream);
    else {
      this.#waiting.push(accept);
      this.#actor.send({ type: 'call.waiting' });
    }
  }

  #release(): void {
    for (const accept of this.#waiting.splice(0)) accept();
  }

  #bind({ world, log, session }: LaptopPortDeps): typeof laptopSessionMachine {
    const [credentials, proxy] = [this.#credentials, this.#proxy];
    const { datacenter } = session.stored.hub;
    return laptopSessionMachine.provide({
      actors: {
        renew: fromPromise(async ({ signal }): Promise<Renewal> => {
          const renewed = await credentials.renew(signal);
          return renewed ? { outcome: 'renewed', lifeMs: renewed.lifeMs } : { outcome: 'over' };
        }),
        clock: fromCallback(({ sendBack }) =>
          onClockSet(world.clock, () => sendBack({ type: 'clock.set' })),
        ),
        follow: fromCallback(({ sendBack }) => {
          const ends = [
            credentials.watch({
              doubted: () => sendBack({ type: 'session.doubted' }),
              failed: () => sendBack({ type: 'watch.failed' }),
            }),
            credentials.watchRoots({
              changed: (identity) => proxy.use(identity),
              superseded: () => sendBack({ type: 'certificate.superseded' }),
            }),
            watchRights(credentials.agent, undefined, (rights) => proxy.useRights(rights)),
          ];
          return () => {
            for (const end of ends) end();
          };
        }),
      },
      actions: {
        useCertificate: () => {
          if (credentials.latest) proxy.use(credentials.latest.identity);
        },
        releaseCalls: () => this.#release(),
        announceOutage: (_, { error }) =>
          log.warn(`The port waits for ${datacenter}: ${textOf(error)}.`),
        announceReturn: () => log.warn(`${datacenter} answers again.`),
        close: () => {
          proxy.close();
          this.#release();
          session.client.close();
        },
      },
    });
  }
}
