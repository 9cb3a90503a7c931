/**
 * Asks whether the token of an alias check may read the service that it follows. A registration
 * cannot settle that: the service may come later, or return under another name, and rights change.
 * While no server answers, and after the token is deleted, the last verdict stands: a refusal
 * would take a healthy service out of discovery.
 */

import type { AgentTokens } from '../../src/acl/agent-tokens.ts';
import { type Authorizer, MANAGE_ALL } from '../../src/acl/authorizer.ts';
import { isSubstitute } from '../../src/acl/token-cache.ts';
import { foreignAliases } from '../../src/agent/local/alias.ts';
import type {
  AliasVerdict,
  CheckDefinition,
  LocalView,
} from '../../src/agent/local/definitions.ts';
import { followQuery } from '../../src/world/follow-query.ts';
import type { Log } from '../../src/world/log/log.ts';
import { pauseUnless } from '../../src/world/pause.ts';
import type { Clock } from '../../src/world/world.ts';

/** How often the rights are looked up again. Most answers come from the agent's cache of tokens. */
const REPEAT_MS = 15_000;
const RETRY_MS = 1_000;
/** Fewer failures in a row are usual while an agent starts. */
const FAILURES_WORTH_A_WARNING = 4;

export interface AliasRightsDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly node: string;
  readonly tokens: AgentTokens;
  /** The rights of a token. Absent without ACLs. */
  readonly rightsOf?: ((secret: string) => Authorizer | Promise<Authorizer>) | undefined;
  readonly judged: (id: string, verdict: AliasVerdict, isUnconfirmed: boolean) => void;
}

interface Followed {
  readonly definition: CheckDefinition;
  readonly service: string;
  readonly stopping: AbortController;
}

export class AliasRights {
  readonly #deps: AliasRightsDeps;
  readonly #followed = new Map<string, Followed>();

  constructor(deps: AliasRightsDeps) {
    this.#deps = deps;
  }

  /** Follows the rights of exactly those aliases in `view` that need it. */
  reconcile(view: LocalView): void {
    const wanted = foreignAliases(view, this.#deps.node);
    for (const [id, { definition, service, stopping }] of this.#followed) {
      const now = wanted.get(id);
      if (now?.definition === definition && now.service === service) continue;
      stopping.abort();
      this.#followed.delete(id);
    }
    for (const [id, alias] of wanted) {
      if (this.#followed.has(id)) continue;
      const followed = { ...alias, stopping: new AbortController() };
      this.#followed.set(id, followed);
      void this.#follow(followed);
    }
  }

  stop(): void {
    for (const { stopping } of this.#followed.values()) stopping.abort();
    this.#followed.clear();
  }

  #follow({ definition, service, stopping: { signal } }: Followed): Promise<void> {
    const { clock, log, tokens, rightsOf, judged } = this.#deps;
    const { id, token, origin } = definition;
    return followQuery<0>(clock, signal, {
      retryMs: [RETRY_MS, REPEAT_MS],
      ask: async () => {
        const rights = await rightsOf?.(token || tokens.forDefinition(origin));
        const mayRead = rights?.allows('service:read', service) ?? true;
        // That the servers have no ACLs is an answer, unlike the rights of a down policy.
        const isUnconfirmed = rights !== undefined && rights !== MANAGE_ALL && isSubstitute(rights);
        if (!signal.aborted) judged(id, { service, mayRead }, isUnconfirmed);
        return 0;
      },
      answered: () => pauseUnless(signal, clock, REPEAT_MS),
      failed: (error, failures) => {
        if (failures !== FAILURES_WORTH_A_WARNING) return;
        const what =
          'cannot look up the rights of an alias check: no server answers, or its token is gone';
        log.warn(what, { check: id, error });
      },
    });
  }
}
