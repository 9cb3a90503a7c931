/** All services of all datacenters, or one of them. */

import { counted } from '../../../../../base/text/counted.ts';
import { api, type Target } from '../../../../../wire/http/api.ts';
import './services.css';
import { useMemo } from 'preact/hooks';
import {
  type Check,
  healthOfSummary,
  matcher,
  RANK,
  SERVICES,
  type ServiceSummary,
} from '../../data/catalog.ts';
import { type Part, useEverywhere } from '../../data/live.ts';
import { useUnseenNodes } from '../../data/unseen.ts';
import { HealthFilter, Tags, Trouble } from '../../parts/checks.tsx';
import { ChoiceFilter, DatacenterFilter, TextFilter } from '../../parts/controls.tsx';
import { Badge, Status } from '../../parts/marks.tsx';
import { Page } from '../../parts/page.tsx';
import { Empty, Gaps, NoRows, Notice } from '../../parts/states.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { href, parameter, place } from '../../shell/address.ts';
import { Later } from '../../shell/later.tsx';
import { commonTags, type ServiceRow, serviceRows, tagsOf, troubleOf } from './rows.ts';

const FAILING = api('GET /v1/health/state/{state}', { state: 'any', filter: 'Status != passing' });
/** With more datacenters, they share one column. */
const COLUMNS_MAX = 4;
const TAGS_MAX = 100;
const KINDS = [
  ['', 'Any kind'],
  ['mesh', 'In the mesh'],
  ['plain', 'Outside the mesh'],
  ['gateway', 'Gateways'],
  ['connect-proxy', 'Sidecars'],
] as const;

const loadService = () => import('./service.tsx');

export function View() {
  const [name] = place.value.rest;
  return name ? <Later key={name} load={loadService} /> : <List />;
}

function kindOf({ kind, summaries }: ServiceRow): string {
  if (kind !== '') return kind.endsWith('-gateway') ? 'gateway' : kind;
  return summaries.some((summary) => summary?.ConnectedWithProxy) ? 'mesh' : 'plain';
}

function List() {
  const [dc, text, health, kind, tag] = ['dc', 'q', 'health', 'kind', 'tag'].map(parameter);
  const parts = useEverywhere<readonly ServiceSummary[] | null>(SERVICES, dc);
  const checks = useEverywhere(FAILING as Target<readonly Check[]>, dc);
  const failing = checks.map(({ value }) => value);
  const unseen = useUnseenNodes(checks);
  const all = useMemo(() => serviceRows(parts.map(({ value }) => value)), [parts]);
  const tags = useMemo(() => commonTags(all, TAGS_MAX), [all]);
  const rows = useMemo(() => {
    const matches = matcher(text ?? '');
    return all.filter(
      (row) =>
        // The checks of a sidecar count for its service.
        (kind ? kindOf(row) === kind : row.kind !== 'connect-proxy') &&
        (!health || row.health === health) &&
        (!tag || tagsOf(row).includes(tag)) &&
        (!text || matches([row.name]) || matches([row.name, ...tagsOf(row)])),
    );
  }, [all, text, health, kind, tag]);
  const isOld = (row: ServiceRow) => parts.every(({ error }, at) => error || !row.summaries[at]);
  const columns: readonly Column<ServiceRow>[] = [
    { title: 'Service', width: '1.3fr', cell: (row) => <Name row={row} isOld={isOld(row)} /> },
    ...instanceColumns(parts),
    {
      title: 'Failing check, or tags',
      width: '2fr',
      wide: true,
      cell(row) {
        const check = row.health === 'passing' ? undefined : troubleOf(row, failing);
        return check ? <Trouble check={check} /> : <Tags tags={tagsOf(row).slice(0, 12)} />;
      },
    },
  ];
  return (
    <Page
      title="Services"
      note={all.length > 0 ? counted(rows.length, 'service') : undefined}
      layout="list"
      tools={
        <>
          <TextFilter label="Filter by name or tag" />
          <DatacenterFilter />
          <HealthFilter />
          <ChoiceFilter label="Kind" name="kind" choices={KINDS} />
          <ChoiceFilter
            label="Tag"
            name="tag"
            choices={[['', 'Any tag'], ...tags.map((one) => [one, one] as const)]}
          />
        </>
      }
    >
      <Gaps parts={parts} />
      {unseen[0] && (
        <Notice tone="unknown">
          {unseen[0].Cause} {unseen.length > 1 && `The same holds for ${unseen.length - 1} more. `}
          The health below may be from before that.
        </Notice>
      )}
      <Table
        label="Services"
        rows={rows}
        columns={columns}
        rowKey={(row) => row.name}
        href={(row) => href(['services', row.name], { dc })}
        isOld={isOld}
        empty={
          <NoRows parts={parts} all={all.length}>
            <Empty
              icon="services"
              title="No services"
              command="mobius services register -name=web -port=8080"
            />
          </NoRows>
        }
      />
    </Page>
  );
}

function Name({ row, isOld }: { readonly row: ServiceRow; readonly isOld: boolean }) {
  const kind = kindOf(row);
  return (
    <span class="service-name">
      <Status health={isOld ? 'unknown' : row.health}>{row.name}</Status>
      {kind !== 'plain' && (
        <small class="muted">{kind === 'connect-proxy' ? 'sidecar' : kind}</small>
      )}
    </span>
  );
}

function instanceColumns(parts: readonly Part<unknown>[]): readonly Column<ServiceRow>[] {
  const healthAt = (summary: ServiceSummary, at: number) =>
    parts[at]?.error ? 'unknown' : healthOfSummary(summary);
  if (parts.length <= COLUMNS_MAX) {
    return parts.map(({ dc }, at) => ({
      title: dc,
      width: 'clamp(44px, 7vw, 88px)',
      cell({ summaries }) {
        const summary = summaries[at];
        if (summary === undefined) return null;
        return (
          <span title={`${counted(summary.InstanceCount, 'instance')} in ${dc}`}>
            <Status health={healthAt(summary, at)}>{summary.InstanceCount}</Status>
          </span>
        );
      },
    }));
  }
  const cell = ({ summaries }: ServiceRow) =>
    summaries
      .flatMap((summary, at) => (summary ? { at, summary, health: healthAt(summary, at) } : []))
      .sort((a, b) => RANK[a.health] - RANK[b.health])
      .map(({ at, summary, health }) => (
        <Badge key={at} tone={health}>
          <Status health={health}>
            {parts[at]?.dc} {summary.InstanceCount}
          </Status>
        </Badge>
      ));
  return [{ title: 'Instances', width: '2fr', cell }];
}
