/** Binds the trials of links to `federation explain`, and lets the status ask for them. */

import { fromPromise } from 'xstate';
import {
  linkTrialsMachine,
  type TrialOrder,
  type TrialOutcome,
} from '../../machines/server/link-trials.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { type TrialAccess, tryLink } from '../../src/federation/overview/trials.ts';
import type { StatusSources } from '../../src/federation/status/server-report.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';
import { answer } from '../replies.ts';

export function linkTrialsSpec(
  base: Foundation,
  sources: StatusSources,
  rpc: RpcCaller,
): ChildSpec {
  const publish = base.own('triedFaults');
  const logic = linkTrialsMachine.provide({
    actors: {
      trial: fromPromise<TrialOutcome, TrialOrder>(async ({ input: { to, known } }) => ({
        // If the server is busy with other explanations, the last result stays.
        found: await tryLink(sources, rpc, to, known).catch(() => known),
        atMs: sources.clock.monotonic(),
      })),
    },
    actions: {
      publish: (_, { faults }) => publish(faults),
      answer: (_, { callers }) => {
        for (const reply of callers) answer(reply, null);
      },
    },
  });
  return child('link-trials', logic);
}

export function trialAccess({ bus, views }: Pick<Foundation, 'bus' | 'views'>): TrialAccess {
  const post = bus.postFor('rpc-endpoints');
  return {
    want: (look) => post.send('link-trials', { type: 'trials.wanted', look }),
    await: async (look, timeoutMs) => {
      // The result of a trial that takes longer is in the next status.
      await post.ask('link-trials', { type: 'trials.await', look }, { timeoutMs }).catch(() => {});
    },
    faults: () => views.triedFaults,
  };
}
