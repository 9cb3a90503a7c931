/** Shows the plan of an undo, and carries out just that plan. */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { counted } from '../../../../../base/text/counted.ts';
import { shownRecordName } from '../../../../../model/intention/caller.ts';
import type { ReplyOf } from '../../../../../wire/http/api.ts';
import { accessEffect } from '../../data/access-effect.ts';
import { ApiError, send } from '../../data/client.ts';
import { cutOffCalls } from '../../data/cut-off.ts';
import { command } from '../../editor/command.ts';
import { useAttempt } from '../../editor/use-attempt.ts';
import { useResult } from '../../editor/use-result.ts';
import { Button } from '../../parts/controls.tsx';
import { Dialog, toast } from '../../parts/dialog.tsx';
import { Badge, type Health } from '../../parts/marks.tsx';
import { SameCommand } from '../../parts/same-command.tsx';
import { Failure, Loading, Notice } from '../../parts/states.tsx';

type Plan = ReplyOf<'PUT /v1/history/undo'>;

/** One write, or the keys below a prefix as they were at a time. */
export type Undone = { readonly dc: string } & (
  | { readonly id: string }
  | { readonly prefix: string; readonly at: string }
);

const REFUSED = 409;
const TONES: ReadonlyMap<string, Health> = new Map([
  ['restore', 'passing'],
  ['delete', 'critical'],
]);

interface UndoProps {
  readonly title: string;
  readonly what: Undone;
  readonly onChange: () => void;
  readonly onClose: () => void;
  /** Above the plan. */
  readonly children?: ComponentChildren;
  /** Draws what a plan changes. It is read after the plan, so it shows all that the plan replaces. */
  readonly difference?: ((plan: Plan) => ComponentChildren) | undefined;
}

function summaryOf({ Restored, Deleted, Kept, Unchanged }: Plan): string {
  const counts = {
    'put back': Restored,
    deleted: Deleted,
    kept: Kept,
    'already as before': Unchanged,
  };
  return Object.entries(counts)
    .flatMap(([word, count]) => (count > 0 ? `${count.toLocaleString('en')} ${word}` : []))
    .join(', ');
}

export function UndoDialog({ title, what, onChange, onClose, children, difference }: UndoProps) {
  const [force, setForce] = useState(false);
  const [refusals, setRefusals] = useState(0);
  // After a refusal the plan is out of date, and is made again.
  const asked = JSON.stringify([what, force, refusals]);
  const planned = useResult(
    async () => ({
      asked,
      plan: await send('PUT /v1/history/undo', { ...what, force, 'dry-run': true }),
    }),
    [asked],
  );
  const plan = planned.value?.asked === asked ? planned.value.plan : undefined;
  const attempt = useAttempt(async () => {
    const done = await send('PUT /v1/history/undo', { ...what, force, planned: plan?.Index }).catch(
      (cause: unknown) => {
        if (!(cause instanceof ApiError) || cause.status !== REFUSED) throw cause;
        setRefusals(refusals + 1);
        throw new Error((JSON.parse(cause.message) as Plan).Refusal, { cause });
      },
    );
    // These notes are about the write that has just been taken back.
    accessEffect.value = [];
    cutOffCalls.value = undefined;
    toast(`Undone: ${summaryOf(done) || 'nothing was left to do'}.`);
    onChange();
    onClose();
  }, [JSON.stringify(what), force]);
  const isReady = plan !== undefined && !plan.Refusal && plan.Restored + plan.Deleted > 0;
  const error = attempt.error ?? planned.error;
  const flags = { datacenter: what.dc, force };
  return (
    <Dialog
      title={title}
      size="wide"
      onClose={onClose}
      actions={
        <>
          <Button onClick={onClose}>Cancel</Button>
          <Button
            kind={force ? 'danger' : 'primary'}
            disabled={!isReady || attempt.isRunning}
            onClick={attempt.run}
          >
            Put it back
          </Button>
        </>
      }
    >
      {children}
      {plan && difference?.(plan)}
      {plan ? <Steps plan={plan} /> : error === undefined && <Loading />}
      {(force || (plan !== undefined && (plan.Forcible > 0 || plan.Refusal))) && (
        <label class="option">
          <input
            type="checkbox"
            checked={force}
            onChange={(event) => setForce(event.currentTarget.checked)}
          />
          Force it: also replace what has changed since
        </label>
      )}
      <SameCommand
        of="undo-history"
        text={
          'id' in what
            ? command('history undo', flags, what.id)
            : command('history undo', {
                ...flags,
                prefix: [what.prefix],
                'as-text': !what.prefix.endsWith('/'),
                at: what.at,
              })
        }
      />
      {error !== undefined && <Failure error={error} />}
    </Dialog>
  );
}

function Steps({ plan }: { readonly plan: Plan }) {
  const { Refusal, Warnings, Restored, Deleted, Kept } = plan;
  const steps = plan.Steps ?? [];
  const unlisted = Restored + Deleted + Kept - steps.length;
  return (
    <>
      {Refusal && <Notice tone="critical">{Refusal}</Notice>}
      {Warnings?.map((text) => (
        <Notice key={text} tone="warning">
          {text}
        </Notice>
      ))}
      {!(Refusal && steps.length === 0) && <h3>The plan: {summaryOf(plan) || 'nothing to do'}</h3>}
      {steps.length > 0 && (
        <ul class="lines steps" aria-label="The plan" tabIndex={0}>
          {steps.map(({ Kind, Name, Action, Reason }) => (
            <li key={`${Kind} ${Name}`}>
              <Badge tone={TONES.get(Action) ?? 'plain'}>{Action}</Badge>
              <div>
                {shownRecordName(Kind, Name)} <span class="muted">{Reason}</span>
              </div>
            </li>
          ))}
          {unlisted > 0 && <li class="muted">and {counted(unlisted, 'other')}</li>}
        </ul>
      )}
    </>
  );
}
