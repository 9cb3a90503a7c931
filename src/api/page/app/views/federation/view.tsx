/**
 * The first screen, which answers "is everything well?" as `mobius status` does: one sentence, the
 * problems, a row for each datacenter and peer, the links between them, and the recent history.
 */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { counted } from '../../../../../base/text/counted.ts';
import { groupAlike } from '../../../../../model/federation/alike-problems.ts';
import { api, type Target } from '../../../../../wire/http/api.ts';
import { type Live, useFollowing, useLive } from '../../data/live.ts';
import { isUnsupported, type Overview, type Problem, useOverview } from '../../data/overview.ts';
import { settings } from '../../data/settings.ts';
import { lost } from '../../data/stream.ts';
import { Button } from '../../parts/controls.tsx';
import { Icon } from '../../parts/icon.tsx';
import { asHealth, type Health } from '../../parts/marks.tsx';
import { Page } from '../../parts/page.tsx';
import { acceptAll, DormantAcceptances, Problems } from '../../parts/problems.tsx';
import { Failure, Loaded, Loading } from '../../parts/states.tsx';
import { hrefWith } from '../../shell/address.ts';
import { Changes } from './changes.tsx';
import { Lines } from './lines.tsx';
import { Links } from './links.tsx';
import { Sites } from './sites.tsx';
import { type Federation, type Path, pathFor, pathsOf, problemsOf } from './status.ts';
import './federation.css';
import './sites.css';

/** Critical problems get more room than warnings, which must not push the rows out of sight. */
const SHOWN = { min: 3, max: 6 };

export function View() {
  const overview = useOverview();
  const links = useLive(api('GET /v1/federation/status') as Target<Federation>);
  useFollowing([api('GET /v1/operator/autopilot/state', { dc: settings.datacenter })]);
  const paths = links.value ? pathsOf(links.value) : [];
  if (links.error?.status === 403) {
    return (
      <Page title="Federation">
        <Failure error={links.error} />
      </Page>
    );
  }
  return (
    <Page title="Federation">
      {isUnsupported(overview) ? (
        <OnlyLinks status={links.value} paths={paths} />
      ) : (
        <Answer live={overview} paths={paths} />
      )}
      <Loaded live={links}>
        {(status) => <Links status={status} paths={paths} places={overview.value?.Sites ?? []} />}
      </Loaded>
      <Lines expectsLines={overview.value?.Sites?.some(({ Kind }) => Kind === 'site') === true} />
      <Changes version={overview.value?.Problems?.map(({ Key }) => Key).join() ?? ''} />
    </Page>
  );
}

function Headline({
  health,
  title,
  children,
}: {
  readonly health: Health;
  readonly title: string;
  readonly children: ComponentChildren;
}) {
  return (
    <div class={`headline is-${health}`}>
      <span class="headline-mark" role="img" aria-label={health}>
        <Icon name={health} />
      </span>
      <div>
        <h2 aria-live="polite">{title}</h2>
        <p class="muted">{children}</p>
      </div>
    </div>
  );
}

const NOT_KNOWN = 'It is not known whether everything is well.';

function Answer({
  live: { value, error },
  paths,
}: {
  readonly live: Live<Overview>;
  readonly paths: readonly Path[];
}) {
  if (value === undefined && error === undefined) return <Loading />;
  const [accepted, dormant] = [value?.Accepted ?? [], value?.Dormant ?? []];
  const why = error?.message ?? (lost.value && 'The agent does not answer.');
  return (
    <>
      <div class="federation">
        {value === undefined || why !== undefined ? (
          <Headline health="unknown" title={NOT_KNOWN}>
            {why} {value && 'Below is the last answer.'}
          </Headline>
        ) : (
          <Headline health={asHealth(value.Health)} title={value.Summary}>
            Links, nodes, services, calls and backups, as seen from {value.Datacenter}.
          </Headline>
        )}
        <FirstProblems problems={value?.Problems ?? []} paths={paths} />
        {accepted.length + dormant.length > 0 && (
          <details class="accepted">
            <summary>{counted(accepted.length + dormant.length, 'accepted warning')}</summary>
            <Problems label="Accepted warnings" problems={accepted} />
            <DormantAcceptances acceptances={dormant} />
          </details>
        )}
      </div>
      {value && <Sites sites={value.Sites ?? []} />}
    </>
  );
}

/** Servers of the first release tell only of links, so nothing here says that all is well. */
function OnlyLinks({
  status,
  paths,
}: {
  readonly status: Federation | undefined;
  readonly paths: readonly Path[];
}) {
  const [first] = status?.Findings ?? [];
  return (
    <div class="federation">
      <Headline
        health={first?.Health ?? 'unknown'}
        title={first && status ? status.Summary : NOT_KNOWN}
      >
        The servers run Consul, which does not check nodes, services and calls for this screen.
      </Headline>
      <FirstProblems problems={status ? problemsOf(status) : []} paths={paths} />
    </div>
  );
}

function FirstProblems({
  problems,
  paths,
}: {
  readonly problems: readonly Problem[];
  readonly paths: readonly Path[];
}) {
  const [showsAll, setShowsAll] = useState(false);
  const explain = (problem: Problem) => {
    const path = problem.Acceptable ? undefined : pathFor(problem, paths);
    return path && <Button href={hrefWith({ from: path.from, to: path.to })}>Explain</Button>;
  };
  const entries = groupAlike(problems);
  const critical = entries.filter(([{ Health }]) => Health === 'critical').length;
  const shown = showsAll
    ? entries
    : entries.slice(0, Math.min(Math.max(critical, SHOWN.min), SHOWN.max));
  const acceptable = problems.filter(({ Acceptable, Alike }) => Acceptable && !Alike);
  const alike = acceptable.filter(({ Kind }) => Kind === acceptable[0]?.Kind);
  return (
    <>
      <Problems problems={shown.flat()} otherwise={explain} />
      {(shown.length < entries.length || alike.length > 1) && (
        <div class="row">
          {shown.length < entries.length && (
            <Button onClick={() => setShowsAll(true)}>
              Show {entries.length - shown.length} more
            </Button>
          )}
          {alike.length > 1 && (
            <Button
              needs={{ resource: 'operator', access: 'write' }}
              onClick={() => acceptAll(alike)}
            >
              Accept {alike.length} similar warnings…
            </Button>
          )}
        </div>
      )}
    </>
  );
}
