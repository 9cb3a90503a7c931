/** Binds the watches of proxies to their reads and to the clock. */

import type { AnyActorRef } from 'xstate';
import { proxyWatchMachine } from '../../machines/mesh/proxy-watch.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { Watch, WatchListener } from '../../src/mesh/watch/gathered-reads.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock, TimerId } from '../../src/world/world.ts';
import { tell } from '../tell.ts';

export interface ProxyWatchDeps<Value> {
  readonly clock: Clock;
  readonly log: Log;
  /** Starts the reads of a proxy as it is registered now. */
  readonly watch: (proxy: string, listener: WatchListener<Value>) => Watch;
  /** Throws if no configuration can be made from the value. */
  readonly publish: (proxy: string, value: Value) => void;
}

/** What one actor has started. */
interface Run<Value> {
  watch?: Watch | undefined;
  timer?: TimerId | undefined;
  latest?: Value;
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
      endReads: ({ self }) => runOf(self).watch?.stop(),
      skipSlowReads: ({ self }) => runOf(self).watch?.skipSlow(),
      arm: ({ self }, { delayMs }) => {
        const fired = (): void => tell(self, { type: 'timer.fired', nowMs: clock.monotonic() });
        runOf(self).timer = clock.setTimeout(fired, delayMs);
      },
      disarm: ({ self }) => disarm(runOf(self)),
      publish: ({ self, context: { proxy } }) => {
        const { latest } = runOf(self);
        try {
          if (latest !== undefined) deps.publish(proxy, latest);
        } catch (error) {
          log.error('proxy keeps its configuration: no new one can be made', { proxy, error });
          tell(self, { type: 'configuration.failed', reason: textOf(error) });
        }
      },
    },
  });
}
