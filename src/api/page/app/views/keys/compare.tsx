/** The keys of a folder that differ between two datacenters. */

import { useState } from 'preact/hooks';
import { counted } from '../../../../../base/text/counted.ts';
import { useDatacenters } from '../../data/live.ts';
import { settings } from '../../data/settings.ts';
import { Difference } from '../../editor/code.tsx';
import { Select } from '../../editor/fields.tsx';
import { useResult } from '../../editor/use-result.ts';
import { Button } from '../../parts/controls.tsx';
import { Badge } from '../../parts/marks.tsx';
import { Page } from '../../parts/page.tsx';
import { Empty, Failure, Loading } from '../../parts/states.tsx';
import { parameter, setParameters } from '../../shell/address.ts';
import { contentText, proposeSteps, undoable } from './changes.tsx';
import { headOf, keyHref } from './places.ts';
import { type Comparison, compared, writing } from './plan.ts';
import { readPairs } from './store.ts';

const SHOWN_STEP = 50;

type Row = Comparison['different'][number];

export function Compare({ path }: { readonly path: string }) {
  const datacenters = useDatacenters();
  const [left, right] = [parameter('dc') || settings.datacenter, parameter('compare')];
  const [round, setRound] = useState(0);
  const [shown, setShown] = useState(SHOWN_STEP);
  const { value, error } = useResult(
    async () => compared(...(await Promise.all([readPairs(left, path), readPairs(right, path)]))),
    [round, undoable.value],
  );
  const copy = (rows: readonly Row[], to: string): void => {
    const [here, there] = [
      rows.flatMap((row) => row.here ?? []),
      rows.flatMap((row) => row.there ?? []),
    ];
    const steps = to === right ? writing(to, here, there) : writing(to, there, here);
    const keys = counted(steps.length, 'key');
    void proposeSteps({
      name: 'copy-differences',
      verb: 'Copy',
      subject: `${keys} to ${to}`,
      done: `Copied ${keys}`,
      steps,
    });
  };
  const copyButton = (rows: readonly Row[], to: string, words: string) =>
    rows.some((row) => (to === right ? row.here : row.there)) && (
      <Button
        needs={
          rows.length > 1
            ? undefined
            : { resource: 'key', access: 'write', name: rows[0]?.key ?? '', dc: to }
        }
        onClick={() => copy(rows, to)}
      >
        {words} {to}
      </Button>
    );
  const head = headOf(path, '');
  const different = value?.different ?? [];
  return (
    <Page
      title="Compare"
      trail={[...head.trail, { title: head.title, href: keyHref(path) }]}
      note={value && `${different.length} different, ${value.equal} equal`}
      actions={copyButton(different, right, 'Copy all to')}
      tools={
        <>
          <Select
            label="First datacenter"
            value={left}
            choices={datacenters}
            onChange={(dc) => setParameters({ dc })}
          />
          <span class="muted">with</span>
          <Select
            label="Second datacenter"
            value={right}
            choices={datacenters}
            onChange={(compare) => setParameters({ compare })}
          />
          <Button
            kind="quiet"
            icon="refresh"
            label="Compare again"
            onClick={() => setRound(round + 1)}
          />
          <span class="row push">
            <Badge tone="critical">− {left}</Badge>
            <Badge tone="passing">+ {right}</Badge>
          </span>
        </>
      }
    >
      {error ? <Failure error={error} /> : value === undefined && <Loading />}
      {value?.different.length === 0 && (
        <Empty icon="check" title="No differences">
          {left} and {right} have the same {counted(value.equal, 'key')} here.
        </Empty>
      )}
      {different.slice(0, shown).map((row) => (
        <div key={row.key} class="stack">
          <div class="row">
            <a class="compared cut" href={keyHref(row.key, { dc: row.here ? left : right })}>
              {row.key}
            </a>
            {!(row.here && row.there) && (
              <Badge tone="warning">only in {row.here ? left : right}</Badge>
            )}
            <div class="row push">
              {copyButton([row], left, 'Copy to')}
              {copyButton([row], right, 'Copy to')}
            </div>
          </div>
          <Difference
            label={row.key}
            before={contentText(row.here)}
            after={contentText(row.there)}
          />
        </div>
      ))}
      {different.length > shown && (
        <div class="row">
          <Button onClick={() => setShown(shown + SHOWN_STEP)}>Show more</Button>
        </div>
      )}
    </Page>
  );
}
