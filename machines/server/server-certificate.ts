/**
 * The certificate of a server's gRPC port, where none is configured: one from the mesh's CA. It is
 * replaced when the CA signs with another key, and at two thirds of its life. That time is read
 * from the wall clock at intervals, since a host may be suspended, or its clock set.
 */

import { assign, fromCallback, fromPromise, setup } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { TlsIdentity } from '../../src/world/world.ts';

/** The shortest life of a certificate is an hour. */
const LOOK_MS = MINUTE_MS;
const PAUSE_MOST_MS = 30 * SECOND_MS;

export type ServerCertificateEvent = { readonly type: 'signer.changed' };

interface ServerCertificateContext {
  /** Empty before the first one. */
  readonly certPem: string;
  readonly failures: number;
}

const s = setup({
  types: { context: {} as ServerCertificateContext, events: {} as ServerCertificateEvent },
  actors: {
    /** Reports the first signing key of the datacenter, and each later one. */
    signer: fromCallback(() => {}),
    sign: fromPromise<Concealed<TlsIdentity>>(() => Promise.reject(new Error('no CA to ask'))),
  },
  guards: { isDue: () => false },
  actions: {
    publish: (_, _params: { readonly identity: Concealed<TlsIdentity> }) => {},
    announceFailure: (_, _params: { readonly error: unknown; readonly failures: number }) => {},
  },
  delays: {
    look: LOOK_MS,
    backoff: ({ context }) => doubledPauseMs(context.failures, SECOND_MS, PAUSE_MOST_MS),
  },
});

export const serverCertificateMachine = s.createMachine({
  id: 'server-certificate',
  options: { maxIterations: 1000 },
  context: { certPem: '', failures: 0 },
  invoke: { src: 'signer' },
  on: { 'signer.changed': '.signing' },
  initial: 'awaitingAuthority',
  states: {
    awaitingAuthority: {},
    signing: {
      invoke: {
        src: 'sign',
        onDone: {
          target: 'holding',
          actions: [
            assign(({ event }) => ({ certPem: event.output.value.certPem, failures: 0 })),
            { type: 'publish', params: ({ event }) => ({ identity: event.output }) },
          ],
        },
        onError: {
          target: 'backingOff',
          actions: [
            s.assign({ failures: ({ context }) => context.failures + 1 }),
            {
              type: 'announceFailure',
              params: ({ context, event }) => ({ error: event.error, failures: context.failures }),
            },
          ],
        },
      },
    },
    holding: {
      tags: 'routine',
      after: {
        look: [
          { guard: 'isDue', target: 'signing' },
          { target: 'holding', reenter: true },
        ],
      },
    },
    backingOff: { after: { backoff: 'signing' } },
  },
});
