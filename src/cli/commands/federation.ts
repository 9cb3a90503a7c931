/** The commands that begin with `federation`. */

import type { World } from '../../world/world.ts';
import type { Command } from '../command.ts';

export function federationCommands(_world: World): readonly Command[] {
  return [];
}
