import { expect, it } from 'vitest';
import { type PeeringRow, peeringMachine } from '../../machines/peering/peering.ts';
import { peeringsMachine } from '../../machines/peering/peerings.ts';
import { silentFault } from '../../src/server/peering/faults.ts';
import { modelTest } from '../support/model-test.ts';

const ROW: PeeringRow = { id: '1', name: 'to-a', dials: true, stage: 'ready', generation: 'g' };
const STREAM = { link: {}, address: '10.0.0.1:8503', isFirst: true };
const FAULT = silentFault('to-a', STREAM.address);

const BARRIER_OUTCOMES = ['done', 'error'].map((end) => ({ type: `xstate.${end}.actor.barrier` }));
const OUTCOMES: Readonly<Record<string, readonly { readonly type: string }[]>> = {
  dialing: [STREAM, FAULT].map((output) => ({ type: 'xstate.done.actor.dial', output })),
  terminating: [{ type: 'xstate.error.actor.terminate' }],
  clearing: [{ type: 'xstate.done.actor.clear' }, { type: 'xstate.error.actor.clear' }],
};

it('a peering that has ended has no stream, and only the side with the token dials', () => {
  modelTest(peeringMachine, {
    inputs: [ROW, { ...ROW, dials: false, stage: 'offered' }],
    key: ({ row }) => [row.dials, row.stage],
    events: ({ value, context: { row } }) => [
      ...[
        { stage: 'ready' },
        { stage: 'deleted' },
        { stage: 'terminated' },
        { generation: 'h' },
      ].map((change) => ({ type: 'row.changed', row: { ...row, ...change } })),
      { type: 'stream.accepted', stream: STREAM },
      { type: 'stream.progressed', facts: {} },
      { type: 'stream.ended', fault: FAULT },
      { type: 'peer.heard' },
      { type: 'peer.rested' },
      { type: 'peer.terminated' },
      { type: 'barrier.needed' },
      ...(JSON.stringify(value).includes('passing') ? BARRIER_OUTCOMES : []),
      ...(OUTCOMES[String(value)] ?? []),
    ],
    invariant: ({ snapshot }) => {
      const { stage, dials } = snapshot.context.row as PeeringRow;
      if (snapshot.matches('streaming')) expect(['offered', 'ready']).toContain(stage);
      if (snapshot.matches('dialing')) expect([dials, stage]).toEqual([true, 'ready']);
    },
  });
});

it('keeps one chart for each peering', () => {
  const lists = [[], [ROW], [{ ...ROW, stage: 'deleted' }], [{ ...ROW, id: '2', name: 'to-c' }]];
  modelTest(peeringsMachine, {
    key: ({ rows }) => rows,
    events: [
      ...lists.map((rows) => ({ type: 'rows.changed', rows })),
      ...['1', '3'].map((id) => ({ type: 'peer-stream.accepted', id, stream: STREAM })),
    ],
    invariant: ({ snapshot: { children, context } }) => {
      const names = Object.keys(children).filter((id) => id.startsWith('peering.'));
      expect(names).toEqual(context.rows.map(({ name }: PeeringRow) => `peering.${name}`));
    },
  });
});
