/** Goal: which hosts a gateway takes for copies of each other, and which addresses it dials. */

import { describe, expect, test } from 'vitest';
import type { ServiceInstance } from '../../../src/federation/gateway/instances.ts';
import { judgeGreeting } from '../../../src/federation/paths/admission.ts';
import type { Remote } from '../../../src/federation/paths/admission.types.ts';
import { withProgress } from '../../../src/federation/paths/copies.ts';
import { Destinations } from '../../../src/federation/paths/destinations.ts';
import { type Claimant, rivalryOf, winsOverRival } from '../../../src/federation/paths/rivals.ts';
import {
  apartRules,
  areApart,
  DEFAULT_SHAPE,
  isApartBy,
  type Shape,
} from '../../../src/model/federation/shape.ts';
import type { HostReport } from '../../../src/wire/tunnel/messages.ts';
import { circumstances, dialer } from '../../support/federation/applicants.ts';

let runs = 0;

/** `null`: a gateway of an earlier release, or one that was set up by hand. */
function claimant(node: string, key: string, report: Partial<HostReport> | null = {}): Claimant {
  runs += 1;
  const run = `${runs}`;
  const usual = { run, address: '', startedAtMs: 0, uptimeMs: 0, restoredAtMs: 0, servers: [key] };
  const host = report === null ? undefined : { ...usual, ...report };
  return { run, key, node, host, firstSeenMs: 0, startedMs: 0 };
}

describe('two hosts of one datacenter', () => {
  const listed = new Set(['one', 'two']);
  const [original, earlier] = [claimant('one', 'a'), claimant('one', 'a', null)];

  test.each([
    ['a run whose NAT address has changed', original, original, undefined],
    ['an image', claimant('one', 'a'), original, 'copies'],
    ['a restored backup', claimant('nine', 'b', { restoredAtMs: 5 }), original, 'copies'],
    ['a second gateway', claimant('three', 'b'), original, undefined],
    [
      'one that knows less of restores',
      claimant('two', 'b', { restoredAtMs: 5, servers: ['a'] }),
      original,
      undefined,
    ],
    [
      'a new server of a restored datacenter that has no data yet',
      claimant('two', 'b', { servers: [] }),
      claimant('one', 'a', { restoredAtMs: 5 }),
      'unlisted',
    ],
    ['a listed gateway of an earlier release', claimant('two', 'b', null), original, undefined],
    ['an image of an earlier release', claimant('one', 'a', null), earlier, 'copies'],
    ['a backup restored by an earlier release', claimant('nine', 'b', null), earlier, 'unlisted'],
    ['the successor of an earlier release', claimant('one', 'b'), earlier, 'unlisted'],
  ])('%s', (_, newcomer, incumbent, rivalry) => {
    expect(rivalryOf(newcomer, incumbent, listed)).toBe(rivalry);
  });

  test('gateways that were set up by hand may share a certificate', () => {
    expect(rivalryOf(claimant('one', 'a', null), earlier, undefined)).toBeUndefined();
  });

  test('exactly one winsOverRival: who was there first, else who has run longer, whatever its clock says', () => {
    const boaster = { ...claimant('one', 'a'), firstSeenMs: 60_000, startedMs: -1e9 };
    const behind = { ...claimant('one', 'a', { startedAtMs: -1e9 }), startedMs: 60_000 };
    const foundOut = { ...claimant('one', 'a', { refusedBy: 'c' }), startedMs: -1e9 };
    for (const other of [boaster, behind, foundOut, claimant('one', 'b', { restoredAtMs: 5 })]) {
      expect([
        winsOverRival(original, other, listed),
        winsOverRival(other, original, listed),
      ]).toEqual([true, false]);
    }
  });

  describe('after `-take-over`', () => {
    const tookOverAt = (tookOverAtMs: number, report: Partial<HostReport> = {}) =>
      claimant('one', 'a', { progress: { began: 1, committed: 1, tookOverAtMs }, ...report });
    const givenUp = { ...tookOverAt(5), startedMs: -60_000 };
    const outcome = (one: Claimant) => [
      winsOverRival(one, givenUp, listed),
      winsOverRival(givenUp, one, listed),
    ];

    test.each([
      ['an image', tookOverAt(9)],
      ['a restored server', { ...tookOverAt(9, { restoredAtMs: 7 }), key: 'b' }],
    ])('%s that was chosen last winsOverRival at a hub that has just started', (_, chosen) => {
      expect(outcome(chosen)).toEqual([true, false]);
    });

    test.each([
      ['dials long after the other', { ...tookOverAt(9), firstSeenMs: 60_000 }],
      ['was refused since', tookOverAt(9, { refusedBy: 'c' })],
    ])('the chosen host loses if it %s', (_, chosen) => {
      expect(outcome(chosen)).toEqual([false, true]);
    });
  });
});

test('a host is admitted when the primary has found its rival here to be the copy', () => {
  const rules = { id: 'hub/1', shape: DEFAULT_SHAPE, startedNodes: new Map() };
  let remote: Remote = { datacenter: 'shop', tunnels: [], runs: [] };
  let nowMs = 0;
  const dial = (host: HostReport | undefined) => {
    const peer = { id: 'shop/1', role: 'gateway', host } as const;
    const applicant = { tunnel: 1, peer, endpoint: undefined, from: '', key: 'a', node: 'one' };
    const heardAtMs = new Map([[1, Number.POSITIVE_INFINITY]]);
    const now = { nowMs, heardAtMs, expelled: [], primary: 'hub', isCopy: false };
    const ruling = judgeGreeting(rules, remote, { ...applicant, greetedAsCopy: false }, now);
    remote = ruling.remote;
    return ruling.objection;
  };
  const [copy, original] = [claimant('one', 'a').host, claimant('one', 'a').host];
  dial(copy);
  nowMs = 60_000;
  expect(dial(original)).toMatchObject({ isCopy: true });
  remote = { ...remote, tunnels: [] };
  expect(dial(copy && { ...copy, refusedBy: 'c' })).toMatchObject({ isCopy: true });
  expect(dial(original)).toBeUndefined();
});

function gateway(lan: string, wan: string, Meta = {}): ServiceInstance {
  const TaggedAddresses = { wan: { Address: wan, Port: 8443 } };
  const Service = { ID: 'g', Service: 'g', Address: lan, Port: 8443, TaggedAddresses, Meta };
  return { Node: { Node: 'n', Address: lan }, Service };
}

function destinationsOf(own: ServiceInstance, primary = own): Destinations {
  const federationGateways = new Map([
    ['own', [own]],
    ['primary', [primary]],
  ]);
  return new Destinations({ datacenter: 'own', primary: 'primary', federationGateways }, []);
}

describe('the address of another datacenter', () => {
  const published = destinationsOf(gateway('10.1.0.1', '203.0.113.1'));
  const isDialed = (from: Destinations, wan: string, ...beside: ServiceInstance[]): boolean => {
    const other = gateway('10.2.0.1', wan);
    return from.violation(other, [other, ...beside]) === undefined;
  };

  test.each([
    '127.0.0.1',
    '::1',
    '::ffff:127.0.0.1',
    'LOCALHOST',
    '0.0.0.0',
    'fe80::1',
    '10.1.0.1',
  ])('%s is not dialed', (wan) => expect(isDialed(published, wan)).toBe(false));

  test.each(['203.0.113.2', '10.2.0.1', 'west.example'])('%s is dialed', (wan) => {
    expect(isDialed(published, wan)).toBe(true);
  });

  test('a private one is not dialed beside gateways that only dial out', () => {
    const spoke = gateway('10.2.0.2', '', { 'mobius-dials-out': '1' });
    expect(isDialed(published, '10.2.0.1', spoke)).toBe(false);
  });

  test('loopback is dialed in a federation on loopback', () => {
    const [onLoopback, onLan] = [
      gateway('127.0.0.1', '127.0.0.1'),
      gateway('10.1.0.1', '10.1.0.1'),
    ];
    expect(isDialed(destinationsOf(onLoopback), '127.0.0.2')).toBe(true);
    expect(isDialed(destinationsOf(onLan, onLoopback), '127.0.0.2')).toBe(true);
  });

  test('only the primary may be behind a port that a local server forwards', () => {
    const primary = gateway('172.17.0.2', '10.1.0.1');
    const local = destinationsOf(gateway('10.1.0.1', '203.0.113.1'), primary);
    expect(local.violation(primary, [primary])).toBeUndefined();
    expect(isDialed(local, '10.1.0.1')).toBe(false);
  });

  test('a name must not lead to loopback', () => {
    expect(published.resolvedViolation('west.example', '127.0.0.1')).toContain('own host');
    expect(published.resolvedViolation('west.example', '203.0.113.2')).toBeUndefined();
  });

  test('a caller from the internet is forwarded only to the internet', () => {
    const reached = (caller: string) =>
      ['10.2.0.1', 'west.example', '203.0.113.2'].filter((host) =>
        published.mayCall(caller, { host, port: 1 }),
      );
    expect(reached('198.51.100.7')).toEqual(['203.0.113.2']);
    expect(reached('10.1.7.7')).toHaveLength(3);
  });
});

test('the rules of a proxy say what the shape says', () => {
  const names = ['hub', 'shop', 'shop-1', 'shop-2', 'plant'];
  const patterns = [...names, 'shop-*', '*'];
  const shapes = [undefined, ['hub'], ['shop-*']].flatMap((relays) =>
    patterns.flatMap((a) =>
      patterns.map((b): Shape => ({ ...DEFAULT_SHAPE, relays, apart: [[a, b]] })),
    ),
  );
  for (const shape of shapes) {
    for (const own of names) {
      const rules = apartRules(shape, own);
      expect(names.filter((name) => isApartBy(rules, name))).toEqual(
        names.filter((name) => areApart(shape, own, name)),
      );
    }
  }
});

describe('a host that dials after another one with its key has stopped', () => {
  const rules = { id: 'hub/1', shape: DEFAULT_SHAPE, startedNodes: new Map() };
  const at = (began: number, committed = 0, tookOverAtMs = 0) => ({
    progress: { began, committed, tookOverAtMs },
  });

  test.each([
    ['a restart', at(10), dialer(2, {}, at(50)), false],
    ['an image that lacks one write', at(10), dialer(2, {}, at(49)), true],
    ['another server of the spoke', at(10), dialer(2, { key: 'b' }, at(49)), false],
    ['an earlier release', at(10), dialer(2), false],
    ['an image that takes over', at(10), dialer(2, {}, at(49, 0, 7)), false],
    ['the original after a take-over', at(10, 0, 7), dialer(2, {}, at(99)), true],
  ])('%s', (_, first, second, isRefused) => {
    const none = { datacenter: 'shop', tunnels: [], runs: [] };
    const { remote } = judgeGreeting(rules, none, dialer(1, {}, first), circumstances());
    const stopped = {
      ...withProgress(remote, 1, { ...first.progress, committed: 50 }),
      tunnels: [],
    };
    const { objection } = judgeGreeting(rules, stopped, second, circumstances({ nowMs: 60_000 }));
    expect(objection).toEqual(isRefused ? expect.objectContaining({ isCopy: true }) : undefined);
  });
});
