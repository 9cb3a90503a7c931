/**
 * Runs the watches of the configuration; a reload keeps the unchanged ones. There is no chart: each
 * watch is a loop of blocking queries, and their list has no states.
 */

import { fromCallback } from 'xstate';
import type { Message } from '../../machines/messages.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Watch } from '../../src/agent/watch/definition.ts';
import { type AskApi, followWatch } from '../../src/agent/watch/follow.ts';
import { handleNews } from '../../src/agent/watch/handle.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { World } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { applyReloaded } from './reload.ts';

export interface WatchesDeps {
  readonly world: World;
  readonly ask: AskApi;
  readonly log: Log;
}

export function watchesSpec(deps: WatchesDeps, first: readonly Watch[]): ChildSpec {
  // Outside the actor, so that a restart runs the watches of the latest reload.
  let wanted = first;
  const logic = fromCallback<Message<'configuration.reloaded'>>(({ receive }) => {
    const followers = new Map<string, AbortController>();
    followExactly(wanted, followers, deps);
    receive((message) =>
      applyReloaded(message, ({ definitions }) => {
        wanted = definitions.watches;
        followExactly(wanted, followers, deps);
      }),
    );
    return () => followExactly([], followers, deps);
  });
  return child('watches', logic);
}

function followExactly(
  watches: readonly Watch[],
  followers: Map<string, AbortController>,
  deps: WatchesDeps,
): void {
  const named = new Map(watches.map((watch) => [JSON.stringify(watch), watch]));
  for (const [name, follower] of followers) {
    if (named.has(name)) continue;
    follower.abort();
    followers.delete(name);
  }
  for (const [name, watch] of named) {
    if (!followers.has(name)) followers.set(name, start(watch, deps));
  }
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
