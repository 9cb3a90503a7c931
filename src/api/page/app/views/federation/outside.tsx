/** The lower part of the map: the untrusted sites, the hub and the peers, below the datacenter that has them. */

import { isOfFederation, type Site } from '../../data/overview.ts';
import { asHealth, Status } from '../../parts/marks.tsx';
import { SiteState } from '../../parts/problems.tsx';
import { placeHref } from './sites.tsx';

export function OutsidePlaces({ places }: { readonly places: readonly Site[] }) {
  const outside = places.filter((one) => !isOfFederation(one));
  const owners = [...new Set(outside.map(({ PeerOf = '' }) => PeerOf))];
  return (
    <>
      {owners.map((owner) => (
        <div key={owner} class="map hubs">
          <p class="trunk muted">Connected to {owner} alone</p>
          <ul class="spokes" aria-label={`Sites and peers of ${owner}`}>
            {outside
              .filter(({ PeerOf }) => PeerOf === owner)
              .map((one) => (
                <li key={one.Name} class={`box spoke is-${asHealth(one.Health)}`}>
                  <Status health={asHealth(one.Health)}>
                    <a href={placeHref(one)}>{one.Name}</a>
                  </Status>
                  <small class="muted">
                    {one.Kind}, <SiteState site={one} />
                  </small>
                </li>
              ))}
          </ul>
        </div>
      ))}
    </>
  );
}
