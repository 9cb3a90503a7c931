/** Carries out the effects of one link between a site and its hub: dials, serves, publishes and logs. */

import { fromCallback, fromPromise } from 'xstate';
import {
  type DialOutcome,
  type LinkRow,
  type SessionRequest,
  type SiteLinkContext,
  type SiteLinkEvent,
  siteLinkMachine,
} from '../../machines/sites/site-link.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { remedyText } from '../../src/base/shell/remedy.ts';
import type { Publish } from '../../src/base/views.ts';
import type { LineCounts } from '../../src/federation/lines/counts.ts';
import { dialFault } from '../../src/federation/sites/faults.ts';
import { SiteLink } from '../../src/federation/sites/link.ts';
import type { LinkReport, SiteLinksView } from '../../src/federation/sites/view.ts';
import { SiteReport } from '../../src/model/federation/site.ts';
import { dialRound, type HubDialDeps } from '../../src/server/sites/dial.ts';
import type { EndDeps } from '../../src/server/sites/end.ts';
import { askForReport, HubEnd } from '../../src/server/sites/hub-end.ts';
import { SiteEnd } from '../../src/server/sites/site-end.ts';
import type { ResumableStreams } from '../../src/wire/tunnel/resumable.ts';
import { soon } from '../../src/world/microtask.ts';
import { handleOf, objectOf } from '../handles.ts';
import { startSiteReports } from './site-reports.ts';

export interface SiteLinkDeps extends EndDeps, HubDialDeps {
  readonly publish: Publish<SiteLinksView>;
  readonly lineCounts?: Pick<LineCounts, 'countSession'>;
  /** The memory of the node, which the budget for the windows of all links follows. */
  readonly memoryBytes?: number | undefined;
}

interface SessionDeps extends SiteLinkDeps {
  /** The connections of sidecars, which outlive a link. */
  readonly resumable: ResumableStreams;
}

/** A site that is invited again under its name has another key, and resumes nothing. */
function peerOf({ name, key }: LinkRow): string {
  return `${name} ${key}`;
}

export function createSiteLinkActor(deps: SessionDeps) {
  return siteLinkMachine.provide({
    actors: {
      dial: fromPromise<DialOutcome, number>(async ({ input, signal }) => {
        const failed = (error: unknown) =>
          dialFault(deps.datacenter, 'of this site', 'any address', error);
        const outcome = await dialRound(deps, input, signal).catch(failed);
        if (!('take' in outcome)) return outcome;
        if (signal.aborted) outcome.refuse('later');
        return { offer: handleOf(outcome), address: outcome.address };
      }),
      session: sessionActor(deps),
    },
    actions: {
      publish: ({ context }, { report }) => publish(deps, context.row.name, report),
      refuse: (_, { offer, why }) => objectOf(offer).refuse(why),
    },
  });
}

function sessionActor(deps: SessionDeps) {
  return fromCallback<SessionRequest, SiteLinkContext>(({ input, self, sendBack, receive }) => {
    const { row, current } = input;
    if (current === null) throw new Error(`the link with ${row.name} has no connection`);
    const stopped = new AbortController();
    // Events are sent in a later microtask, so that the chart cannot stop the session within a step.
    const tell = (event: SiteLinkEvent): void =>
      soon(() => void (stopped.signal.aborted || sendBack(event)));
    let told: SiteReport | undefined;
    const reported = (report: SiteReport): void => {
      if (!sameValue(report, told)) tell({ type: 'site.reported', told: report });
      told = report;
      if (report.IsQuiet) link.allowRest();
    };
    const end = row.dials
      ? new SiteEnd(deps, row.name, current.address, (Details) =>
          reported(SiteReport.of({ Details })),
        )
      : new HubEnd(deps, row, current.address, reported);
    const link: SiteLink = new SiteLink({
      connection: objectOf(current.offer).take(),
      side: row.dials ? 'dialer' : 'acceptor',
      clock: deps.clock,
      resumable: { streams: deps.resumable, peer: peerOf(row) },
      listener: {
        opened: (stream, kind, party) => end.opened(stream, kind, party),
        silenceChanged: (isSilent) => tell({ type: isSilent ? 'link.silent' : 'link.heard' }),
        closed: (error) => {
          if (!stopped.signal.aborted) deps.log.info('a link has closed', { to: row.name, error });
          tell({ type: 'link.ended' });
        },
      },
    });
    receive(({ type }) => {
      if (type === 'probe') link.probe();
      else if (end instanceof HubEnd && hasNews(deps, end)) askForReport({ link });
    });
    deps.lineCounts?.countSession(row.name, link.meter);
    setLink(deps, row.name, link);
    if (end instanceof SiteEnd)
      startSiteReports(deps, { end, link, parent: self._parent }, stopped.signal);
    return () => {
      stopped.abort();
      link.close('this end has closed the link');
      if (deps.links().get(row.name)?.link === link) setLink(deps, row.name, undefined);
    };
  });
}

/** If a record is damaged, the site's report gets that error, and is repeated until it is mended. */
function hasNews({ log }: SiteLinkDeps, end: HubEnd): boolean {
  try {
    return end.hasNews();
  } catch (error) {
    log.debug('cannot read the news for a site', { error });
    return true;
  }
}

const NO_REPORT: LinkReport = { isOnline: false, address: '', fault: null, told: null };

function setLink(
  { links, publish, clock }: SiteLinkDeps,
  name: string,
  link: SiteLink | undefined,
): void {
  const before = links().get(name) ?? { ...NO_REPORT, sinceMs: clock.now() };
  publish(new Map(links()).set(name, { ...before, link }));
}

function publish(deps: SiteLinkDeps, name: string, report: LinkReport): void {
  const { links, clock, log } = deps;
  const before = links().get(name);
  const sinceMs = before?.isOnline === report.isOnline ? before.sinceMs : clock.now();
  deps.publish(new Map(links()).set(name, { ...report, sinceMs, link: before?.link }));
  const { isOnline, address, fault } = report;
  if (isOnline && !before?.isOnline) log.info('a link is open', { to: name, address });
  if (fault === null || fault.id === before?.fault?.id) return;
  log.warn('a link does not work', {
    to: name,
    cause: fault.cause,
    remedy: remedyText(fault.remedy),
  });
}
