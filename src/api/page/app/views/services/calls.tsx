/** What built-in sidecars and gateways have counted of the calls from and to a service. */

import { counted } from '../../../../../base/text/counted.ts';
import { callerText } from '../../../../../model/intention/caller.ts';
import { api, type Target } from '../../../../../wire/http/api.ts';
import { type Calls, joinedCalls, keyOf, peerOf, placeText } from '../../data/calls.ts';
import { useEverywhere } from '../../data/live.ts';
import { Status } from '../../parts/marks.tsx';
import { Section } from '../../parts/page.tsx';
import { type Column, Table, TwoLines } from '../../parts/table.tsx';

/** One row for each caller and destination, and one for the gateways in front of a destination. */
export function useCalls(service: string): readonly Calls[] {
  const path = api('GET /v1/internal/ui/service-traffic/{service}', { service });
  const parts = useEverywhere(path as Target<readonly Calls[] | null>);
  return joinedCalls(parts.flatMap(({ value }) => value ?? []));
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
  if (peerOf(dc) !== '') return <>{callerText({ Name: name, Peer: peerOf(dc) })}</>;
  return (
    <TwoLines below={placeText(dc)}>
      {name} <small class="muted wide">{placeText(dc)}</small>
    </TwoLines>
  );
}

const COLUMNS: readonly Column<Calls>[] = [
  {
    title: 'From',
    cell: (one) =>
      one.SeenBy === 'gateway' ? (
        <End name="gateways" dc={one.DestinationDatacenter} />
      ) : (
        <End name={one.Source || 'unknown callers'} dc={one.SourceDatacenter} />
      ),
  },
  { title: 'To', cell: (one) => <End name={one.Destination} dc={one.DestinationDatacenter} /> },
  {
    title: 'Connections',
    width: '88px',
    cell: (one) =>
      one.SeenBy === 'catalog' ? 'not counted' : one.Connections.toLocaleString('en'),
  },
  { title: 'Open', width: '64px', wide: true, cell: (one) => one.Open.toLocaleString('en') },
  { title: 'Sent', width: '76px', wide: true, cell: (one) => bytes(one.BytesSent) },
  { title: 'Received', width: '84px', wide: true, cell: (one) => bytes(one.BytesReceived) },
  { title: 'Refused', width: '56px', cell: (one) => one.Refused.toLocaleString('en') },
];

export function CallTable({ calls }: { readonly calls: readonly Calls[] }) {
  if (calls.length === 0) return null;
  const byReason = new Map<string, readonly Calls[]>();
  for (const one of calls.filter(({ Refused }) => Refused > 0)) {
    byReason.set(one.Reason, [...(byReason.get(one.Reason) ?? []), one]);
  }
  return (
    <Section title="Calls" note="counted by built-in sidecars and gateways since their start">
      <Table label="Calls" rows={calls} columns={COLUMNS} rowKey={keyOf} empty={null} />
      {byReason.size > 0 && (
        <ul class="lines" aria-label="Reasons of the last refusals">
          {Array.from(byReason, ([reason, rows]) => (
            <li key={reason}>
              <Status health="warning" />
              <div>
                Last refusal of{' '}
                {[
                  ...new Set(
                    rows.map((one) => `${one.Source || 'a gateway'} to ${one.Destination}`),
                  ),
                ].join(', ')}
                : <span class="muted">{reason}</span>
              </div>
            </li>
          ))}
        </ul>
      )}
    </Section>
  );
}
