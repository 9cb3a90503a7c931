/** What built-in sidecars and gateways have counted of the calls from and to a service. */

import { api, type Target } from '../../../../../wire/http/api.ts';
import { useEverywhere } from '../../data/live.ts';
import { byText, counted } from '../../data/words.ts';
import { Status } from '../../parts/marks.tsx';
import { Section } from '../../parts/page.tsx';
import { type Column, Table } from '../../parts/table.tsx';

export interface Calls {
  readonly SeenBy: string;
  readonly Source: string;
  readonly SourceDatacenter: string;
  readonly Destination: string;
  readonly DestinationDatacenter: string;
  readonly Connections: number;
  readonly Open: number;
  readonly Refused: number;
  readonly BytesSent: number;
  readonly BytesReceived: number;
  readonly Reason: string;
}

/** One row for each caller and destination, and one for the gateways in front of a destination. */
export function useCalls(service: string): readonly Calls[] {
  const path = api('GET /v1/internal/ui/service-traffic/{service}', { service });
  const parts = useEverywhere(path as Target<readonly Calls[] | null>);
  const byEnds = new Map<string, Calls>();
  for (const one of parts.flatMap(({ value }) => value ?? [])) {
    const known = byEnds.get(keyOf(one));
    byEnds.set(keyOf(one), known === undefined ? one : merged(known, one));
  }
  const all = [...byEnds.values()];
  // A port of `reach` that names no datacenter has this row until one has taken a call.
  const isOutdated = (one: Calls): boolean =>
    one.DestinationDatacenter === '' &&
    one.Refused === 0 &&
    all.some(
      (other) => other !== one && keyOf({ ...other, DestinationDatacenter: '' }) === keyOf(one),
    );
  return all.filter((one) => !isOutdated(one)).sort((a, b) => byText(keyOf(a), keyOf(b)));
}

function keyOf({ Source, SourceDatacenter, Destination, DestinationDatacenter }: Calls): string {
  return [Destination, DestinationDatacenter, Source || '~', SourceDatacenter].join(' ');
}

/** Both ends count a call. Only the service's end knows whether it was let in. */
function merged(a: Calls, b: Calls): Calls {
  const [service, caller] = a.SeenBy === 'service' ? [a, b] : [b, a];
  const Reason = service.Reason || caller.Reason;
  return { ...service, Refused: service.Refused + caller.Refused, Reason };
}

function bytes(count: number): string {
  const step = Math.min(Math.floor(Math.log10(Math.max(count, 1)) / 3), 4);
  const value = count / 1000 ** step;
  return `${step > 0 && value < 10 ? value.toFixed(1) : Math.round(value)} ${['B', 'kB', 'MB', 'GB', 'TB'][step]}`;
}

/** For the card of a neighbour. */
export function callsText({ Connections, Refused, BytesSent, BytesReceived }: Calls): string {
  if (Connections + Refused === 0) return 'no calls yet';
  const passed = [counted(Connections, 'connection'), bytes(BytesSent + BytesReceived)];
  const refused = `${Refused.toLocaleString('en')} refused`;
  return [...(Connections > 0 ? passed : []), ...(Refused > 0 ? [refused] : [])].join(', ');
}

function End({ name, dc }: { readonly name: string; readonly dc: string }) {
  return (
    <>
      {name} <small class="muted">{dc || 'nearest'}</small>
    </>
  );
}

const COLUMNS: readonly Column<Calls>[] = [
  {
    title: 'From',
    cell: (one) =>
      one.SeenBy === 'gateway' ? (
        <End name="gateways" dc={one.DestinationDatacenter} />
      ) : (
        <End name={one.Source} dc={one.SourceDatacenter} />
      ),
  },
  { title: 'To', cell: (one) => <End name={one.Destination} dc={one.DestinationDatacenter} /> },
  { title: 'Connections', width: '104px', cell: (one) => one.Connections.toLocaleString('en') },
  { title: 'Open', width: '64px', wide: true, cell: (one) => one.Open.toLocaleString('en') },
  { title: 'Sent', width: '76px', wide: true, cell: (one) => bytes(one.BytesSent) },
  { title: 'Received', width: '84px', wide: true, cell: (one) => bytes(one.BytesReceived) },
  {
    title: 'Refused',
    width: '1.8fr',
    cell: ({ Refused, Reason }) =>
      Refused === 0 ? (
        '0'
      ) : (
        <span title={Reason}>
          <Status health="warning">{`${Refused.toLocaleString('en')}, last: ${Reason}`}</Status>
        </span>
      ),
  },
];

export function CallTable({ calls }: { readonly calls: readonly Calls[] }) {
  if (calls.length === 0) return null;
  return (
    <Section title="Calls" note="counted by built-in sidecars and gateways since their start">
      <Table label="Calls" rows={calls} columns={COLUMNS} rowKey={keyOf} empty={null} />
    </Section>
  );
}
