/** Warns of tokens that no longer work. Open connections hide that until the next restart. */

import { ACL_NOT_FOUND, PERMISSION_DENIED } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import type { CoordinateUpdateRequest } from '../../model/catalog/coordinate.ts';
import type { MembersView } from '../../model/cluster/member.ts';
import { addressesOf } from '../../rpc/caller-path.ts';
import type { ServedMethod } from '../../rpc/method.ts';
import { COORDINATE_UPDATE } from '../../rpc/methods/coordinate.ts';
import { fittingRemedy, type Setup } from '../diagnosis/start-remedies.ts';
import type { Warning } from './warnings.ts';
import { warning } from './warnings.ts';

/**
 * The most refused agents that are remembered. If a policy of all agents is deleted, a few names
 * are enough to show it.
 */
const REFUSED_MAX = 16;

export function gatewayTokenWarning(setup: Setup, node: string): Warning {
  const { datacenter } = setup;
  const gateways = setup.gateways.filter(({ Node }) => Node === node);
  const id = 'gateway.token-unknown';
  const found = warning('token.gateway', { datacenter, node });
  return { ...found, remedy: fittingRemedy({ id }, { ...setup, gateways }) ?? found.remedy };
}

/**
 * The agents whose own token the leader refuses. Each agent, also one of Consul, sends its
 * coordinate with that token every 15 s, or less often in a large datacenter.
 */
export class RefusedAgents {
  readonly #lan: () => MembersView | undefined;
  readonly #nodes = new Set<string>();

  constructor(lan: () => MembersView | undefined) {
    this.#lan = lan;
  }

  /**
   * Wraps a served method so that its refusals are recorded. Only the update of coordinates is
   * wrapped.
   */
  watching(served: ServedMethod): ServedMethod {
    if (served.method.name !== COORDINATE_UPDATE.name) return served;
    return {
      ...served,
      handle: async (request, origin) => {
        // A client of the HTTP API names any node, and its token is not that of the agent.
        if (addressesOf(origin).From !== '') return served.handle(request, origin);
        const { Node, Token } = request as CoordinateUpdateRequest;
        try {
          const reply = await served.handle(request, origin);
          this.#nodes.delete(Node);
          return reply;
        } catch (error) {
          if (Token !== '' && isRefusal(error) && this.nodes().length < REFUSED_MAX) {
            this.#nodes.add(Node);
          }
          throw error;
        }
      },
    };
  }

  /**
   * The refused agents that are living members. Other names are left out, because a refused request
   * can claim any name.
   */
  nodes(): readonly string[] {
    const members = this.#lan()?.members;
    for (const node of this.#nodes) {
      if (members?.get(node)?.status !== 'alive') this.#nodes.delete(node);
    }
    return [...this.#nodes].sort();
  }
}

function isRefusal(error: unknown): boolean {
  return [ACL_NOT_FOUND, PERMISSION_DENIED].some((text) => textOf(error).includes(text));
}

export function agentTokenWarning(setup: Setup, node: string): Warning {
  const isManaged = fittingRemedy({ id: 'token.agent' }, setup) !== undefined;
  return warning('token.agent', { datacenter: setup.datacenter, node, isManaged });
}
