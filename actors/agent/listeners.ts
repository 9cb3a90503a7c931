/** Open listeners as an actor: they accept requests while it runs. */

import { DRAIN_LIMIT_MS, listenersMachine } from '../../machines/agent/listeners.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import { child } from '../assembly/child.ts';
import { tell } from '../tell.ts';
import { applyReloaded } from './reload.ts';

/** Added to the drain limit, so that the actor ends before the supervisor stops it by force. */
const SHUTDOWN_SLACK_MS = 500;

export interface Listener {
  /** Accepts no more requests, and resolves when all are answered. */
  drain(): Promise<void>;
  close(): Promise<void>;
}

/**
 * `end` cancels the work still under way, before the listeners are closed. `reconfigure` receives
 * the plan of each reload.
 */
export function listenersSpec(
  id: string,
  listeners: readonly Listener[],
  end: () => void,
  reconfigure: (plan: AgentPlan) => void = () => {},
): ChildSpec {
  const logic = listenersMachine.provide({
    actions: {
      reconfigure: (_, message) => applyReloaded(message, reconfigure),
      drain: ({ self }) => {
        void Promise.all(listeners.map((listener) => listener.drain())).then(() => {
          tell(self, { type: 'drain.finished' });
        });
      },
      close: () => {
        end();
        void closeAll(listeners);
      },
    },
  });
  return child(id, logic, { shutdownMs: DRAIN_LIMIT_MS + SHUTDOWN_SLACK_MS });
}

export async function closeAll(listeners: readonly Listener[]): Promise<void> {
  await Promise.all(listeners.map((listener) => listener.close()));
}
