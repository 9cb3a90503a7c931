/**
 * Owns the files of a node that `start` has set up. Other actors send it their changes, and it writes
 * them one after the other, so that each change sees the result of the one before.
 *
 * The order of the states makes a crash harmless. A certificate or a list of trusted CAs is used only
 * after it is on disk. After a rotation the node gets its new certificate before it stops trusting
 * the CA of the old one.
 */

import { fromPromise, setup } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import { toError } from '../../src/base/errors/text.ts';
import type { Delivery } from '../../src/federation/secrets/delivery.ts';
import type { TlsIdentity } from '../../src/world/world.ts';
import { messageOf, outputOf, type Settled } from '../invoked.ts';
import type { Message, Reply } from '../messages.ts';

/** Each sender waits for its answer, so only a disk that hangs fills the queue. More are refused. */
export const QUEUE_MAX = 32;

/** A change that concerns no certificate in use. */
export type FileChange = Message<
  'record.store' | 'expulsions.store' | 'authority.store' | 'ring.store' | 'token.store'
>;

export type DirectoryChange =
  FileChange | Message<'certificate.store' | 'trust.store' | 'delivery.store'>;

export interface NewCertificate {
  readonly certPem: string;
  /** The certificate that was in use when this one was requested. */
  readonly replaces: string;
}

export interface DirectoryContext {
  /** The changes that have no answer yet. The first one is being written. */
  readonly queue: readonly DirectoryChange[];
}

const s = setup({
  types: { context: {} as DirectoryContext, events: {} as DirectoryChange | Settled },
  actors: {
    writeFile: fromPromise<void, FileChange>(async () => {}),
    /** Resolves with the certificate that the node needs now, or `null` if it keeps its own. */
    writeSecrets: fromPromise<NewCertificate | null, Concealed<Delivery>>(async () => null),
    /** Writes nothing, and resolves with `null`, if the certificate in use is no longer `replaces`. */
    writeCertificate: fromPromise<Concealed<TlsIdentity> | null, NewCertificate>(async () => null),
    useCertificate: fromPromise<void, Concealed<TlsIdentity>>(async () => {}),
    /** The input `null` stands for the list in use. Resolves with `null` if that list stays. */
    writeTrust: fromPromise<string | null, string | null>(async () => null),
    useTrust: fromPromise<void, string>(async () => {}),
  },
  actions: {
    answer: (_, _params: { readonly reply: Reply<boolean>; readonly isStored: boolean }) => {},
    refuse: (_, _params: { readonly reply: Reply<boolean>; readonly error: Error }) => {},
    /** Logs what a rotation has changed. */
    announce: (_, _params: { readonly part: 'certificate' | 'trust' }) => {},
  },
  guards: {
    isFull: ({ context }) => context.queue.length >= QUEUE_MAX,
    hasChange: ({ context }) => context.queue.length > 0,
    isDelivery: ({ context }) => context.queue[0]?.type === 'delivery.store',
    isCertificate: ({ context }) => context.queue[0]?.type === 'certificate.store',
    isTrust: ({ context }) => context.queue[0]?.type === 'trust.store',
    hasOutput: ({ event }) => outputOf(event) !== null,
  },
});

interface Step {
  readonly context: DirectoryContext;
  readonly event: unknown;
}

/** The change that is being written. The guards of `idle` have checked its type. */
function current<Change extends DirectoryChange>({ context }: Step): Change {
  return context.queue[0] as Change;
}

function certificateOf(step: Step): NewCertificate {
  const change = current(step);
  if (change.type !== 'certificate.store') return outputOf(step.event);
  return { certPem: change.certPem, replaces: change.replaces };
}

function trustOf(step: Step): string | null {
  const change = current(step);
  return change.type === 'trust.store' ? change.caPem : null;
}

const enqueueChange = s.assign(({ context, event }) => ({
  queue: [...context.queue, messageOf(event)],
}));
const dequeue = s.assign(({ context }) => ({ queue: context.queue.slice(1) }));

const refuseAsFull = s.enqueueActions(({ event, enqueue }) => {
  const { reply } = messageOf(event);
  const error = new Error(`${QUEUE_MAX} changes wait for the data directory: check its disk`);
  enqueue({ type: 'refuse', params: { reply, error } });
});

const received = [{ guard: 'isFull', actions: refuseAsFull }, { actions: enqueueChange }] as const;

function answered(outcome: 'stored' | 'unchanged') {
  const params = (step: Step) => ({ reply: current(step).reply, isStored: outcome === 'stored' });
  return { target: 'idle', actions: [{ type: 'answer', params }, dequeue] } as const;
}

const refusal = (step: Step) => ({
  reply: current(step).reply,
  error: toError((step.event as { readonly error: unknown }).error),
});
const refused = {
  target: 'idle',
  actions: [{ type: 'refuse', params: refusal }, dequeue],
} as const;

export const nodeDirectoryMachine = s.createMachine({
  id: 'node-directory',
  description: "Writes the changes that other actors request to this node's files, one at a time.",
  options: { maxIterations: 1000 },
  context: { queue: [] },
  on: {
    'record.store': received,
    'expulsions.store': received,
    'authority.store': received,
    'ring.store': received,
    'token.store': received,
    'certificate.store': received,
    'trust.store': received,
    'delivery.store': received,
  },
  initial: 'idle',
  states: {
    idle: {
      description: 'All requested changes are on disk.',
      always: [
        { guard: 'isDelivery', target: 'writingSecrets' },
        { guard: 'isCertificate', target: 'writingCertificate' },
        { guard: 'isTrust', target: 'writingTrust' },
        { guard: 'hasChange', target: 'writingFile' },
      ],
    },
    writingFile: {
      description: "The node's record, a token or the datacenter's CA is being written.",
      invoke: {
        id: 'writeFile',
        src: 'writeFile',
        input: (step) => current<FileChange>(step),
        onDone: answered('stored'),
        onError: refused,
      },
    },
    writingSecrets: {
      description: 'The secrets that a server has sent are being written.',
      invoke: {
        id: 'writeSecrets',
        src: 'writeSecrets',
        input: (step) => current<Message<'delivery.store'>>(step).delivery,
        onDone: [{ guard: 'hasOutput', target: 'writingCertificate' }, { target: 'writingTrust' }],
        onError: refused,
      },
    },
    writingCertificate: {
      description: 'A new certificate is being written, while connections still use the old one.',
      invoke: {
        id: 'writeCertificate',
        src: 'writeCertificate',
        input: certificateOf,
        onDone: [{ guard: 'hasOutput', target: 'usingCertificate' }, answered('unchanged')],
        onError: refused,
      },
    },
    usingCertificate: {
      description: 'The new certificate is on disk, and is being put to use.',
      invoke: {
        id: 'useCertificate',
        src: 'useCertificate',
        input: ({ event }) => outputOf(event),
        onDone: [
          {
            guard: 'isDelivery',
            target: 'writingTrust',
            actions: { type: 'announce', params: { part: 'certificate' } },
          },
          answered('stored'),
        ],
        onError: refused,
      },
    },
    writingTrust: {
      description: 'The list of trusted CAs is being written, if it has changed.',
      invoke: {
        id: 'writeTrust',
        src: 'writeTrust',
        input: trustOf,
        onDone: [
          { guard: 'hasOutput', target: 'usingTrust' },
          { guard: 'isDelivery', ...answered('stored') },
          answered('unchanged'),
        ],
        onError: refused,
      },
    },
    usingTrust: {
      description: 'The new list of trusted CAs is on disk, and is being put to use.',
      invoke: {
        id: 'useTrust',
        src: 'useTrust',
        input: ({ event }) => outputOf(event),
        onDone: [
          {
            guard: 'isDelivery',
            target: 'idle',
            actions: [
              { type: 'announce', params: { part: 'trust' } },
              ...answered('stored').actions,
            ],
          },
          answered('stored'),
        ],
        onError: refused,
      },
    },
  },
});
