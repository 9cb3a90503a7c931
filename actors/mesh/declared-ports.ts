/** Binds the chart `declared-ports` to the agent's own API, and on a server to its store. */

import { fromCallback, fromPromise } from 'xstate';
import { declaredPortsMachine } from '../../machines/mesh/declared-ports.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { type OwnApi, ownApiClient } from '../../src/api/http/own-api.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { changePorts } from '../../src/mesh/own/keep-ports.ts';
import {
  emptyFileReason,
  keptByEmptyFile,
  planPortChanges,
  postponeOpenings,
} from '../../src/mesh/own/port-changes.ts';
import { registeredSidecars } from '../../src/mesh/own/registrations.ts';
import type { UnmetPort } from '../../src/model/federation/overview.ts';
import type { DeclaredPorts, FollowedList } from '../../src/model/fleet/declared-ports.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { applyReloaded } from '../agent/reload.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';
import { serverCode } from '../assembly/server-code.lazy.ts';

/** `store` is absent on a client agent, whose configuration cannot have `follow`. */
export function declaredPortsSpec(
  base: Foundation,
  api: OwnApi,
  store: StoreSource | undefined,
): ChildSpec {
  const log = base.log.child('declared-ports');
  // Outside the chart, so that a restart of the actor goes on with the latest reload.
  let declared = base.plan.definitions.ports;
  let lists: readonly FollowedList[] = [];
  let reported: readonly UnmetPort[] = [];
  const watch = ({ follows }: DeclaredPorts, changed: () => void) => {
    const groups = follows.map(({ group }) => group);
    return store === undefined || groups.length === 0
      ? { lists: [], cancel: () => {} }
      : serverCode().watchFollowedLists(store, groups, changed);
  };
  const listUnfinished = async () => {
    const all = (await api.context.sidecars?.unfinished.read()) ?? [];
    const exposed = registeredSidecars(base.views.local).filter(({ Kind }) => Kind === 'expose');
    return [...all].flatMap(([name, by]) =>
      by === 'block' && !exposed.some(({ As }) => As === name) ? name : [],
    );
  };
  const logic = declaredPortsMachine.provide({
    actors: {
      watchLists: fromCallback<{ readonly type: string }, DeclaredPorts>(({ input, sendBack }) => {
        const changed = () => sendBack({ type: 'lists.changed' });
        const found = watch(input, changed);
        if (!sameValue(found.lists, lists)) changed();
        return found.cancel;
      }),
      changePorts: fromPromise<readonly UnmetPort[], DeclaredPorts>(({ input, signal }) => {
        const found = watch(input, () => {});
        found.cancel();
        lists = found.lists;
        const addresses = base.world.network.interfaces().map(({ address }) => address);
        const follower = { datacenter: base.plan.datacenter, addresses };
        const planned = planPortChanges(
          input,
          lists,
          registeredSidecars(base.views.local),
          follower,
        );
        const place = { Datacenter: base.plan.datacenter, Node: base.plan.node.name };
        const obstacle =
          planned.open.length > 0 && store && serverCode().findPermitObstacle(store.view(), place);
        const changes = obstacle ? postponeOpenings(planned, obstacle) : planned;
        const client = ownApiClient(api, chooseToken(base));
        const { datacenter } = base.plan;
        return changePorts({ client, datacenter, log, signal, listUnfinished }, changes);
      }),
    },
    actions: {
      confirmReload: (_, message) =>
        applyReloaded(message, ({ definitions }) => {
          declared = definitions.ports;
          if (keptByEmptyFile(declared, registeredSidecars(base.views.local)).length === 0) return;
          throw new Error(`the ports stay open, because ${emptyFileReason(declared)}`);
        }),
      report: (_, { unmet: items }) => {
        if (sameValue(items, reported)) return;
        reported = items;
        for (const { What: change, Reason: reason } of items) {
          log.warn('a port is not as declared', { change, reason });
        }
        const post = base.bus.postFor('declared-ports');
        post.send('unmet-report', { type: 'unmet-ports.changed', items });
      },
    },
  });
  return {
    ...child('declared-ports', logic),
    get input() {
      return { declared };
    },
  };
}

/** The token that `expose` and `reach` find in the data directory of this node. */
function chooseToken({ managed, tokens }: Foundation): string {
  return (managed && tokens.secret('replication')) || tokens.own();
}
