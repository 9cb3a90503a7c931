/**
 * An alias check for a service of another node: follows its checks in the catalog, with the rights of
 * whoever has registered it.
 */

import type { AgentTokens } from '../../../acl/agent-tokens.ts';
import type { Authorizer } from '../../../acl/authorizer.ts';
import { textOf } from '../../../base/errors/text.ts';
import { NodeServiceListRequest } from '../../../model/catalog/catalog.ts';
import type { RpcCaller } from '../../../rpc/method.ts';
import { CATALOG_NODE_SERVICE_LIST } from '../../../rpc/methods/catalog.ts';
import { HEALTH_NODE_CHECKS } from '../../../rpc/methods/health.ts';
import { followQuery } from '../../../world/follow-query.ts';
import type { Clock } from '../../../world/world.ts';
import { missingState, remoteAliasResult } from '../../local/alias.ts';
import type { CheckDefinition, CheckRun } from '../../local/definitions.ts';
import type { CheckResult } from '../../local/state.ts';

/** A server answers after this time even if nothing has changed. */
const WAIT_NS = 60e9;
/** The same while the target is missing, so that a withdrawn right is known before it deregisters anything. */
const MISSING_WAIT_NS = 10e9;
/** Any server may answer whose data is not older than this. */
const STALE_NS = 15e9;
const RETRY_MS = 1_000;
const RETRY_MAX_MS = 60_000;

const MAY_BE_HIDDEN =
  'The token of this check may not see it. Give it node:read on that node, and service:read on a service that it follows.';

export interface AliasDeps {
  /** It must add no token of the agent to a request that has none. */
  readonly rpc: RpcCaller;
  readonly tokens: Pick<AgentTokens, 'own' | 'forDefinition'>;
  /** The rights of a token. Absent without ACLs. */
  readonly rightsOf?: ((secret: string) => Authorizer | Promise<Authorizer>) | undefined;
  readonly clock: Clock;
  readonly datacenter: string;
  readonly report: (results: readonly CheckResult[]) => void;
}

/** Resolves after `signal` was aborted and the last call has ended. */
export function followRemoteAlias(
  { rpc, tokens, rightsOf, clock, datacenter, report }: AliasDeps,
  { id, token, origin }: CheckDefinition,
  alias: Extract<CheckRun, { kind: 'alias' }>,
  signal: AbortSignal,
): Promise<void> {
  /** The name under which the service was last seen. Without one, it is usually its ID. */
  let name = alias.service;
  let isMissing = false;
  // The servers leave out what a token may not read, so only its rights tell hidden from gone.
  const wouldSee = async (secret: string): Promise<boolean> => {
    const rights = await rightsOf?.(secret);
    if (rights === undefined) return true;
    if (!rights.allows('node:read', alias.node)) return false;
    return alias.service === '' || rights.allows('service:read', name);
  };
  return followQuery<number>(clock, signal, {
    retryMs: [RETRY_MS, RETRY_MAX_MS],
    ask: async (MinQueryIndex) => {
      // Only the agent's operator writes its files, so only those may use its own token.
      const Token = token || (origin === 'file' ? tokens.own() : tokens.forDefinition(origin));
      const request = NodeServiceListRequest.of({
        ...{ Datacenter: datacenter, Node: alias.node, Token },
        ...{ AllowStale: true, MaxStaleDuration: STALE_NS },
        MaxQueryTime: isMissing ? MISSING_WAIT_NS : WAIT_NS,
      });
      const known = await rpc.call(HEALTH_NODE_CHECKS, { ...request, MinQueryIndex });
      const list = await rpc.call(CATALOG_NODE_SERVICE_LIST, request);
      const services = [...(list.NodeServices.Services ?? [])];
      const target = services.find(({ ID }) => ID === alias.service);
      name = target?.Service ?? name;
      isMissing = alias.service === '' ? !list.NodeServices.Node : target === undefined;
      const mayBeHidden = isMissing && !(await wouldSee(Token));
      signal.throwIfAborted();
      const { status, output } = isMissing
        ? missingState(alias)
        : remoteAliasResult(alias.service, [...(known.HealthChecks ?? [])]);
      if (mayBeHidden)
        report([{ id, status, output: `${output}. ${MAY_BE_HIDDEN}`, isBlind: true }]);
      else report([{ id, status, output }]);
      // Only with an index of at least 1 does the server wait for a change.
      return known.Index || 1;
    },
    failed: (error, failures) => {
      const output = `Failure checking aliased node or service: ${textOf(error)}`;
      if (failures > 1) report([{ id, status: 'critical', output, isBlind: true }]);
    },
  });
}
