/** The states of one proxy's stream, and of the pool of streams. */

import { expect, it } from 'vitest';
import {
  proxyStreamFastPath,
  proxyStreamFastStart,
  proxyStreamMachine,
} from '../../../machines/mesh/proxy-stream.ts';
import { proxyStreamsMachine } from '../../../machines/mesh/proxy-streams.ts';
import { CLUSTER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import type { ProxyRequest } from '../../../src/mesh/xds/protocol.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';

const REQUEST: ProxyRequest = {
  type: CLUSTER_TYPE,
  nonce: '',
  refusal: '',
  names: [],
  unsubscribed: [],
  known: {},
};

const cluster = { name: 'a', version: '1', bytes: new Uint8Array() };
const resources = new Map([[CLUSTER_TYPE, new Map([['a', cluster]])]]);

const changed = { type: 'resources.changed', resources } as const;
const emptied = { ...changed, resources: new Map() };

const request = (change: Partial<ProxyRequest> = {}, proxy = 'web-proxy') =>
  ({ type: 'request.received', request: { ...REQUEST, ...change }, proxy }) as const;

it('every state and transition is reached; nothing is sent without a configuration', () => {
  let fastSteps = 0;
  modelTest(proxyStreamMachine, {
    inputs: [{ form: 'changes' }, { form: 'whole state' }],
    events: [
      request(),
      request({}, ''),
      request({ type: '' }),
      request({ nonce: '00000001', refusal: 'no such filter' }),
      request({ nonce: '00000001' }),
      changed,
      emptied,
      { type: 'right.withdrawn' },
      { type: 'stream.ended' },
    ],
    key: ({ proxy }) => proxy,
    invariant: ({ before, snapshot, event, effects }) => {
      const fast = proxyStreamFastPath(before as never, event as never);
      if (fast !== undefined) {
        fastSteps += 1;
        expect(fast).toEqual({
          context: snapshot.context,
          orders: effects,
          target: snapshot.value,
        });
      }
      const sent = effects.some(({ type }) => type === 'send');
      const configured = typeof before.value === 'object';
      if (sent) expect(configured || before.value === 'waiting').toBe(true);
    },
  });
  expect(fastSteps).toBeGreaterThan(0);
});

it('the ports reach all states, and report a lasting failure once', () => {
  const reason = 'address already in use';
  modelTest(proxyStreamsMachine, {
    events: [
      ...['ports.opened', 'connection.accepted', 'modules.loaded'].map((type) => ({ type })),
      { type: 'server-certificate.issued' },
      ...['ports.failed', 'modules.failed'].map((type) => ({ type, reason })),
    ],
    key: ({ problem }) => problem,
    invariant: ({ before, effects }) => {
      if (effects.some(({ type }) => type === 'report')) expect(before.context.problem).toBe('');
    },
  });
});

it('answers requests that arrived before there was a configuration', () => {
  const stepper = createStepper(proxyStreamMachine);
  let { snapshot } = stepper.start({ form: 'changes' });
  ({ snapshot } = stepper.next(snapshot, request()));
  const { effects } = stepper.next(snapshot, changed);
  const sent = effects.find(({ type }) => type === 'send');
  expect(sent?.params).toEqual({
    responses: [{ type: CLUSTER_TYPE, nonce: '00000001', resources: [cluster], removed: [] }],
  });
});

it('reports what was rejected, and why, until it is accepted', () => {
  const stepper = createStepper(proxyStreamMachine);
  let { snapshot } = stepper.start({ form: 'changes' });
  ({ snapshot } = stepper.next(snapshot, request()));
  ({ snapshot } = stepper.next(snapshot, changed));
  ({ snapshot } = stepper.next(snapshot, request({ nonce: '00000001', refusal: 'a is bad' })));
  expect(snapshot.value).toEqual({ configured: 'lacking' });
  expect(snapshot.context.refusals).toEqual([
    { type: 'Cluster', resources: ['a'], reason: 'a is bad' },
  ]);
  const other = { ...cluster, version: '2' };
  const better = { ...changed, resources: new Map([[CLUSTER_TYPE, new Map([['a', other]])]]) };
  ({ snapshot } = stepper.next(snapshot, better));
  ({ snapshot } = stepper.next(snapshot, request({ nonce: '00000002' })));
  expect(snapshot.value).toEqual({ configured: 'complete' });
});

it('starts on the fast path as in the chart', () => {
  const { snapshot, effects } = createStepper(proxyStreamMachine).start({ form: 'changes' });
  const { context, value: target } = snapshot;
  expect(proxyStreamFastStart({ form: 'changes' })).toEqual({ context, orders: effects, target });
});
