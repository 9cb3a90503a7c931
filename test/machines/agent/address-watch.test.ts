import { expect, test } from 'vitest';
import { createActor, fromCallback } from 'xstate';
import {
  type AddressesChanged,
  type AddressWatchContext,
  addressWatchMachine,
  RETREAT,
} from '../../../machines/agent/address-watch.ts';
import { isOnlyServer, successorsOf } from '../../../src/agent/host-address.ts';
import type { HostAddress } from '../../../src/world/world.ts';
import { did } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';

const at = (name: string, address: string) => ({ name, address, internal: false });
const own = at('eth0', '10.0.0.5');
const [NEXT, OTHER, BRIDGE] = [
  at('eth0', '10.0.0.6'),
  at('eth0', '10.0.0.7'),
  at('br0', '172.17.0.1'),
];
const WIFI = { ...at('wlan0', '192.168.2.50'), hasDefaultRoute: true as const };
const resultsOf = (actor: string, other: object) => [
  { type: `xstate.done.actor.${actor}`, output: null },
  { type: `xstate.done.actor.${actor}`, output: other },
  { type: `xstate.error.actor.${actor}`, error: new Error('unknown key') },
];
const WAY_BACK = { from: own.address, to: own.address };

test('a node moves only after a check, to the one address that has replaced its own, or a site to loopback', () => {
  const lists = [[own], [own, BRIDGE], [], [BRIDGE], [NEXT], [NEXT, OTHER]];
  modelTest(addressWatchMachine, {
    inputs: [
      { own, atStart: [own] },
      { own: RETREAT, atStart: [] },
    ],
    events: (snapshot) => [
      ...lists.map((addresses) => ({ type: 'addresses.changed', addresses })),
      ...[[], [NEXT]].map((addresses) => ({
        type: 'addresses.changed',
        addresses,
        mayRetreat: true,
      })),
      ...(snapshot.matches('checking') ? resultsOf('checkMove', { why: 'servers' }) : []),
      ...(snapshot.matches('retreating') ? resultsOf('checkRetreat', { why: 'servers' }) : []),
      ...(snapshot.matches('returning') ? resultsOf('checkReturn', WAY_BACK) : []),
    ],
    key: (context: AddressWatchContext) => context,
    invariant: (step) => {
      const context: AddressWatchContext = step.snapshot.context;
      if (step.snapshot.matches('holding')) expect(context.lost).toBeNull();
      if (step.snapshot.matches('stranded')) expect(context.lost).not.toBeNull();
      const hasChanged = step.event.type === 'addresses.changed' && !step.before.matches('moving');
      expect(did(step, 'announceChange')).toBe(hasChanged);
      if (!did(step, 'move')) return;
      expect(step.event).toMatchObject({ output: context.own.internal ? WAY_BACK : null });
      if (context.own.internal) return;
      expect(context.present).not.toContain(own);
      if (step.event.type.endsWith('checkRetreat')) expect(context.mayRetreat).toBe(true);
      else expect(successorsOf(context)).toHaveLength(1);
    },
  });
});

test.each([
  ['a lease that came before the old one went', [own], [own, NEXT], [NEXT], [NEXT]],
  ['no second address that the interface always had', [own, OTHER], [own, OTHER], [OTHER], []],
  ['no bridge that was there before', [own], [own, BRIDGE], [BRIDGE], []],
  ['the same interface before another', [own], [own], [BRIDGE, NEXT], [NEXT]],
  ['another interface that has come since', [own], [own], [BRIDGE], [BRIDGE]],
  ['a second line that has the default route', [own], [own, BRIDGE, WIFI], [BRIDGE, WIFI], [WIFI]],
  ['a new lease before a second line', [own], [own, WIFI], [WIFI, NEXT], [NEXT]],
  ['no address of the other family', [own], [own], [at('eth0', '2001:db8::1')], []],
])('the successor is %s', (_, atStart, before, present, successors) => {
  expect(successorsOf({ own, atStart, before, present })).toEqual(successors);
});

test('a server that has no Raft configuration yet is not the only one', () => {
  const groups = [[], [{ id: 'a' }], [{ id: 'b' }], [{ id: 'a' }, { id: 'b' }]];
  expect(groups.map((servers) => isOnlyServer(servers, 'a'))).toEqual([false, true, false, false]);
});

test('the host is compared with the addresses that the chart has', () => {
  const inputs: (readonly HostAddress[])[] = [];
  const watchHost = fromCallback<AddressesChanged, readonly HostAddress[]>(({ input }) => {
    inputs.push(input);
  });
  const logic = addressWatchMachine.provide({ actors: { watchHost } });
  const actor = createActor(logic, { input: { own, atStart: [own] } }).start();
  for (const addresses of [[own, BRIDGE], [NEXT]])
    actor.send({ type: 'addresses.changed', addresses });
  actor.stop();
  expect(inputs).toEqual([[own], [own, BRIDGE], [NEXT]]);
});
