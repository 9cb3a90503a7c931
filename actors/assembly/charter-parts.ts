/** The actors and methods that change the charter of the federation, and follow it. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { ServedMethod } from '../../src/rpc/method.ts';
import { catchUp, type StandingDeps, standingEndpoint } from '../../src/server/primary/standing.ts';
import { createCharterWatchActor } from '../federation/charter-watch.ts';
import { child } from './child.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

export interface CharterParts {
  readonly methods: readonly ServedMethod[];
  readonly duties: readonly ChildSpec[];
  readonly watch: ChildSpec;
}

export function charterParts(
  base: Foundation,
  _rpc: ServerRpcParts,
  given: Omit<StandingDeps, 'copies' | 'mesh' | 'acls' | 'token'>,
): CharterParts {
  const { plan, role, views, bus, log } = base;
  const deps = {
    ...given,
    copies: () => views.copies(),
    mesh: plan.connect.enabled,
    acls: plan.acls.enabled,
    token: () => replicationToken(base),
  };
  const watch = createCharterWatchActor({
    post: bus.postFor('charter-watch'),
    log: log.child('charter-watch'),
    store: deps.store,
    role,
    fetch: (from, signal) => catchUp(deps, from, signal),
  });
  const input = { primary: role.configured, generation: 0, revision: 0 };
  return {
    methods: [standingEndpoint(deps)],
    duties: [],
    watch: child('charter-watch', watch, { input }),
  };
}
