/** Goal: the actor `admission` gives its chart the true circumstances, and carries out its decisions. */

import { expect, test } from 'vitest';
import { type AnyActorRef, createActor, createMachine, type EventObject } from 'xstate';
import {
  type AdmissionDeps,
  circumstancesOf,
  createAdmissionActor,
  greetingEvent,
} from '../../../actors/gateway/admission.ts';
import { COPY_REFUSAL } from '../../../src/federation/paths/rivals.ts';
import type { Tunnel } from '../../../src/federation/paths/tunnel.ts';
import { DEFAULT_SHAPE } from '../../../src/model/federation/shape.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import {
  circumstances,
  dialer,
  endpointOf,
  hostReport,
} from '../../support/federation/applicants.ts';

/** A gateway of `west`. Its tunnels and its host only note what is asked of them. */
function gateway(noteCopy: (accuser: string | undefined) => Promise<void> = async () => {}) {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'west', addresses: ['10.0.0.1'] }).world;
  const log = createMemoryLog();
  const calls: unknown[] = [];
  const all: Tunnel[] = [];
  const state = { accuser: undefined as string | undefined };
  const host = {
    primary: () => 'hub',
    isCopy: () => state.accuser !== undefined,
    async noteCopy(accuser: string | undefined) {
      await noteCopy(accuser);
      state.accuser = accuser;
    },
  };
  const tunnels = {
    open: all,
    get: (number: number) => all[number],
    numberOf: (tunnel: Tunnel) => all.indexOf(tunnel),
    remove: (number: number) => calls.push(`remove ${number}`),
    post: (to: AnyActorRef, event: EventObject) => to.send(event),
  };
  const announcements = { sendCopies: (copies: unknown) => calls.push(copies) };
  const deps = { clock, log, trust: { host }, tunnels, announcements } as unknown as AdmissionDeps;
  const rules = { id: 'west/1', shape: DEFAULT_SHAPE, startedNodes: new Map() };
  const invoke = { id: 'child', src: createAdmissionActor(deps), input: { rules, isCopy: false } };
  const parent = createActor(createMachine({ invoke }), { clock }).start();
  const send = (event: EventObject) => parent.getSnapshot().children['child']?.send(event);
  const add = (datacenter: string, fields: object = {}): Tunnel => {
    const note = (call: string) => () => calls.push(`${call} ${datacenter}`);
    const tunnel = {
      datacenter,
      from: '10.0.0.2',
      holder: { key: 'a', node: 'one' },
      own: { host: hostReport(1, { refusedBy: state.accuser }) },
      session: { heardAtMs: 70 + all.length },
      checkCertificate: note('check'),
      admit: note('admit'),
      refuse: note('refuse'),
      ...fields,
    } as unknown as Tunnel;
    all.push(tunnel);
    return tunnel;
  };
  const accuse = async () => {
    const event = { endpoint: endpointOf('hub'), accuser: 'c', now: circumstances() };
    send({ type: 'host.accused', ...event });
    await simulation.run(1);
  };
  return { simulation, deps, log, calls, send, add, accuse };
}

const peerOf = (datacenter: string) =>
  ({ id: `${datacenter}/1`, role: 'gateway', refusesCopies: true }) as const;

test('a greeting comes with the holder, the expulsions, and the tunnels of its datacenter', () => {
  const { deps, add } = gateway();
  const expulsions = () => [
    { Key: 'x', Seal: null },
    { Key: 'y', Seal: {} },
  ];
  Object.assign(deps.trust, { expulsions });
  add('hub');
  const peer = peerOf('shop');
  expect(greetingEvent(deps, add('shop'), peer)).toEqual({
    type: 'tunnel.greeted',
    applicant: { tunnel: 1, peer, from: '10.0.0.2', greetedAsCopy: false, key: 'a', node: 'one' },
    now: circumstances({
      nowMs: deps.clock.monotonic(),
      heardAtMs: new Map([[1, 71]]),
      expelled: [
        { key: 'x', isSealed: false },
        { key: 'y', isSealed: true },
      ],
    }),
  });
});

test('a gateway outside of start knows no primary, and is no copy', () => {
  const { deps } = gateway();
  Object.assign(deps.trust, { host: undefined });
  expect(circumstancesOf(deps, [])).toMatchObject({ primary: '', isCopy: false, expelled: [] });
});

test('a verdict is stored, closes the tunnels, and is withdrawn when the primary accepts', async () => {
  const { simulation, deps, log, calls, send, add, accuse } = gateway();
  send(greetingEvent(deps, add('shop'), peerOf('shop')));
  expect(calls.splice(0)).toEqual(['admit shop', 'check shop']);
  await accuse();
  expect(calls.splice(0)).toEqual(['check shop', 'refuse shop', 'remove 0']);
  send(greetingEvent(deps, add('hub', { endpoint: endpointOf('hub') }), peerOf('hub')));
  await simulation.run(1);
  expect(calls).toEqual(['admit hub', 'check shop', 'check hub']);
  expect(log.lines).toMatchObject([
    { level: 'error', text: COPY_REFUSAL, fields: { foundBy: 'hub:8443' } },
    { level: 'info', text: 'this host is admitted again' },
  ]);
});

test('a verdict that cannot be stored is a warning', async () => {
  const error = new Error('the disk is full');
  const { log, accuse } = gateway(() => Promise.reject(error));
  await accuse();
  expect(log.lines).toMatchObject([
    { level: 'warn', text: 'cannot store whether this host is a copy', fields: { error } },
  ]);
});

test('a refused copy is announced to the servers', async () => {
  const { simulation, deps, calls, send, add } = gateway();
  const peer = { ...peerOf('shop'), host: hostReport(2, { refusedBy: 'c' }) };
  send(greetingEvent(deps, add('shop'), peer));
  await simulation.run(1500);
  expect(calls).toMatchObject(['refuse shop', 'remove 0', [{ of: 'shop' }]]);
});

test('a decision about a tunnel that is gone, or a verdict without a host to store it, does no harm', async () => {
  const { deps, calls, send, add, accuse } = gateway();
  Object.assign(deps.trust, { host: undefined });
  for (const applicant of [dialer(8), dialer(9)]) {
    send({ type: 'tunnel.greeted', ...{ applicant, now: circumstances() } });
  }
  await accuse();
  send(greetingEvent(deps, add('north'), peerOf('north')));
  expect(calls).toEqual(['remove 9', 'admit north', 'check north']);
});
