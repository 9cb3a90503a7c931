/** Objects that the primary datacenter owns, and whether each secondary has the same. */

import type { Part } from '../data/live.ts';
import { settings } from '../data/settings.ts';
import { Icon } from '../parts/icon.tsx';
import { Badge, type Health } from '../parts/marks.tsx';
import { type CopyState, copyStates } from './replication.ts';

export interface Copied<Row> {
  readonly id: string;
  /** As the primary has it; else as another datacenter has. */
  readonly row: Row;
  /** By datacenter. */
  readonly copies: ReadonlyMap<string, Row>;
}

export function gathered<Row>(
  parts: readonly Part<readonly Row[]>[],
  idOf: (row: Row, dc: string) => string,
): readonly Copied<Row>[] {
  const all = new Map<string, { id: string; row: Row; copies: Map<string, Row> }>();
  for (const { dc, value } of parts) {
    for (const row of value ?? []) {
      const id = idOf(row, dc);
      const found = all.get(id) ?? { id, row, copies: new Map() };
      if (dc === settings.primary) found.row = row;
      found.copies.set(dc, row);
      all.set(id, found);
    }
  }
  return [...all.values()];
}

interface CopiesProps<Row> {
  readonly parts: readonly Part<unknown>[];
  readonly copies: ReadonlyMap<string, Row>;
  /** Equal for equal rows. */
  readonly digest: (row: Row) => string;
}

/** More datacenters than this that have the object are only counted. */
const NAMED_MAX = 3;

const HEALTH: Readonly<Record<CopyState, Health>> = {
  'up to date': 'passing',
  behind: 'warning',
  missing: 'warning',
  deleted: 'warning',
  unknown: 'unknown',
};

export function Copies<Row>({ parts, copies, digest }: CopiesProps<Row>) {
  const states = copyStates(settings.primary, parts, (dc) => {
    const row = copies.get(dc);
    return row === undefined ? undefined : digest(row);
  }).map(([dc, state]) => [dc, HEALTH[state], state === 'up to date' ? '' : state] as const);
  const odd = states.filter(([, health]) => health !== 'passing');
  const equal = states.length - odd.length;
  const shown =
    equal > NAMED_MAX ? [...odd, [`${equal} datacenters`, 'passing', ''] as const] : states;
  return (
    <span class="copies">
      {shown.map(([dc, health, word]) => (
        <Badge
          key={dc}
          tone={health === 'passing' ? 'plain' : health}
          title={`${dc}: ${word || 'up to date'}`}
        >
          <Icon name={health === 'passing' ? 'check' : health} />
          {dc} {word}
        </Badge>
      ))}
    </span>
  );
}

/** Whether no datacenter has answered yet. */
export function isWaiting(parts: readonly Part<unknown>[]): boolean {
  return parts.every(({ value, error }) => value === undefined && error === undefined);
}

export function hasAnswer(parts: readonly Part<unknown>[]): boolean {
  return parts.some(({ value }) => value !== undefined);
}
