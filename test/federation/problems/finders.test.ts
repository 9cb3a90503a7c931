/** Goal: each finder reports what it has seen under the right kind. These are the rarer ones. */

import { expect, it } from 'vitest';
import { remedyText } from '../../../src/base/shell/remedy.ts';
import { removedText } from '../../../src/federation/charter/removed-text.ts';
import { faultOfDial } from '../../../src/federation/diagnosis/fault.ts';
import {
  connectFault,
  noGatewayFault,
  traceFault,
} from '../../../src/federation/diagnosis/path-faults.ts';
import { verdictOf } from '../../../src/federation/diagnosis/verdict.ts';
import {
  lostServersFault,
  noServersFault,
  notJoinedFault,
  sameNameFault,
} from '../../../src/federation/links/faults.ts';
import type { Link } from '../../../src/federation/links/view.ts';
import { claimName } from '../../../src/federation/name-claim.ts';
import { type HealthSources, judgedCalls } from '../../../src/federation/overview/call-health.ts';
import { limited } from '../../../src/federation/overview/datacenter-report.ts';
import { nodeProblem } from '../../../src/federation/overview/nodes.ts';
import { peerRows } from '../../../src/federation/overview/peers.ts';
import { namedProblem } from '../../../src/federation/overview/problems.ts';
import { detourWarnings, NO_PATHS, pathFault } from '../../../src/federation/paths/view.ts';
import { fault as faultOf, found } from '../../../src/federation/problems/found.ts';
import { AGREEMENT_PROBLEMS } from '../../../src/federation/problems/kinds/agreement.ts';
import { announcedConflicts } from '../../../src/federation/replication/announcement.ts';
import { certificateStatus } from '../../../src/federation/status/certificates.ts';
import { RefusedClaims } from '../../../src/federation/status/claims.ts';
import { clockFindings } from '../../../src/federation/status/clocks.ts';
import { datacenterStatus, federationStatus } from '../../../src/federation/status/compose.ts';
import { readDecisions } from '../../../src/federation/status/decisions.ts';
import { faultStatus } from '../../../src/federation/status/findings.ts';
import { ProcessLosses } from '../../../src/federation/status/processes.ts';
import {
  linkFinding,
  type StatusSources,
  serverReport,
} from '../../../src/federation/status/server-report.ts';
import type { MembersView } from '../../../src/model/cluster/member.ts';
import type { RpcPool } from '../../../src/rpc/client/pool.ts';
import { serve } from '../../../src/rpc/method.ts';
import { STATUS_CLAIM_NAME } from '../../../src/rpc/methods/federation-status.ts';
import * as peering from '../../../src/server/peering/faults.ts';
import { Store } from '../../../src/state/store/store.ts';
import { GrpcError } from '../../../src/wire/grpc/status.ts';
import type { GatewayNote } from '../../../src/wire/wanfed/inquiry.ts';
import { TlsError, type TlsFailure } from '../../../src/world/errors.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { Leader } from '../../server/sites/leader.ts';
import { reportedCopies } from '../../support/federation/copies.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const DIALED = { from: 'east', to: 'west', via: '10.0.0.9:8443', local: [], remote: [] };
const NOTE: GatewayNote = {
  place: 'source',
  route: 'to-gateways',
  trouble: 'none',
  similar: '',
  attempts: [],
};

const TO_SERVERS: GatewayNote = {
  ...NOTE,
  place: 'target',
  route: 'to-servers',
  attempts: [{ tag: 1, result: 'connected' }],
};

const tls = (failure: TlsFailure) => faultOfDial(new TlsError(failure, 'no'), DIALED);
const traced = (end: 'closed' | 'tls', ...notes: GatewayNote[]) =>
  traceFault({ notes, end }, 'closed', DIALED);
const stream = (error: Error) => peering.faultOfStream('bank', '10.0.0.9:8503', error);
const detour = {
  to: 'west',
  kind: 'relayed',
  relays: ['hub'],
  problem: 'No.',
  problemAt: '',
} as const;

it.each([
  [
    'tcp.unreachable',
    connectFault('unreachable', DIALED),
    'A server of east cannot reach 10.0.0.9:8443',
  ],
  [
    'proxy.closes',
    traced('closed'),
    'The gateway of west at 10.0.0.9:8443 accepts the connection and closes it',
  ],
  ['server.closes', traced('tls'), 'a server of west, which closes the connection'],
  ['server.silent', traceFault({ notes: [TO_SERVERS], end: 'silent' }, 'timeout', DIALED), 'west'],
  ['proxy.silent', traceFault({ notes: [], end: 'silent' }, 'timeout', DIALED), '10.0.0.9:8443'],
  [
    'route.unknown-server',
    traced('closed', { ...NOTE, place: 'target', route: 'unknown' }),
    'west',
  ],
  [
    'gateway.agent-away',
    traced('closed', { ...NOTE, place: 'target', route: 'unknown', trouble: 'agent-away' }),
    'west',
  ],
  ['gateway.none', noGatewayFault(DIALED), 'east'],
  ['gossip.not-joined', notJoinedFault(DIALED), 'none of its servers is in the WAN pool of east'],
  [
    'route.unknown-datacenter',
    traceFault({ notes: [{ ...NOTE, route: 'unknown' }], end: 'closed' }, 'closed', {
      ...DIALED,
      local: [DIALED.via],
    }),
    'The gateway of east knows no gateway of west',
  ],
  ['way.apart', pathFault('apart', DIALED, undefined), 'keeps east and west apart'],
  ['way.none', pathFault('none', DIALED, undefined), 'No tunnel or relay leads from east to west'],
  ['call.failed', faultOfDial(new Error('odd'), DIALED), 'odd'],
  ['tls.failed', tls('no-protocol'), 'no'],
  ['way.silent', traced('closed', { ...NOTE, way: 'tunnel' }), 'from east to west is open'],
  [
    'way.beyond-relay',
    traced('closed', { ...NOTE, way: 'relayed' }, { ...NOTE, place: 'other' }),
    'the gateway of west is not known there',
  ],
  ['way.no-relay', pathFault('no-relay', DIALED, detour), 'hub does not relay from east to west'],
  [
    'way.relay-full',
    pathFault('relay-full', DIALED, detour),
    'east has reached its limit of connections through hub',
  ],
  ['tls.refused', tls('refused'), 'west refuses the certificate of east (no)'],
  ['tls.name', tls('name-mismatch'), 'The certificate in west has another name'],
  ['tls.not-a-gateway', tls('not-tls'), 'gateway of west belongs to another program'],
  ['tls.version', tls('no-version'), 'east and west share no TLS version'],
  [
    'gossip.servers-lost',
    lostServersFault(DIALED, ['w1', 'w2']),
    'gossip has lost its servers w1, w2',
  ],
  ['gossip.no-servers', noServersFault(DIALED), 'east knows no server of west'],
  [
    'peering.unreachable',
    stream(new Error('refused')),
    'bank at 10.0.0.9:8503 cannot be reached (refused)',
  ],
  [
    'peering.certificate',
    stream(new TlsError('untrusted', 'no')),
    'has a certificate that is not trusted',
  ],
  [
    'peering.follower',
    stream(new GrpcError('FailedPrecondition', 'no')),
    'does not lead its datacenter',
  ],
  [
    'peering.refused',
    stream(new GrpcError('PermissionDenied', 'no')),
    'no longer accepts this peering',
  ],
  ['peering.broken', stream(new GrpcError('Unavailable', 'no')), 'The stream with the peer bank'],
  ['peering.silent', peering.silentFault('bank', 'a:1'), 'bank at a:1 has stopped sending'],
  ['peering.absent', peering.absentFault('bank'), 'The peer bank does not connect'],
  [
    'peering.link-down',
    peering.unlinkedFault('shop'),
    'The link that leads to shop carries no stream',
  ],
  [
    'peering.not-removed',
    peering.unfinishedFault('bank', new Error('full')),
    'bank cannot be removed (full)',
  ],
  [
    'peering.export-failed',
    peering.failedExportFault('bank', 'db', 'large'),
    'bank does not get db: large',
  ],
  [
    'peering.address-closed',
    peering.closedRouteFault('bank', 'private'),
    'refuse calls to the peer bank: private',
  ],
])('%s', (id, fault, words) => {
  expect(fault).toMatchObject({ id, cause: expect.stringContaining(words) });
});

it('the warnings of a detour and of a child process', () => {
  const losses = new ProcessLosses(new ManualClock());
  for (const _ of [1, 2, 3]) losses.note('was killed');
  expect([
    ...detourWarnings('east', { ...NO_PATHS, reports: new Map([['west', detour]]) }),
    ...losses.warnings({ kind: 'gateway', datacenter: 'east', node: 'e1' }),
  ]).toMatchObject([
    { kind: 'way.detour', cause: 'east reaches west only through hub. No.' },
    {
      kind: 'process.failing',
      cause: expect.stringMatching(/3 times in 10 minutes. The last one was killed.$/),
    },
  ]);
});

function sources(own: object): StatusSources {
  const none = () => [];
  return {
    ...{
      datacenter: 'west',
      primaryDatacenter: 'east',
      node: 'w1',
      clock: new ManualClock(),
      store: new Store(),
    },
    ...{
      leading: () => true,
      obstacle: () => undefined,
      links: () => new Map(),
      dials: { refusals: new Map() },
    },
    ...{
      copies: none,
      conflicts: none,
      servers: none,
      warnings: { of: none },
      ownIds: () => new Set(),
    },
    ...{ tls: () => ({ caPem: [] }), server: () => ({}) },
    ...own,
  } as unknown as StatusSources;
}

it.each([
  'server.catching-up',
  'server.installing-snapshot',
  'server.disk-failing',
  'server.disk-stalled',
  'server.stopped',
])('%s', (ID) => {
  const { Findings } = serverReport(sources({ obstacle: () => ID.slice('server.'.length) }));
  expect(Findings).toMatchObject([
    { Fault: { ID, Cause: expect.stringContaining('w1 of west cannot vote') } },
  ]);
});

it('a replica that has stopped shows why, with cause and remedy in its last error', () => {
  const copies = reportedCopies(new ManualClock());
  copies.report({ what: 'begun', kind: 'roles' });
  const ends = { datacenter: 'west', source: 'east' };
  copies.report({
    what: 'stopped',
    stop: { reason: 'token', fault: faultOf('copy.stopped.token', ends) },
  });
  expect(serverReport(sources({ copies: () => copies.view() })).Copies).toMatchObject([
    { Health: 'critical', Fault: { Cause: 'acl.tokens.replication is not set.' } },
  ]);
  expect(copies.view()[0]?.lastError).toMatch(/ not set\. Set it .* replication TOKEN"$/);
});

it('the findings of a conflict, a new link, a missing report and a certificate', () => {
  const tags = { role: 'consul', dc: 'north', primary: 'north' };
  const member = { name: 'n1.north', status: 'alive', tags };
  const wan = { members: new Map([[member.name, member]]) } as unknown as MembersView;
  const names = { datacenter: 'west', primaryDatacenter: 'east' };
  const [conflict] = announcedConflicts(wan, new Store().view(), names);
  expect(conflict?.cause).toBe('north has north as its primary, but west has east.');
  const life = { kind: 'ca', subject: '', fromMs: 0, untilMs: 100 } as const;
  const all = [
    ...serverReport(sources({ conflicts: () => [conflict] })).Findings,
    linkFinding('west', { datacenter: 'east', state: 'unknown', fault: null, sinceMs: 0 } as Link),
    ...federationStatus(sources({}), new Map([['west', { error: 'late' }]]), new Map()).Findings,
    certificateStatus(life, { datacenter: 'west', node: 'w1' }, 99),
  ];
  expect(all.map(({ Fault }) => Fault?.ID)).toEqual([
    ...['primary.two-primaries', 'link.connecting', 'report.missing', 'certificate.expiring'],
  ]);
});

it('a server that gossip has lost, a clock that differs, and a node that was not seen', () => {
  const servers = () => [
    { shortName: 'w2', datacenter: 'west', address: '10.0.0.2', status: 'failed' },
  ];
  const late = { ReportedAt: '2031-01-01T00:00:00Z' };
  const unseen = { name: 'app', isServer: false, state: 'unseen' } as const;
  expect([
    datacenterStatus(sources({ servers, leader: () => 'w1' }), new Map()).Findings.at(-1)?.Fault
      ?.ID,
    clockFindings(sources({}), 'east', late)[0]?.Fault?.ID,
    nodeProblem({ datacenter: 'west', isManaged: true }, unseen, [], '').Problem.Kind,
  ]).toEqual(['server.lost', 'clock.differs', 'node.unseen']);
});

it('an explanation for which nobody could be asked', () => {
  const unasked = { unasked: 'unreachable' } as const;
  const { id } = verdictOf({ from: 'east', to: 'west', forward: unasked, backward: unasked });
  expect(id).toBe('explain.not-asked');
});

it('the problems beyond the first 50 are counted', () => {
  const all = Array.from({ length: 53 }, (_, at) =>
    namedProblem(found('node.stopped', { datacenter: 'east', node: `n${at}`, services: [] })),
  );
  expect(limited('east', all, new Set()).at(-1)?.Problem).toMatchObject({
    ...{ Kind: 'report.more', Health: 'warning', Acceptable: false },
    Cause: expect.stringContaining('east has 3 more problems'),
  });
});

it('a link and a peer of which the leader knows nothing', async () => {
  const shop = new Leader('shop');
  await shop.peering('hub', 'mark');
  await shop.peering('bank');
  const decided = readDecisions({ datacenter: 'shop', store: new Store() });
  const none = { streams: new Map(), warnings: [], links: new Map(), decided, nowMs: 0 };
  const rows = atOnce(peerRows({ datacenter: 'shop', reader: shop.view, ...none }));
  expect(rows.flatMap(({ problems }) => problems.map(({ Problem }) => Problem.Key)).sort()).toEqual(
    [...['peering.unseen:shop:bank', 'site.link-down:shop:hub']],
  );
  const ofFollower = peerRows({ datacenter: 'shop', reader: shop.view, isFollower: true, ...none });
  expect(atOnce(ofFollower).map(({ row }) => row.State)).toEqual(['unknown', 'unknown']);
});

it('a declared call of which another datacenter says nothing', () => {
  const health = {
    ...{ datacenter: 'east', datacenters: new Set(['east']), reader: new Store().view(), nowMs: 0 },
    ...{ byDefault: 'allow', siteLinks: new Map(), ports: [], isLost: () => false },
    links: new Map([['west', { state: 'up' } as Link]]),
    decided: readDecisions({ datacenter: 'east', store: new Store() }),
    likelyFirst: (all) => all,
    presence: () => ({ error: 'west has not answered yet' }),
  } satisfies HealthSources;
  const call = { source: 'web', service: 'db', place: '', isPeer: false };
  expect(atOnce(judgedCalls(health, [call]))).toMatchObject([
    { problem: { Problem: { Key: 'calls.unchecked:web:db@east', Health: 'unknown' } } },
  ]);
});

it('a second group that asks for the name, and a datacenter that was removed', async () => {
  const claims = new RefusedClaims(new ManualClock());
  const objection = faultStatus(sameNameFault('west', ['w1'], ['x\n']));
  const served = claims.watching(serve(STATUS_CLAIM_NAME, () => [objection]));
  await served.handle({}, { remote: null, signal: new AbortController().signal });
  expect(claims.warnings()).toMatchObject([
    {
      kind: 'datacenter.name-claimed',
      cause: expect.stringContaining('w1 and x\\u000a. The second is'),
    },
  ]);
  const pool = { call: () => Promise.reject(new Error(removedText('west'))) };
  const refusal = await claimName(sources({}), pool as unknown as RpcPool);
  expect(refusal).toMatchObject({ found: { id: 'agreement.removed', datacenter: 'west' } });
});

it('does not send a host that is refused as a copy to its firewalls', () => {
  const problem = `east cannot connect to west: it refuses: this host is a copy.`;
  const refused = pathFault('none', DIALED, {
    ...detour,
    kind: 'none',
    problem,
    refusedAs: 'copy',
  });
  expect(remedyText(refused?.remedy ?? [])).toBe(
    'Run "mobius status" in west, which names the hosts that run as east.',
  );
});

it.each(['tls.other-ca', 'tls.refused'] as const)('%s names data from before a rotation', (id) => {
  const ends = { datacenter: 'east', from: 'east', to: 'west', renews: true };
  const { remedy } = faultOf(id, { ...ends, ...(id === 'tls.refused' && { caller: 'east-1' }) });
  expect(remedyText(remedy)).toContain('data from before a rotation, restore a later backup');
});

it('counts the majority of a datacenter without a leader in its raft group, and not in gossip', () => {
  const remedy = remedyText(faultOf('leader.none', { datacenter: 'east' }).remedy);
  expect(remedy).toContain('"mobius operator raft list-peers -stale"');
  expect(remedy).toContain('dropped from that list while it was off does not count');
});

it('does not tell the lost servers of a datacenter to stop the restored one', () => {
  const restart = () => [];
  const remedy = AGREEMENT_PROBLEMS['datacenter.name-taken'].underStart?.({
    ...{ datacenter: 'east', address: 'a:1', peer: 'west', onlyDialsOut: false },
    ...{ restart, publish: restart, startGateway: restart, addGateway: restart },
    ...{ firstGateway: restart, restorePolicies: restart },
  });
  expect(remedyText(remedy ?? [])).toContain(
    'unless it was restored from a backup: then stop the servers that were taken for lost',
  );
});
