/**
 * Finds the hosts of this datacenter that may not have heard of a withdrawal. A sidecar learns of one only
 * through its agent, and goes on with its open calls while that agent is frozen or cut off.
 */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { StatusSources } from '../../federation/status/server-report.ts';
import { EXPOSE_FROM_META } from '../../model/catalog/own-sidecar.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { WITHDRAWAL_ASK_HOSTS } from '../../rpc/methods/withdrawals.ts';
import { servicesTable } from '../../state/store/tables.ts';
import { pause } from '../../world/pause.ts';
import { within } from '../../world/within.ts';
import type { Needs } from '../endpoints/deps.ts';

/** Above the time for which a server waits for its agents. */
const ANSWER_MS = 4 * SECOND_MS;
/** An agent whose first sidecar has just started, or whose server has just failed, is back after this. */
const RETURN_MS = SECOND_MS;

export interface HostsDeps extends Needs<'store' | 'clock' | 'datacenter' | 'lanMembers'> {
  readonly rpc: RpcCaller;
  readonly status: Pick<StatusSources, 'node' | 'servers' | 'callServer'>;
}

/**
 * Resolves with their names in lower case. The agent of a sidecar of `expose` must answer. That of another
 * sidecar, such as an Envoy, may not wait for questions, and is then judged by gossip. A server that
 * could not ask its agents stands for those of which nothing is known.
 */
export async function findSilentHosts(deps: HostsDeps, Token: string): Promise<readonly string[]> {
  const sidecars = deps.store.view().lookup(servicesTable.by.kind, 'connect-proxy');
  if (sidecars.length === 0) return [];
  const listNodes = (some: typeof sidecars) => new Set(some.map(({ node }) => node.toLowerCase()));
  const hosts = listNodes(sidecars);
  const exposing = listNodes(sidecars.filter(({ service }) => service.Meta?.[EXPOSE_FROM_META]));
  const failed = [...(deps.lanMembers?.() ?? [])].flatMap(({ name, status }) =>
    status === 'failed' && hosts.has(name.toLowerCase()) ? name.toLowerCase() : [],
  );
  const { answered, late, failing } = await askHosts(deps, [...hosts], Token);
  const silent = [...new Set([...exposing, ...failed, ...late])].filter(
    (one) => !answered.has(one),
  );
  const unasked = silent.filter((one) => !late.has(one) && !failed.includes(one));
  const isUnsure = [...hosts].some((one) => !answered.has(one) && !silent.includes(one));
  const servers = isUnsure ? failing : [];
  if (unasked.length === 0) return [...silent, ...servers];
  await pause(deps.clock, RETURN_MS);
  const again = await askHosts(deps, unasked, Token);
  return [...silent.filter((one) => !again.answered.has(one)), ...servers];
}

async function askHosts(deps: HostsDeps, Nodes: readonly string[], Token: string) {
  const { clock, rpc, status } = deps;
  const request = { Datacenter: deps.datacenter, Nodes, Token };
  const alive = status.servers('lan').flatMap((one) => (one.status === 'alive' ? one.name : []));
  const askAt = (name: string) =>
    within(clock, ANSWER_MS, (signal) =>
      name === status.node
        ? rpc.call(WITHDRAWAL_ASK_HOSTS, request, signal)
        : status.callServer(name, WITHDRAWAL_ASK_HOSTS, request, signal),
    );
  const servers = [...new Set([status.node, ...alive])];
  const results = await Promise.allSettled(servers.map(askAt));
  const answers = results.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  // No agent waits for questions at a server of Consul.
  const hasFailed = results.map((one) => 'reason' in one && !isUnknownMethod(textOf(one.reason)));
  const listNodes = (some: typeof answers) => new Set(some.map(({ Node }) => Node.toLowerCase()));
  return {
    answered: listNodes(answers.filter((one) => one.Error === '')),
    late: listNodes(answers.filter((one) => one.Error !== '')),
    failing: servers.filter((_, at) => hasFailed[at]).map((name) => name.toLowerCase()),
  };
}
