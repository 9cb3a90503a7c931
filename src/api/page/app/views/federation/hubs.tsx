/**
 * Many spokes as tiles below their hubs. Arrows between them would hide everything, so a tile shows
 * only its path to each hub. A click on its name lists the others.
 */

import { counted } from '../../../../../base/text/counted.ts';
import { Status } from '../../parts/marks.tsx';
import { hrefWith, parameter } from '../../shell/address.ts';
import { Box } from './box.tsx';
import { type MapProps, PathLink } from './map.tsx';
import { type Datacenter, healthOf, hubsOf, spokePath } from './status.ts';

export function Hubs({ status, paths }: MapProps) {
  const hubs = hubsOf(status);
  const spokes = status.Datacenters.filter((one) => !hubs.includes(one));
  const chosen = spokes.find(({ Name }) => Name === parameter('spoke'));
  const lost = spokes.filter((one) => healthOf(one) === 'critical').length;
  return (
    <div class="map hubs">
      <div class="hub-row">
        {hubs.map((one) => (
          <Box key={one.Name} one={one} status={status} paths={paths} />
        ))}
      </div>
      <p class="trunk muted">
        {counted(spokes.length, 'spoke')}
        {lost > 0 && `, ${lost} in trouble`}
      </p>
      {chosen && <ChosenSpoke one={chosen} status={status} paths={paths} />}
      <ul class="spokes" aria-label="Spokes">
        {spokes.map((one) => (
          <Spoke key={one.Name} one={one} hubs={hubs} isChosen={one === chosen} />
        ))}
      </ul>
    </div>
  );
}

export function ChosenSpoke({ one, status, paths }: MapProps & { readonly one: Datacenter }) {
  return (
    <div class="chosen-spoke">
      <Box one={one} status={status} paths={paths} />
      <ul aria-label={`Paths from ${one.Name}`}>
        {paths
          .filter(({ from }) => from === one.Name)
          .map((path) => (
            <li key={path.to}>
              <span class="cut">{path.to}</span> <PathLink path={path} />
            </li>
          ))}
      </ul>
    </div>
  );
}

interface SpokeProps {
  readonly one: Datacenter;
  readonly hubs: readonly Datacenter[];
  readonly isChosen: boolean;
}

function Spoke({ one, hubs, isChosen }: SpokeProps) {
  const health = healthOf(one);
  return (
    <li class={`box spoke is-${health}`}>
      <Status health={health}>
        <a class="cut" href={hrefWith({ spoke: isChosen ? '' : one.Name })} aria-current={isChosen}>
          {one.Name}
        </a>
      </Status>
      {hubs.map((hub) => (
        <span key={hub.Name} class="spoke-path">
          {hubs.length > 1 && <small class="muted cut">{hub.Name}</small>}
          <PathLink path={spokePath(hub, one)} />
        </span>
      ))}
    </li>
  );
}
