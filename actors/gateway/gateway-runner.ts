/**
 * Binds the chart `gateway-runner`, in the child process for the gateway of `mobius start`. The
 * gateway is the one that `connect gateway` runs. It registers itself and reads the catalog through
 * the agent's HTTP API, but its requests go there as messages.
 */

import { type AnyActorRef, fromCallback } from 'xstate';
import {
  type GatewayRunnerEvent,
  gatewayRunnerMachine,
} from '../../machines/gateway/gateway-runner.ts';
import type { Message } from '../../machines/messages.ts';
import type { Post } from '../../machines/routes.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { type AgentClient, createAgentClient } from '../../src/federation/gateway/agent-client.ts';
import type { Address } from '../../src/federation/gateway/instances.ts';
import { pathGauges, siteTunnelGauges } from '../../src/federation/paths/metrics.ts';
import { reportedTrust } from '../../src/federation/paths/trust-report.ts';
import type { SiteRules } from '../../src/federation/sites/tunnels/rules.ts';
import { AgentHttp } from '../../src/wire/http/agent-client.ts';
import { type HttpAnswer, type HttpRequest, ok } from '../../src/wire/http/client.ts';
import { dialedLocally } from '../../src/world/local-dials.ts';
import { soon } from '../../src/world/microtask.ts';
import type { Network } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { createBus } from '../bus.ts';
import { askAgent, type CallMessages } from '../processes/api-calls.ts';
import type { InsideDeps } from '../processes/kinds.ts';
import { type GatewayProcess, startGatewayProcess } from './gateway-process.ts';

/**
 * How long open connections may go on at a stop. It is short, since the server behind the gateway
 * stops too.
 */
const DRAIN_MS = SECOND_MS;
/** Longer than the agent waits for its disk. */
const VERDICT_LIMIT = { timeoutMs: 90 * SECOND_MS };

type Wanted = Message<'gateway.wanted'>;

function siteRulesIn(wanted: Wanted | undefined): SiteRules | undefined {
  const report = wanted?.trust.value;
  return report === undefined || 'problem' in report ? undefined : report.sites;
}

function primaryIn(wanted: Wanted | undefined): string | undefined {
  const report = wanted?.trust.value;
  return report === undefined || 'problem' in report ? undefined : report.primary.toLowerCase();
}

export function gatewayRunnerSpecs(deps: InsideDeps): readonly ChildSpec[] {
  const runner = new GatewayRunner(deps);
  const post = deps.bus.postFor('gateway-runner');
  deps.reports.gauges(() => [
    ...pathGauges(runner.gateway?.paths()),
    ...siteTunnelGauges(runner.gateway?.siteTunnels() ?? []),
  ]);
  const logic = gatewayRunnerMachine.provide({
    actors: {
      gateway: fromCallback(({ self, sendBack }) =>
        runner.run(self._parent as AnyActorRef, sendBack),
      ),
    },
    actions: {
      keep: (_, wanted) => runner.keep(wanted),
      reportListening: () => post.send('own-gateway', { type: 'gateway.listens' }),
      probe: () => runner.probe(),
      drain: () => runner.drain(),
      fail: (_, { reason }) => {
        const text = reason ?? 'it has ended by itself';
        post.send('own-gateway', { type: 'gateway.failed', reason: text });
        throw new Error(`the gateway has failed: ${text}`);
      },
    },
  });
  return [child('gateway-runner', logic, { restart: 'transient', shutdownMs: 2 * DRAIN_MS })];
}

class GatewayRunner {
  gateway: GatewayProcess | undefined;
  readonly #deps: InsideDeps;
  readonly #post: Post<'gateway-runner'>;
  readonly #messages: CallMessages;
  #wanted: Wanted | undefined;
  /** When the agent has started, by the monotonic clock of this process. */
  #beganMs: number | undefined;
  /** Gives the rules for sites to the gateway's watch. */
  #sitesChanged: ((rules: SiteRules | undefined) => void) | undefined;
  #tellFormerPorts: (() => void) | undefined;
  /** Gives the agent's location to the gateway's watch again, with the present primary. */
  #tellLocation: (() => void) | undefined;
  /** The gateway has a bus of its own. */
  #toGateway: Post<'gateway-runner'> | undefined;
  #lastCall = 0;
  #isDraining = false;

  constructor(deps: InsideDeps) {
    const post = deps.bus.postFor('gateway-runner');
    this.#deps = deps;
    this.#post = post;
    this.#messages = {
      ask: (call, limit) => post.ask('own-gateway', { type: 'gateway.ask', ...call }, limit),
      cancel: (call) => post.send('own-gateway', { type: 'gateway.cancel', call }),
    };
  }

  keep(wanted: Wanted): void {
    const { clock } = this.#deps.world;
    // The rules are passed on even if they are the same, since the certificates may have changed.
    if (siteRulesIn(wanted) ?? siteRulesIn(this.#wanted))
      soon(() => this.#sitesChanged?.(siteRulesIn(this.#wanted)));
    const primary = primaryIn(wanted);
    if (primary && primary !== primaryIn(this.#wanted)) soon(() => this.#tellLocation?.());
    this.#wanted = wanted;
    soon(() => this.#tellFormerPorts?.());
    // The first message has waited for the start of this process.
    this.#beganMs ??= clock.monotonic() - wanted.uptimeMs - Math.max(0, clock.now() - wanted.atMs);
  }

  /** Returns the function that stops the gateway. */
  run(actor: AnyActorRef, tell: (event: GatewayRunnerEvent) => void): () => void {
    let isOver = false;
    // The gateway has logic of its own, which XState does not let a running step build.
    soon(() => {
      if (isOver) return;
      const starting = async (): Promise<void> => {
        if (this.#wanted === undefined || this.#isDraining) return;
        this.gateway = this.#start(this.#wanted, actor, () => tell({ type: 'listeners.opened' }));
        await this.gateway.ended;
      };
      starting().then(
        () => tell({ type: 'gateway.ended', reason: null }),
        (error: unknown) => {
          // A supervisor's error says that it gave up; its `cause` is the actual failure.
          const cause = error instanceof Error && error.cause ? error.cause : error;
          tell({ type: 'gateway.ended', reason: textOf(cause) });
        },
      );
    });
    return () => {
      isOver = true;
      void this.gateway?.shutdown();
      this.gateway = undefined;
    };
  }

  probe(): void {
    this.#toGateway?.send('gateway', { type: 'line.changed' });
  }

  drain(): void {
    this.#isDraining = true;
    soon(() => void this.gateway?.shutdown());
  }

  #start(first: Wanted, actor: AnyActorRef, opened: () => void): GatewayProcess {
    const { log, reports, world: given } = this.#deps;
    const { localDials, dialsOut, former: _, ...settings } = first.settings;
    const { clock, network } = given;
    const connectTcp: Network['connectTcp'] = (to) =>
      network.connectTcp(dialedLocally(localDials, to));
    const world = { ...given, network: { ...network, connectTcp } };
    const request = (asked: HttpRequest): Promise<HttpAnswer> => this.#request(asked);
    const client = { request, expectOk: (asked: HttpRequest) => request(asked).then(ok) };
    const trust = reportedTrust({
      clock,
      latest: () => (this.#wanted ?? first).trust.value,
      beganMs: this.#beganMs ?? 0,
      noteCopy: async (accuser, gap) => {
        await this.#post.ask('own-gateway', { type: 'verdict.store', accuser, gap }, VERDICT_LIMIT);
      },
    });
    const bus = createBus({ clock, log });
    bus.observe((letter) => {
      reports.delivered(letter);
      if (letter.message.type === 'gateway.opened') opened();
    });
    const toGateway = bus.postFor('gateway-runner');
    this.#toGateway = toGateway;
    let told: readonly Address[] = [];
    this.#tellFormerPorts = () => {
      const listenAt = (this.#wanted ?? first).settings.former.flatMap((one) => one.listenAt);
      if (sameValue(listenAt, told) || this.gateway === undefined) return;
      told = listenAt;
      toGateway.send('gateway', { type: 'former-ports.changed', listenAt });
    };
    soon(() => this.#tellFormerPorts?.());
    const agent = createAgentClient({ client, clock, log });
    return startGatewayProcess({
      ...{ ...settings, world, log, bus },
      inspect: reports.below(actor),
      // The gateway stays registered when it stops, because other datacenters need its address for
      // the next start.
      agent: { ...agent, watchAgent: this.#followLocation(agent), deregister: async () => {} },
      tunnels: { world, trust, dialsOut },
      sites: {
        hasLeader: async () =>
          Boolean(await new AgentHttp(client, clock).send('GET /v1/status/leader', {})),
        follow: (changed) => {
          this.#sitesChanged = changed;
          changed(siteRulesIn(this.#wanted));
          return () => {
            if (this.#sitesChanged === changed) this.#sitesChanged = undefined;
          };
        },
      },
      exposesServers: true,
      drainMs: DRAIN_MS,
    });
  }

  /**
   * Reads the agent's location once. Its route cannot block, so a watch would ask every two seconds. Only the
   * primary can change while this process lives, and the agent reports that by itself.
   */
  #followLocation(agent: AgentClient): AgentClient['watchAgent'] {
    return (changed) => {
      let tell: (() => void) | undefined;
      const stopReading = agent.watchAgent((location) => {
        stopReading();
        tell = () => {
          const primary = primaryIn(this.#wanted);
          changed({ ...location, ...(primary && { primary }) });
        };
        this.#tellLocation = tell;
        tell();
      });
      return () => {
        stopReading();
        if (this.#tellLocation === tell) this.#tellLocation = undefined;
      };
    };
  }

  /** An agent that stops refuses what is still asked. The gateway must not report that as a loss. */
  #request(request: HttpRequest): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      if (this.#isDraining) return;
      askAgent(this.#messages, ++this.#lastCall, request).then(
        resolve,
        (error) => this.#isDraining || reject(error),
      );
    });
  }
}
