/**
 * A duty of the leader. At a hub it keeps one `site-link` actor for each of its untrusted sites, and at
 * a site one for its hub. A link ends with its actor, as soon as the store no longer has its site with
 * the same key. The duty also writes and deletes the peerings that use the links.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { SECOND_MS } from '../../src/base/time.ts';
import type { SiteLinkOffer } from '../../src/federation/sites/handshake.ts';
import type { Handle } from '../handle.ts';
import type { Message } from '../messages.ts';
import { type SiteLinkEvent, type SiteLinkRow, siteLinkMachine } from './site-link.ts';

const SETTLE_AGAIN_MS = 5 * SECOND_MS;
/** The least time between two new links. After an election, 500 sites are back within 20 seconds. */
const TURN_MS = 40;
/** The last of these waits six of the ten seconds that a site gives its hub. Further ones dial again. */
const WAITING_MAX = 150;

type Proven = Message<'site.proven'>;

export type SitesEvent =
  | Proven
  | Message<'line.changed'>
  /** The addresses or authorities that sites get with each report are no longer the same. */
  | { readonly type: 'places.changed' }
  /** The report of a site has changed or ended. `askers` have asked for that site as their partner. */
  | { readonly type: 'partner.changed'; readonly askers: readonly string[] }
  /** `differs`: a peering is missing or outdated. */
  | {
      readonly type: 'rows.changed';
      readonly rows: readonly SiteLinkRow[];
      readonly differs: boolean;
    };

interface SitesContext {
  readonly rows: readonly SiteLinkRow[];
  readonly differs: boolean;
  /** The sites that have proved their names, and wait for their turn. */
  readonly waiting: readonly Proven[];
}

const childOf = ({ name }: SiteLinkRow): string => `site-link.${name}`;
const identityOf = ({ name, key }: SiteLinkRow): string => `${name} ${key}`;

const s = setup({
  types: { context: {} as SitesContext, events: {} as SitesEvent },
  actors: {
    link: siteLinkMachine,
    storeWatch: fromCallback(() => {}),
    settle: fromPromise<void>(() => new Promise(() => {})),
  },
  actions: {
    forget: (_, _params: { readonly name: string }) => {},
    refuse: (_, _params: { readonly offer: Handle<SiteLinkOffer> }) => {},
    askForReports: () => {},
    announceFailure: (_, _params: { readonly error: unknown }) => {},
  },
  guards: {
    differs: ({ context }) => context.differs,
    isSiteWaiting: ({ context }) => context.waiting.length > 0,
  },
  delays: { again: SETTLE_AGAIN_MS, turn: TURN_MS },
});

const followRows = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'rows.changed') return;
  const [known, present] = [context.rows, event.rows].map((rows) => new Set(rows.map(identityOf)));
  for (const row of context.rows.filter((one) => !present?.has(identityOf(one)))) {
    enqueue.stopChild(childOf(row));
    enqueue({ type: 'forget', params: { name: row.name } });
  }
  for (const row of event.rows.filter((one) => !known?.has(identityOf(one)))) {
    enqueue.spawnChild('link', { id: childOf(row), input: row });
  }
  enqueue.assign({ rows: event.rows, differs: event.differs });
});

const tellAskers = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'partner.changed') return;
  const askers = new Set(event.askers);
  for (const row of context.rows.filter(({ name }) => askers.has(name)))
    enqueue.sendTo(childOf(row), { type: 'news.possible' } satisfies SiteLinkEvent);
});

const probeHub = s.enqueueActions(({ context, enqueue }) => {
  for (const row of context.rows.filter(({ dials }) => dials))
    enqueue.sendTo(childOf(row), { type: 'line.changed' } satisfies SiteLinkEvent);
});

function rowOf({ rows }: SitesContext, { name, key }: Proven): SiteLinkRow | undefined {
  return rows.find((one) => !one.dials && one.name === name && one.key === key);
}

/** A site has one place in the queue, so that it cannot delay the others by dialing often. */
const lineUp = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'site.proven') return;
  const { waiting } = context;
  const hasRoom = waiting.length < WAITING_MAX && !waiting.some(({ name }) => name === event.name);
  if (hasRoom && rowOf(context, event)) enqueue.assign({ waiting: [...waiting, event] });
  else enqueue({ type: 'refuse', params: { offer: event.offer } });
});

/** The site may have been removed while it has waited. */
const handOver = s.enqueueActions(({ context, enqueue }) => {
  const [first, ...waiting] = context.waiting;
  if (first === undefined) return;
  const { offer, address } = first;
  const row = rowOf(context, first);
  enqueue.assign({ waiting });
  if (row === undefined) enqueue({ type: 'refuse', params: { offer } });
  else
    enqueue.sendTo(childOf(row), { type: 'link.offered', offer, address } satisfies SiteLinkEvent);
});

export const sitesMachine = s.createMachine({
  id: 'sites',
  description:
    'Keeps a link and a peering for each untrusted site of this hub, or at a site for its hub.',
  options: { maxIterations: 1000 },
  context: { rows: [], differs: false, waiting: [] },
  invoke: { src: 'storeWatch' },
  on: {
    'rows.changed': { actions: followRows },
    'site.proven': { actions: lineUp },
    'partner.changed': { actions: tellAskers },
    'line.changed': { actions: probeHub },
    // A site that had to wait for its next report would miss them if this server were lost first.
    'places.changed': { actions: 'askForReports' },
  },
  type: 'parallel',
  states: {
    peerings: {
      description: 'Keeps a peering for each link.',
      initial: 'settled',
      states: {
        settled: {
          description: 'Each link has its peering.',
          always: { guard: 'differs', target: 'settling' },
        },
        settling: {
          description: 'Writes the peerings of new sites, and deletes those of removed ones.',
          entry: s.assign({ differs: false }),
          invoke: {
            id: 'settle',
            src: 'settle',
            onDone: 'settled',
            onError: {
              target: 'pausing',
              actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
            },
          },
        },
        pausing: {
          description: 'A write has failed, and is repeated in five seconds.',
          tags: 'trouble',
          after: { again: 'settling' },
        },
      },
    },
    admission: {
      description:
        'Takes up the sites that have dialed one after the other, so that raft stays responsive.',
      initial: 'ready',
      states: {
        ready: {
          description: 'The next site that proves its name is taken up at once.',
          always: { guard: 'isSiteWaiting', target: 'spacing', actions: handOver },
        },
        spacing: {
          description: 'A site has just been taken up, and the next one waits for its turn.',
          after: { turn: 'ready' },
        },
      },
    },
  },
});
