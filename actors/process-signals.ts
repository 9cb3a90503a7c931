/** Turns signals of the process into messages to the agent. */

import type { Post } from '../machines/routes.ts';

type Signal = 'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'SIGUSR1';

/** The part of Node's `process` that is needed. */
export interface SignalSource {
  on(signal: Signal, handler: () => void): unknown;
  off(signal: Signal, handler: () => void): unknown;
}

/**
 * Listens until `unbind` is called. If the same shutdown signal arrives twice,
 * `impatient` is called, so that a shutdown that hangs can be cut short.
 */
export function bindProcessSignals(deps: {
  readonly source: SignalSource;
  readonly post: Post<'process'>;
  readonly impatient: (signal: 'SIGINT' | 'SIGTERM') => void;
  /** Called at SIGUSR1. */
  readonly showMetrics: () => void;
}): { unbind(): void; wasAskedToStop(): boolean } {
  const { source, post, impatient, showMetrics } = deps;
  const asked = new Set<string>();
  const stop = (signal: 'SIGINT' | 'SIGTERM') => (): void => {
    if (asked.has(signal)) {
      impatient(signal);
      return;
    }
    asked.add(signal);
    post.send('agent', { type: 'shutdown.requested', signal });
  };
  const interrupted = stop('SIGINT');
  const terminated = stop('SIGTERM');
  const reload = (): void => {
    post.send('reload', { type: 'reload.requested', signal: 'SIGHUP' });
  };
  source.on('SIGINT', interrupted);
  source.on('SIGTERM', terminated);
  source.on('SIGHUP', reload);
  source.on('SIGUSR1', showMetrics);
  const unbind = (): void => {
    source.off('SIGUSR1', showMetrics);
    source.off('SIGINT', interrupted);
    source.off('SIGTERM', terminated);
    source.off('SIGHUP', reload);
  };
  return { unbind, wasAskedToStop: () => asked.size > 0 };
}
