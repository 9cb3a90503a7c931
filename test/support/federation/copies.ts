/** The actor `copies` by itself, for tests of the actors that report to it. */

import { createActor } from 'xstate';
import type { Bus } from '../../../actors/bus.ts';
import { createCopiesActor } from '../../../actors/server/copies.ts';
import {
  applyCopyReport,
  type CopyReport,
  listCopies,
  NO_COPIES,
} from '../../../src/federation/replication/copies.ts';
import type { Clock } from '../../../src/world/world.ts';

export function startCopies(bus: Bus, clock: Clock) {
  let copies = NO_COPIES;
  const publish = (next: typeof copies): void => {
    copies = next;
  };
  const logic = createCopiesActor({
    post: bus.postFor('copies'),
    published: () => copies,
    publish,
  });
  const actor = createActor(logic).start();
  bus.receive<'copy.reported'>('copies', (message) => actor.send(message));
  return { published: () => copies, view: () => listCopies(copies, clock.monotonic()) };
}

/** Applies reports at once, for tests of what reads the copies. */
export function reportedCopies(clock: Clock) {
  let copies = NO_COPIES;
  return {
    report: (report: CopyReport): void => {
      copies = applyCopyReport(copies, report, { nowMs: clock.monotonic(), wallMs: clock.now() });
    },
    view: () => listCopies(copies, clock.monotonic()),
  };
}
