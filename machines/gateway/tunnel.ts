/**
 * Keeps one tunnel to one address. If it falls silent, a new one is dialed at once, since a NAT may
 * only have changed its address; the old one stays until then, since the path may only be slow. A
 * gateway that takes no tunnels is dialed now and then, to know whether it can be reached.
 */

import { setup } from 'xstate';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';

const RETRY_FIRST_MS = 250;
const RETRY_MAX_MS = 4 * SECOND_MS;
/** A tunnel that closes sooner counts as a failed dial. */
const SETTLED_MS = 10 * SECOND_MS;

export type TunnelEvent =
  | { readonly type: 'dial.succeeded' }
  | { readonly type: 'dial.failed' }
  | { readonly type: 'tunnel.silent' }
  | { readonly type: 'tunnel.heard' }
  | { readonly type: 'tunnel.closed' }
  | { readonly type: 'shutdown' };

export interface TunnelInput {
  readonly takesTunnels: boolean;
  /** From 0 to 1. It spreads the dials of many spokes after their hub has returned. */
  readonly spread: number;
}

const s = setup({
  types: {
    context: {} as TunnelInput & { readonly failures: number },
    events: {} as TunnelEvent,
    input: {} as TunnelInput,
  },
  actions: {
    /** Answered by `dial.succeeded` or `dial.failed`. */
    dial: () => {},
    report: (_, _params: { readonly isUp: boolean }) => {},
  },
  guards: { takesTunnels: ({ context }) => context.takesTunnels },
  delays: {
    retry: ({ context: { failures, spread } }) =>
      doubledPauseMs(failures, RETRY_FIRST_MS, RETRY_MAX_MS) * (1 - spread / 2),
    settled: SETTLED_MS,
  },
});

const report = (isUp: boolean) => ({ type: 'report', params: { isUp } }) as const;
const countFailure = s.assign(({ context }) => ({ failures: context.failures + 1 }));
const forgetFailures = s.assign({ failures: 0 });

export const tunnelMachine = s.createMachine({
  id: 'tunnel',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ ...input, failures: 0 }),
  initial: 'down',
  on: { shutdown: '.ended' },
  states: {
    ended: { type: 'final' },
    down: {
      on: { 'dial.succeeded': 'up', 'tunnel.heard': 'up' },
      initial: 'dialing',
      states: {
        dialing: { entry: [report(false), 'dial'], on: { 'dial.failed': 'pausing' } },
        pausing: { entry: [countFailure, report(false)], after: { retry: 'dialing' } },
      },
    },
    up: {
      entry: report(true),
      on: { 'tunnel.silent': 'down.dialing', 'tunnel.closed': 'down.pausing' },
      initial: 'new',
      states: {
        new: {
          tags: 'routine',
          after: {
            settled: [
              { guard: 'takesTunnels', target: 'settled', actions: forgetFailures },
              { target: 'checking', actions: forgetFailures },
            ],
          },
        },
        settled: {},
        checking: {
          tags: 'routine',
          entry: 'dial',
          on: { 'dial.succeeded': 'new', 'dial.failed': '#tunnel.down.pausing' },
        },
      },
    },
  },
});
