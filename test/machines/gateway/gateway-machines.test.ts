import { describe, expect, it } from 'vitest';
import { createActor, type EventObject } from 'xstate';
import { type GatewayContext, gatewayMachine } from '../../../machines/gateway/gateway.ts';
import {
  type GatewayRegistrationContext,
  gatewayRegistrationMachine,
  RETRY_MAX_MS,
} from '../../../machines/gateway/gateway-registration.ts';
import { snapshot } from '../../support/federation/instances.ts';
import { did } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

/** Events with any payload. */
const all = (...events: readonly Loose[]): readonly EventObject[] => events;
type Loose = { readonly type: string; readonly [field: string]: unknown };

const known = { type: 'gateway-snapshot.changed', snapshot: snapshot({ exposesServers: false }) };
const nobody = { type: 'gateway-snapshot.changed', snapshot: snapshot() };
const opened = { type: 'listeners.opened', endpoints: [{ address: '127.0.0.1', port: 8443 }] };

describe('gateway', () => {
  it('reaches all states and transitions', () => {
    modelTest(gatewayMachine, {
      inputs: [{ drainMs: 100 }],
      events: all(
        known,
        nobody,
        opened,
        { type: 'listeners.failed', error: new Error('in use') },
        { type: 'relay.changed', address: undefined },
        { type: 'former-ports.changed', listenAt: [] },
        { type: 'former-ports.changed', listenAt: [{ host: '127.0.0.1', port: 443 }] },
        { type: 'line.changed' },
        { type: 'drain.finished' },
        { type: 'shutdown' },
      ),
      key: (context: GatewayContext) => [context.endpoints.length, context.formerAt.length],
      invariant: (step) => {
        // The gateway takes calls only once it knows a server, and ends only when they have drained.
        if (did(step, 'openListeners')) expect(step.event).toEqual(known);
        // The former ports are open as last told while the gateway is, and at no other time.
        const opening = step.effects.findLast(({ type }) => type === 'listenAtFormer');
        const isOpen = step.snapshot.matches('open');
        const listenAt = isOpen ? step.snapshot.context.formerAt : [];
        const isTold = isOpen && step.event.type === 'former-ports.changed';
        if (opening || isTold || isOpen !== step.before.matches('open')) {
          expect(opening?.params).toEqual({ listenAt });
        }
        const hasEnded = step.snapshot.matches('closed') && !step.before.matches('waiting');
        if (hasEnded) expect(step.event.type).toBe('drain.finished');
      },
    });
  });

  it('opens with the first valid configuration, registers itself, and drains at the end', () => {
    const stepper = createStepper(gatewayMachine);
    const walk = [nobody, known, opened, nobody, { type: 'shutdown' }, { type: 'drain.finished' }];
    let at = stepper.start({ drainMs: 100 });
    const trace = walk.map((event) => {
      at = stepper.next(at.snapshot, event);
      const effects = at.effects.map(({ type }) => type).filter((type) => !type.includes('xstate'));
      return `${event.type}: ${at.snapshot.value} [${effects.join(' ')}]`;
    });
    expect(trace).toEqual([
      'gateway-snapshot.changed: waiting []',
      'gateway-snapshot.changed: opening [applyRoutes openListeners]',
      'listeners.opened: open [listenAtFormer announce]',
      'gateway-snapshot.changed: open [applyRoutes]',
      'shutdown: draining [listenAtFormer closeListeners drain]',
      'drain.finished: closed []',
    ]);
  });
});

describe('gateway-registration', () => {
  const events = [
    'gateway.opened',
    'gateway.blocked',
    'registration.written',
    'registration.found',
    'registration.missing',
    'deregistration.ended',
    'shutdown',
  ].map((type) => ({ type }));

  it('reaches all states and transitions, and registers only while the gateway listens', () => {
    modelTest(gatewayRegistrationMachine, {
      events: all(
        ...events,
        { type: 'registration.failed', error: 'x' },
        { type: 'registration.unknown', error: 'x' },
        { type: 'relay.changed', address: { host: 'hub', port: 443 } },
        { type: 'gateway-key.made', publicKey: 'key' },
        { type: 'hub-tunnels.changed', failure: 'refused' },
      ),
      key: (context: GatewayRegistrationContext) => [
        Math.min(context.failures, 3),
        context.isOutdated,
      ],
      invariant: ({ effects, path, event }) => {
        if (effects.some(({ type }) => type === 'register')) {
          expect([...path, event.type]).toContain('gateway.opened');
        }
      },
    });
  });

  it('retries at growing intervals, and checks its registration after a success', async () => {
    const clock = new ManualClock();
    const done: string[] = [];
    const note = (text: string) => () => void done.push(`${clock.now()} ${text}`);
    const actor = createActor(
      gatewayRegistrationMachine.provide({
        actions: { register: note('register'), look: note('look'), deregister: note('deregister') },
      }),
      { clock },
    );
    actor.start();
    actor.send({ type: 'gateway.opened' });
    for (const pause of [250, 500, 1000, RETRY_MAX_MS, RETRY_MAX_MS]) {
      actor.send({ type: 'registration.failed', error: 'refused' });
      await clock.advance(pause);
    }
    actor.send({ type: 'registration.written' });
    await clock.advance(10_000);
    actor.send({ type: 'registration.unknown', error: 'refused' });
    await clock.advance(10_000);
    actor.send({ type: 'registration.missing' });
    actor.send({ type: 'registration.written' });
    actor.send({ type: 'shutdown' });
    await clock.advance(3_000);
    expect(actor.getSnapshot().status).toBe('done');
    expect(done).toEqual([
      '0 register',
      '250 register',
      '750 register',
      '1750 register',
      '3750 register',
      '5750 register',
      '15750 look',
      '25750 look',
      '25750 register',
      '25750 deregister',
    ]);
  });
});
