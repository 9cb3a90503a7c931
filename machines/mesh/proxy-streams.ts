/**
 * The proxies that get their configuration from this agent. Each has a `proxy-stream` machine;
 * these run in a pool that the actor keeps while this machine runs.
 */

import { fromCallback, setup } from 'xstate';

const s = setup({
  actors: {
    /** Accepts streams until it is stopped. */
    streams: fromCallback(() => {}),
  },
});

export const proxyStreamsMachine = s.createMachine({
  id: 'proxy-streams',
  options: { maxIterations: 1000 },
  invoke: { src: 'streams', id: 'streams' },
  initial: 'open',
  states: { open: {} },
});
