/**
 * Decides which tunnels a gateway admits, and how long they stay open. Its parent, the chart `paths`,
 * learns of a tunnel only from this chart, so no tunnel carries anything before it was admitted.
 *
 * The chart also deals with copies of a host, such as one that was started from a disk image. It
 * reports those that it refuses, and follows whether this host is itself a copy.
 */

import { setup } from 'xstate';
import { SECOND_MS } from '../../src/base/time.ts';
import {
  decidesAboutCopy,
  judgeGreeting,
  review,
  withoutTunnel,
} from '../../src/federation/paths/admission.ts';
import type {
  AdmissionRules,
  Applicant,
  Circumstances,
  Remote,
} from '../../src/federation/paths/admission.types.ts';
import { copyReports, withProgress } from '../../src/federation/paths/copies.ts';
import type { GatewayTunnel } from '../../src/federation/paths/open-tunnels.ts';
import type { GatewayEndpoint } from '../../src/federation/paths/topology.ts';
import type { Objection } from '../../src/federation/paths/tunnel.ts';
import type { HostGap } from '../../src/wire/lineage-stamp.ts';
import { datacenterOf } from '../../src/wire/tunnel/gateway-id.ts';
import type { CopyReport, LogProgress } from '../../src/wire/tunnel/messages.ts';

/** The tunnels of a host that was expelled or removed are closed within this time. */
const REVIEW_MS = 5 * SECOND_MS;
/** The pause between two reports of refused copies. */
const COPIES_MS = SECOND_MS;

export interface AdmissionInput {
  readonly rules: AdmissionRules;
  readonly isCopy: boolean;
}

interface AdmissionContext extends AdmissionInput {
  /** By datacenter, the local one included. */
  readonly remotes: ReadonlyMap<string, Remote>;
}

interface OfTunnel {
  readonly tunnel: number;
  readonly datacenter: string;
}

export type AdmissionEvent =
  | { readonly type: 'tunnel.greeted'; readonly applicant: Applicant; readonly now: Circumstances }
  | (OfTunnel & { readonly type: 'tunnel.silent' | 'tunnel.heard' | 'tunnel.closed' })
  | (OfTunnel & { readonly type: 'log.grown'; readonly progress: LogProgress })
  /** The answer to the action `check`. Without a datacenter, all tunnels were checked. */
  | {
      readonly type: 'tunnels.checked';
      readonly datacenter: string | undefined;
      readonly now: Circumstances;
    }
  /** The gateway at `endpoint`, which has the key `accuser`, refuses this host as a copy. */
  | {
      readonly type: 'host.accused';
      readonly endpoint: GatewayEndpoint;
      readonly accuser: string;
      readonly gap?: HostGap | undefined;
      readonly now: Circumstances;
    }
  | { readonly type: 'clock.read'; readonly nowMs: number }
  | { readonly type: 'rules.changed'; readonly rules: AdmissionRules }
  | { readonly type: 'leave' }
  /** The chart raises these two itself. */
  | { readonly type: 'tunnel.admitted' | 'tunnel.refused' };

/** The messages to the parent. */
export type AdmissionReport =
  | { readonly type: 'gateway.admitted'; readonly tunnel: GatewayTunnel }
  | { readonly type: 'server.admitted' }
  | { readonly type: 'tunnel.silent' | 'tunnel.heard' | 'tunnel.closed'; readonly tunnel: number }
  | { readonly type: 'host.judged'; readonly isCopy: boolean };

interface CopyVerdict {
  /** The key of the gateway that has found this host to be a copy; `undefined` withdraws that. */
  readonly accuser: string | undefined;
  /** What this host lacks, if it is refused as an old image. */
  readonly gap?: HostGap | undefined;
  /** The address of the gateway that has decided. */
  readonly foundBy: string | undefined;
}

function reportsAt({ remotes }: AdmissionContext, event: AdmissionEvent): readonly CopyReport[] {
  return event.type === 'clock.read' ? copyReports(remotes.values(), event.nowMs) : [];
}

function withRemote({ remotes }: AdmissionContext, remote: Remote): AdmissionContext['remotes'] {
  const next = new Map(remotes).set(remote.datacenter, remote);
  if (remote.tunnels.length + remote.runs.length === 0) next.delete(remote.datacenter);
  return next;
}

const s = setup({
  types: {
    context: {} as AdmissionContext,
    events: {} as AdmissionEvent,
    input: {} as AdmissionInput,
  },
  actions: {
    admit: (_, _params: { readonly tunnel: number }) => {},
    /** Refuses a new tunnel, or closes an admitted one. */
    refuse: (_, _params: { readonly tunnel: number; readonly objection: Objection }) => {},
    /**
     * Closes tunnels whose certificate no longer counts, sends the progress of a spoke's log through
     * the others, and answers with `tunnels.checked`.
     */
    check: (_, _params: { readonly datacenter: string | undefined }) => {},
    /** Stores whether this host is a copy, and then answers with `tunnels.checked`. */
    storeVerdict: (_, _params: CopyVerdict) => {},
    /** Answers with `clock.read`. */
    readClock: () => {},
    reportCopies: (_, _params: { readonly copies: readonly CopyReport[] }) => {},
  },
  guards: {
    hasTunnels: ({ context }) => [...context.remotes.values()].some((one) => one.tunnels.length),
    hasCopies: ({ context, event }) => reportsAt(context, event).length > 0,
    isCopy: ({ context }) => context.isCopy,
    isOriginal: ({ context }) => !context.isCopy,
    accuserDecides: ({ context, event }) =>
      event.type === 'host.accused' && decidesAboutCopy(context.rules, event.endpoint, event.now),
  },
  delays: { review: REVIEW_MS, copies: COPIES_MS },
});

const checkAll = { type: 'check', params: { datacenter: undefined } } as const;

function admissionOf({ tunnel: number, peer, endpoint }: Applicant): AdmissionReport {
  if (peer.role === 'server') return { type: 'server.admitted' };
  const tunnel = { number, gateway: peer.id, datacenter: datacenterOf(peer.id), endpoint };
  return { type: 'gateway.admitted', tunnel };
}

const judgeNewTunnel = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'tunnel.greeted') return;
  const { applicant, now } = event;
  const { tunnel, peer, endpoint } = applicant;
  const datacenter = datacenterOf(peer.id);
  const before = context.remotes.get(datacenter) ?? { datacenter, tunnels: [], runs: [] };
  const { remote, objection } = judgeGreeting(context.rules, before, applicant, now);
  enqueue.assign({ remotes: withRemote(context, remote), isCopy: now.isCopy });
  if (objection !== undefined) {
    enqueue({ type: 'refuse', params: { tunnel, objection } });
    enqueue.raise({ type: 'tunnel.refused' });
    return;
  }
  enqueue({ type: 'admit', params: { tunnel } });
  enqueue.sendParent(admissionOf(applicant));
  enqueue.raise({ type: 'tunnel.admitted' });
  // The new host may be the original, and displace a copy that was admitted before it.
  if (endpoint === undefined) enqueue({ type: 'check', params: { datacenter } });
  if (now.isCopy && applicant.greetedAsCopy && decidesAboutCopy(context.rules, endpoint, now)) {
    enqueue({ type: 'storeVerdict', params: { accuser: undefined, foundBy: endpoint?.text } });
  }
});

const refuseWhileLeaving = s.enqueueActions(({ event, enqueue }) => {
  if (event.type !== 'tunnel.greeted') return;
  const { tunnel } = event.applicant;
  enqueue({ type: 'refuse', params: { tunnel, objection: 'the gateway stops' } });
});

const judgeOpenTunnels = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'tunnels.checked') return;
  const remotes = new Map(context.remotes);
  for (const [datacenter, before] of context.remotes) {
    if (event.datacenter !== undefined && event.datacenter !== datacenter) continue;
    const { remote, refused } = review(context.rules, before, event.now);
    remotes.set(datacenter, remote);
    for (const params of refused) {
      enqueue({ type: 'refuse', params });
      enqueue.sendParent({ type: 'tunnel.closed', tunnel: params.tunnel });
    }
  }
  enqueue.assign({ remotes, isCopy: event.now.isCopy });
});

const followTunnel = s.enqueueActions(({ context, event, enqueue }) => {
  if (!('tunnel' in event) || event.type === 'log.grown') return;
  const { type, tunnel, datacenter } = event;
  const before = context.remotes.get(datacenter);
  const known = before?.tunnels.find((one) => one.tunnel === tunnel);
  if (before === undefined || known === undefined) return;
  const isSilent = type === 'tunnel.silent';
  const tunnels = before.tunnels.map((one) => (one === known ? { ...one, isSilent } : one));
  const remote = type === 'tunnel.closed' ? withoutTunnel(before, tunnel) : { ...before, tunnels };
  enqueue.assign({ remotes: withRemote(context, remote) });
  enqueue.sendParent({ type, tunnel });
  // A host that answers again may displace a copy that was admitted while it was silent.
  if (type === 'tunnel.heard' && known.endpoint === undefined) {
    enqueue({ type: 'check', params: { datacenter } });
  }
});

const keepProgress = s.assign(({ context, event }) => {
  if (event.type !== 'log.grown') return {};
  const before = context.remotes.get(event.datacenter);
  if (before === undefined) return {};
  return { remotes: withRemote(context, withProgress(before, event.tunnel, event.progress)) };
});

const storeAccusation = s.enqueueActions(({ event, enqueue }) => {
  if (event.type !== 'host.accused') return;
  const { accuser, gap, endpoint } = event;
  enqueue({ type: 'storeVerdict', params: { accuser, gap, foundBy: endpoint.text } });
});

const reportVerdict = s.enqueueActions(({ context: { isCopy }, enqueue }) => {
  enqueue.sendParent({ type: 'host.judged', isCopy });
});

const reportCopies = s.enqueueActions(({ context, event, enqueue }) => {
  enqueue({ type: 'reportCopies', params: { copies: reportsAt(context, event) } });
});

const takeRules = s.assign(({ event }) =>
  event.type === 'rules.changed' ? { rules: event.rules } : {},
);

export const admissionMachine = s.createMachine({
  id: 'admission',
  description:
    'Decides which tunnels the gateway admits, and closes those that it no longer allows.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ ...input, remotes: new Map() }),
  type: 'parallel',
  on: {
    'rules.changed': { actions: [takeRules, checkAll] },
    'tunnels.checked': { actions: judgeOpenTunnels },
    'tunnel.silent': { actions: followTunnel },
    'tunnel.heard': { actions: followTunnel },
    'tunnel.closed': { actions: followTunnel },
    'log.grown': { actions: keepProgress },
  },
  states: {
    newTunnels: {
      description: 'Answers the greeting of each new tunnel.',
      initial: 'judging',
      states: {
        judging: {
          description:
            'A new tunnel is admitted if the shape allows it and its host is not a copy.',
          on: { 'tunnel.greeted': { actions: judgeNewTunnel }, leave: 'refusing' },
        },
        refusing: {
          description: 'The gateway is shutting down, and refuses every new tunnel.',
          on: { 'tunnel.greeted': { actions: refuseWhileLeaving } },
        },
      },
    },
    openTunnels: {
      description: 'Checks the admitted tunnels again at intervals.',
      initial: 'none',
      states: {
        none: { description: 'No tunnel is open.', on: { 'tunnel.admitted': 'reviewing' } },
        reviewing: {
          description: 'Every five seconds, tunnels whose host is no longer a member are closed.',
          tags: 'routine',
          after: {
            review: [
              { guard: 'hasTunnels', target: 'reviewing', reenter: true, actions: checkAll },
              { target: 'none' },
            ],
          },
        },
      },
    },
    refusedCopies: {
      description: 'Tells the local servers which hosts are refused as copies of a datacenter.',
      initial: 'none',
      states: {
        none: {
          description: 'No copy has dialed this gateway lately.',
          on: { 'tunnel.refused': 'waiting' },
        },
        waiting: {
          description: 'A tunnel was refused, and the next report follows within a second.',
          tags: 'routine',
          after: { copies: 'reporting' },
        },
        reporting: {
          description:
            'Reports the copies that still dial, and repeats that until all have stopped.',
          tags: 'routine',
          entry: 'readClock',
          on: {
            'clock.read': [
              { guard: 'hasCopies', target: 'waiting', actions: reportCopies },
              { target: 'none', actions: reportCopies },
            ],
          },
        },
      },
    },
    thisHost: {
      description: 'Follows whether this host is itself a second copy of its datacenter.',
      initial: 'original',
      states: {
        original: {
          description: 'This host may talk to other datacenters.',
          always: { guard: 'isCopy', target: 'copy', actions: reportVerdict },
          on: { 'host.accused': { guard: 'accuserDecides', actions: storeAccusation } },
        },
        copy: {
          description:
            'Another host is the original, so this one has no tunnels until the primary accepts it again.',
          tags: 'trouble',
          always: { guard: 'isOriginal', target: 'original', actions: reportVerdict },
        },
      },
    },
  },
});
