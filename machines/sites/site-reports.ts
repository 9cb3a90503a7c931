/**
 * Decides when an untrusted site reports to its hub, for as long as one link is open: at once, after each
 * change that the hub must know, when the hub asks, and otherwise every 30 seconds. A
 * report that says nothing new is made but not sent. The answer brings the hub's addresses, the site's
 * partners, and the admission of its gateways.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { SECOND_MS } from '../../src/base/time.ts';

/** The hub refuses a site that reports more than once a second for long. */
const SPACING_MS = SECOND_MS;
const ROUTINE_MS = 30 * SECOND_MS;

export type SiteReportsEvent =
  /** The site wants other partners, has other ports or gateways, or the hub has asked. */
  | { readonly type: 'report.needed' }
  | { readonly type: 'link.silent' | 'link.heard' | 'link.ended' };

interface Context {
  /** Whether the hub lacks something that the running or last report does not have. */
  readonly isNeeded: boolean;
  readonly isSilent: boolean;
}

const s = setup({
  types: { context: {} as Context, events: {} as SiteReportsEvent },
  actors: {
    /** Sends this chart's events, and opens the streams of peerings that have none. */
    watch: fromCallback(() => {}),
    report: fromPromise<void>(() => new Promise(() => {})),
  },
  actions: { noteFailure: (_, _params: { readonly error: unknown }) => {} },
  guards: {
    isNeeded: ({ context }) => context.isNeeded,
    isHeard: ({ context }) => !context.isSilent,
  },
  delays: { spacing: SPACING_MS, routine: ROUTINE_MS - SPACING_MS },
});

const need = s.assign({ isNeeded: true });

export const siteReportsMachine = s.createMachine({
  id: 'site-reports',
  description:
    'Reports each change to the hub of this site, and looks for further ones every 30 seconds.',
  options: { maxIterations: 1000 },
  context: { isNeeded: false, isSilent: false },
  invoke: { src: 'watch' },
  on: {
    'report.needed': { actions: need },
    'link.silent': { actions: s.assign({ isSilent: true }) },
    'link.heard': { actions: s.assign({ isSilent: false }) },
    'link.ended': '.ended',
  },
  initial: 'reporting',
  states: {
    reporting: {
      description: 'Sends a report unless the hub knows it, and stores what the hub answers.',
      tags: 'routine',
      entry: s.assign({ isNeeded: false }),
      invoke: {
        id: 'report',
        src: 'report',
        onDone: 'spacing',
        onError: {
          target: 'spacing',
          actions: [need, { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) }],
        },
      },
    },
    spacing: {
      description: 'Lets a second pass, so that many changes cause few reports.',
      tags: 'routine',
      after: { spacing: 'current' },
    },
    current: {
      description: 'The hub knows all that it must.',
      tags: 'routine',
      always: { guard: 'isNeeded', target: 'due' },
      after: { routine: 'due' },
    },
    due: {
      description: 'A report is due, and waits until the link is heard again.',
      always: { guard: 'isHeard', target: 'reporting' },
    },
    ended: { description: 'The link has closed.', type: 'final' },
  },
});
