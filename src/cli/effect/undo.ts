/** The way back that the commands for keys, config entries and intentions share. */

import type { Undo } from './foresight.ts';

export const UNDO_BY_HISTORY: Undo = {
  by: 'history undo',
  how: 'unless the history is off or excludes the object',
};
