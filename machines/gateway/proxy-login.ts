/**
 * Decides whether a request may send the login of `HTTPS_PROXY` to the proxy. Directories lock an account
 * after a few wrong logins, and many shops may share one. So after a refusal, all requests of the process
 * fail with that refusal for a while, and each further refusal doubles the pause.
 */

import { setup } from 'xstate';
import { doubledPauseMs, MINUTE_MS } from '../../src/base/time.ts';
import type { Message, Reply } from '../messages.ts';

const PAUSE = { firstMs: 2 * MINUTE_MS, longestMs: 30 * MINUTE_MS };

export interface ProxyLoginContext {
  /** The refusals in a row. Those of dials that had begun before a pause count as one. */
  readonly refusals: number;
  /** The text of the latest refusal. */
  readonly refusal: string;
}

export type ProxyLoginEvent = Message<
  'proxy-login.wanted' | 'proxy-login.accepted' | 'proxy-login.refused'
>;

const s = setup({
  types: { context: {} as ProxyLoginContext, events: {} as ProxyLoginEvent },
  actions: {
    answer: (
      _,
      _params: { readonly reply: Reply<string | null>; readonly refusal: string | null },
    ) => {},
  },
  delays: {
    pause: ({ context }) => doubledPauseMs(context.refusals, PAUSE.firstMs, PAUSE.longestMs),
  },
});

const countRefusal = s.assign(({ context, event }) => ({
  refusals: context.refusals + 1,
  refusal: 'refusal' in event ? event.refusal : '',
}));
const forgetRefusals = s.assign({ refusals: 0, refusal: '' });

export const proxyLoginMachine = s.createMachine({
  id: 'proxy-login',
  description: 'Keeps a wrong password of the HTTP proxy from being tried often.',
  options: { maxIterations: 1000 },
  context: { refusals: 0, refusal: '' },
  initial: 'usable',
  states: {
    usable: {
      description: 'Each dial may send the login to the proxy.',
      on: {
        'proxy-login.wanted': {
          actions: {
            type: 'answer',
            params: ({ event }) => ({ reply: event.reply, refusal: null }),
          },
        },
        'proxy-login.accepted': { actions: forgetRefusals },
        'proxy-login.refused': { target: 'pausing', actions: countRefusal },
      },
    },
    pausing: {
      description: 'The proxy has refused the login, so dials fail without asking it.',
      tags: 'trouble',
      after: { pause: 'usable' },
      on: {
        'proxy-login.wanted': {
          actions: {
            type: 'answer',
            params: ({ context, event }) => ({ reply: event.reply, refusal: context.refusal }),
          },
        },
        'proxy-login.accepted': { target: 'usable', actions: forgetRefusals },
      },
    },
  },
});
