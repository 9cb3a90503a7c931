/**
 * Many spokes as tiles below their hubs. Arrows between them would hide everything, so a tile shows
 * only its way to each hub. A click on its name lists the others.
 */

import { counted } from '../../data/words.ts';
import { Status } from '../../parts/marks.tsx';
import { hrefWith, parameter } from '../../shell/address.ts';
import { Box } from './box.tsx';
import { type MapProps, WayLink } from './map.tsx';
import { type Datacenter, healthOf, hubsOf, wayOf } from './status.ts';

export function Hubs({ status, ways }: MapProps) {
  const hubs = hubsOf(status);
  const spokes = status.Datacenters.filter((one) => !hubs.includes(one));
  const chosen = spokes.find(({ Name }) => Name === parameter('spoke'));
  const lost = spokes.filter((one) => healthOf(one) === 'critical').length;
  return (
    <div class="map hubs">
      <div class="hub-row">
        {hubs.map((one) => (
          <Box key={one.Name} one={one} status={status} ways={ways} />
        ))}
      </div>
      <p class="trunk muted">
        {counted(spokes.length, 'spoke')}
        {lost > 0 && `, ${lost} in trouble`}
      </p>
      {chosen && (
        <div class="chosen-spoke">
          <Box one={chosen} status={status} ways={ways} />
          <ul aria-label={`Ways from ${chosen.Name}`}>
            {ways
              .filter(({ from }) => from === chosen.Name)
              .map((way) => (
                <li key={way.to}>
                  <span class="cut">{way.to}</span> <WayLink way={way} />
                </li>
              ))}
          </ul>
        </div>
      )}
      <ul class="spokes" aria-label="Spokes">
        {spokes.map((one) => (
          <Spoke key={one.Name} one={one} hubs={hubs} isChosen={one === chosen} />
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

/** The hub reports also while the spoke cannot. */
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
        <span key={hub.Name} class="spoke-way">
          {hubs.length > 1 && <small class="muted cut">{hub.Name}</small>}
          <WayLink way={wayOf(hub, one)} />
        </span>
      ))}
    </li>
  );
}
