/** Goal: the graph of calls says what holds now, and its drawing has no overlaps. */

import { expect, it } from 'vitest';
import { type Calls, joinedCalls } from '../../../src/api/page/app/data/calls.ts';
import {
  arrowsOf,
  type DeclaredCall,
  type Known,
  servicesOf,
} from '../../../src/api/page/app/views/calls/graph.ts';
import { layoutOf, NARROW, WIDE } from '../../../src/api/page/app/views/calls/layout.ts';
import { joinSiteArrows } from '../../../src/api/page/app/views/calls/site-groups.ts';
import { type Intention, indexOf } from '../../../src/api/page/app/views/intentions/rules.ts';
import { problemOf } from '../../../src/federation/overview/problems.ts';
import { type Found, found } from '../../../src/federation/problems/found.ts';
import { PEER_PLACE } from '../../../src/model/calls/callers.ts';
import { Calls as CallsRecord } from '../../../src/model/catalog/traffic.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';

/** The ends are written as `service@place`. */
function call(from: string, to: string, more: Partial<Calls> = {}): Calls {
  const [Source = '', SourceDatacenter = ''] = from.split('@');
  const [Destination = '', DestinationDatacenter = ''] = to.split('@');
  return CallsRecord.of({
    SeenBy: 'service',
    Source,
    SourceDatacenter,
    Destination,
    DestinationDatacenter,
    ...more,
  });
}

function known(intentions: readonly Intention[] | undefined, ChecksCritical = 0): Known {
  const stock = {
    Name: 'stock',
    Tags: [],
    Nodes: [],
    InstanceCount: 1,
    ChecksWarning: 0,
    ChecksCritical,
  };
  const services = new Map([
    ['hub', new Map([['stock', stock]])],
    ['shop', new Map()],
    ['cut', undefined],
  ]);
  return { accessTo: () => intentions && indexOf(intentions, 'deny'), services };
}

const ALLOWED = [{ SourceName: 'till', DestinationName: '*', Action: 'allow' }] as const;
const OF_PEOPLE = [
  { SourceName: 'people:it', DestinationName: 'stock', Action: 'allow' },
  { SourceName: 'guest:bob', DestinationName: 'stock', Action: 'deny' },
  { SourceName: 'guest:cy', DestinationName: 'wiki', Action: 'allow' },
  { SourceName: 'people:it', SourcePeer: 'acme', DestinationName: 'stock', Action: 'allow' },
  { SourceName: '*', DestinationName: 'stock', Action: 'allow' },
] as const;

it.each([
  ['till@shop', 'stock@hub', known(ALLOWED), 'allowed: allowed by till → *'],
  ['till@shop', 'stock@', known(ALLOWED), 'allowed: allowed by till → *'],
  ['till@shop', 'stock@hub', known([]), 'denied: denied by default'],
  ['till@shop', 'stock@hub', known(undefined), 'unknown: intention not known'],
  ['till@shop', 'stock@hub', known(ALLOWED, 1), 'failing: stock fails in hub'],
  ['till@shop', 'stock@shop', known(ALLOWED), 'failing: stock has no instance in shop'],
  ['till@shop', 'stock@cut', known(ALLOWED), 'unknown: stock is not known in cut'],
  [`till@${PEER_PLACE}hub`, 'stock@hub', known(ALLOWED), 'denied: denied by default'],
  [
    `till@${PEER_PLACE}acme`,
    'stock@hub',
    known([{ ...ALLOWED[0], SourcePeer: 'acme' }]),
    'allowed: allowed by till@acme → *',
  ],
  ['till@shop', `stock@${PEER_PLACE}acme`, known([]), 'unknown: acme decides'],
  // Sidecars count all people under one name, which no intention has.
  ['people:*@hub', 'stock@hub', known(OF_PEOPLE), 'allowed: allowed for people:it'],
  ['people:*@hub', 'stock@hub', known(OF_PEOPLE.slice(1)), 'denied: denied for all people'],
])('judges %s to %s, case %#', (from, to, facts, wanted) => {
  const [arrow] = arrowsOf([call(from, to)], facts);
  expect(`${arrow?.verdict}: ${arrow?.text}`).toBe(wanted);
});

const ENDS = { datacenter: 'shop', source: 'till', service: 'stock' };

function declared(one?: Found, more: Partial<DeclaredCall> = {}): DeclaredCall {
  const Problem = one ? problemOf(one) : null;
  return {
    dc: 'shop',
    Source: 'till',
    Service: 'stock',
    Place: '',
    PeerDecides: false,
    Problem,
    ...more,
  };
}

it.each([
  // One of its instances fails, and another takes the call.
  ['stock@hub', declared(), 'allowed: allowed by till → *'],
  [
    'stock@hub',
    declared(found('calls.port', { ...ENDS, node: 'n', port: ':1', lacks: 'port' })),
    'failing: till in shop cannot call stock: on n, :1 is in use by another program, which gets the calls',
  ],
  [
    'stock@hub',
    declared(found('calls.unchecked', { ...ENDS, error: 'late' })),
    'unknown: It is not known whether till in shop can call stock: late',
  ],
  [`stock@${PEER_PLACE}acme`, declared(undefined, { Place: 'acme' }), 'allowed: allowed by acme'],
  [
    `stock@${PEER_PLACE}acme`,
    declared(undefined, { Place: 'acme', PeerDecides: true }),
    'unknown: acme decides',
  ],
])('shows what the servers say of a call of reach to %s, case %#', (to, judged, wanted) => {
  const arrows = arrowsOf([call('till@shop', to)], known(ALLOWED, 1), [judged]);
  expect(arrows.map(({ verdict, text }) => `${verdict}: ${text}`)).toEqual([wanted]);
});

it('draws a call from a site that nobody has made, and a protocol stops those that were', () => {
  const fields = { datacenter: 'hub', service: 'stock', protocol: 'http', places: ['kiosk'] };
  const ends = { dc: 'hub', Source: '*@kiosk', Place: 'hub' };
  const facts = known([{ ...ALLOWED[0], SourceName: '*', SourcePeer: 'kiosk' }]);
  const arrows = arrowsOf([call(`till@${PEER_PLACE}kiosk`, 'stock@hub')], facts, [
    declared(found('calls.protocol', fields), ends),
  ]);
  expect(arrows.map(({ from, verdict }) => `${from.id} ${verdict}`)).toEqual([
    ...['*@kiosk failing', 'till@kiosk failing'],
  ]);
  expect(servicesOf(arrows, facts).map(({ id }) => id)).toEqual(['*@kiosk', 'stock', 'till@kiosk']);
});

it('counts a call once, whoever has seen or declared it, and draws one arrow for all shops', () => {
  const calls = joinedCalls([
    call('till@shop', 'stock@hub', { SeenBy: 'catalog' }),
    call('till@shop', 'stock@hub', { SeenBy: 'caller', Connections: 5 }),
    call('till@shop', 'stock@hub', { Connections: 3, Refused: 2 }),
    call('till@cut', 'stock@hub', { Connections: 1 }),
    call('@', 'stock@hub', { SeenBy: 'gateway', Connections: 6 }),
    call('web@hub', 'stock@hub', { SeenBy: 'catalog' }),
  ]);
  expect(arrowsOf(calls, known(ALLOWED))).toMatchObject([
    { from: { name: 'web' }, verdict: 'denied', connections: undefined },
    { from: { name: 'till' }, verdict: 'allowed', connections: 4, refused: 2 },
  ]);
});

it('makes no second service of the calls that reached no datacenter during an outage', () => {
  const calls = joinedCalls([
    call('till@shop', 'stock@', { SeenBy: 'caller', Refused: 32 }),
    call('till@shop', 'stock@hub', { Connections: 9 }),
  ]);
  const arrows = arrowsOf(calls, known(ALLOWED));
  expect(arrows).toMatchObject([{ verdict: 'allowed', refused: 32 }]);
  expect(servicesOf(arrows, known(ALLOWED))).toMatchObject([
    { name: 'stock', places: ['hub'], health: 'passing' },
    { name: 'till', health: 'unknown' },
  ]);
});

it('keeps all nodes and labels inside the drawing and apart, also with cycles', () => {
  const wrong = new Set<string>();
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = createSeededRandom(seed);
    const name = () => `s${Math.floor(random.float() * (2 + seed / 4))}`;
    const edges = Array.from({ length: seed }, () => ({ from: name(), to: name() })).filter(
      ({ from, to }) => from !== to,
    );
    const shape = seed % 2 === 0 ? WIDE : NARROW;
    const { width, height, centres, routes } = layoutOf(edges, shape);
    const boxes = [
      ...Array.from(centres.values(), (centre) => ({ ...centre, ...shape.node })),
      ...routes.map(({ label }) => ({ ...label, ...shape.label })),
    ];
    for (const a of boxes) {
      const isInside =
        a.x >= a.width / 2 &&
        a.x + a.width / 2 <= width &&
        a.y >= a.height / 2 &&
        a.y + a.height / 2 <= height;
      const covers = (b: typeof a) =>
        a !== b &&
        2 * Math.abs(a.x - b.x) < a.width + b.width &&
        2 * Math.abs(a.y - b.y) < a.height + b.height;
      if (!isInside || boxes.some(covers)) wrong.add(`seed ${seed}: a box`);
    }
    edges.forEach(({ to }, at) => {
      const [head, centre] = [routes[at]?.points.at(-1), centres.get(to)];
      const distance = head && centre ? Math.hypot(head.x - centre.x, head.y - centre.y) : 0;
      const half = shape.node[shape === WIDE ? 'width' : 'height'] / 2;
      if (Math.abs(distance - half) > 0.01) wrong.add(`seed ${seed}: an arrow`);
    });
  }
  expect([...wrong]).toEqual([]);
});

it('invents no local call from a row that lacks its site', () => {
  const rows = ['stock@', 'stock@shop'].map((to) =>
    call('till@shop', to, { SeenBy: 'caller', Refused: 1 }),
  );
  const arrows = arrowsOf(rows, known([]), [declared(undefined, { Place: 'kiosk' })]);
  expect(arrows.map(({ to }) => to.id)).toEqual(['stock@kiosk']);
});

it('draws the same call of many sites once, and one that differs by itself', () => {
  const sites = ['a', 'b', 'c', 'd'];
  const rows = sites.map((site) =>
    call(`till@${PEER_PLACE}${site}`, 'stock@hub', { Connections: 2 }),
  );
  const intentions = sites.slice(1).map((SourcePeer) => ({ ...ALLOWED[0], SourcePeer }));
  expect(joinSiteArrows(arrowsOf(rows, known(intentions)))).toMatchObject([
    { from: { id: 'till@a' }, verdict: 'denied' },
    { from: { id: 'till@3 sites' }, verdict: 'allowed', connections: 6, sites: ['b', 'c', 'd'] },
  ]);
});
