/** Whether each datacenter is backed up, and when; or the backups of one datacenter. */

import { counted } from '../../../../../base/text/counted.ts';
import { namesOfAble } from '../../../../../model/federation/place-kinds.ts';
import { api } from '../../../../../wire/http/api.ts';
import { useInAll } from '../../data/all.ts';
import { matcher, RANK } from '../../data/catalog.ts';
import { type Part, useDatacenters, useInPlaces, usePlaces } from '../../data/live.ts';
import { isUnsupported, type Site, useOverview } from '../../data/overview.ts';
import { TextFilter } from '../../parts/controls.tsx';
import { Age, Status } from '../../parts/marks.tsx';
import { Page } from '../../parts/page.tsx';
import { Gaps, NoRows } from '../../parts/states.tsx';
import { type Column, Table, TwoLines } from '../../parts/table.tsx';
import { href, parameter, place } from '../../shell/address.ts';
import { DatacenterBackups } from './datacenter.tsx';
import { type BackupStatus, newestIn, storeName, type Verdict, verdictOf } from './rows.ts';

const STATUS = api('GET /v1/operator/backups/status');
/** Each site that is asked costs a read over its link, for as long as the view is open. */
const SITES_ASKED_MAX = 30;

interface Row extends Verdict {
  readonly dc: string;
  readonly status: BackupStatus | undefined;
  readonly isOld: boolean;
  readonly isSite?: boolean;
  /** For a datacenter that does not answer: the newest backup elsewhere that it had reported. */
  readonly reported: Site['Backup'] | undefined;
}

function NewestCell({
  status,
  where,
}: {
  readonly status: BackupStatus | undefined;
  readonly where: 'own disks' | 'elsewhere';
}) {
  const newest = status && newestIn(status, where);
  if (newest === undefined) return <span class="muted">{status ? 'none' : 'not known'}</span>;
  return (
    <>
      <Age at={newest.atMs} /> ago
      {where === 'elsewhere' && <span class="muted">, in {storeName(newest.store)}</span>}
    </>
  );
}

const COLUMNS: readonly Column<Row>[] = [
  {
    title: 'Datacenter',
    width: '0.7fr',
    cell: (row) => (
      <Status health={row.health}>
        {row.dc}
        {row.isSite && <span class="muted"> site</span>}
      </Status>
    ),
  },
  {
    title: 'Newest elsewhere',
    width: '1.2fr',
    cell: (row) => (
      <TwoLines below={row.text}>
        {row.reported?.Time ? (
          <>
            <Age at={row.reported.Time} /> ago, in {storeName(row.reported.Store)}
          </>
        ) : (
          <NewestCell status={row.status} where="elsewhere" />
        )}
      </TwoLines>
    ),
  },
  {
    title: 'Newest on its own servers',
    wide: true,
    cell: (row) => <NewestCell status={row.status} where="own disks" />,
  },
  {
    title: 'State',
    width: '2.4fr',
    wide: true,
    cell: ({ health, text }) => (
      <span class={health === 'passing' ? 'muted' : health} title={text}>
        {text}
      </span>
    ),
  },
];

export function View() {
  const [dc] = place.value.rest;
  return dc ? <DatacenterBackups key={dc} dc={dc} /> : <List />;
}

/** An untrusted site is asked through its hub, and what it answers is its own claim. */
function siteRow(dc: string, part: Part<BackupStatus> | undefined): Row {
  const { value: status, error } = part ?? {};
  const why = !part
    ? 'Not asked: there are many sites. Filter by its name.'
    : error?.status === 403
      ? 'The token may not ask a site.'
      : error
        ? 'It does not answer.'
        : 'It is being asked.';
  const verdict: Verdict =
    status && !error ? verdictOf(status, undefined) : { health: 'unknown', text: why };
  return { dc, status, reported: undefined, isOld: error !== undefined, isSite: true, ...verdict };
}

function List() {
  const { parts } = useInAll(STATUS);
  const matches = matcher(parameter('q'));
  const datacenters = useDatacenters();
  // One request reads all datacenters. Each other place is asked by itself.
  const sites = namesOfAble(usePlaces(), 'isOperated').filter((dc) => !datacenters.includes(dc));
  const asked = useInPlaces(
    STATUS,
    sites.filter((name) => matches([name])).slice(0, SITES_ASKED_MAX),
  );
  const siteRows = sites.map((name) =>
    siteRow(
      name,
      asked.find(({ dc }) => dc === name),
    ),
  );
  const overview = useOverview().value;
  const problems = overview?.Problems ?? [];
  const all = parts
    .filter(({ value, error }) => value !== undefined || (error && error.status !== 403))
    .map((part): Row => {
      const { dc, value: status, error } = part;
      const problem = problems.find(
        ({ Site: name, Kind }) => name === dc && Kind.startsWith('backup.'),
      );
      const text = isUnsupported(part)
        ? 'It runs Consul, which makes no backups itself.'
        : 'It does not answer.';
      const verdict: Verdict =
        status && !error ? verdictOf(status, problem?.Cause) : { health: 'unknown', text };
      const site = overview?.Sites?.find(({ Name, Kind }) => Name === dc && Kind === 'datacenter');
      return {
        dc,
        status,
        reported: status ? undefined : site?.Backup,
        isOld: error !== undefined,
        ...verdict,
      };
    })
    .concat(siteRows)
    .sort(
      (a, b) =>
        Number(a.health === 'passing') - Number(b.health === 'passing') ||
        RANK[a.health] - RANK[b.health],
    );
  const safe = all.filter(({ health }) => health === 'passing').length;
  return (
    <Page
      title="Backups"
      note={
        all.length > 0
          ? `${safe} of ${counted(all.length, sites.length > 0 ? 'place' : 'datacenter')} backed up elsewhere`
          : undefined
      }
      layout="list"
      tools={<TextFilter label="Filter by datacenter" />}
    >
      <Gaps parts={parts} />
      <Table
        label="Backups"
        rows={all.filter(({ dc }) => matches([dc]))}
        columns={COLUMNS}
        rowKey={(row) => row.dc}
        href={(row) => href(['backups', row.dc])}
        isOld={(row) => row.isOld}
        empty={
          <NoRows parts={parts} all={all.length}>
            {null}
          </NoRows>
        }
      />
    </Page>
  );
}
