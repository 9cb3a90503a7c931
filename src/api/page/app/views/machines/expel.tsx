/** Shows the leader's plan for expelling a node, carries it out, and follows its phases. */

import { useEffect } from 'preact/hooks';
import { api, type ReplyOf } from '../../../../../wire/http/api.ts';
import { ApiError, send } from '../../data/client.ts';
import { useLive } from '../../data/live.ts';
import { command } from '../../editor/command.ts';
import { useAttempt } from '../../editor/use-attempt.ts';
import { useResult } from '../../editor/use-result.ts';
import { Button } from '../../parts/controls.tsx';
import { Dialog } from '../../parts/dialog.tsx';
import { Command } from '../../parts/marks.tsx';
import { SameCommand } from '../../parts/same-command.tsx';
import { Failure, Loading, Notice } from '../../parts/states.tsx';
import type { Machine } from './rows.ts';

type Plan = ReplyOf<'PUT /v1/operator/federation/expel'>;

const REFUSED = 409;

/** A refusal is a plan too. */
function ask({ name, dc }: Machine, how: 'plan' | 'expel'): Promise<Plan> {
  return send('PUT /v1/operator/federation/expel', { name, dc, plan: how === 'plan' }).catch(
    (error: unknown) => {
      if (error instanceof ApiError && error.status === REFUSED) return JSON.parse(error.message);
      throw error;
    },
  );
}

interface ExpelProps {
  readonly machine: Machine;
  readonly onChange: () => void;
  readonly onClose: () => void;
}

export function ExpelDialog({ machine, onChange, onClose }: ExpelProps) {
  const planned = useResult(() => ask(machine, 'plan'), [machine.key]);
  const attempt = useAttempt(() => ask(machine, 'expel'), []);
  const plan = attempt.value ?? planned.value;
  const error = attempt.error ?? planned.error;
  const refusals = plan?.Refusals ?? [];
  const isAllowed = plan !== undefined && refusals.length === 0;
  const isOffered = isAllowed && !attempt.value && !plan.Progress && (plan.Steps ?? []).length > 0;
  return (
    <Dialog
      title={`Expel ${machine.name} from ${machine.dc}`}
      onClose={onClose}
      actions={
        <>
          <Button onClick={onClose}>{isOffered ? 'Cancel' : 'Done'}</Button>
          {isOffered && (
            <Button kind="danger" disabled={attempt.isRunning} onClick={attempt.run}>
              Expel for good
            </Button>
          )}
        </>
      }
    >
      {plan === undefined && error === undefined && <Loading />}
      {refusals.map((text) => (
        <Notice key={text} tone="critical">
          {text}
        </Notice>
      ))}
      {isOffered && (
        <>
          <Listed title="What happens. It cannot be undone." items={plan.Steps} />
          {plan.Warnings?.map((text) => (
            <Notice key={text} tone="warning">
              {text}
            </Notice>
          ))}
        </>
      )}
      {isAllowed && !isOffered && <Progress machine={machine} plan={plan} onChange={onChange} />}
      {isAllowed && <Listed title="Its host still knows" items={plan.Secrets} />}
      {isAllowed && !isOffered && (plan.Secrets ?? []).length > 0 ? (
        <div class="field">
          <span class="muted">To replace these secrets</span>
          <Command text={command('federation rotate', { 'gossip-key': plan.Role !== 'server' })} />
        </div>
      ) : (
        <SameCommand
          of="expel-machine"
          text={command('federation expel', { datacenter: machine.dc }, machine.name)}
        />
      )}
      {error !== undefined && <Failure error={error} />}
    </Dialog>
  );
}

export function Listed({
  title,
  items,
}: {
  readonly title: string;
  readonly items: readonly string[] | null;
}) {
  if (!items?.length) return null;
  return (
    <div>
      <h3>{title}</h3>
      <ul class="listed">
        {items.map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
    </div>
  );
}

function Progress({
  machine: { name, dc },
  plan,
  onChange,
}: Omit<ExpelProps, 'onClose'> & { readonly plan: Plan }) {
  const begun = plan.Progress;
  const live = useLive(begun ? api('GET /v1/operator/federation/expel', { dc }) : undefined);
  const now = live.value?.ID === begun?.ID ? live.value : begun;
  const phase = now?.Phase ?? 'done';
  useEffect(onChange, [phase]);
  if (phase === 'failed') return <Notice tone="critical">It has failed: {now?.Error}</Notice>;
  if (phase !== 'done') {
    return (
      <Notice>
        The leader is at the phase "{phase}"{now?.Waiting && `: ${now.Waiting}`}. It goes on if you
        close this. {live.error?.message}
      </Notice>
    );
  }
  const unanswered = now?.Unanswered ?? [];
  return (
    <Notice tone={unanswered.length > 0 ? 'warning' : 'passing'}>
      {name} is expelled.
      {unanswered.length > 0 &&
        ` Not confirmed by ${unanswered.join(', ')}. A datacenter refuses ${name} as soon as it can be reached.`}
    </Notice>
  );
}
