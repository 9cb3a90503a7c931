/** The form of the files in `operations/` and `faults/`. */

import type { Datacenter, Scene } from './scene.ts';
import type { Undo } from './stage.ts';

/**
 * Chooses what to do, and returns `undefined` if the federation has nothing to do it to. `run` does
 * it with the operator's commands while faults happen, and records what they have reported.
 */
export type Operation = (
  scene: Scene,
  /** Those of the kind of place that was drawn. The operation takes its subject from them. */
  places: Places,
) => Planned | undefined;

export interface Planned {
  readonly text: string;
  /** Set if calls must go on meanwhile. Plays without faults then demand that, in `checks/outage.ts`. */
  readonly isUndisturbing?: true;
  run(): Promise<void>;
}

export interface Places {
  readonly kind: Datacenter['kind'];
  readonly all: readonly Datacenter[];
}

/** Begins a fault, or returns `undefined` if nothing can have it now. */
export type Fault = (scene: Scene) => Promise<BegunFault | undefined>;

export interface BegunFault {
  readonly text: string;
  readonly end: Undo;
  /** For a fault that takes time to have an effect: it lasts until after this. */
  readonly inEffect?: Promise<void> | undefined;
}
