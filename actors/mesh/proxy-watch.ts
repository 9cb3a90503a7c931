/** Binds the watches of proxies to their reads and to the clock. */

import type { AnyActorRef } from 'xstate';
import { proxyWatchMachine } from '../../machines/mesh/proxy-watch.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { Watch, WatchListener } from '../../src/mesh/watch/gathered-reads.ts';
import type { Log } from '../../src/world/log/log.ts';
import { caught } from '../../src/world/maybe-promise.ts';
import { createProxyJob } from '../../src/world/queue/job.ts';
import { LatestWork } from '../../src/world/queue/latest-work.ts';
import type { Steps } from '../../src/world/turns.ts';
import type { Clock, TimerId } from '../../src/world/world.ts';
import { tell } from '../tell.ts';

export interface ProxyWatchDeps<Value> {
  readonly clock: Clock;
  readonly log: Log;
  /** Starts the reads of a proxy as it is registered now. */
  readonly watch: (proxy: string, listener: WatchListener<Value>) => Watch;
  /** Throws if no configuration can be made from the value. Steps take turns in the fair queue. */
  readonly publish:
    | ((proxy: string, value: Value) => void)
    | { readonly inSteps: (proxy: string, value: Value) => Steps<void> };
}

/** What one actor has started. */
interface Run<Value> {
  watch?: Watch | undefined;
  timer?: TimerId | undefined;
  latest?: Value;
  building?: LatestWork;
}

/** Any number of actors can share the logic. */
export function createProxyWatchActor<Value>(
  deps: ProxyWatchDeps<Value>,
): typeof proxyWatchMachine {
  const { clock, log } = deps;
  const runs = new WeakMap<AnyActorRef, Run<Value>>();
  const disarm = (run: Run<Value>): void => {
    if (run.timer !== undefined) clock.clearTimeout(run.timer);
    run.timer = undefined;
  };
  const runOf = (self: AnyActorRef): Run<Value> => {
    const known = runs.get(self);
    if (known !== undefined) return known;
    const run: Run<Value> = {};
    const end = (): void => {
      disarm(run);
      run.building?.cancel();
      run.watch?.stop();
    };
    self.subscribe({ complete: end, error: end });
    runs.set(self, run);
    return run;
  };
  return proxyWatchMachine.provide({
    actions: {
      startReads: ({ self, context }) => {
        const run = runOf(self);
        const before = run.watch;
        // It may have the key of the service that was registered before.
        run.building?.cancel();
        run.watch = deps.watch(context.proxy, {
          incomplete: (missing) =>
            tell(self, { type: 'reads.incomplete', missing, nowMs: clock.monotonic() }),
          complete: (value) => {
            run.latest = value;
            tell(self, { type: 'reads.completed', nowMs: clock.monotonic() });
          },
        });
        // Ended last, so that the queries which both watches share continue.
        before?.stop();
      },
      endReads: ({ self }) => {
        runOf(self).building?.cancel();
        runOf(self).watch?.stop();
      },
      skipSlowReads: ({ self }) => runOf(self).watch?.skipSlow(),
      arm: ({ self }, { delayMs }) => {
        const fired = (): void => tell(self, { type: 'timer.fired', nowMs: clock.monotonic() });
        runOf(self).timer = clock.setTimeout(fired, delayMs);
      },
      disarm: ({ self }) => disarm(runOf(self)),
      publish: ({ self, context: { proxy } }) => {
        const run = runOf(self);
        const { latest } = run;
        const { publish } = deps;
        if (latest === undefined) return;
        const failed = (error: unknown): void => {
          log.error('proxy keeps its configuration: no new one can be made', { proxy, error });
          tell(self, { type: 'configuration.failed', reason: textOf(error) });
        };
        if (typeof publish === 'function') void caught(() => publish(proxy, latest), failed);
        else {
          run.building ??= new LatestWork(clock, createProxyJob(proxy));
          run.building.request(publish.inSteps(proxy, latest), failed);
        }
      },
    },
  });
}
