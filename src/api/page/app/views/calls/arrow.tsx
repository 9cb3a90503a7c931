/** One arrow in detail: its counts by datacenter, and for a denied call the change that allows it. */

import { ANY_PERSON } from '../../../../../model/calls/callers.ts';
import { rightToWrite } from '../../data/rights.ts';
import { settings } from '../../data/settings.ts';
import { Difference } from '../../editor/code.tsx';
import { command } from '../../editor/command.ts';
import { useAttempt } from '../../editor/use-attempt.ts';
import { Button } from '../../parts/controls.tsx';
import { Dialog, toast } from '../../parts/dialog.tsx';
import { Command, type Health } from '../../parts/marks.tsx';
import { Remedy } from '../../parts/remedy.tsx';
import { SameCommand } from '../../parts/same-command.tsx';
import { Failure, Notice } from '../../parts/states.tsx';
import { href, setParameters } from '../../shell/address.ts';
import { planIntention } from '../intentions/plan.ts';
import { intentionText } from '../intentions/rules.ts';
import { KIND, useEntry, versionIn, writeIntention } from '../intentions/store.ts';
import { CallTable } from '../services/calls.tsx';
import type { Arrow, End, Verdict } from './graph.ts';

/** Fifty shops may each have a problem with the same call. The first screen has all. */
const PROBLEMS_SHOWN = 3;

export const TONES: Readonly<Record<Verdict, Health>> = {
  denied: 'critical',
  failing: 'critical',
  unknown: 'unknown',
  partly: 'passing',
  allowed: 'passing',
};

export function nameOf({ from, to }: Arrow): string {
  return `${from.id} to ${to.id}`;
}

/** Whether the caller is one service of this federation, and neither in a peer nor all people. */
function isOwnService({ name, peer }: End): boolean {
  return peer === '' && name !== ANY_PERSON;
}

/** The page edits only the intentions of this federation's own services. */
export function isAllowable({ verdict, from }: Arrow): boolean {
  return verdict === 'denied' && isOwnService(from);
}

const close = (): void => setParameters({ call: '' });

/** The write that allows a call, and the intention that it replaces. */
function useAllowing(arrow: Arrow) {
  const { from, to } = arrow;
  const live = useEntry(isAllowable(arrow) ? to.name : undefined);
  const entry = live.value ?? null;
  const base = versionIn(entry, from.name);
  const draft = {
    ...base.content,
    SourceName: from.name,
    DestinationName: to.name,
    Action: 'allow',
  } as const;
  const attempt = useAttempt(async () => {
    const { written } = await writeIntention({ base, draft });
    if (!written)
      throw new Error('Another client has just changed this intention. Look at the change again.');
    toast(`${from.name} may call ${to.name}.`);
    close();
  }, []);
  const isAbsent = live.error?.status === 404;
  return {
    attempt,
    isRead: live.value !== undefined || isAbsent,
    error: attempt.error ?? (isAbsent ? undefined : live.error),
    before: base.content ? intentionText(base.content) : '',
    after: intentionText(draft),
    line: planIntention(entry, draft).command,
  };
}

export function ArrowDialog({ arrow }: { readonly arrow: Arrow }) {
  const { from, to, verdict, text, rows, problems } = arrow;
  const { attempt, isRead, error, before, after, line } = useAllowing(arrow);
  const isOffered = isAllowable(arrow);
  const [caller = settings.datacenter] = rows.map((row) => row.SourceDatacenter);
  return (
    <Dialog
      title={nameOf(arrow)}
      size="wide"
      onClose={close}
      actions={
        <>
          {to.peer === '' && (
            <Button
              href={
                isOwnService(from)
                  ? href(['intentions'], { from: from.name, to: to.name })
                  : href(['config', KIND, to.name])
              }
            >
              Intentions
            </Button>
          )}
          {isOffered && (
            <Button
              kind="primary"
              needs={rightToWrite(KIND, to.name)}
              disabled={!isRead || attempt.isRunning}
              onClick={attempt.run}
            >
              Allow this call
            </Button>
          )}
        </>
      }
    >
      <Notice tone={TONES[verdict]}>
        <p>
          {verdict === 'failing' || verdict === 'unknown'
            ? text
            : `It is ${verdict === 'partly' ? 'allowed for ' : ''}${text}`}
          .
        </p>
      </Notice>
      {arrow.sites && <p class="muted">The sites are {arrow.sites.join(', ')}.</p>}
      {!isOffered &&
        problems.slice(0, PROBLEMS_SHOWN).map(({ Cause, RemedyParts }) => (
          <div class="advice" key={Cause}>
            {Cause !== `${text}.` && <p>{Cause}</p>}
            <Remedy parts={RemedyParts} />
          </div>
        ))}
      {isOffered && isRead && (
        <div class="field">
          <span class="muted">This intention allows it, in all datacenters</span>
          <Difference label="Difference" before={before} after={after} />
        </div>
      )}
      {error !== undefined && <Failure error={error} />}
      <CallTable calls={rows} />
      {isOffered && <SameCommand of="allow-call" text={line} />}
      {!isOffered && isOwnService(from) && (
        <div class="field">
          <span class="muted">{`To try each hop, run this on a host of ${from.name} in ${caller}`}</span>
          <Command text={command('troubleshoot call', { as: from.name }, to.name)} />
        </div>
      )}
    </Dialog>
  );
}
