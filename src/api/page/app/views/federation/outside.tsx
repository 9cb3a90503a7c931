/** The lower part of the map: the untrusted sites, the hub and the peers, below the datacenter that has them. */

import { RANK } from '../../data/catalog.ts';
import { isOfFederation, type Site } from '../../data/overview.ts';
import { asHealth, Status } from '../../parts/marks.tsx';
import { SiteState } from '../../parts/problems.tsx';
import { href } from '../../shell/address.ts';
import { placeHref } from './sites.tsx';

/** Of more places below one datacenter, those in the worst health are drawn. */
const TILES_MAX = 60;

export function OutsidePlaces({ places }: { readonly places: readonly Site[] }) {
  const outside = places.filter((one) => !isOfFederation(one));
  const owned = [...Map.groupBy(outside, ({ PeerOf = '' }) => PeerOf)];
  return (
    <>
      {owned.map(([owner, all]) => (
        <Tiles key={owner} owner={owner} all={all} />
      ))}
    </>
  );
}

function Tiles({ owner, all }: { readonly owner: string; readonly all: readonly Site[] }) {
  const rank = ({ Health }: Site) => RANK[asHealth(Health)];
  const isCut = all.length > TILES_MAX;
  const shown = isCut ? all.toSorted((a, b) => rank(a) - rank(b)).slice(0, TILES_MAX) : all;
  return (
    <div class="map hubs">
      <p class="trunk muted">Connected to {owner} alone</p>
      <ul class="spokes" aria-label={`Sites and peers of ${owner}`}>
        {shown.map((one) => (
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
      {isCut && <a href={href(['peers'])}>and {all.length - TILES_MAX} more</a>}
    </div>
  );
}
