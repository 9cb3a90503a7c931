/** Goal: each rule by which a gateway admits a tunnel holds, on both sides of its limits. */

import { describe, expect, test } from 'vitest';
import {
  decidesAboutCopy,
  judgeGreeting,
  review,
  rulesOf,
  withoutTunnel,
} from '../../../src/federation/paths/admission.ts';
import type {
  AdmissionRules,
  Applicant,
  Circumstances,
  Remote,
} from '../../../src/federation/paths/admission.types.ts';
import { copyReports, judgeHost, withDial } from '../../../src/federation/paths/copies.ts';
import {
  type Claimant,
  COPY_REFUSAL,
  rivalryOf,
  winsOverRival,
} from '../../../src/federation/paths/rivals.ts';
import type { Site, Topology } from '../../../src/federation/paths/topology.ts';
import { DEFAULT_SHAPE, type Shape } from '../../../src/model/federation/shape.ts';
import type { HostReport } from '../../../src/wire/tunnel/messages.ts';
import {
  circumstances,
  dialer,
  endpointOf,
  hostReport,
} from '../../support/federation/applicants.ts';

const RULES: AdmissionRules = { id: 'hub/1', shape: DEFAULT_SHAPE, startedNodes: new Map() };
const NOBODY: Remote = { datacenter: 'shop', tunnels: [], runs: [] };
const FIRST = 'one at 10.0.0.1 (started 1970-01-01T00:00:01Z)';
const SECOND = 'one at 10.0.0.2 (started 1970-01-01T00:00:02Z)';
const TAKEN = `another host has the tunnel of shop: ${FIRST}`;
const REMEDY =
  'If this host is the copy, stop it. If it is the original, or is to replace that, stop both hosts, and start this one with -take-over';

const apart = (one: string, other: string): Shape => ({ ...DEFAULT_SHAPE, apart: [[one, other]] });

/** What a gateway knows of `shop`, after these hosts have dialed it at the time 0. */
function gateway(dialers: readonly Applicant[], rules = RULES) {
  const known = {
    remote: NOBODY,
    greet(applicant: Applicant, now: Partial<Circumstances> = {}) {
      const ruling = judgeGreeting(rules, known.remote, applicant, circumstances(now));
      known.remote = ruling.remote;
      return ruling.objection;
    },
    close(tunnel: number) {
      known.remote = withoutTunnel(known.remote, tunnel);
    },
  };
  for (const applicant of dialers) known.greet(applicant);
  return known;
}

/** At this time, the host of the first tunnel has just sent something. */
const heardAt = (nowMs: number) => ({ nowMs, heardAtMs: new Map([[1, nowMs]]) });

/** The second host is known to be a copy of the first. */
function withCopy(copy = dialer(2), original = dialer(1)) {
  const hub = gateway([original, copy]);
  expect(hub.greet(copy, heardAt(3000))).toMatchObject({ isCopy: true });
  return hub;
}

describe('whatever other tunnels there are', () => {
  const peer = (id: string, role: 'gateway' | 'server' = 'gateway') => ({ peer: { id, role } });
  const refuses = { peer: { id: 'shop/1', role: 'gateway', refusesCopies: true } } as const;
  const acquitted = { ...refuses, endpoint: endpointOf('shop'), greetedAsCopy: true };

  test.each([
    ['itself', peer('hub/1'), false, 'the address leads back to the gateway that dials it'],
    ['a local server', peer('hub/2', 'server'), false, undefined],
    ['a local gateway', peer('hub/2'), false, undefined],
    ['a local server, at a copy', peer('hub/2', 'server'), true, undefined],
    ['a local gateway, at a copy', peer('hub/2'), true, COPY_REFUSAL],
    ['a remote gateway, at a copy', {}, true, COPY_REFUSAL],
    ['one that knowingly accepts a copy', acquitted, true, undefined],
    ['one that was not told', { ...acquitted, greetedAsCopy: false }, true, COPY_REFUSAL],
    ['one that accepts all copies', { ...acquitted, ...peer('shop/1') }, true, COPY_REFUSAL],
    ['one that has dialed a copy', { ...acquitted, endpoint: undefined }, true, COPY_REFUSAL],
  ])('%s', (_, fields, isCopy, objection) => {
    expect(gateway([]).greet(dialer(1, fields), { isCopy })).toBe(objection);
  });

  test('a copy says why it refuses, and what the operator can do', () => {
    expect(gateway([dialer(1), dialer(2)]).greet(dialer(3), { isCopy: true })).toBe(
      `this host is taken for a second copy of its datacenter, and talks to no other one. ${REMEDY}`,
    );
  });

  test('a datacenter has 64 tunnels at most', () => {
    const dialed = (tunnel: number) => dialer(tunnel, { endpoint: endpointOf('shop') });
    const hub = gateway(Array.from({ length: 63 }, (_, at) => dialed(at)));
    expect(hub.greet(dialed(63))).toBeUndefined();
    expect(hub.greet(dialed(64))).toBe('shop has 64 tunnels to this gateway already');
  });

  test('a stricter shape closes an open tunnel, and says why', () => {
    const { remote } = gateway([dialer(1)]);
    const objection = 'the shape of the federation allows no connection between shop and hub';
    const strict = { ...RULES, shape: apart('hub', 'shop') };
    expect(review(strict, remote, circumstances())).toEqual({
      remote: { ...remote, tunnels: [] },
      refused: [{ tunnel: 1, objection }],
    });
  });

  test('hosts that were dialed, and local ones, are not taken for copies', () => {
    const dialed = { endpoint: endpointOf('shop') };
    for (const [fields, id] of [
      [dialed, 'hub/1'],
      [{}, 'shop/9'],
    ] as const) {
      const rules = { ...RULES, id };
      const { remote } = gateway([dialer(1, fields), dialer(2, fields)], rules);
      expect([remote.tunnels.length, remote.runs]).toEqual([2, []]);
      expect(review(rules, remote, circumstances()).refused).toEqual([]);
    }
  });

  test('only the primary may call this host a copy, unless no tunnel may lead there', () => {
    const believed = (shape: Shape) =>
      [endpointOf('hub'), endpointOf('west'), undefined].map((endpoint) =>
        decidesAboutCopy({ ...RULES, id: 'shop/1', shape }, endpoint, circumstances()),
      );
    expect(believed(DEFAULT_SHAPE)).toEqual([true, false, false]);
    expect(believed(apart('shop', 'hub'))).toEqual([true, true, false]);
  });

  test('the rules list the nodes of datacenters whose gateways all run under start', () => {
    const startedNodes = new Set(['one']);
    const site = { dialsOut: true, endpoints: [] };
    const sites: Topology['sites'] = new Map<string, Site>([
      ['shop', { ...site, startedNodes }],
      ['west', site],
    ]);
    expect(rulesOf('hub/1', { shape: DEFAULT_SHAPE, sites } as Topology)).toEqual({
      ...RULES,
      startedNodes: new Map([['shop', startedNodes]]),
    });
  });
});

describe('a second host with the same key', () => {
  test('is a copy once the first has sent something three seconds later', () => {
    const hub = gateway([dialer(1)]);
    expect(hub.greet(dialer(2), heardAt(1000))).toBe(TAKEN);
    expect(hub.greet(dialer(2), heardAt(3999))).toBe(TAKEN);
    expect(hub.greet(dialer(2), { nowMs: 4000 })).toBe(TAKEN);
    expect(copyReports([hub.remote], 4000)).toEqual([]);
    expect(hub.greet(dialer(2), heardAt(4000))).toEqual({
      reason: `this host is taken for a second copy of shop. The other host is ${FIRST}. ${REMEDY}`,
      isCopy: true,
    });
    expect(hub.remote.tunnels.map(({ tunnel }) => tunnel)).toEqual([1]);
  });

  test('gets the three seconds again against another rival', () => {
    const hub = gateway([dialer(1), dialer(3)]);
    hub.close(1);
    hub.greet(dialer(2));
    const now = { nowMs: 5000, heardAtMs: new Map([[2, 5000]]) };
    expect(hub.greet(dialer(3), now)).toBe(`another host has the tunnel of shop: ${SECOND}`);
  });

  test('is admitted while the first is silent, and refused when that answers again', () => {
    const hub = gateway([dialer(1)]);
    const withSilence = (isSilent: boolean): Remote => ({
      ...hub.remote,
      tunnels: hub.remote.tunnels.map((one) => (one.tunnel === 1 ? { ...one, isSilent } : one)),
    });
    hub.remote = withSilence(true);
    expect(hub.greet(dialer(2))).toBeUndefined();
    const { remote, refused } = review(RULES, withSilence(false), circumstances());
    expect(refused).toEqual([{ tunnel: 2, objection: TAKEN }]);
    expect(remote.tunnels.map(({ tunnel }) => tunnel)).toEqual([1]);
  });

  test('does not lose to a tunnel that this gateway has dialed', () => {
    const hub = gateway([dialer(1), { ...dialer(1), tunnel: 5, endpoint: endpointOf('shop') }]);
    hub.close(1);
    expect(hub.greet(dialer(2))).toBeUndefined();
  });

  test('wins if it has run much longer, though it dials a moment later', () => {
    const hub = gateway([dialer(1)]);
    expect(hub.greet(dialer(2, {}, { uptimeMs: 60_000 }))).toBeUndefined();
  });

  test('stays a copy while the original is away, until that is expelled', () => {
    const restored = dialer(2, { key: 'b' }, { restoredAtMs: 5, servers: ['b'] });
    const hub = withCopy(restored);
    hub.close(1);
    const expelled = (...keys: string[]) => ({
      expelled: keys.map((key) => ({ key, isSealed: false })),
    });
    expect(hub.greet(restored, expelled('c'))).toEqual({
      reason: `this host is taken for a second copy of shop. ${REMEDY}`,
      isCopy: true,
    });
    expect(hub.greet(restored, expelled('c', 'a'))).toBeUndefined();
    expect(copyReports([hub.remote], 0)).toEqual([]);
    expect(hub.greet(restored)).toBeUndefined();
  });

  test('is no longer reported after a take-over, unless it dials again', () => {
    const tookOverAt = (tookOverAtMs: number) => ({
      progress: { began: 1, committed: 1, tookOverAtMs },
    });
    const refused = dialer(2, {}, tookOverAt(0));
    const hub = withCopy(refused, dialer(1, {}, tookOverAt(0)));
    hub.close(1);
    const reported = (nowMs: number) => copyReports([hub.remote], nowMs).map((one) => one.refused);
    expect(reported(4000)).toEqual([SECOND]);
    expect(hub.greet(dialer(3, {}, tookOverAt(4500)), { nowMs: 5000 })).toBeUndefined();
    expect(reported(5000)).toEqual([]);
    hub.greet(refused, { nowMs: 6000 });
    expect(reported(6000)).toEqual([SECOND]);
  });

  test('stays a copy when a third host is found out', () => {
    const hub = withCopy();
    hub.greet(dialer(3, {}, { refusedBy: 'c' }));
    hub.close(1);
    hub.greet(dialer(1));
    hub.close(1);
    expect(hub.greet(dialer(2))).toMatchObject({ isCopy: true });
  });
});

test('a host that calls itself a copy is one, unless its accuser was expelled with a seal', () => {
  const isRefused = (...expelled: Circumstances['expelled']) =>
    gateway([dialer(1, {}, { refusedBy: 'c' })]).greet(dialer(1, {}, { refusedBy: 'c' }), {
      expelled,
    }) !== undefined;
  const other = { key: 'd', isSealed: true };
  expect(isRefused()).toBe(true);
  expect(isRefused(other, { key: 'c', isSealed: false })).toBe(true);
  expect(isRefused(other, { key: 'c', isSealed: true })).toBe(false);
});

test('a gateway that is not listed waits, and is reported, but is never called a copy', () => {
  const rules = { ...RULES, startedNodes: new Map([['shop', new Set(['one'])]]) };
  const unlisted = dialer(2, { key: 'b', node: 'two' }, null);
  const hub = gateway([dialer(1, {}, null), unlisted], rules);
  expect(hub.greet(unlisted, heardAt(3000))).toBe(
    'another host has the tunnel of shop: one at 10.0.0.1',
  );
  expect(copyReports([hub.remote], 3000)).toEqual([
    { of: 'shop', refused: 'two at 10.0.0.2', admitted: 'one at 10.0.0.1' },
  ]);
  hub.close(1);
  expect(hub.greet(unlisted)).toBeUndefined();
});

test('a host whose dial is not recorded is refused', () => {
  const { objection } = judgeHost(NOBODY, dialer(1), undefined, circumstances());
  expect(objection).toBe('this gateway has no record of the dial');
});

describe('the record of dials', () => {
  const textOf = (applicant: Applicant) => withDial(NOBODY, applicant, 0).runs[0]?.text;

  test('describes a host in a text of bounded length', () => {
    expect(textOf(dialer(1, { from: '10.9.9.9' }))).toBe(
      'one at 10.0.0.1 (seen as 10.9.9.9, started 1970-01-01T00:00:01Z)',
    );
    expect(textOf(dialer(1, { node: '' }, null))).toBe('a gateway at 10.0.0.1');
    expect(textOf(dialer(1, { node: 'n'.repeat(200) }, null))).toBe(
      `${'n'.repeat(128)} at 10.0.0.1`,
    );
  });

  test('has 128 processes, and forgets the one without a tunnel that has dialed first', () => {
    let { remote } = gateway([dialer(1), dialer(200, { key: 'b' })]);
    for (const run of [...Array.from({ length: 126 }, (_, at) => at + 2), 2]) {
      remote = withDial(remote, dialer(run), 0);
    }
    const names = () => remote.runs.map(({ run }) => run);
    expect([names().length, ...names().slice(0, 3)]).toEqual([128, 'a 1', 'b 200', 'a 3']);
    remote = withDial(remote, dialer(128), 0);
    expect([names().length, ...names().slice(0, 3)]).toEqual([128, 'a 1', 'b 200', 'a 4']);
  });
});

describe('the report of copies', () => {
  test('names a copy until it has not dialed for 15 seconds', () => {
    const { remote } = withCopy();
    expect(copyReports([remote], 17_999)).toEqual([
      { of: 'shop', refused: SECOND, admitted: FIRST },
    ]);
    expect(copyReports([remote], 18_000)).toEqual([]);
  });

  test('names the original with the same node, among several gateways', () => {
    const hub = gateway([dialer(3, { key: 'b', node: 'two' }), dialer(1), dialer(2)]);
    hub.greet(dialer(2), heardAt(3000));
    expect(copyReports([hub.remote], 3000)).toMatchObject([{ admitted: FIRST }]);
  });

  test('has the first 32 in the order of their names', () => {
    const nodes = Array.from({ length: 33 }, (_, at) => `n${10 + ((at * 7) % 33)}`);
    const { remote } = gateway(nodes.map((node, at) => dialer(at, { node }, { refusedBy: 'c' })));
    expect(copyReports([remote], 0).map(({ refused }) => refused.slice(0, 3))).toEqual(
      nodes.toSorted().slice(0, 32),
    );
  });
});

describe('two hosts', () => {
  const listed = new Set(['one', 'two']);
  type Host = readonly [node: string, key: string, report?: Partial<HostReport>];
  const claimant = (run: string, [node, key, report]: Host, times = {}): Claimant => {
    const host = report && hostReport(0, { servers: [key], ...report });
    return { run, node, key, host, firstSeenMs: 0, startedMs: 0, ...times };
  };

  test.each<[Host, Host, string | undefined]>([
    [['one', 'a', {}], ['two', 'b', { restoredAtMs: 5, servers: ['a'] }], undefined],
    [['one', 'a'], ['one', 'b', { servers: ['a'] }], undefined],
    [['', 'a'], ['one', 'a'], undefined],
    [['one', 'a'], ['', 'a'], undefined],
    [['one', 'a', {}], ['one', 'a'], 'unlisted'],
    [['one', 'a'], ['two', 'a', {}], 'unlisted'],
    [['one', 'a'], ['one', 'b'], 'copies'],
    [['one', 'a', { restoredAtMs: 5 }], ['one', 'b'], 'copies'],
    [['eight', 'a'], ['nine', 'b'], undefined],
  ])('%j and %j are rivals: %s', (a, b, rivalry) => {
    expect(rivalryOf(claimant('1', a), claimant('2', b), listed)).toBe(rivalry);
  });

  const [started, plain]: [Host, Host] = [
    ['one', 'a', {}],
    ['one', 'a'],
  ];
  const reporting = (report: Partial<HostReport>): Host => ['one', 'a', report];
  const stranger: Host = ['nine', 'a', {}];

  test.each<[string, Host, object, Host, object]>([
    ['has dialed over 15 s earlier', stranger, {}, started, { firstSeenMs: 15_001 }],
    ['is listed', started, { firstSeenMs: 15_000 }, stranger, {}],
    ['was never found out', reporting({ restoredAtMs: 5 }), {}, reporting({ refusedBy: 'c' }), {}],
    [
      'was restored earlier',
      reporting({ restoredAtMs: 5 }),
      {},
      reporting({ restoredAtMs: 6 }),
      {},
    ],
    ['has started first', reporting({ startedAtMs: 5 }), {}, reporting({ startedAtMs: 6 }), {}],
    ['has dialed first, without reports', plain, { firstSeenMs: 5 }, started, { firstSeenMs: 6 }],
  ])('the one winsOverRival that %s', (_, winner, ofWinner, loser, ofLoser) => {
    const [a, b] = [claimant('2', winner, ofWinner), claimant('1', loser, ofLoser)];
    expect([winsOverRival(a, b, listed), winsOverRival(b, a, listed)]).toEqual([true, false]);
  });

  test('only the difference of two times counts', () => {
    const at = (run: string, host: Host, firstSeenMs: number) =>
      claimant(run, host, { firstSeenMs });
    expect(winsOverRival(at('2', stranger, 50_000), at('1', started, 70_000), listed)).toBe(true);
    expect(winsOverRival(at('2', stranger, 50_000), at('1', started, 60_000), listed)).toBe(false);
  });

  test('among equals, the lower name winsOverRival', () => {
    const [a, b] = [claimant('1', started), claimant('2', started)];
    expect([winsOverRival(a, b, undefined), winsOverRival(b, a, undefined)]).toEqual([true, false]);
  });
});
