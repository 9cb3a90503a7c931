/** Binds the charts of one sidecar's shared connections to those connections. */

import { type Actor, type AnyActorRef, createActor, type SnapshotFrom } from 'xstate';
import { sharedConnectionMachine } from '../../machines/mesh/shared-connection.ts';
import type { Intake, LifeSteps, SharingDeps } from '../../src/mesh/proxy/shared/life.ts';
import type { Log } from '../../src/world/log/log.ts';
import { mayOutliveParent } from '../ended-parent.ts';
import { tell } from '../tell.ts';

type Chart = typeof sharedConnectionMachine;

/** `parent` returns the sidecar's actor, which is started before its first connection. */
export function createLifeStarter(parent: () => AnyActorRef | undefined, log: Log) {
  const bound = new WeakMap<object, LifeSteps & { readonly name: string }>();
  const logic = sharedConnectionMachine.provide({
    actions: {
      countUse: ({ self }) => bound.get(self)?.countUse(),
      drain: ({ self }) => bound.get(self)?.drain(),
      recall: ({ self }) => bound.get(self)?.recall?.(),
      abandon: ({ self }) => bound.get(self)?.abandon?.(),
      close: ({ self }, { reason }) => {
        log.debug('a shared connection has ended', { id: bound.get(self)?.name, reason });
        bound.get(self)?.close(reason);
      },
    },
  });
  let count = 0;
  const startLife: SharingDeps['startLife'] = (name, input, steps) => {
    const owner = parent();
    const id = `shared-connection ${++count} ${name}`;
    const actor: Actor<Chart> = createActor(logic, { id, input, ...(owner && { parent: owner }) });
    bound.set(actor, { ...steps, name });
    mayOutliveParent(actor);
    actor.start();
    // Each call asks several times, and the snapshot seldom changes.
    let known: { readonly snapshot: SnapshotFrom<Chart>; readonly intake: Intake } | undefined;
    return {
      get intake() {
        const snapshot = actor.getSnapshot();
        if (known?.snapshot !== snapshot) known = { snapshot, intake: intakeOf(snapshot) };
        return known.intake;
      },
      tell: (event) => tell(actor, event),
    };
  };
  return startLife;
}

function intakeOf(snapshot: SnapshotFrom<Chart>): Intake {
  const isTaking = snapshot.matches({ connected: { intake: 'taking' } });
  if (!isTaking && !snapshot.matches({ connected: { intake: 'unproven' } })) return 'retired';
  if (snapshot.matches({ connected: { line: 'silent' } })) return 'silent';
  return snapshot.matches({ connected: { intake: { taking: 'aged' } } }) ? 'aged' : 'open';
}
