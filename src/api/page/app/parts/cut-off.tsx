/** Warns of the calls that a change has just cut off. The warning stays until it is closed or mended. */

import { accessEffect } from '../data/access-effect.ts';
import { cutOffCalls } from '../data/cut-off.ts';
import { Button } from './controls.tsx';
import { Icon } from './icon.tsx';
import { Remedy } from './remedy.tsx';

function close(): void {
  cutOffCalls.value = undefined;
}

export function CutOffWarning() {
  if (cutOffCalls.value === undefined) return null;
  const { shown, rest } = cutOffCalls.value;
  return (
    <div class="toast cut-off" role="alert" aria-label="Calls that are cut off">
      <Icon name="warning" />
      <div>
        {shown.map(({ Cause, RemedyParts }) => (
          <div key={Cause}>
            <p>{Cause}</p>
            <div class="advice muted">
              <Remedy parts={RemedyParts} />
            </div>
          </div>
        ))}
        {rest && <p>{rest}</p>}
      </div>
      <Button onClick={close}>Dismiss</Button>
    </div>
  );
}

/** Says who has gained or lost a call. It stays until it is closed, or until the next change. */
export function AccessEffectNote() {
  if (accessEffect.value.length === 0) return null;
  const hide = (): void => {
    accessEffect.value = [];
  };
  return (
    <section class="toast cut-off effect" aria-label="Effect of the change">
      <div>
        {accessEffect.value.map((line) => (
          <p key={line}>{line}</p>
        ))}
      </div>
      <Button onClick={hide}>Got it</Button>
    </section>
  );
}
