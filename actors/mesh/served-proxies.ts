/** Answers the calls of proxies: each gets its configuration as a stream. */

import type { AnyActorRef } from 'xstate';
import type { HttpAcls } from '../../src/api/http/acls.ts';
import type { LocalServices } from '../../src/api/http/local-services.ts';
import { answerXds } from '../../src/mesh/xds/grpc.ts';
import type { IntentionPolicy } from '../../src/model/intention-default.ts';
import { intentionsDefault } from '../../src/model/intention-default.ts';
import type { GrpcStream } from '../../src/wire/grpc/server.ts';
import type { Random } from '../../src/world/world.ts';
import { Proxies } from './proxies.ts';
import { proxyProblems } from './proxy-problems.ts';
import { type ProxyCallsDeps, proxyCalls, streamRights } from './proxy-rights.ts';
import { ProxyStreams } from './streams.ts';

export interface ServedProxiesDeps extends ProxyCallsDeps {
  readonly datacenter: string;
  readonly domain: string;
  readonly altDomain?: string | undefined;
  /** The address from which the checks of services connect. */
  readonly agentAddress: string;
  readonly services: LocalServices;
  /** Absent: ACLs are disabled. */
  readonly acls?: HttpAcls | undefined;
  /** `default_intention_policy`, if it is set. */
  readonly intentionPolicy?: IntentionPolicy | undefined;
  readonly random: Random;
}

export interface ServedProxies {
  answer(call: GrpcStream): void;
  close(): void;
}

/** `parent` is the actor that the machines of streams and watches are children of. */
export function serveProxies(deps: ServedProxiesDeps, parent: AnyActorRef): ServedProxies {
  const { acls, services, clock, log } = deps;
  const noteProblem = proxyProblems((id, problem) => {
    // A new check is an actor, and XState does not expect one to be created inside an action.
    queueMicrotask(() => services.proxyJudged(id, problem));
  });
  const proxies = new Proxies({
    ...deps,
    noteProblem,
    parent,
    intentionsDefault: intentionsDefault(deps),
    callsOf: proxyCalls(deps),
    registered: (id) => services.view().services.get(id)?.service,
    exposedChecks: () => services.view().exposed,
  });
  const streams = new ProxyStreams({
    proxies,
    clock,
    log,
    rights: acls === undefined ? null : streamRights(acls, services),
    isRegistered: (id) => services.view().services.has(id),
    noteProblem,
    listening: (id) => services.proxyListens(id),
    parent,
  });
  const unfollow = followRegistrations(services, () => proxies.registrationsChanged());
  return {
    answer: (call) => answerXds(call, (stream) => streams.accept(stream)),
    close: () => {
      unfollow();
      streams.close();
      proxies.close();
    },
  };
}

function followRegistrations(services: LocalServices, changed: () => void): () => void {
  let end = (): void => {};
  const follow = (): void => {
    end = services.onChange(() => {
      follow();
      changed();
    });
  };
  follow();
  return () => end();
}
