/**
 * Reads the configuration files for the `reload` chart, and sends the result to the actors that it
 * concerns. The certificates go to `tls-material`.
 */

import { fromPromise } from 'xstate';
import {
  type Delivery,
  type Reading,
  type ReloadInput,
  reloadMachine,
} from '../../machines/agent/reload.ts';
import type { Message } from '../../machines/messages.ts';
import { receiversOf } from '../../machines/routes.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { Concealed } from '../../src/base/concealed.ts';
import { toError } from '../../src/base/errors/text.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { ReadAgain } from '../../src/config/reload.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';
import type { Bus } from '../bus.ts';
import { answer, refuse } from '../replies.ts';

/** Time for one receiver; that of the services writes to disk. */
const DELIVERY_TIMEOUT_MS = 30_000;
/** Time for a whole reload, which may have to wait for the one before it. */
export const RELOAD_TIMEOUT_MS = 120_000;

export interface ReloadDeps {
  readonly bus: Bus;
  readonly log: Log;
  /** Absent: a reload changes nothing. */
  readonly readAgain: (() => Promise<ReadAgain>) | undefined;
  /** Applies the settings that belong to no actor, such as the level of the log. */
  readonly planAccepted: ((plan: AgentPlan) => void) | undefined;
  /** Names of the actors of this agent. */
  readonly actors: readonly string[];
}

export function reloadSpec({ bus, log, readAgain, planAccepted, actors }: ReloadDeps): ChildSpec {
  const post = bus.postFor('reload');
  const logic = reloadMachine.provide({
    actors: {
      read: fromPromise(async (): Promise<Reading | null> => {
        if (readAgain === undefined) return null;
        post.send('tls-material', { type: 'certificates.reading' });
        const { material, plan, warnings, waiting } = await readAgain();
        return { plan: new Concealed(plan), material: new Concealed(material), warnings, waiting };
      }),
      useCertificates: fromPromise<void, Reading | null>(async ({ input }) => {
        if (input === null) return;
        const question = { type: 'certificates.read', material: input.material } as const;
        await post.ask('tls-material', question, { timeoutMs: DELIVERY_TIMEOUT_MS });
      }),
      propose: fromPromise<void, Reading | null>(async ({ input }) => {
        if (input === null) return;
        const question = { type: 'configuration.proposed', plan: input.plan } as const;
        await post.ask('local-services', question, { timeoutMs: DELIVERY_TIMEOUT_MS });
      }),
      deliver: fromPromise<void, Delivery | undefined>(async ({ input }) => {
        if (input === undefined) return;
        const question = { type: 'configuration.reloaded', plan: input.plan } as const;
        await post.ask(input.to, question, { timeoutMs: DELIVERY_TIMEOUT_MS });
      }),
      confirm: fromPromise<void, Reading | null>(async ({ input }) => {
        if (input === null) return;
        const question = { type: 'definitions.confirm' } as const;
        await post.ask('local-services', question, { timeoutMs: DELIVERY_TIMEOUT_MS });
      }),
    },
    actions: {
      accept: (_, { reading }) => {
        if (reading === null) return;
        planAccepted?.(reading.plan.value);
        for (const to of receiversOf('reload', 'certificates.reloaded')) {
          post.send(to, { type: 'certificates.reloaded' });
        }
      },
      announce: (_, { reading }) => reading && announce(log, reading),
      announceFailure: (_, { error }) => log.error('reload failed', { error }),
      settle: (_, { replies, error }) => {
        for (const reply of replies) {
          if (error === null) answer(reply, null);
          else refuse(reply, error);
        }
      },
    },
  });
  const receivers = receiversOf('reload', 'configuration.reloaded');
  const input: ReloadInput = { receivers: receivers.filter((name) => actors.includes(name)) };
  return child('reload', logic, { input });
}

function announce(log: Log, { warnings, waiting }: Reading): void {
  for (const warning of warnings) log.warn(warning);
  log.info('configuration read again: new connections use the certificates that are there now');
  if (waiting.length === 0) return;
  log.warn('these settings have changed and count from the next start on', { settings: waiting });
}

/** For receivers: applies the plan and answers. An error fails the reload, not the receiver. */
export function applyReloaded(
  { plan, reply }: Message<'configuration.reloaded'>,
  apply: (plan: AgentPlan) => void,
): void {
  try {
    apply(plan.value);
    answer(reply, null);
  } catch (error) {
    refuse(reply, toError(error));
  }
}
