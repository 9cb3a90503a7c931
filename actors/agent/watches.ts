/** Runs the watches of the configuration; a reload keeps the unchanged ones. */

import { fromCallback } from 'xstate';
import { watchesMachine } from '../../machines/agent/watches.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Watch } from '../../src/agent/watch/definition.ts';
import { type AskApi, followWatch } from '../../src/agent/watch/follow.ts';
import { handleNews } from '../../src/agent/watch/handle.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { World } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';

export interface WatchesDeps {
  readonly world: World;
  readonly ask: AskApi;
  readonly log: Log;
}

export interface Watches {
  readonly spec: ChildSpec;
  /** Follows exactly these watches from now on. */
  replace(watches: readonly Watch[]): void;
}

export function createWatches(deps: WatchesDeps, first: readonly Watch[]): Watches {
  let wanted = first;
  const followers = new Map<string, AbortController>();
  const stopAll = (): void => {
    for (const follower of followers.values()) follower.abort();
    followers.clear();
  };
  const reconcile = (): void => {
    const named = new Map(wanted.map((watch) => [JSON.stringify(watch), watch]));
    for (const [name, follower] of followers) {
      if (named.has(name)) continue;
      follower.abort();
      followers.delete(name);
    }
    for (const [name, watch] of named) {
      if (!followers.has(name)) followers.set(name, start(watch, deps));
    }
  };
  let running = false;
  const logic = watchesMachine.provide({
    actors: {
      followers: fromCallback(() => {
        running = true;
        reconcile();
        return () => {
          running = false;
          stopAll();
        };
      }),
    },
  });
  return {
    spec: child('watches', logic),
    replace(watches) {
      wanted = watches;
      if (running) reconcile();
    },
  };
}

/** Aborting the returned controller ends the watch and its handler. */
function start(watch: Watch, { world, ask, log }: WatchesDeps): AbortController {
  const stop = new AbortController();
  const { signal } = stop;
  void followWatch(
    {
      watch,
      ask,
      clock: world.clock,
      handle: (news) => handleNews(watch, news, { world, log }, signal),
      failed: (error, retryMs) =>
        log.error('Watch errored', { type: watch.type, error, retry_ms: retryMs }),
    },
    signal,
  );
  return stop;
}
