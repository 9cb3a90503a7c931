/**
 * The only writer of a record that endpoints and the leader's duties share. A server runs one for
 * each: `member-record`, `secrets-record`, `charter-record`, `ca-record` and `share-record`.
 *
 * Most changes read the store, decide, and then write several raft entries. Two of them at once could
 * both redeem one invitation, or overwrite each other. So requests wait in a queue, and each is
 * carried out and answered before the next one begins. A change that fails does not stop the others.
 */

import { fromPromise, setup } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import { messageOf, outputOf, type Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';
import type { Reply } from '../reply.ts';

type Request = Message<'record.change' | 'record.suspend'>;
export type RequestedChange = Pick<Message<'record.change'>, 'kind' | 'details'>;

interface RecordOwnerContext {
  /** In the order of arrival. The first request is the one in progress. */
  readonly queue: readonly Request[];
}

const s = setup({
  types: {
    context: {} as RecordOwnerContext,
    events: {} as Request | Message<'record.resume'> | Settled,
  },
  actors: {
    /** Resolves with the answer when all writes of the change are committed. */
    change: fromPromise<Concealed<unknown>, RequestedChange>(async ({ input }) => input.details),
  },
  actions: {
    answer: (_, _params: { readonly reply: Reply<unknown>; readonly answer: unknown }) => {},
    refuse: (_, _params: { readonly reply: Reply<unknown>; readonly error: unknown }) => {},
  },
  guards: {
    changeIsNext: ({ context }) => context.queue[0]?.type === 'record.change',
    suspensionIsNext: ({ context }) => context.queue[0]?.type === 'record.suspend',
    endsSuspension: ({ context: { queue }, event }) =>
      event.type === 'record.resume' && queue.findIndex(isSuspension(event.id)) === 0,
  },
});

function isSuspension(id: number): (request: Request) => boolean {
  return (request) => request.type === 'record.suspend' && request.id === id;
}

function current({ queue: [request] }: RecordOwnerContext): Request {
  if (request === undefined) throw new Error('the owner of a record works without a request');
  return request;
}

function currentChange(context: RecordOwnerContext): RequestedChange {
  const request = current(context);
  if (request.type !== 'record.change') throw new Error(`${request.type} is not a change`);
  return { kind: request.kind, details: request.details };
}

const enqueue = s.assign(({ context, event }) =>
  event.type === 'record.resume' ? {} : { queue: [...context.queue, messageOf(event)] },
);

const dequeue = s.assign(({ context }) => ({ queue: context.queue.slice(1) }));

const withdraw = s.assign(({ context, event }) =>
  event.type === 'record.resume'
    ? { queue: context.queue.filter((request) => !isSuspension(event.id)(request)) }
    : {},
);

export const recordOwnerMachine = s.createMachine({
  id: 'record-owner',
  description: 'Makes all changes of one shared record, one at a time and in the order of arrival.',
  options: { maxIterations: 1000 },
  context: { queue: [] },
  on: {
    'record.change': { actions: enqueue },
    'record.suspend': { actions: enqueue },
    'record.resume': { actions: withdraw },
  },
  initial: 'idle',
  states: {
    idle: {
      description: 'No change of the record is requested.',
      always: [
        { guard: 'changeIsNext', target: 'changing' },
        { guard: 'suspensionIsNext', target: 'suspended' },
      ],
    },
    changing: {
      description: 'The first change in the queue is being written, and the others wait.',
      invoke: {
        src: 'change',
        input: ({ context }) => currentChange(context),
        onDone: {
          target: 'idle',
          actions: [
            {
              type: 'answer',
              params: ({ context, event }) => ({
                reply: current(context).reply,
                answer: outputOf(event),
              }),
            },
            dequeue,
          ],
        },
        onError: {
          target: 'idle',
          actions: [
            {
              type: 'refuse',
              params: ({ context, event }) => ({
                reply: current(context).reply,
                error: event.error,
              }),
            },
            dequeue,
          ],
        },
      },
    },
    suspended: {
      description: 'A snapshot is being restored, and all changes wait until that has ended.',
      entry: {
        type: 'answer',
        params: ({ context }) => ({ reply: current(context).reply, answer: null }),
      },
      on: { 'record.resume': { guard: 'endsSuspension', target: 'idle', actions: dequeue } },
    },
  },
});
