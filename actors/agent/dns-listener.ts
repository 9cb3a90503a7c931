/** The DNS listeners as an actor: they answer questions on all addresses while it runs. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { catalogVersion } from '../../src/api/dns/catalog-version.ts';
import type { DnsContext } from '../../src/api/dns/context.ts';
import { type DnsListener, listenDns } from '../../src/api/dns/listen.ts';
import { Recursors } from '../../src/api/dns/recursors.ts';
import { type Respond, Responder } from '../../src/api/dns/responder.ts';
import { dnsSettings } from '../../src/api/dns/settings.ts';
import type { HttpContext } from '../../src/api/http/context.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import { defaultOf } from '../../src/config/settings.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { codeOf } from '../../src/world/errors.ts';
import type { LoadMeter } from '../../src/world/load/meter.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import { findFairQueue } from '../../src/world/queue/fair-queue.ts';
import { createClientJob } from '../../src/world/queue/job.ts';
import type { Foundation } from '../assembly/foundation.ts';
import { closeAll, listenersSpec } from './listeners.ts';

const NO_DNS =
  'this agent answers no DNS queries, because the default port is in use: ' +
  'set ports.dns to a free port, or to -1';

/** Holds the current responder; a reload of the configuration replaces it. */
interface Desk {
  responder: Responder;
}

/**
 * Opens the listeners on all addresses; none when the port is disabled. `store` is given on servers
 * only. If a listener cannot be opened, closes the others and rejects. Only if the default port is
 * in use, the agent runs without DNS: several agents on one address need not choose a port each.
 */
export async function dnsListener(
  base: Foundation,
  http: HttpContext,
  store: StoreSource | undefined,
): Promise<readonly ChildSpec[]> {
  const { plan, world } = base;
  const { addresses, ports } = plan;
  if (ports.dns === null) return [];
  const context = dnsContext(base, http);
  const recursors = new Recursors(world, context.log);
  const version = store === undefined ? null : catalogVersion(store, context.token);
  const responderFor = (latest: AgentPlan): Responder =>
    new Responder({ context, settings: dnsSettings(latest), recursors, version });
  const desk: Desk = { responder: responderFor(plan) };
  const reconfigure = ({ dns }: AgentPlan): void => {
    // Questions under way are still answered by the previous responder.
    desk.responder = responderFor({ ...plan, dns });
  };
  const answer: Respond = (question, client) => desk.responder.answer(question, client);
  const counted = base.load ? metered(base.load, context, answer) : answer;
  const respond = timed(context, queueQuestions(context, counted));
  const warn = limitedWarnings(context.log, world.clock);
  const refused = (from: string, why: string): void =>
    warn(`Closed the TCP connection of a client: ${why}`, from, { from });
  const listeners: DnsListener[] = [];
  for (const address of addresses.dns) {
    try {
      listeners.push(await listenDns({ ...world, respond, refused }, { address, port: ports.dns }));
    } catch (error) {
      await closeAll(listeners);
      if (ports.dns === defaultOf('ports.dns') && codeOf(error) === 'EADDRINUSE') {
        context.log.warn(NO_DNS, { error: textOf(error) });
        return [];
      }
      throw new Error(`Error starting DNS server: ${textOf(error)}`, { cause: error });
    }
  }
  return [listenersSpec('dns-listener', listeners, () => desk.responder.close(), reconfigure)];
}

export function dnsContext(base: Foundation, http: HttpContext): DnsContext {
  return {
    rpc: http.rpc,
    cache: http.cache,
    acls: http.acls,
    own: http.agent.own,
    token: () => base.tokens.forDns(base.views.dnsToken),
    world: base.world,
    metrics: base.metrics,
    log: base.log.child('dns'),
  };
}

/** Answers each question in a turn of its address. One for which there is no room gets no answer. */
function queueQuestions({ world }: DnsContext, respond: Respond): Respond {
  const queue = findFairQueue(world.clock);
  const drop = () => null;
  return (question, client) =>
    queue.admit(createClientJob('', client.address), () => respond(question, client), drop);
}

/** Measures the duration of questions, under Consul's names. */
function timed({ metrics, world, own }: DnsContext, respond: Respond): Respond {
  const ofName = metrics.recorder('samples', 'dns.domain_query', { node: own.node });
  const ofAddress = metrics.recorder('samples', 'dns.ptr_query', { node: own.node });
  return (question, client) => {
    const beganAt = world.clock.monotonic();
    const record = isReverse(question) ? ofAddress : ofName;
    const answer = respond(question, client);
    if (answer instanceof Promise)
      return answer.finally(() => record(world.clock.monotonic() - beganAt));
    record(world.clock.monotonic() - beganAt);
    return answer;
  };
}

/** Counts the questions to a server for `mobius top`. */
function metered(meter: LoadMeter, { token }: DnsContext, respond: Respond): Respond {
  return (question, client) => {
    const call = meter.begin(token(), client.address, 'DNS', question.length);
    const answer = respond(question, client);
    if (!(answer instanceof Promise)) {
      call.end(answer?.length ?? 0);
      return answer;
    }
    call.pause();
    return answer.then((sent) => {
      call.end(sent?.length ?? 0);
      return sent;
    });
  };
}

/** Whether the type after the name, which follows a header of twelve bytes, is PTR. */
function isReverse(question: Uint8Array): boolean {
  const end = question.indexOf(0, 12);
  return question[end + 1] === 0 && question[end + 2] === 12;
}
