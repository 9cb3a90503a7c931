/** Remedies follow how the datacenter that must act was started, whoever asks. */

import { expect, it } from 'vitest';
import { remedyText } from '../../../src/base/shell/remedy.ts';
import { fittingRemedy, type Setup } from '../../../src/federation/diagnosis/start-remedies.ts';
import { spareWarnings } from '../../../src/federation/status/spares.ts';
import { AutopilotServerState, AutopilotState } from '../../../src/model/cluster/operator.ts';
import {
  GatewayObservation,
  ServerProfile,
} from '../../../src/model/federation/federation-explain.ts';

const gateway = (Node: string, more: Partial<GatewayObservation> = {}) =>
  GatewayObservation.of({
    Node,
    Lan: `${Node}:8443`,
    ExposesServers: true,
    Started: true,
    ...more,
  });
const started = (Node: string) =>
  ServerProfile.of({ Node, Renews: true, DataDir: '/my data', ConfigFiles: ['/a.hcl', '/b.hcl'] });

function setup(gateways: readonly GatewayObservation[], server?: ServerProfile): Setup {
  return { datacenter: 'west', primary: 'east', gateways, server };
}

function text(id: string, known: Setup, address = 'w1:8443'): string | undefined {
  const remedy = fittingRemedy({ id, address, peer: 'east' }, known);
  return remedy && remedyText(remedy);
}

it('a server prints its own command whole, and says what that of another may lack', () => {
  expect(text('address.wrong-wan', setup([gateway('w1')], started('w1')), 'w.example:443')).toBe(
    `Stop w1, and run "mobius start -data-dir='/my data' -config-file=/a.hcl -config-file=/b.hcl -wan-address=w.example:443" there.`,
  );
  expect(text('address.no-wan', setup([gateway('w1')]))).toBe(
    'Stop w1, and run "mobius start -wan-address=HOST:PORT" there, with its -data-dir and -config-file if it has any.',
  );
});

it('a gateway that was started by hand beside servers of start keeps its remedy', () => {
  const both = setup([gateway('w1'), gateway('app', { Started: false })], started('w2'));
  expect(text('gateway.down', both, 'app:8443')).toBeUndefined();
  expect(text('gateway.down', both)).toMatch(
    /^If w1 is off, start it.* Stop w2, .* -wan-address=HOST:PORT"/,
  );
});

it.each(['w2', 'w3'])('%s stops no second server while one of two gateways works', (node) => {
  const known = setup([gateway('w1', { Critical: true }), gateway('w2')], started(node));
  const warnings = spareWarnings({
    setup: known,
    isFederated: true,
    autopilot: AutopilotState.of({ FailureTolerance: 1 }),
    alive: ['w2', 'w3'],
  });
  expect(warnings.map((one) => remedyText(one.remedy))).toEqual(['Bring back the gateway on w1.']);
  expect(text('gateway.down', known)).not.toContain('Stop');
  expect(text('gossip.servers-lost', known)).toContain('federation expel -datacenter=west');
});

it.each([
  'gateway.none',
  'gateway.token-unknown',
  'gossip.other-key',
  'token.unknown',
  'tls.expired',
])('the remedy for %s names nothing that start refuses, and only under start', (id) => {
  expect(text(id, setup([], started('w1')))).toMatch(
    /^(?!.*(connect gateway|-token|encrypt|tls cert))/,
  );
  expect(text(id, setup([], ServerProfile.of({ Node: 'w1' })))).toBeUndefined();
});

it.each([
  ['one gateway', [gateway('w1')], /Stop w2, .* -wan-address=HOST:PORT"/],
  ['one that dials out', [gateway('w1', { DialsOut: true })], /Stop w2, .* -dial-out"/],
  ['two on one node', [gateway('w1'), gateway('w1')], /Stop w2/],
  ['one of two down', [gateway('w1'), gateway('w2', { Critical: true })], /gateway on w2/],
  ['two', [gateway('w1'), gateway('w2')], undefined],
])('two servers with %s', (_, gateways, remedy) => {
  const found = spareWarnings({
    setup: setup(gateways, started('w2')),
    isFederated: true,
    autopilot: AutopilotState.of({ FailureTolerance: 1 }),
    alive: ['w1', 'w2'],
  });
  const expected = remedy === undefined ? [] : [expect.stringMatching(remedy)];
  expect(found.map((one) => remedyText(one.remedy))).toEqual(expected);
  for (const { kind } of found) expect(kind).toBe('spare.gateway');
});

it.each([
  ['a spoke', 1, { isFederated: true }, ['spare.server']],
  ['a hub of sites', 1, { isHub: true }, ['spare.server']],
  // It is made to run on one host, and its hub reports it at once if it fails.
  ['a site', 1, {}, []],
  ['a site', 2, {}, ['spare.server']],
])('%s with %i servers', (_, count, place, kinds) => {
  const alive = ['w1', 'w2'].slice(0, count);
  const Servers = Object.fromEntries(alive.map((name) => [name, AutopilotServerState.zero()]));
  const found = spareWarnings({
    ...{ setup: setup([], started('w1')), isFederated: false, alive, ...place },
    autopilot: AutopilotState.of({ FailureTolerance: 0, Servers }),
  });
  expect(found.map(({ kind }) => kind)).toEqual(kinds);
});
