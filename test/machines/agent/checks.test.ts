import { expect, it } from 'vitest';
import { type CheckContext, type CheckEvent, checkMachine } from '../../../machines/agent/check.ts';
import { type ChecksContext, checksMachine } from '../../../machines/agent/checks.ts';
import { type CheckRun, EMPTY_LOCAL_VIEW } from '../../../src/agent/local/definitions.ts';
import { check } from '../../support/agents/check-definition.ts';
import { started } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';

const RUNS: readonly CheckRun[] = [
  { kind: 'tcp', address: 'web:80', intervalMs: 10_000, timeoutMs: 1_000 },
  { kind: 'ttl', ttlMs: 10_000 },
  { kind: 'alias', node: 'other', service: '' },
  { kind: 'maintenance' },
];
const STATUSES = ['passing', 'warning', 'critical'] as const;

const defined = (run: CheckRun) => ({
  definition: check(run, { deregisterServiceAfterMs: 60_000 }),
  run,
  spreadMs: 0,
});

it('reaches every state and transition of a check', () => {
  const stored = { status: 'critical', output: '', isBlind: false, nowMs: 0 };
  const events: readonly CheckEvent[] = [
    ...RUNS.map((run) => ({ type: 'check.redefined', ...defined(run) }) as const),
    ...STATUSES.map((status) => ({ type: 'result.stored', ...stored, status }) as const),
    { type: 'result.stored', ...stored, isBlind: true },
    ...STATUSES.map(
      (status) => ({ type: 'probe.finished', result: { status, output: '' } }) as const,
    ),
    { type: 'timer.fired' },
    { type: 'ttl.renewed' },
    { type: 'check.hurried' },
    { type: 'call.failed' },
    { type: 'sweep.due', nowMs: 60_000 },
  ];
  modelTest(checkMachine, {
    inputs: RUNS.map((run) => ({ ...defined(run), ...stored, node: 'n1' })),
    key: ({ failing, isBlind }: CheckContext) => `${failing} ${isBlind}`,
    events,
    invariant: ({ snapshot, effects }) => {
      if (!effects.some(({ type }) => type === 'deregisterService')) return;
      expect(snapshot.context).toMatchObject({ status: 'critical', isBlind: false });
    },
  });
});

it('reaches every state and transition of the pool', () => {
  modelTest(checksMachine, {
    key: ({ waiting }: ChecksContext) => waiting,
    events: (snapshot) => [
      { type: 'local-view.changed', view: EMPTY_LOCAL_VIEW },
      { type: 'local-check.fed', id: 'c' },
      { type: 'local-service.missed', id: 'web' },
      { type: 'local-proxy.listens', id: 'web' },
      { type: 'result.waiting' },
      ...(snapshot.matches({ running: { results: 'reporting' } })
        ? [{ type: 'xstate.done.actor.report' }, { type: 'xstate.error.actor.report' }]
        : []),
    ],
    invariant: (step) => {
      // No result is lost: it is either part of a report that begins now, or still marked as waiting.
      const { before, snapshot, event } = step;
      if (!before.matches('running')) return;
      if (event.type === 'result.waiting' || before.context.waiting)
        expect(snapshot.context.waiting || started(step, 'report')).toBe(true);
      if (event.type === 'xstate.error.actor.report')
        expect(snapshot.matches({ running: { results: 'backingOff' } })).toBe(true);
    },
  });
});
