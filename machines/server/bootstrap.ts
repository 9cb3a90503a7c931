/**
 * Decides when and with which servers a new raft cluster is bootstrapped. Each server decides by
 * itself: it waits until the expected number of servers has joined the LAN pool, asks each whether
 * it already belongs to a cluster, and if none does writes the first configuration with all of
 * them. Since all see the same servers, all write the same one. (Consul's `bootstrap` and
 * `bootstrap_expect`.)
 */

import { setup } from 'xstate';
import { joinHostPort } from '../../src/base/text/host-port.ts';
import { doubledPauseMs } from '../../src/base/time.ts';
import { serverOfMember } from '../../src/model/cluster/consul-tags.ts';
import { type MembersView, serverMembers } from '../../src/model/cluster/member.ts';
import { isPastBootstrap } from '../../src/state/consensus.ts';
import type { Message } from '../messages.ts';

/** Attempts to query the other servers before the failure is logged; the pause doubles from 1 s. */
export const ASK_ATTEMPTS_MAX = 6;
const FIRST_PAUSE_MS = 1_000;

/** A server of the local datacenter, as described by its gossip tags. */
export interface Candidate {
  readonly id: string;
  readonly node: string;
  /** RPC address, `ip:port`. */
  readonly address: string;
  /** Its `expect` tag; 0 without one. */
  readonly expect: number;
  /** Whether it carries the `bootstrap` tag. */
  readonly bootstrap: boolean;
  readonly voter: boolean;
}

export interface BootstrapInput {
  /** Bootstraps a cluster alone, at once. */
  readonly alone: boolean;
  /** Number of servers to wait for; 0 = never bootstrap, wait to be added. */
  readonly expect: number;
  readonly self: Candidate;
  readonly datacenter: string;
}

export type BootstrapEvent =
  | Message<'lan-members.changed'>
  | Message<'raft.changed'>
  /** Every candidate has answered with its raft peers. */
  | { readonly type: 'candidates.answered'; readonly existing: readonly ExistingPeers[] }
  /** At least one candidate did not answer. */
  | { readonly type: 'candidates.unreachable'; readonly text: string };

/** A candidate that already belongs to a cluster, and the addresses of its raft peers. */
export interface ExistingPeers {
  readonly node: string;
  readonly peers: readonly string[];
}

export interface BootstrapContext {
  readonly input: BootstrapInput;
  readonly candidates: readonly Candidate[];
  /** The candidates at the time of the last query. */
  readonly asked: readonly Candidate[];
  readonly attempts: number;
}

const CONFLICTING_EXPECT =
  'Member has a conflicting expect value. All nodes should expect the same number.';
const BOOTSTRAP_MODE = 'Member has bootstrap mode. Expect disabled.';

/** The texts are those of Consul's log, which operators search for. */
export type Objection =
  | { readonly kind: 'conflict'; readonly text: string; readonly member: string }
  | { readonly kind: 'incomplete' };

/** Why these candidates cannot bootstrap a cluster yet; `undefined` when they can. */
export function objection(expect: number, candidates: readonly Candidate[]): Objection | undefined {
  for (const candidate of candidates) {
    if (candidate.expect !== 0 && candidate.expect !== expect) {
      return { kind: 'conflict', text: CONFLICTING_EXPECT, member: candidate.node };
    }
    if (candidate.bootstrap) {
      return { kind: 'conflict', text: BOOTSTRAP_MODE, member: candidate.node };
    }
  }
  const voters = candidates.filter((candidate) => candidate.voter).length;
  if (voters >= expect) return undefined;
  return { kind: 'incomplete' };
}

/** Alive servers of `datacenter`. Others could not answer whether they belong to a cluster. */
export function candidatesOf(view: MembersView, datacenter: string): readonly Candidate[] {
  const candidates: Candidate[] = [];
  for (const member of serverMembers(view)) {
    const server = member.status === 'alive' ? serverOfMember(member) : null;
    if (server === null || server.datacenter !== datacenter) continue;
    candidates.push({
      id: server.id,
      node: server.name,
      address: joinHostPort(server.address, server.port),
      expect: server.expect,
      bootstrap: server.bootstrap,
      voter: !server.nonVoter,
    });
  }
  return candidates.sort((a, b) => (a.id < b.id ? -1 : 1));
}

function conflictOf(context: BootstrapContext, event: BootstrapEvent) {
  if (event.type !== 'lan-members.changed') return undefined;
  const { expect, datacenter } = context.input;
  const found = objection(expect, candidatesOf(event.view, datacenter));
  return found?.kind === 'conflict' ? found : undefined;
}

function sameServers(some: readonly Candidate[], others: readonly Candidate[]): boolean {
  return some.length === others.length && some.every(({ id }, at) => id === others[at]?.id);
}

function holdsState(event: BootstrapEvent): boolean {
  return event.type === 'raft.changed' && isPastBootstrap(event.view);
}

const bootstrapSetup = setup({
  types: {
    context: {} as BootstrapContext,
    events: {} as BootstrapEvent,
    input: {} as BootstrapInput,
  },
  actions: {
    /** Write the first configuration: entry 1, term 1. */
    bootstrapCluster: (_, _params: { readonly servers: readonly Candidate[] }) => {},
    /** Ask each for its raft peers, over RPC. */
    askCandidates: (_, _params: { readonly candidates: readonly Candidate[] }) => {},
    announceConflict: (_, _params: { readonly text: string; readonly member: string }) => {},
    announceState: () => {},
    announceExisting: (_, _params: { readonly existing: readonly ExistingPeers[] }) => {},
    announceUnreachable: (_, _params: { readonly text: string }) => {},
  },
  guards: {
    /**
     * Log, vote or snapshot are not empty: this server already has raft state and must not
     * bootstrap.
     */
    hasState: ({ event }) => holdsState(event),
    /** The same for a server that was configured to bootstrap with others. */
    expectedNothing: ({ context, event }) => context.input.expect > 0 && holdsState(event),
    alone: ({ context }) => context.input.alone,
    neverBootstraps: ({ context }) => context.input.expect === 0,
    complete: ({ context }) => objection(context.input.expect, context.candidates) === undefined,
    conflicting: ({ context, event }) => conflictOf(context, event) !== undefined,
    /** Raft has a configuration: it was bootstrapped here, or a leader has sent one. */
    clusterKnown: ({ event }) =>
      event.type === 'raft.changed' && event.view.configuration.servers.length > 0,
    anyExisting: ({ event }) => event.type === 'candidates.answered' && event.existing.length > 0,
    /** New servers may belong to a cluster; without those that left there may be too few. */
    candidatesChanged: ({ context }) => !sameServers(context.asked, context.candidates),
    attemptsLeft: ({ context }) => context.attempts < ASK_ATTEMPTS_MAX,
  },
  delays: { askAgain: ({ context }) => doubledPauseMs(context.attempts, FIRST_PAUSE_MS) },
});

const noteCandidates = bootstrapSetup.assign(({ context, event }) => ({
  candidates:
    event.type === 'lan-members.changed'
      ? candidatesOf(event.view, context.input.datacenter)
      : context.candidates,
}));
const beginAsking = bootstrapSetup.assign({ attempts: 0 });
const noteAsked = bootstrapSetup.assign(({ context }) => ({
  asked: context.candidates,
  attempts: context.attempts + 1,
}));

/** The machine; `settled` is its last state. */
export const bootstrapMachine = bootstrapSetup.createMachine({
  id: 'raft-bootstrap',
  description: 'Decides when, and with which servers, a new Raft cluster is formed.',
  context: ({ input }) => ({ input, candidates: [], asked: [], attempts: 0 }),
  initial: 'awaitingRaft',
  options: { maxIterations: 1000 },
  on: {
    'raft.changed': { guard: 'clusterKnown', target: '.settled' },
    // Members may be reported before the disk is read; the latest list counts, whenever it arrived.
    'lan-members.changed': { actions: noteCandidates },
  },
  states: {
    awaitingRaft: {
      description:
        'Waits until the disk is read, because a server with Raft data must not form a new cluster.',
      on: {
        'raft.changed': [
          { guard: 'expectedNothing', target: 'settled', actions: 'announceState' },
          { guard: 'hasState', target: 'settled' },
          { target: 'deciding' },
        ],
      },
    },
    deciding: {
      description:
        'Selects from the configuration whether to start alone, to wait for servers or to wait to be added.',
      always: [
        { guard: 'alone', target: 'bootstrappingAlone' },
        { guard: 'neverBootstraps', target: 'awaitingCluster' },
        { target: 'awaitingServers' },
      ],
    },
    bootstrappingAlone: {
      description: 'Forms a cluster that has only this server.',
      entry: {
        type: 'bootstrapCluster',
        params: ({ context }) => ({ servers: [context.input.self] }),
      },
    },
    awaitingCluster: {
      description: 'Waits until the leader of an existing cluster adds this server.',
    },
    awaitingServers: {
      description: 'Waits until the expected number of servers has joined the LAN pool.',
      always: { guard: 'complete', target: 'asking', actions: beginAsking },
      on: {
        'lan-members.changed': [
          {
            guard: 'conflicting',
            actions: [
              noteCandidates,
              {
                type: 'announceConflict',
                params: ({ context, event }) => ({
                  text: conflictOf(context, event)?.text ?? '',
                  member: conflictOf(context, event)?.member ?? '',
                }),
              },
            ],
          },
          { actions: noteCandidates },
        ],
      },
    },
    asking: {
      description: 'Asks each server whether it already belongs to a cluster.',
      entry: [
        noteAsked,
        {
          type: 'askCandidates',
          params: ({ context }) => ({ candidates: context.candidates }),
        },
      ],
      on: {
        'candidates.answered': [
          {
            guard: 'anyExisting',
            target: 'awaitingCluster',
            actions: {
              type: 'announceExisting',
              params: ({ event }) => ({ existing: event.existing }),
            },
          },
          { guard: 'candidatesChanged', target: 'awaitingServers' },
          { target: 'bootstrapping' },
        ],
        'candidates.unreachable': [
          { guard: 'attemptsLeft', target: 'pausing' },
          {
            target: 'resting',
            actions: { type: 'announceUnreachable', params: ({ event }) => ({ text: event.text }) },
          },
        ],
      },
    },
    pausing: {
      description: 'A server has not answered, and all are asked again after a pause.',
      tags: 'trouble',
      // If a server has gone during the pause, the others may be too few to form a cluster.
      after: {
        askAgain: [{ guard: 'candidatesChanged', target: 'awaitingServers' }, { target: 'asking' }],
      },
    },
    /**
     * The query failed. It is retried when the pool changes, and after a pause: the usual cause is
     * a firewall, and gossip does not show when that is fixed.
     */
    resting: {
      description:
        'Several rounds of questions have failed, and the next follows after a longer pause or a change of the members.',
      tags: 'trouble',
      after: { askAgain: 'awaitingServers' },
      on: { 'lan-members.changed': { target: 'awaitingServers', actions: noteCandidates } },
    },
    bootstrapping: {
      description: 'Forms a new cluster of all the servers that were asked.',
      entry: {
        type: 'bootstrapCluster',
        params: ({ context }) => ({ servers: context.candidates }),
      },
    },
    settled: {
      description: 'This server belongs to a cluster, or has the data of one.',
    },
  },
});
