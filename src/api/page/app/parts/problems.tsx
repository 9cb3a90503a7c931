/** The problems of the overview, each with its cause, its remedy and the view that shows more. */

import type { ComponentChildren } from 'preact';
import { describeAlike, groupAlike } from '../../../../model/federation/alike-problems.ts';
import { send } from '../data/client.ts';
import type { Overview, Problem, Site } from '../data/overview.ts';
import { command } from '../editor/command.ts';
import { href } from '../shell/address.ts';
import { Button } from './controls.tsx';
import { type Change, proposeChange } from './dialog.tsx';
import { Age, asHealth, Status } from './marks.tsx';
import { Remedy } from './remedy.tsx';

/** The values of an offline datacenter get a time of their own if they are this much older. */
const OLDER_MS = 60_000;

/** The view that shows the subject of a problem, by the first part of its kind. */
function viewOf({
  Kind,
  Site: dc,
  Subject = '',
}: Problem): { title: string; href: string } | undefined {
  const named = Subject === '' ? [] : [Subject];
  switch (Kind.split('.')[0]) {
    case 'service':
      return { title: 'Service', href: href(['services', ...named], { dc }) };
    case 'node':
    case 'release':
      return { title: 'Machines', href: href(['machines'], { dc, q: Subject }) };
    case 'calls':
      return { title: 'Calls', href: href(['calls'], { dc, q: Subject }) };
    case 'backup':
      return { title: 'Backups', href: href(['backups', dc]) };
    case 'peering':
      return { title: 'Peers', href: href(['peers']) };
    default:
      return undefined;
  }
}

function takingBack(key: string): Omit<Change, 'shown'> {
  return {
    name: 'take-back-acceptance',
    title: 'Show this warning again',
    command: command('status unaccept', {}, key),
    verb: 'Show it again',
    run: () => send('DELETE /v1/overview/accepted', { key }),
  };
}

function accept(group: readonly [Problem, ...Problem[]]): void {
  const [{ Key, Alike, Cause, AcceptedAt }] = group;
  const key = (group.length > 1 && Alike?.Key) || Key;
  const change: Omit<Change, 'shown'> = AcceptedAt
    ? takingBack(key)
    : {
        name: 'accept-warning',
        title: 'Accept this warning',
        command: command('status accept', {}, key),
        verb: 'Accept',
        run: () => send('PUT /v1/overview/accepted', { key }),
      };
  const shown = (
    <>
      <p>{Cause}</p>
      {group.length > 1 && <p>{describeAlike(group)}</p>}
      {!AcceptedAt && (
        <p class="muted">
          It then stays quiet for all operators, here and in mobius status. A later outage is
          reported again.
        </p>
      )}
    </>
  );
  void proposeChange({ ...change, shown });
}

/** Accepts warnings of one kind together, such as "one server" in each of fifty shops. */
export function acceptAll(warnings: readonly Problem[]): void {
  const keys = warnings.map(({ Key }) => Key);
  void proposeChange({
    name: 'accept-warnings',
    title: `Accept ${warnings.length} warnings`,
    shown: (
      <ul class="listed">
        {warnings.map(({ Key, Cause }) => (
          <li key={Key}>{Cause}</li>
        ))}
      </ul>
    ),
    command: command('status accept', {}, ...keys),
    verb: 'Accept',
    async run() {
      for (const key of keys) await send('PUT /v1/overview/accepted', { key });
    },
  });
}

interface ProblemsProps {
  readonly label?: string;
  readonly problems: readonly Problem[];
  /** A button for a problem that has no view of its own. */
  readonly otherwise?: (problem: Problem) => ComponentChildren;
}

export function Problems({ label = 'Problems', problems, otherwise }: ProblemsProps) {
  if (problems.length === 0) return null;
  return (
    <ul class="lines problems" aria-label={label}>
      {groupAlike(problems).map((group) => {
        const [problem] = group;
        const { Key, Health, Cause, Since, AcceptedAt, Acceptable } = problem;
        const view = viewOf(problem);
        return (
          <li key={Key}>
            <Status health={AcceptedAt ? 'unknown' : asHealth(Health)} />
            <div>
              <p class="cause">{Cause}</p>
              {group.length > 1 && <p>{describeAlike(group)}</p>}
              <div class="advice muted">
                {AcceptedAt ? (
                  <p>
                    Accepted <Age at={AcceptedAt} /> ago.{' '}
                  </p>
                ) : (
                  Since && (
                    <p>
                      For <Age at={Since} />.{' '}
                    </p>
                  )
                )}
                <Remedy parts={problem.RemedyParts} />
              </div>
            </div>
            <span class="row">
              {view ? <Button href={view.href}>{view.title}</Button> : otherwise?.(problem)}
              {(Acceptable || AcceptedAt) && (
                <Button
                  needs={{ resource: 'operator', access: 'write' }}
                  onClick={() => accept(group)}
                >
                  {AcceptedAt ? 'Take back' : 'Accept'}
                </Button>
              )}
            </span>
          </li>
        );
      })}
    </ul>
  );
}

/** The acceptances whose warnings do not apply now, and of which only the key is known. */
export function DormantAcceptances({
  acceptances,
}: {
  readonly acceptances: NonNullable<Overview['Dormant']>;
}) {
  if (acceptances.length === 0) return null;
  return (
    <ul class="lines problems" aria-label="Accepted warnings that do not apply now">
      {acceptances.map(({ Key, At }) => (
        <li key={Key}>
          <Status health="unknown" />
          <div>
            <p class="cause">
              <code>{Key}</code>
            </p>
            <p class="muted">
              Accepted <Age at={At} /> ago, and not reported now.
            </p>
          </div>
          <Button
            needs={{ resource: 'operator', access: 'write' }}
            onClick={() => proposeChange({ ...takingBack(Key), shown: <code>{Key}</code> })}
          >
            Take back
          </Button>
        </li>
      ))}
    </ul>
  );
}

/** Whether a datacenter or peer is online, or since when it is not. */
export function SiteState({ site }: { readonly site: Site }) {
  const { State, Since, LastSeen, ReportedAt, Suspended } = site;
  if (State === 'online') return <>Online</>;
  if (State === 'leaderless') return <>No leader</>;
  if (State === 'suspended') return <span class="muted">Suspended</span>;
  if (State === 'apart') return <span class="muted">Kept apart</span>;
  const time = LastSeen ? (
    <>
      , last seen <Age at={LastSeen} /> ago
      {ReportedAt && Date.parse(LastSeen) - Date.parse(ReportedAt) > OLDER_MS && (
        <>
          , values <Age at={ReportedAt} /> old
        </>
      )}
    </>
  ) : (
    Since && (
      <>
        {' '}
        for <Age at={Since} />
      </>
    )
  );
  return State === 'offline' ? (
    <span class="critical">
      {Suspended ? 'Suspended, and offline' : 'Offline'}
      {time}
    </span>
  ) : (
    <span class="muted">Not known{time}</span>
  );
}
