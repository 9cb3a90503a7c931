/** Goal: what the chart `admission` asks for and reports at each event, and what it remembers. */

import { expect, test } from 'vitest';
import { type AdmissionEvent, admissionMachine } from '../../../machines/gateway/admission.ts';
import type { Applicant, Circumstances } from '../../../src/federation/paths/admission.types.ts';
import { DEFAULT_SHAPE } from '../../../src/model/federation/shape.ts';
import { circumstances, dialer, endpointOf } from '../../support/federation/applicants.ts';
import { createStepper, type Effect } from '../../support/step.ts';

const RULES = { id: 'west/1', shape: DEFAULT_SHAPE, startedNodes: new Map() };
const CHECK_ALL = { check: { datacenter: undefined } };
const CHECK_SHOP = { check: { datacenter: 'shop' } };

/** A message to the parent as it is, a timer by its delay, and an action under its name. */
function shown({ type, params }: Effect): readonly unknown[] {
  const { event, delay } = (params ?? {}) as { event?: object; delay?: number };
  if (type === 'xstate.sendTo') return [event];
  if (type === 'xstate.raise' && delay !== undefined) return [{ afterMs: delay }];
  return type.startsWith('xstate.') ? [] : [{ [type]: params }];
}

function chart(isCopy = false) {
  const stepper = createStepper(admissionMachine);
  let { snapshot } = stepper.start({ rules: RULES, isCopy });
  const send = (event: AdmissionEvent | { readonly type: `xstate.${string}` }) => {
    const step = stepper.next(snapshot, event);
    snapshot = step.snapshot;
    return step.effects.flatMap(shown);
  };
  return {
    send,
    greet: (applicant: Applicant, now: Partial<Circumstances> = {}) =>
      send({ type: 'tunnel.greeted', applicant, now: circumstances(now) }),
    check: (datacenter: string | undefined, now: Partial<Circumstances> = {}) =>
      send({ type: 'tunnels.checked', datacenter, now: circumstances(now) }),
    of: (tunnel: number, type: 'tunnel.silent' | 'tunnel.heard' | 'tunnel.closed') =>
      send({ type, tunnel, datacenter: 'shop' }),
    isRoutine: () => snapshot.hasTag('routine'),
    datacenters: () => [...snapshot.context.remotes.keys()],
  };
}

const dialed = (tunnel: number, datacenter: string, fields: Partial<Applicant> = {}) =>
  dialer(tunnel, {
    peer: { id: `${datacenter}/1`, role: 'gateway', refusesCopies: true },
    endpoint: endpointOf(datacenter),
    ...fields,
  });

test('an admitted tunnel is reported, and only a host that has dialed makes others be checked', () => {
  const { greet } = chart();
  const tunnel = { number: 1, gateway: 'shop/1', datacenter: 'shop', endpoint: undefined };
  expect(greet(dialer(1))).toEqual([
    { admit: { tunnel: 1 } },
    { type: 'gateway.admitted', tunnel },
    CHECK_SHOP,
    { afterMs: 5000 },
  ]);
  expect(greet(dialed(2, 'hub'))).toMatchObject([{ admit: {} }, { type: 'gateway.admitted' }]);
  const server = dialer(3, { peer: { id: 'west/2', role: 'server' } });
  expect(greet(server)).toContainEqual({ type: 'server.admitted' });
});

test('a gateway that leaves refuses new tunnels', () => {
  const { send, greet } = chart();
  send({ type: 'leave' });
  expect(greet(dialer(1))).toEqual([{ refuse: { tunnel: 1, objection: 'the gateway stops' } }]);
});

test('a host that answers again displaces the copy that came while it was silent', () => {
  const { greet, of, check } = chart();
  greet(dialer(1));
  expect(of(1, 'tunnel.silent')).toEqual([{ type: 'tunnel.silent', tunnel: 1 }]);
  expect(greet(dialer(2))).toContainEqual({ admit: { tunnel: 2 } });
  expect(of(2, 'tunnel.heard')).toEqual([{ type: 'tunnel.heard', tunnel: 2 }, CHECK_SHOP]);
  expect(check('shop')).toEqual([]);
  of(1, 'tunnel.heard');
  expect(check('hub')).toEqual([]);
  expect(check('shop')).toMatchObject([
    { refuse: { tunnel: 2 } },
    { type: 'tunnel.closed', tunnel: 2 },
  ]);
  expect([...check('shop'), ...of(2, 'tunnel.closed')]).toEqual([]);
});

test('a datacenter is forgotten with its last tunnel, unless its hosts have dialed', () => {
  const { greet, of, datacenters } = chart();
  expect(of(1, 'tunnel.closed')).toEqual([]);
  greet(dialed(1, 'shop'));
  expect(of(1, 'tunnel.heard')).toEqual([{ type: 'tunnel.heard', tunnel: 1 }]);
  of(1, 'tunnel.closed');
  expect(datacenters()).toEqual([]);
  greet(dialer(2));
  of(2, 'tunnel.closed');
  expect(datacenters()).toEqual(['shop']);
});

test('all tunnels are checked at new rules, and at intervals while one is open', () => {
  const { greet, of, send, check } = chart();
  const due = { type: 'xstate.after.review.admission.openTunnels.reviewing' } as const;
  greet(dialer(1));
  greet(dialed(2, 'hub'));
  of(1, 'tunnel.closed');
  expect(send(due)).toEqual([CHECK_ALL, { afterMs: 5000 }]);
  const shape = { ...DEFAULT_SHAPE, apart: [['west', 'hub']] } as const;
  expect(send({ type: 'rules.changed', rules: { ...RULES, shape } })).toEqual([CHECK_ALL]);
  expect(check(undefined)).toContainEqual({ type: 'tunnel.closed', tunnel: 2 });
  expect(send(due)).toEqual([]);
  expect(greet(dialer(3))).toContainEqual({ afterMs: 5000 });
});

test('refused copies are reported each second, and once more when they have stopped', () => {
  const { greet, send } = chart();
  const due = { type: 'xstate.after.copies.admission.refusedCopies.waiting' } as const;
  expect(greet(dialer(1, {}, { refusedBy: 'c' }))).toContainEqual({ afterMs: 1000 });
  expect(send(due).flatMap((effect) => Object.keys(effect ?? {}))).toEqual(['readClock']);
  expect(send({ type: 'clock.read', nowMs: 1000 })).toMatchObject([
    { reportCopies: { copies: [{ of: 'shop' }] } },
    { afterMs: 1000 },
  ]);
  send(due);
  expect(send({ type: 'clock.read', nowMs: 60_000 })).toEqual([{ reportCopies: { copies: [] } }]);
  expect(greet(dialer(1, {}, { refusedBy: 'c' }))).toContainEqual({ afterMs: 1000 });
});

test('this host becomes a copy by the word of the primary, once that is stored', () => {
  const { send, check } = chart();
  const endpoint = endpointOf('hub');
  expect(send({ type: 'host.accused', endpoint, accuser: 'c', now: circumstances() })).toEqual([
    { storeVerdict: { accuser: 'c', foundBy: 'hub:8443' } },
  ]);
  expect(check(undefined, { isCopy: true })).toEqual([{ type: 'host.judged', isCopy: true }]);
  expect(check(undefined)).toEqual([{ type: 'host.judged', isCopy: false }]);
  expect(check(undefined, { isCopy: true })).toEqual([{ type: 'host.judged', isCopy: true }]);
});

test('another hub cannot call this host a copy', () => {
  const accusation = { endpoint: endpointOf('east'), accuser: 'c', now: circumstances() };
  expect(chart().send({ type: 'host.accused', ...accusation })).toEqual([]);
});

test('a copy that may not reach the primary is not acquitted by the tunnel of its own server', () => {
  const { send, greet } = chart(true);
  const shape = { ...DEFAULT_SHAPE, apart: [['west', 'hub']] } as const;
  send({ type: 'rules.changed', rules: { ...RULES, shape } });
  const server = dialer(1, { peer: { id: 'west/2', role: 'server' }, greetedAsCopy: true });
  const effects = greet(server, { isCopy: true });
  expect(effects).toContainEqual({ type: 'server.admitted' });
  expect(effects.filter((effect) => 'storeVerdict' in Object(effect))).toEqual([]);
});

test('the inspector leaves out the repeated reviews and reports', () => {
  const [admitting, refusing] = [chart(), chart()];
  expect(admitting.isRoutine()).toBe(false);
  admitting.greet(dialer(1));
  refusing.greet(dialer(1, {}, { refusedBy: 'c' }));
  expect([admitting.isRoutine(), refusing.isRoutine()]).toEqual([true, true]);
  refusing.send({ type: 'xstate.after.copies.admission.refusedCopies.waiting' });
  expect(refusing.isRoutine()).toBe(true);
});

test.each([
  ['the primary accepts it', 'hub', true, true, 1],
  ['another hub accepts it', 'east', true, true, 0],
  ['the primary was not told', 'hub', false, true, 0],
  ['it was withdrawn meanwhile', 'hub', true, false, 0],
])('the verdict on this host, when %s', (_, datacenter, greetedAsCopy, isCopy, withdrawals) => {
  const effects = chart(true).greet(dialed(1, datacenter, { greetedAsCopy }), { isCopy });
  expect(effects.filter((effect) => 'storeVerdict' in Object(effect))).toEqual(
    Array(withdrawals).fill({ storeVerdict: { accuser: undefined, foundBy: 'hub:8443' } }),
  );
});
