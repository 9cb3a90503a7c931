/** The links between the datacenters, in the form that suits their number and shape. */

import { isOfFederation, type Site } from '../../data/overview.ts';
import { command } from '../../editor/command.ts';
import { Button } from '../../parts/controls.tsx';
import { Command } from '../../parts/marks.tsx';
import { Section, Tabs } from '../../parts/page.tsx';
import { useWidth } from '../../parts/width.ts';
import { href, hrefWith, parameter } from '../../shell/address.ts';
import { Box } from './box.tsx';
import { Hops } from './hops.tsx';
import { Hubs } from './hubs.tsx';
import { Drawing, type MapProps, Matrix } from './map.tsx';
import { OutsidePlaces } from './outside.tsx';
import { fitsStar } from './ring.ts';
import { Star } from './star.tsx';
import { hubsOf } from './status.ts';

/** From this many datacenters on, arrows cannot be told apart. */
const MATRIX_FROM = 9;
/** From this many on, spokes are drawn around or below their hubs. */
const HUBS_FROM = 3;

export function Links({ status, paths, places }: MapProps & { readonly places: readonly Site[] }) {
  const { ref, width } = useWidth();
  const count = status.Datacenters.length;
  const [hub, ...otherHubs] = count >= HUBS_FROM ? hubsOf(status) : [];
  const form = parameter('form') || (count >= MATRIX_FROM && !hub ? 'matrix' : 'map');
  const tabs = [
    { title: 'Map', href: hrefWith({ form: 'map' }), current: form !== 'matrix' },
    { title: 'Matrix', href: hrefWith({ form: 'matrix' }), current: form === 'matrix' },
  ];
  const chosen = paths.find(({ from, to }) => from === parameter('from') && to === parameter('to'));
  const hasGateways = status.Datacenters.some(({ Gateways }) => Gateways.length > 0);
  const hasOutside = places.some((one) => !isOfFederation(one));
  const Form =
    paths.length === 0
      ? hasOutside
        ? OnlyBox
        : Alone
      : form === 'matrix'
        ? Matrix
        : hub
          ? Hubs
          : Drawing;
  const isStar = Form === Hubs && otherHubs.length === 0 && fitsStar(count - 1, width);
  return (
    <Section
      title={status.Findings.length === 0 ? status.Summary : 'Links between the datacenters'}
      actions={count > 1 && <Tabs label="Form" tabs={tabs} />}
    >
      <div ref={ref} class="federation">
        {width > 0 &&
          (hub && isStar ? (
            <Star status={status} paths={paths} hub={hub} />
          ) : (
            <Form status={status} paths={paths} />
          ))}
        {form !== 'matrix' && <OutsidePlaces places={places} />}
      </div>
      {chosen && <Hops path={chosen} hasGateways={hasGateways} />}
    </Section>
  );
}

/** The one datacenter of a federation that has sites or peers, or a site itself. */
function OnlyBox({ status, paths }: MapProps) {
  return (
    <div class="hub-row">
      {status.Datacenters.map((one) => (
        <Box key={one.Name} one={one} status={status} paths={paths} />
      ))}
    </div>
  );
}

function Alone({ status, paths }: MapProps) {
  const [one] = status.Datacenters;
  if (one === undefined) return null;
  const other = one.Name === 'dc2' ? 'dc3' : 'dc2';
  return (
    <div class="map alone">
      <Box one={one} status={status} paths={paths} />
      <section class="box next">
        <h3>Add a second datacenter</h3>
        <ol>
          {one.Gateways.length === 0 && (
            <li>
              <p>Start the first one with an address that the other can reach.</p>
              <Command text="mobius start -address=IP -wan-address=HOST:8443" />
            </li>
          )}
          <li>
            <p>Make an invitation here. It works once.</p>
            <Command text={command('federation invite', { trusted: true }, other)} />
          </li>
          <li>
            <p>Start the other host with it. It then appears on this page.</p>
            <Command text="mobius start -join=INVITATION -address=IP -wan-address=HOST:8443" />
          </li>
        </ol>
        <Button kind="primary" icon="plus" href={href(['machines'], { invite: '1' })}>
          Invite a datacenter
        </Button>
      </section>
    </div>
  );
}
