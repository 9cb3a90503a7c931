/** Binds the pool of checks to their machines, and to the actor that stores their results. */

import { type AnyActorRef, fromCallback, fromPromise } from 'xstate';
import { checksMachine, type Reconcile } from '../../machines/agent/checks.ts';
import type { Post } from '../../machines/routes.ts';
import type { CheckSettings } from '../../src/agent/local/definitions.ts';
import type { CheckResult } from '../../src/agent/local/state.ts';
import { CheckPool, type CheckPoolDeps } from './check.ts';

const REPORT_TIMEOUT_MS = 10_000;

export interface ChecksDeps
  extends Pick<
    CheckPoolDeps,
    'world' | 'tls' | 'rpc' | 'datacenter' | 'tokens' | 'rightsOf' | 'lacksPort'
  > {
  readonly settings: CheckSettings;
  readonly post: Post<'checks'>;
}

export function createChecksActor(deps: ChecksDeps): typeof checksMachine {
  const { post } = deps;
  /** The latest result of each check that is not stored yet. */
  const waiting = new Map<string, CheckResult>();
  let pool: CheckPool | undefined;
  return checksMachine.provide({
    actors: {
      upkeep: fromCallback<Reconcile>(({ receive, self }) => {
        receive(({ view, spreadMs }) => {
          pool ??= poolOf(deps, waiting, self._parent as AnyActorRef);
          pool.reconcile(view, spreadMs);
        });
        return () => {
          pool?.stop();
          pool = undefined;
        };
      }),
      report: fromPromise(async () => {
        const results = [...waiting.values()];
        if (results.length === 0) return;
        const question = { type: 'checks.resulted', results } as const;
        await post.ask('local-services', question, { timeoutMs: REPORT_TIMEOUT_MS });
        for (const one of results) if (waiting.get(one.id) === one) waiting.delete(one.id);
      }),
    },
    actions: {
      renewTtl: (_, { id }) => pool?.renewTtl(id),
      hurryService: (_, { id }) => pool?.notify(id, 'check.hurried'),
      doubtService: (_, { id }) => pool?.notify(id, 'call.failed'),
      sweep: () => pool?.sweep(),
    },
  });
}

function poolOf(
  deps: ChecksDeps,
  waiting: Map<string, CheckResult>,
  parent: AnyActorRef,
): CheckPool {
  const isStored = ({ id, status, output, isAssumed, isBlind }: CheckResult): boolean => {
    const local = pool.stored(id);
    if (local?.isAssumed !== isAssumed || local?.isBlind !== isBlind) return false;
    const stored = local?.check;
    const sameOutput = deps.settings.outputs === 'discard' || stored?.Output === output;
    return stored?.Status === status && sameOutput;
  };
  const pool: CheckPool = new CheckPool({
    ...deps,
    parent,
    report: (result) => {
      if (!waiting.has(result.id) && isStored(result)) return;
      waiting.set(result.id, result);
      parent.send({ type: 'result.waiting' });
    },
    withdraw: (id) => waiting.delete(id),
    doom: (id) => deps.post.send('local-services', { type: 'service.doomed', id }),
  });
  return pool;
}
