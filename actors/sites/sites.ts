/** Runs the links of untrusted sites on the leader: follows the store, and writes their peerings. */

import { fromCallback, fromPromise } from 'xstate';
import { type SitesEvent, sitesMachine } from '../../machines/sites/sites.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { LINK_RESUMPTION } from '../../src/federation/sites/limits.ts';
import { hubIn, sitesIn } from '../../src/federation/sites/records.ts';
import { listTunnelAddresses } from '../../src/federation/sites/tunnels/stored.ts';
import { askForReport, placesIn } from '../../src/server/sites/hub-end.ts';
import { peeringsDiffer, settlePeerings } from '../../src/server/sites/peerings.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { ResumableStreams } from '../../src/wire/tunnel/resumable.ts';
import { createWindowBudget } from '../../src/wire/tunnel/window-budget.ts';
import { followStore } from '../federation/store-watch.ts';
import { objectOf } from '../handles.ts';
import { createSiteLinkActor, type SiteLinkDeps } from './site-link.ts';

export function createSitesActor(deps: SiteLinkDeps) {
  const { store, datacenter, log, links, publish } = deps;
  const resumable = new ResumableStreams(
    deps,
    LINK_RESUMPTION,
    createWindowBudget(deps.memoryBytes),
  );
  const rowsIn = (reader: StoreReader): SitesEvent => {
    const hub = hubIn(reader);
    const own = sitesIn(reader).filter((site) => site.hub === datacenter);
    const rows = hub
      ? [{ name: hub.name, dials: true, key: '' }]
      : own.map(({ name, key }) => ({ name, dials: false, key }));
    return { type: 'rows.changed', rows, differs: peeringsDiffer(reader, datacenter) };
  };
  /** Reading the places parses certificates, which a datacenter without sites can spare. */
  const placesOfSites = (reader: StoreReader) =>
    sitesIn(reader).some((site) => site.hub === datacenter)
      ? [
          placesIn(reader, datacenter, deps.wanAddress()),
          listTunnelAddresses(reader, deps.wanAddress()),
        ]
      : undefined;
  const storeWatch = fromCallback(({ sendBack }) => {
    const damaged = (error: Error): void => log.error('cannot follow the sites', { error });
    const stop = followStore(store, rowsIn, sendBack, damaged);
    let known: ReturnType<typeof placesOfSites>;
    const stopPlaces = followStore(store, placesOfSites, (places) => {
      if (known && !sameValue(places, known)) sendBack({ type: 'places.changed' });
      known = places;
    });
    return () => {
      stop();
      stopPlaces();
      resumable.abort('this server no longer leads', () => true);
      publish(new Map());
    };
  });
  return sitesMachine.provide({
    actors: {
      link: createSiteLinkActor({ ...deps, resumable }),
      storeWatch,
      settle: fromPromise(() => settlePeerings(deps)),
    },
    actions: {
      forget: (_, { name }) => {
        // XState stops the link only after this action, so the site learns that its connections are over.
        resumable.abort('the site was removed', (_, peer) => peer.startsWith(`${name} `));
        publish(new Map([...links()].filter(([one]) => one !== name)));
      },
      refuse: (_, { offer }) => objectOf(offer).refuse('later'),
      askForReports: () => {
        for (const end of links().values()) askForReport(end);
      },
      announceFailure: (_, { error }) =>
        log.error('cannot write the peering of a site, will retry', { error }),
    },
  });
}
