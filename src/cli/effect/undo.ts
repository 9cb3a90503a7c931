/** Puts the way back of a command into words, for its help. */

import type { Undo } from './foresight.ts';

export const UNDO_BY_HISTORY: Undo = {
  by: 'history undo',
  how: 'unless the history is off or excludes the object',
};

export function undoText(program: string, undo: Undo): string {
  if ('never' in undo) return `It cannot be undone: ${undo.never}.`;
  if ('needless' in undo) return `It needs no undo: ${undo.needless}.`;
  return `To undo it, run "${program} ${undo.by}"${undo.how ? `, ${undo.how}` : ''}.`;
}
