// Goal: a recording of 1.0.0 or earlier shows raft in the states of today's chart.

import { expect, it } from 'vitest';
import { raftMachine } from '../../../machines/raft/raft.ts';
import type { Entry, Recorded } from '../../../src/agent/recording/format.ts';
import { chartOf } from '../../../src/api/inspector/chart.ts';
import { activeStates, statesBelow } from '../../../src/api/inspector/drawing/states.ts';
import { incidentsOf } from '../../../src/api/inspector/recorded/incidents.ts';
import { withPresentStates } from '../../../src/migrations/api/recordings.ts';

const CHART = chartOf(raftMachine);
const RELEASED: readonly Recorded[] = [
  ...['unconfigured', 'outsider', 'follower', 'installing', 'canvassing', 'candidate'],
  ...['establishing', 'leading', 'transferring', 'hung'].map((leader) => ({ leader })),
  ...['hung', 'stalled'],
];

function recording(machine: string, first: Recorded, ...later: Recorded[]): readonly Entry[] {
  const origin = { node: 'a', datacenter: 'east', release: '1.0.0', commit: '', format: 1, run: 0 };
  const actors = [{ id: 1, name: machine, machine, value: { serving: first } }];
  return [
    { at: 0, kind: 'begin', ...origin, actors },
    ...later.map(
      (serving, at): Entry => ({
        at: (at + 1) * 60_000,
        kind: 'state',
        id: 1,
        value: { serving },
        cause: '',
      }),
    ),
  ];
}

it.each(RELEASED)('marks only states that the chart has for %j', (state) => {
  const [begin, change] = withPresentStates(recording('raft', state, state));
  const value = change?.kind === 'state' ? change.value : undefined;
  expect(begin).toMatchObject({ actors: [{ value }] });
  const known = statesBelow(CHART.root).map(({ id }) => id);
  expect(known).toEqual(expect.arrayContaining([...activeStates('raft', value)]));
});

it('still lists an election and a failing disk as incidents', () => {
  const old = recording('raft', 'follower', 'canvassing', 'follower', 'stalled', 'follower');
  const nodes = [{ name: 'a', datacenter: 'east', clock: null, entries: withPresentStates(old) }];
  const flight = { nodes, charts: [CHART], routes: [], history: [], notes: [], openAt: null };
  expect(incidentsOf(flight).map(({ what }) => what)).toEqual([
    'raft: pre-candidate',
    'raft: failing',
  ]);
});

it("leaves other machines, and today's states, as they are", () => {
  const today = recording('raft', { role: 'follower', disk: 'hung' }, { role: 'candidate' });
  for (const entries of [today, recording('fsm', 'follower', 'hung')]) {
    expect(withPresentStates(entries)).toEqual(entries);
  }
});
