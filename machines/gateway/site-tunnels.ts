/**
 * A gateway's tunnels for untrusted sites. At a site it keeps one `tunnel` to each gateway of the hub,
 * and in a hub or a site one to each other gateway of its own datacenter.
 *
 * At a hub it also decides how long the stored admissions count. The gateway hears of a removal from
 * its own server, which hears of it only from a leader. Calls should outlast an election and a lost
 * quorum, but a gateway that is cut off must not serve a removed site for ever.
 */

import { fromPromise, setup } from 'xstate';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { GatewayEndpoint } from '../../src/federation/paths/topology.ts';
import { STRANDED_MS } from '../../src/federation/sites/limits.ts';
import { outputOf } from '../invoked.ts';
import { type EndpointChanged, type TunnelEvent, tunnelMachine } from './tunnel.ts';

/** How long admissions count after the server of this gateway has last known a leader. */
const HONOURED_MS = HOUR_MS;
const RENEW_MS = MINUTE_MS;
const ASK_AGAIN_MS = SECOND_MS;
/** A site's gateway reports that it has no tunnel only after this long, since a restart at the hub is shorter. */
const TOLERATED_MS = 30 * SECOND_MS;

export interface SiteDuties {
  /** The gateways to dial: those of the hub, and those of this datacenter. */
  readonly endpoints: readonly GatewayEndpoint[];
  /** Whether this datacenter is the hub of a site. */
  readonly isHub: boolean;
  /** At a site: when its leader has opened the latest link. */
  readonly linkedAtMs: number;
}

export type SiteTunnelsEvent =
  | { readonly type: 'duties.changed'; readonly duties: SiteDuties }
  /** A tunnel to a place with open connections has begun or ceased to work. */
  | { readonly type: 'tunnel.changed'; readonly place: string }
  | { readonly type: 'review.due'; readonly place: string }
  | EndpointChanged
  | { readonly type: 'close' };

export interface SiteTunnelsInput {
  readonly datacenter: string;
  /** A random number from 0 to 1, which spreads the dials of many sites. */
  readonly spread: number;
}

interface Context extends SiteTunnelsInput {
  readonly duties: SiteDuties;
  /** Why the last dial has failed, by the child that dials. An endpoint that works has ''. */
  readonly errors: Readonly<Record<string, string>>;
}

const childOf = ({ datacenter, text }: GatewayEndpoint): string => `tunnel.${datacenter}.${text}`;

/** Why this gateway of a site has no tunnel to its hub; `undefined` if it has one, or has not tried all. */
function failureOf({ datacenter, duties, errors }: Context): string | undefined {
  const ofHub = duties.endpoints.filter((one) => one.datacenter !== datacenter);
  const [first] = ofHub;
  if (first === undefined || !ofHub.every((one) => errors[childOf(one)])) return undefined;
  return `${first.text}: ${errors[childOf(first)]}`;
}

const s = setup({
  types: { context: {} as Context, events: {} as SiteTunnelsEvent, input: {} as SiteTunnelsInput },
  actors: {
    tunnel: tunnelMachine,
    /** Resolves with whether the server of this gateway knows a leader. Never rejects. */
    askForLeader: fromPromise<boolean>(() => new Promise(() => {})),
  },
  actions: {
    /** `refused` also closes the tunnels of all sites, and ends their connections. */
    setAdmissions: (_, _params: { readonly are: 'honoured' | 'refused' }) => {},
    announceLapse: () => {},
    announceFailure: (_, _params: { readonly failure: string | undefined }) => {},
    /** Closes the tunnels that were dialed there. Their connections may go on in another one. */
    retire: (_, _params: { readonly endpoint: GatewayEndpoint }) => {},
    /** Pings the tunnels that rest. */
    probe: () => {},
    endStranded: (_, _params: { readonly place: string }) => {},
    logEndpoint: (_, _params: Pick<EndpointChanged, 'status'>) => {},
  },
  guards: {
    isHub: ({ context }) => context.duties.isHub,
    isNoHub: ({ context }) => !context.duties.isHub,
    lacksTunnel: ({ context }) => failureOf(context) !== undefined,
    mayHaveTunnel: ({ context }) => failureOf(context) === undefined,
    hasLeader: ({ event }) => outputOf<boolean>(event),
  },
  delays: {
    honoured: HONOURED_MS,
    renew: RENEW_MS,
    again: ASK_AGAIN_MS,
    stranded: STRANDED_MS,
    tolerated: TOLERATED_MS,
  },
});

const followDuties = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'duties.changed') return;
  const { datacenter, spread, duties: before } = context;
  const { duties } = event;
  const [known, wanted] = [before, duties].map((one) => new Set(one.endpoints.map(childOf)));
  for (const endpoint of before.endpoints.filter((one) => !wanted?.has(childOf(one)))) {
    enqueue.stopChild(childOf(endpoint));
    enqueue({ type: 'retire', params: { endpoint } });
  }
  // The link notices a new address or the end of an outage long before a resting tunnel would.
  const hasNewLink = duties.linkedAtMs !== before.linkedAtMs;
  for (const endpoint of duties.endpoints) {
    const [id, isMetered] = [childOf(endpoint), endpoint.datacenter !== datacenter];
    if (!known?.has(id))
      enqueue.spawnChild('tunnel', { id, input: { endpoint, spread, isMetered } });
    else if (hasNewLink) enqueue.sendTo(id, { type: 'line.returned' } satisfies TunnelEvent);
  }
  if (hasNewLink) enqueue('probe');
  const errors = Object.entries(context.errors).filter(([id]) => wanted?.has(id));
  enqueue.assign({ duties, errors: Object.fromEntries(errors) });
});

const noteEndpoint = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'endpoint.changed') return;
  const { status } = event;
  enqueue.assign({ errors: { ...context.errors, [childOf(status.endpoint)]: status.error } });
  enqueue({ type: 'logEndpoint', params: { status } });
});

const planReview = s.enqueueActions(({ event, enqueue }) => {
  if (event.type !== 'tunnel.changed') return;
  enqueue.raise({ type: 'review.due', place: event.place }, { delay: 'stranded' });
});

const setAdmissions = (are: 'honoured' | 'refused') =>
  ({ type: 'setAdmissions', params: { are } }) as const;

export const siteTunnelsMachine = s.createMachine({
  id: 'site-tunnels',
  description:
    'Keeps the tunnels between an untrusted site and its hub, and decides how long a hub admits them.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    duties: { endpoints: [], isHub: false, linkedAtMs: 0 },
    errors: {},
  }),
  on: {
    'duties.changed': { actions: followDuties },
    'tunnel.changed': { actions: planReview },
    'review.due': {
      actions: { type: 'endStranded', params: ({ event }) => ({ place: event.place }) },
    },
    'endpoint.changed': { actions: noteEndpoint },
    close: '.closed',
  },
  initial: 'dialing',
  states: {
    dialing: {
      description: 'This datacenter has no sites, so the gateway admits none and only dials.',
      always: { guard: 'isHub', target: 'doubting' },
      initial: 'working',
      states: {
        working: {
          description: 'A gateway of the hub answers, or not all of them have been tried.',
          always: { guard: 'lacksTunnel', target: 'failing' },
        },
        failing: {
          description: 'No gateway of the hub gives this one a tunnel, which may pass by itself.',
          tags: 'trouble',
          always: { guard: 'mayHaveTunnel', target: 'working' },
          after: { tolerated: 'failed' },
        },
        failed: {
          description: 'There has been no tunnel for half a minute, which the status is told.',
          tags: 'trouble',
          entry: {
            type: 'announceFailure',
            params: ({ context }) => ({ failure: failureOf(context) }),
          },
          exit: { type: 'announceFailure', params: { failure: undefined } },
          always: { guard: 'mayHaveTunnel', target: 'working' },
        },
      },
    },
    doubting: {
      description: 'No site is admitted, because the server may not have heard of a removal.',
      tags: 'trouble',
      always: { guard: 'isNoHub', target: 'dialing' },
      initial: 'asking',
      states: {
        asking: {
          description: 'Asks the server whether it knows a leader.',
          invoke: {
            id: 'first',
            src: 'askForLeader',
            onDone: [
              { guard: 'hasLeader', target: '#site-tunnels.admitting' },
              { target: 'pausing' },
            ],
          },
        },
        pausing: {
          description: 'The server knows no leader, and is asked again in a second.',
          after: { again: 'asking' },
        },
      },
    },
    admitting: {
      description: 'The gateways of sites that the leader has admitted may open tunnels.',
      entry: setAdmissions('honoured'),
      exit: setAdmissions('refused'),
      always: { guard: 'isNoHub', target: 'dialing' },
      initial: 'current',
      states: {
        current: {
          description: 'The server has known a leader within the last hour.',
          after: { honoured: { target: '#site-tunnels.doubting', actions: 'announceLapse' } },
          initial: 'resting',
          states: {
            resting: {
              description: 'Lets a minute pass before the next question.',
              tags: 'routine',
              after: { renew: 'asking' },
            },
            asking: {
              description: 'Asks the server whether it knows a leader, which renews the hour.',
              tags: 'routine',
              invoke: {
                id: 'renewal',
                src: 'askForLeader',
                onDone: [
                  { guard: 'hasLeader', target: '#site-tunnels.admitting.current', reenter: true },
                  { target: 'resting' },
                ],
              },
            },
          },
        },
      },
    },
    closed: { description: 'The gateway has stopped.', type: 'final' },
  },
});
