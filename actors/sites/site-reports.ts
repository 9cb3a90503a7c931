/** Binds the chart `site-reports` to one open link of a site, and to its store. */

import { type AnyActorRef, createActor, fromCallback, fromPromise } from 'xstate';
import { type SiteReportsEvent, siteReportsMachine } from '../../machines/sites/site-reports.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { listReportedPorts } from '../../src/federation/sites/fleet.ts';
import type { SiteLink } from '../../src/federation/sites/link.ts';
import { listGatewayKeys } from '../../src/federation/sites/tunnels/stored.ts';
import type { EndDeps } from '../../src/server/sites/end.ts';
import { type SiteEnd, wantedSitesIn } from '../../src/server/sites/site-end.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { soon } from '../../src/world/microtask.ts';
import { pauseUnless } from '../../src/world/pause.ts';
import { mayOutliveParent } from '../ended-parent.ts';

/** How often a site looks for peerings without a stream, and for changes that its hub must know. */
const LOOK_MS = SECOND_MS;

type Deps = Pick<EndDeps, 'store' | 'clock' | 'log'>;

interface OpenLink {
  readonly end: SiteEnd;
  readonly link: SiteLink;
  readonly parent: AnyActorRef | undefined;
}

/** Runs the chart until `signal` aborts. */
export function startSiteReports(deps: Deps, open: OpenLink, signal: AbortSignal): void {
  const { end, link, parent } = open;
  const logic = siteReportsMachine.provide({
    actors: {
      watch: fromCallback(({ sendBack }) => void watch(deps, open, sendBack, signal)),
      report: fromPromise(() => end.report(link, wantedSitesIn(deps.store.view()), signal)),
    },
    // The chart of the link reports one that fails, so this is only a detail.
    actions: {
      noteFailure: (_, { error }) => deps.log.debug('cannot report to the hub', { error }),
    },
  });
  // XState allows no actor to start while it starts the caller.
  soon(() => {
    if (signal.aborted) return;
    const actor = createActor(logic, { id: 'site-reports', ...(parent && { parent }) });
    signal.addEventListener('abort', () => soon(() => actor.send({ type: 'link.ended' })));
    mayOutliveParent(actor);
    actor.start();
  });
}

/** What the hub must learn at once. `mobius apply` waits for the report of the fleet's ports. */
function readUrgent(view: StoreReader) {
  const ports = listReportedPorts(view).filter(({ Group }) => Group !== '');
  return [wantedSitesIn(view), ports, listGatewayKeys(view)];
}

async function watch(
  { store, clock, log }: Deps,
  { end, link }: OpenLink,
  send: (event: SiteReportsEvent) => void,
  signal: AbortSignal,
): Promise<void> {
  let seen: { readonly view: StoreReader; readonly urgent: unknown } | undefined;
  for (let wasSilent = false; !signal.aborted; await pauseUnless(signal, clock, LOOK_MS)) {
    if (link.isSilent !== wasSilent) send({ type: wasSilent ? 'link.heard' : 'link.silent' });
    wasSilent = link.isSilent;
    try {
      const [before, view] = [seen, store.view()];
      if (before?.view !== view) seen = { view, urgent: readUrgent(view) };
      const hasChanged = before !== undefined && !sameValue(before.urgent, seen?.urgent);
      if (hasChanged || end.hasNews) send({ type: 'report.needed' });
      if (!wasSilent) end.openPeerings(link);
    } catch (error) {
      log.debug('cannot read what the hub must know', { error });
    }
  }
}
