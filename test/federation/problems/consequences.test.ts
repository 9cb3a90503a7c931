/**
 * Goal: which problems are shown, and under which keys, follows from kinds and fields alone. Neither
 * the wording of a sentence nor the name of a node or datacenter changes it.
 */

import { createHash } from 'node:crypto';
import { afterEach, expect, it, vi } from 'vitest';
import { causesOf } from '../../../src/federation/overview/causes.ts';
import { problemOf } from '../../../src/federation/overview/problems.ts';
import { type Fault, fault, found, worded } from '../../../src/federation/problems/found.ts';
import { PROBLEMS } from '../../../src/federation/problems/table.ts';
import { finding } from '../../../src/federation/status/findings.ts';
import { listFormerKeys } from '../../../src/migrations/federation/acceptances.ts';
import {
  DatacenterStatus,
  FederationStatus,
  LinkStatus,
  ServerStatus,
} from '../../../src/model/federation/federation-status.ts';

afterEach(() => vi.restoreAllMocks());

interface Names {
  readonly server: string;
  readonly spoke: string;
}

/** East has lost one of its servers and a spoke, and west has one server. */
function keys({ server, spoke }: Names): readonly string[] {
  const warnings = (...all: readonly Fault[]) => all.map((one) => finding('warning', one));
  const lost = (from: string) =>
    finding('critical', fault('link.silent', { datacenter: spoke, from, to: spoke }));
  const datacenter = (Name: string, nodes: readonly string[], more: Partial<DatacenterStatus>) =>
    DatacenterStatus.of({
      ...{ Name, Report: 'current', Leader: nodes[0] ?? '', ...more },
      Servers: nodes.map((Node) => ServerStatus.of({ Node, Status: 'alive' })),
      Links: [LinkStatus.of({ To: spoke, State: 'down', ...lost(Name) })],
    });
  const east = datacenter('east', ['e1', 'e2', 'e3'], {
    Findings: warnings(fault('server.lost', { datacenter: 'east', node: 'e3' })),
    Warnings: warnings(
      fault('spare.server', { datacenter: 'east', missing: ['e3'] }),
      fault('backup.old', { datacenter: 'east', store: '' }),
      fault('backup.failing', {
        datacenter: 'east',
        store: spoke,
        keeper: spoke,
        error: 'no path',
      }),
      fault('disk.low', { datacenter: 'east', node: 'e1', path: '/data' }),
      fault('disk.low', { datacenter: 'east', node: 'e2', path: '/data' }),
    ),
  });
  const west = datacenter('west', [server], {
    Warnings: warnings(
      fault('spare.server', { datacenter: 'west', servers: 'one' }),
      ...['/mnt', 's3://b'].map((store) =>
        fault('backup.failing', { datacenter: 'west', store, error: 'full' }),
      ),
    ),
  });
  const Datacenters = [east, west, DatacenterStatus.of({ Name: spoke, Report: 'missing' })];
  const offline = { datacenter: 'east', node: 'e3', isServer: true, services: ['db'] };
  const calls = (service: string) =>
    problemOf(
      found('calls.no-instance', { datacenter: 'west', source: 'web', service, place: 'east' }),
    );
  return causesOf({
    status: FederationStatus.of({ Datacenter: 'east', Primary: 'east', Datacenters }),
    offline: new Map([[spoke, lost('east')]]),
    reported: [problemOf(found('node.offline', offline)), calls('db'), calls('cache')],
    isAccepted: () => false,
  }).map(({ Key }) => Key.replace(`offline:${spoke}`, 'offline:SPOKE'));
}

const USUAL = { server: 'w1', spoke: 'north' };

it('each cause is shown once', () => {
  expect(keys(USUAL)).toEqual([
    ...['node.offline:east:e3', 'calls.no-instance:west:cache', 'backup.old:east'],
    ...['disk.low:east:e1', 'disk.low:east:e2', 'spare.server:west'],
    ...[1, 2].map(() => expect.stringMatching(/^backup\.failing:west:[0-9a-f]{6}$/)),
    'datacenter.offline:SPOKE',
  ]);
  expect(new Set(keys(USUAL)).size).toBe(9);
});

it('rewording every sentence changes no key, and hides no problem', () => {
  const before = keys(USUAL);
  for (const declared of PROBLEMS.values()) {
    vi.spyOn(declared, 'cause').mockReturnValue(
      'The server of north, e1 and w1: something is wrong.',
    );
  }
  expect(keys(USUAL)).toEqual(before);
});

it('neither does a node named server, or a datacenter named backup', () => {
  expect(keys({ server: 'server', spoke: 'backup' })).toEqual(keys(USUAL));
});

it('a warning is still found under the keys that an earlier release gave it', () => {
  const problem = problemOf(found('spare.server', { datacenter: 'west', servers: 'one' }));
  const digest = createHash('sha256').update(problem.Cause).digest('hex').slice(0, 6);
  expect(listFormerKeys(problem, ['server'])).toEqual(
    expect.arrayContaining(['spare.server:west:server', `spare.server:west:${digest}`]),
  );
});

it.each([...PROBLEMS])(
  '%s has a sentence and a remedy, with all fields and with none',
  (kind, declared) => {
    const all = Object.fromEntries(Object.keys(declared.fields).map((name) => [name, ['x']]));
    for (const fields of [all, {}]) {
      const { cause, remedy } = worded(kind, declared, fields);
      expect(JSON.stringify([cause, remedy])).not.toMatch(/undefined|NaN|\[object/);
      expect([cause.length > 0, remedy.length > 0]).toEqual([true, true]);
    }
  },
);
