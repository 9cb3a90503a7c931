/**
 * Runs on each server that keeps backups of other datacenters, and decides when it compares its
 * copies with those of the other servers. A new copy is passed on when it arrives, so a comparison
 * only has to catch up after this server was off, or after another one has joined or returned.
 */

import { assign, fromPromise, setup } from 'xstate';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { type MembersView, serverMembers } from '../../src/model/cluster/member.ts';
import { outputOf } from '../invoked.ts';
import type { Message } from '../messages.ts';

const INTERVAL_MS = MINUTE_MS;
const RETRY_MS = 10 * SECOND_MS;
/** Gossip reports a server a moment before the router can reach it. */
const SETTLING_MS = SECOND_MS;

export interface MirrorFailure {
  /** The datacenter whose copy could not be fetched. */
  readonly owner: string;
  readonly error: string;
}

export interface Comparison {
  /** Servers that have not answered. */
  readonly unasked: readonly string[];
  readonly failures: readonly MirrorFailure[];
}

interface MirrorContext extends Comparison {
  /** The servers that are alive, this one included, and those at the start of the last comparison. */
  readonly servers: readonly string[];
  readonly compared: readonly string[];
}

/** A copy may be deleted, or a server stop, during a comparison: only a second failure is lasting. */
interface SortedFailures {
  readonly first: readonly MirrorFailure[];
  readonly lasting: readonly MirrorFailure[];
}

function aliveServers(view: MembersView): readonly string[] {
  return serverMembers(view)
    .flatMap(({ name, status }) => (status === 'alive' ? name : []))
    .sort();
}

const s = setup({
  types: { context: {} as MirrorContext, events: {} as Message<'lan-members.changed'> },
  actors: { compare: fromPromise<Comparison>(() => new Promise(() => {})) },
  actions: {
    announceFailures: (_, _failures: SortedFailures) => {},
    announceError: (_, _params: { readonly error: unknown }) => {},
    noteServers: assign({ servers: ({ event }) => aliveServers(event.view) }),
    noteStart: assign({ compared: ({ context }) => context.servers }),
    noteResult: assign(({ event }) => outputOf<Comparison>(event)),
  },
  guards: {
    isIncomplete: ({ event }) => {
      const { unasked, failures } = outputOf<Comparison>(event);
      return unasked.length + failures.length > 0;
    },
    isAlone: ({ context }) => context.compared.length <= 1,
    haveServersChanged: ({ context }) => context.servers.join() !== context.compared.join(),
  },
  delays: { interval: INTERVAL_MS, retry: RETRY_MS, settling: SETTLING_MS },
});

const announce = {
  type: 'announceFailures',
  params: ({ context, event }: { context: MirrorContext; event: unknown }): SortedFailures => {
    const { failures } = outputOf<Comparison>(event);
    const isKnown = ({ owner }: MirrorFailure) => context.failures.some((f) => f.owner === owner);
    return { first: failures.filter((one) => !isKnown(one)), lasting: failures.filter(isKnown) };
  },
} as const;

export const backupMirrorMachine = s.createMachine({
  id: 'backup-mirror',
  description: 'Fetches from the other servers the kept backups that this server lacks.',
  options: { maxIterations: 1000 },
  context: { servers: [], compared: [], unasked: [], failures: [] },
  on: { 'lan-members.changed': { actions: 'noteServers' } },
  initial: 'waiting',
  states: {
    waiting: {
      description: 'No comparison is running, and a change of the servers starts one.',
      always: { guard: 'haveServersChanged', target: 'settling' },
      initial: 'alone',
      states: {
        alone: { description: 'There is no other server to compare with.' },
        complete: {
          description: 'This server has all copies, and compares again in a minute.',
          tags: 'routine',
          after: { interval: '#backup-mirror.comparing' },
        },
        incomplete: {
          description: 'A server did not answer or a copy was not fetched, so it is tried again.',
          tags: 'trouble',
          after: { retry: '#backup-mirror.comparing' },
        },
      },
    },
    settling: {
      description: 'The servers have changed, and the router gets a second to learn of it.',
      after: { settling: 'comparing' },
    },
    comparing: {
      description: 'Asks the other servers what they keep, and fetches what is missing here.',
      tags: 'routine',
      entry: 'noteStart',
      invoke: {
        src: 'compare',
        onDone: [
          {
            guard: 'isIncomplete',
            target: 'waiting.incomplete',
            actions: [announce, 'noteResult'],
          },
          { guard: 'isAlone', target: 'waiting.alone', actions: [announce, 'noteResult'] },
          { target: 'waiting.complete', actions: [announce, 'noteResult'] },
        ],
        onError: {
          target: 'waiting.incomplete',
          actions: { type: 'announceError', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
  },
});
