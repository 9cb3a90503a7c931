/** Goal: no fault is hidden behind a warning that is not its cause, or that an operator has accepted. */

import { describe, expect, it } from 'vitest';
import { causesOf } from '../../../src/federation/overview/causes.ts';
import { serviceProblem } from '../../../src/federation/overview/checks.ts';
import { type OverviewSources, overviewOf } from '../../../src/federation/overview/compose.ts';
import { fetchConsulReport } from '../../../src/federation/overview/consul-report.ts';
import { NO_ONSETS } from '../../../src/federation/overview/onsets.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import {
  DatacenterStatus,
  FaultStatus,
  FederationStatus,
  LinkStatus,
  ServerStatus,
} from '../../../src/model/federation/federation-status.ts';
import { DatacenterReport, Problem } from '../../../src/model/federation/overview.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { Store } from '../../../src/state/store/store.ts';

describe('a service with an instance in maintenance', () => {
  const critical = (Node: string, ServiceID: string, CheckID: string, ServiceName = 'web') =>
    HealthCheck.of({ Node, ServiceID, ServiceName, CheckID, Name: CheckID, Status: 'critical' });
  const kindWith = (other: HealthCheck) => {
    const checks = [critical('a', 'web-1', '_service_maintenance:web-1'), other];
    return serviceProblem('east', { name: 'web', checks, hasHealthy: false }, NO_ONSETS).Problem
      .Kind;
  };

  it('fails if its other instance does', () => {
    expect(kindWith(critical('b', 'web-1', 'port'))).toBe('service.failing');
    expect(kindWith(critical('a', 'web-2', 'port'))).toBe('service.failing');
  });

  it('fails if the ID of a check of its other instance only begins like that of a maintenance', () => {
    expect(kindWith(critical('a', 'web-2', '_node_maintenance2'))).toBe('service.failing');
  });

  it('is only in maintenance if that instance or its sidecar is stopped', () => {
    expect(kindWith(critical('a', 'web-1', 'port'))).toBe('service.maintenance');
    expect(kindWith(critical('a', 'proxy', 'port', 'web-proxy'))).toBe('service.maintenance');
  });
});

describe('the causes', () => {
  const warning = (Kind: string, subject: string) =>
    Problem.of({
      Kind,
      Key: Kind,
      Site: 'east',
      Health: 'warning',
      Fields: { node: [subject], service: [subject] },
    });
  const Fault = FaultStatus.of({ ID: 'link.slow', Datacenter: 'west', Cause: 'It is slow.' });
  const slow = LinkStatus.of({ To: 'west', State: 'degraded', Health: 'warning', Fault });
  const kinds = (reported: readonly Problem[], Links: readonly LinkStatus[], accepted = '') => {
    const east = DatacenterStatus.of({
      ...{ Name: 'east', Report: 'current', Leader: 'east-1', Links },
      Servers: ['east-1', 'east-2'].map((Node) => ServerStatus.of({ Node, Status: 'alive' })),
    });
    const status = FederationStatus.of({ Datacenter: 'east', Datacenters: [east] });
    const isAccepted = ({ Kind }: Problem) => Kind === accepted;
    return causesOf({ status, reported, offline: new Map(), isAccepted }).map(({ Kind }) => Kind);
  };

  it('leave out a link only for a server or gateway whose problem is shown', () => {
    const server = warning('node.stopped', 'east-2');
    expect(kinds([server], [slow])).toEqual(['node.stopped']);
    expect(kinds([server], [slow], 'node.stopped')).toContain('link.slow');
    expect(kinds([warning('node.stopped', 'laptop')], [slow])).toContain('link.slow');
  });

  it('leave out failing calls only for a problem that is shown', () => {
    const both = [warning('service.degraded', 'web'), warning('calls.failing', 'web')];
    expect(kinds(both, [])).toEqual(['service.degraded']);
    expect(kinds(both, [], 'service.degraded')).toContain('calls.failing');
  });
});

it('does not take a catalog that ACLs have emptied for a healthy one', async () => {
  const rpc = { call: async () => ({ Nodes: [], Services: new Map(), HealthChecks: [] }) };
  const place = { datacenter: 'west', isManaged: false };
  const { signal } = new AbortController();
  expect(await fetchConsulReport(rpc as unknown as RpcCaller, place, 'token', signal)).toBeNull();
});

it('says what a leader does not report, once the warning of its release is accepted', () => {
  const sources = {
    status: {
      ...{ datacenter: 'east', primaryDatacenter: 'east', store: new Store() },
      ...{
        clock: { now: () => 0 },
        links: () => new Map(),
        conflicts: () => [],
        servers: () => [],
      },
    },
    views: { wan: () => undefined, keptReports: () => new Map() },
    ...{ last: new Map(), tried: () => [], noticed: () => new Map() },
  } as unknown as OverviewSources;
  const kinds = (accepted: readonly string[]) => {
    const status = DatacenterStatus.of({ Name: 'east', Report: 'current', Leader: 'east-1' });
    const site = DatacenterReport.of({
      Releases: ['1.3.0', '1.2.0'].map((Release) => ({ Release, Nodes: 1, Names: [] })),
      Accepted: accepted.map((Key) => ({ Key, At: '2027-01-01T00:00:00Z' })),
    });
    const reports = { status: { status, index: 1 }, site, isConsul: false };
    const { Problems } = overviewOf(sources, new Map([['east', { status: reports, index: 1 }]]));
    return Problems.map(({ Kind }) => Kind).filter((kind) => /^re(lease|port)\./.test(kind));
  };
  expect(kinds([])).toEqual(['release.behind']);
  expect(kinds(['release.behind:east'])).toEqual(['report.partial']);
});
