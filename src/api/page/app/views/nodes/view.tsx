import { useEverywhere } from '../../data/live.ts';
import { DatacenterFilter } from '../../parts/controls.tsx';
import { Page } from '../../parts/page.tsx';
import { Gaps } from '../../parts/states.tsx';
import { Table } from '../../parts/table.tsx';
import { parameter } from '../../shell/address.ts';

export function View() {
  const parts = useEverywhere<readonly { Node: string }[]>('/v1/catalog/nodes', parameter('dc'));
  const rows = parts.flatMap(({ dc, value = [] }) => value.map(({ Node }) => ({ dc, Node })));
  return (
    <Page title="Nodes" layout="list" tools={<DatacenterFilter />}>
      <Gaps parts={parts} />
      <Table
        label="Nodes"
        rows={rows}
        rowKey={({ dc, Node }) => `${dc}/${Node}`}
        columns={[
          { title: 'Node', cell: (row) => row.Node },
          { title: 'Datacenter', cell: (row) => row.dc },
        ]}
      />
    </Page>
  );
}
