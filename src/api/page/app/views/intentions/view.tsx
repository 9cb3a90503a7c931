/** `intentions` lists, `intentions/SOURCE/DESTINATION` shows one, `intentions/create` makes one. */

import { counted } from '../../../../../base/text/counted.ts';
import { api, type Target } from '../../../../../wire/http/api.ts';
import './intentions.css';
import { useEffect, useMemo } from 'preact/hooks';
import { type Part, useEverywhere, useLive } from '../../data/live.ts';
import { settings } from '../../data/settings.ts';
import { byText } from '../../data/words.ts';
import { type Copied, Copies, gathered, hasAnswer, isWaiting } from '../../editor/copies.tsx';
import { Button, DatacenterFilter, TextFilter } from '../../parts/controls.tsx';
import { Page } from '../../parts/page.tsx';
import { Empty, Gaps, Loaded, Loading, NoRows } from '../../parts/states.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { go, href, parameter, place } from '../../shell/address.ts';
import { NewIntention, OneIntention } from './intention.tsx';
import { intentionHref, serviceName, Verdict } from './marks.tsx';
import { Answer, Question, useServiceNames } from './question.tsx';
import { type Intention, matchText, ruleOf, sourceText } from './rules.ts';

const ROUTE = api('GET /v1/connect/intentions') as Target<readonly Intention[]>;

export function View() {
  const [first = '', destination = ''] = place.value.rest;
  if (destination !== '')
    return (
      <OneIntention key={`${first} ${destination}`} source={first} destination={destination} />
    );
  if (first === 'create') return <NewIntention />;
  return first === '' ? <List /> : <ByConsulName name={first} />;
}

/** Consul's page names an intention by its ID, or by `[partition:]namespace:name` of both sides. */
function ByConsulName({ name }: { readonly name: string }) {
  const live = useLive(ROUTE);
  const words = name.split(':');
  const [source, destination] = [words[words.length / 2 - 1], words.at(-1)];
  const found = live.value?.find(
    (one) => one.ID === name || (one.SourceName === source && one.DestinationName === destination),
  );
  useEffect(() => found && go(intentionHref(found), 'replace'), [found]);
  return (
    <Page title="Intention" trail={[{ title: 'Intentions', href: href(['intentions']) }]}>
      <Loaded live={live}>{() => !found && <Empty title="There is no such intention" />}</Loaded>
    </Page>
  );
}

function columnsOf(parts: readonly Part<unknown>[]): readonly Column<Copied<Intention>>[] {
  const digest = (one: Intention) => JSON.stringify(ruleOf(one));
  return [
    {
      title: 'Source',
      cell: ({ row }) => serviceName(sourceText(row)),
    },
    { title: 'Action', width: '100px', cell: ({ row }) => <Verdict intention={row} /> },
    { title: 'Destination', cell: ({ row }) => serviceName(row.DestinationName) },
    {
      title: 'Details',
      width: '2fr',
      wide: true,
      cell: ({ row }) => (
        <span class="muted">
          {row.Description ||
            row.Permissions?.map((one) => `${one.Action} ${matchText(one)}`).join('; ')}
        </span>
      ),
    },
    {
      title: 'Datacenters',
      width: '1.5fr',
      wide: true,
      cell: ({ copies }) => <Copies parts={parts} copies={copies} digest={digest} />,
    },
  ];
}

/** Sorts by destination, and within one by precedence. */
function idOf({ SourceName, DestinationName, SourcePeer = '' }: Intention): string {
  const last = (name: string) => (name === '*' ? '\uffff' : name);
  return `${last(DestinationName)} ${last(SourceName)} ${SourcePeer}`;
}

function List() {
  const parts = useEverywhere(ROUTE);
  const all = useMemo(() => gathered(parts, idOf).toSorted((a, b) => byText(a.id, b.id)), [parts]);
  const names = useServiceNames();
  const [text, dc] = [parameter('q').toLowerCase(), parameter('dc')];
  const [source, destination] = [parameter('from').trim(), parameter('to').trim()];
  const rows = all.filter(
    ({ id, row, copies }) =>
      `${id} ${sourceText(row)} ${row.Description ?? ''}`.toLowerCase().includes(text) &&
      (dc === '' || copies.has(dc)),
  );
  const asked = parts.find((part) => part.dc === (dc || settings.datacenter));
  return (
    <Page
      title="Intentions"
      layout="list"
      note={all.length > 0 && counted(rows.length, 'intention')}
      actions={
        <Button
          kind="primary"
          icon="plus"
          href={href(['intentions', 'create'], { from: source, to: destination })}
        >
          New intention
        </Button>
      }
      tools={
        <>
          <TextFilter label="Filter intentions" />
          <DatacenterFilter />
          <Question names={names} />
        </>
      }
    >
      <Gaps parts={parts} />
      {source !== '' && destination !== '' && asked?.value && (
        <Answer {...{ source, destination }} dc={asked.dc} intentions={asked.value} />
      )}
      {isWaiting(parts) && <Loading />}
      {hasAnswer(parts) && (
        <Table
          label="Intentions"
          rows={rows}
          columns={columnsOf(parts)}
          rowKey={({ id }) => id}
          href={({ row }) => intentionHref(row)}
          empty={
            <NoRows parts={parts} all={all.length}>
              <Empty
                icon="intentions"
                title="No intentions"
                command="mobius intention create web db"
              >
                They decide which service may call which, in all datacenters.
              </Empty>
            </NoRows>
          }
        />
      )}
    </Page>
  );
}
