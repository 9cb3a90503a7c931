/** Runs the chart of `operator restart` against the HTTP API of an agent. */

import { createActor, fromCallback, fromPromise, toPromise } from 'xstate';
import {
  type Look,
  type RollingRestartEvent,
  type RollingRestartInput,
  rollingRestartMachine,
} from '../../machines/agent/rolling-restart.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { RESTART_REFUSED, type RestartNode } from '../../src/model/cluster/restart.ts';
import { UnexpectedStatusError } from '../../src/wire/http/client.ts';
import { pauseUnless } from '../../src/world/pause.ts';
import type { Clock } from '../../src/world/world.ts';
import { tell } from '../tell.ts';

const FORBIDDEN = 403;

export interface RollingRestartDeps {
  readonly clock: Clock;
  readonly look: (node: string) => Promise<Look>;
  readonly order: (node: string, run: string) => Promise<unknown>;
  readonly compare: () => Promise<string>;
  readonly reportBeginning: (node: string) => void;
  readonly reportReturn: (node: RestartNode) => void;
  readonly reportWaiting: (clause: string) => void;
}

/** Resolves with the final state of the chart, and what it knew then. */
export async function restartInTurn(deps: RollingRestartDeps, input: RollingRestartInput) {
  const watching = { ...deps, lookMs: input.lookMs };
  const machine = rollingRestartMachine.provide({
    actors: {
      compare: fromPromise(() => deps.compare()),
      watch: fromCallback<RollingRestartEvent, { readonly node: string }>(({ input, sendBack }) => {
        const over = new AbortController();
        void watch(watching, input.node, sendBack, over.signal);
        return () => over.abort();
      }),
    },
    actions: {
      order: ({ self }, { node, run }) =>
        void deps.order(node, run).catch((error: unknown) => tell(self, failureEvent(error))),
      reportBeginning: (_, { node }) => deps.reportBeginning(node),
      reportReturn: (_, { node }) => node && deps.reportReturn(node),
    },
  });
  const actor = createActor(machine, { input, clock: deps.clock });
  actor.subscribe(({ context }) => deps.reportWaiting(context.waiting));
  await toPromise(actor.start());
  const { value, context } = actor.getSnapshot();
  return { ending: value, ...context };
}

function failureEvent(error: unknown): RollingRestartEvent {
  const { status = 0, body = '' } = error instanceof UnexpectedStatusError ? error : {};
  const at = body.indexOf(RESTART_REFUSED);
  // The text of a faulty file may have several lines.
  if (at >= 0) return { type: 'order.refused', error: body.slice(at).trim().replace(/\s+/g, ' ') };
  return { type: status === FORBIDDEN ? 'order.refused' : 'order.failed', error: textOf(error) };
}

async function watch(
  { look, clock, lookMs }: RollingRestartDeps & Pick<RollingRestartInput, 'lookMs'>,
  node: string,
  send: (event: RollingRestartEvent) => void,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted && node !== '') {
    const event = await look(node).then(
      (seen) => ({ type: 'look.succeeded', look: seen }) as const,
      (error: unknown) => ({ type: 'look.failed', error: textOf(error) }) as const,
    );
    if (signal.aborted) return;
    send(event);
    await pauseUnless(signal, clock, lookMs);
  }
}
