/** The way of a warning from the part that reports it to the text of the status. */

import { expect, it } from 'vitest';
import { mobius } from '../../../src/base/shell/command.ts';
import { advice } from '../../../src/base/shell/remedy.ts';
import type { Terminal } from '../../../src/cli/command.ts';
import { statusText } from '../../../src/cli/federation-status-text.ts';
import { warningFinding } from '../../../src/federation/status/server-report.ts';
import { type Warning, Warnings } from '../../../src/federation/status/warnings.ts';
import { FederationStatus } from '../../../src/model/federation/federation-status.ts';

function warning(kind: string, cause = `${kind}.`): Warning {
  return { kind, fields: {}, cause, remedy: advice`Run ${mobius('reload')}.` };
}

it('a source replaces its own warnings, and those of a leader end with its leadership', () => {
  const warnings = new Warnings();
  warnings.set('disk', [warning('a'), warning('b')]);
  warnings.set('disk', [warning('c')]);
  warnings.derive('backups', () => [warning('d')], 'leader');
  expect(warnings.of('leader').map(({ kind }) => kind)).toEqual(['c', 'd']);
  expect(warnings.of('follower').map(({ kind }) => kind)).toEqual(['c']);
});

it('the text ends with the warnings, three of each kind', () => {
  const many = [1, 2, 3, 4, 5].map((at) => warning('a', `Number ${at}.`));
  const status = FederationStatus.of({
    Healthy: true,
    Summary: 'All is well.',
    Warnings: [...many, warning('b')].map((one) => warningFinding('east', one)),
  });
  const remedy = '  Run "mobius reload".';
  expect(statusText(status, {} as Terminal).split('\n')).toEqual([
    ...['All is well.', ''],
    ...[1, 2, 3].flatMap((at) => [`Warning: Number ${at}.`, remedy]),
    'Warning: 2 more of the kind a; -json lists all.',
    ...['Warning: b.', remedy],
  ]);
});
