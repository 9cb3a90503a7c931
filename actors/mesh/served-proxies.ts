/** Answers the calls of proxies: each gets its configuration as a stream. */

import type { AnyActorRef } from 'xstate';
import { checkPaths } from '../../src/agent/local/exposed-checks.ts';
import type { HttpAcls } from '../../src/api/http/acls.ts';
import type { LocalServices } from '../../src/api/http/local-services.ts';
import { answerXds } from '../../src/mesh/xds/grpc.ts';
import type { IntentionPolicy } from '../../src/model/intention/default.ts';
import { intentionsDefault } from '../../src/model/intention/default.ts';
import type { GrpcStream } from '../../src/wire/grpc/server.ts';
import type { Random } from '../../src/world/world.ts';
import { Proxies } from './proxies.ts';
import { proxyProblems } from './proxy-problems.ts';
import { type ProxyCallsDeps, proxyCalls, streamRights } from './proxy-rights.ts';
import { type DataplaneServer, serveDataplanes } from './served-dataplanes.ts';
import { type ProxySource, ProxyStreams } from './streams.ts';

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
  /** Absent on client agents. */
  readonly server?: DataplaneServer | undefined;
}

export interface ServedProxies {
  answer(call: GrpcStream): void;
  close(): void;
}

/** `parent` is the actor that the machines of streams and watches are children of. */
export function serveProxies(deps: ServedProxiesDeps, parent: AnyActorRef): ServedProxies {
  const { acls, services, server, clock, log } = deps;
  const noteProblem = proxyProblems((id, problem) => {
    // A new check is an actor, and XState does not expect one to be created inside an action.
    queueMicrotask(() => services.proxyJudged(id, problem));
  });
  const common = { ...deps, parent, intentionsDefault: intentionsDefault(deps) };
  const proxies = new Proxies({
    ...common,
    noteProblem,
    callsOf: proxyCalls(deps),
    registered: (id) => services.view().services.get(id)?.service,
    checkPathsOf: (id) => checkPaths(services.view(), id),
  });
  const rights = acls && streamRights(acls, services);
  const ownSource = (id: string, token: string): ProxySource => ({
    name: id,
    mayMove: false,
    isRegistered: () => services.view().services.has(id),
    follow: (changed) => proxies.follow(id, changed),
    refusal: rights && (() => rights(token, id)),
    needsPolling: rights !== undefined,
    isMeshGateway: () => services.view().services.get(id)?.service.Kind === 'mesh-gateway',
    listening: () => services.proxyListens(id),
    noteProblem: (stream, problem) => noteProblem(id, stream, problem),
  });
  const dataplanes = server && serveDataplanes(server, common);
  const streams = new ProxyStreams({
    sourceOf: ({ id, node }, token) => {
      const isOwn = node === '' || (node === server?.node && services.view().services.has(id));
      if (isOwn || dataplanes === undefined) return ownSource(id, token);
      return dataplanes.proxies.source({ node, id, token });
    },
    surplus: dataplanes?.surplus,
    clock,
    log,
    parent,
  });
  const unfollow = followRegistrations(services, () => proxies.registrationsChanged());
  return {
    answer: (call) => answerXds(call, (stream) => streams.accept(stream), dataplanes?.answer),
    close: () => {
      unfollow();
      streams.close();
      proxies.close();
      dataplanes?.proxies.close();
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
