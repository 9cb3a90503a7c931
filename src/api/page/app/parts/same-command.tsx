/** The command that makes the same change as the button of a dialog. */

import type { ChangeName } from './change-names.ts';
import { Command } from './marks.tsx';

export function SameCommand({ of, text }: { readonly of: ChangeName; readonly text: string }) {
  return (
    <div class="field" data-change={of}>
      <span class="muted">The same in a terminal</span>
      <Command text={text} />
    </div>
  );
}
