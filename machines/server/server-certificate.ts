/**
 * The certificate of a server's gRPC port, where none is configured: one from the mesh's CA. It is
 * replaced when the CA signs with another key, and at two thirds of its life. That time is read
 * from the wall clock at intervals, since a host may be suspended, or its clock set.
 */

import { assign, fromCallback, fromPromise, setup } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { TlsIdentity } from '../../src/world/world.ts';
import type { Settled } from '../invoked.ts';

/** The shortest life of a certificate is an hour. */
const LOOK_MS = MINUTE_MS;
const PAUSE_MOST_MS = 30 * SECOND_MS;

export type ServerCertificateEvent =
  { readonly type: 'signer.changed' } | { readonly type: 'clock.read'; readonly nowMs: number };

export interface SignedCertificate {
  readonly identity: Concealed<TlsIdentity>;
  /** The time on the wall clock from which it is to be replaced. */
  readonly renewAtMs: number;
}

interface ServerCertificateContext {
  /** Of the certificate in use; 0 before the first one. */
  readonly renewAtMs: number;
  readonly failures: number;
}

const s = setup({
  types: {
    context: {} as ServerCertificateContext,
    events: {} as ServerCertificateEvent | Settled,
  },
  actors: {
    /** Reports the first signing key of the datacenter, and each later one. */
    signer: fromCallback(() => {}),
    sign: fromPromise<SignedCertificate>(() => Promise.reject(new Error('no CA to ask'))),
  },
  guards: {
    isDue: ({ context, event }) => event.type === 'clock.read' && event.nowMs >= context.renewAtMs,
  },
  actions: {
    /** Answered by `clock.read`. */
    readClock: () => {},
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
  description:
    "Keeps a certificate from the mesh's authority that this server shows to proxies and peers.",
  options: { maxIterations: 1000 },
  context: { renewAtMs: 0, failures: 0 },
  invoke: { src: 'signer' },
  on: { 'signer.changed': '.signing' },
  initial: 'awaitingAuthority',
  states: {
    awaitingAuthority: {
      description:
        'It waits until the certificate is needed and the datacenter has a key to sign it.',
    },
    signing: {
      description: 'It has a new certificate signed.',
      invoke: {
        src: 'sign',
        onDone: {
          target: 'holding',
          actions: [
            assign(({ event }) => ({ renewAtMs: event.output.renewAtMs, failures: 0 })),
            { type: 'publish', params: ({ event }) => ({ identity: event.output.identity }) },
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
      description:
        'It has a certificate, and reads the clock each minute to see if a new one is due.',
      tags: 'routine',
      after: { look: { target: 'holding', reenter: true, actions: 'readClock' } },
      on: { 'clock.read': { guard: 'isDue', target: 'signing' } },
    },
    backingOff: {
      description: 'Signing has failed, and is tried again after a pause.',
      tags: 'trouble',
      after: { backoff: 'signing' },
    },
  },
});
