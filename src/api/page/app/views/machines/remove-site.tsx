/** Shows the primary's plan for removing an untrusted site, and carries it out. */

import { findCallsOfSite } from '../../../../../model/calls/usage.ts';
import { send } from '../../data/client.ts';
import { findUsage } from '../../data/usage.ts';
import { command } from '../../editor/command.ts';
import { useAttempt } from '../../editor/use-attempt.ts';
import { useResult } from '../../editor/use-result.ts';
import { Button } from '../../parts/controls.tsx';
import { Dialog } from '../../parts/dialog.tsx';
import { SameCommand } from '../../parts/same-command.tsx';
import { Failure, Loading, Notice } from '../../parts/states.tsx';
import { Consequences } from '../config/forecast.tsx';
import { Listed } from './expel.tsx';

const REMOVE = 'PUT /v1/operator/federation/remove';

interface RemoveSiteProps {
  readonly name: string;
  readonly onClose: () => void;
}

export function RemoveSiteDialog({ name, onClose }: RemoveSiteProps) {
  const planned = useResult(() => send(REMOVE, { name, plan: true }), [name]);
  const usage = useResult(() => findUsage(findCallsOfSite(name), 'planned'), [name]).value;
  const attempt = useAttempt(() => send(REMOVE, { name }), []);
  const [plan, error] = [planned.value, attempt.error ?? planned.error];
  const [silentHub] = attempt.value?.Progress?.Unanswered ?? [];
  const isRemoved = attempt.value !== undefined && silentHub === undefined;
  // The same route removes datacenters, and one may have got the name since the list was read.
  const isOffered = plan?.IsSite === true && !isRemoved;
  return (
    <Dialog
      title={`Remove the site ${name}`}
      onClose={onClose}
      actions={
        <>
          <Button onClick={onClose}>{isOffered ? 'Cancel' : 'Done'}</Button>
          {isOffered && (
            <Button kind="danger" disabled={attempt.isRunning} onClick={attempt.run}>
              Remove for good
            </Button>
          )}
        </>
      }
    >
      {plan === undefined && error === undefined && <Loading />}
      {plan && !plan.IsSite && <Notice tone="critical">{name} is no longer a site.</Notice>}
      {isOffered && <Listed title="What happens. It cannot be undone." items={plan.Steps} />}
      {isOffered && usage && usage.Used?.length !== 0 && <Consequences lines={usage.lines} />}
      {isRemoved && <Notice tone="passing">{name} is removed.</Notice>}
      {silentHub !== undefined && (
        <Notice tone="critical">
          The removal is stored, but {silentHub} has not confirmed it, and serves {name} until it
          reaches {plan?.Primary} again. Try again later.
        </Notice>
      )}
      {plan?.IsSite &&
        plan.Warnings?.map((text) => (
          <Notice key={text} tone="warning">
            {text}
          </Notice>
        ))}
      <SameCommand of="remove-site" text={command('federation remove', {}, name)} />
      {error !== undefined && <Failure error={error} />}
    </Dialog>
  );
}
