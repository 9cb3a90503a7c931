/** The bytes on the line of each site and spoke, the most costly first. */

import {
  describeLineCell,
  LINE_METHOD,
  LINE_TITLES,
  listLineGaps,
  sumLine,
} from '../../../../../model/federation/line-text.ts';
import { api, type ReplyOf } from '../../../../../wire/http/api.ts';
import { useLive } from '../../data/live.ts';
import { Age } from '../../parts/marks.tsx';
import { Section } from '../../parts/page.tsx';
import { type Column, Table, TwoLines } from '../../parts/table.tsx';

type Line = ReplyOf<'GET /v1/operator/federation/lines'>[number];

const COLUMNS: readonly Column<Line>[] = [
  { title: 'Place', cell: (line) => <TwoLines below={line.Kind}>{line.Name}</TwoLines> },
  ...LINE_TITLES.map(
    (title): Column<Line> => ({
      title,
      align: 'end',
      // A telephone has room for two counts with their units.
      wide: title === 'Backups' || title === 'Upkeep',
      // A total may begin with "at least".
      width: title === 'Total' ? 'minmax(136px,1fr)' : '1fr',
      cell: (line) => (
        <span class={line.Counted ? undefined : 'muted'}>{describeLineCell(line, title)}</span>
      ),
    }),
  ),
  {
    title: 'Counted for',
    wide: true,
    align: 'end',
    cell: ({ Counted }) => (Counted ? <Age at={Counted.Since} /> : null),
  },
];

/** `expectsLines`: the federation is known to have a site, so a failed read is worth a word. */
export function Lines({ expectsLines }: { readonly expectsLines: boolean }) {
  const { value = [], error } = useLive(api('GET /v1/operator/federation/lines'));
  if (value.length === 0 && !(error && expectsLines)) return null;
  return (
    <Section title="Bytes on the lines">
      {value.length > 0 && (
        <Table
          label="Bytes on the lines"
          rows={value.toSorted((a, b) => sumLine(b) - sumLine(a))}
          columns={COLUMNS}
          rowKey={({ Name }) => Name}
          isOld={() => error !== undefined}
        />
      )}
      <p class="muted">
        {error
          ? `The present counts are not known: ${error.message}`
          : [LINE_METHOD, ...listLineGaps(value)].join(' ')}
      </p>
    </Section>
  );
}
