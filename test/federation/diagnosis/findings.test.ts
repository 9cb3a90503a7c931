/** Judgements of observations that no simulated fault produces at will. */

import { describe, expect, it } from 'vitest';
import { remedyText } from '../../../src/base/shell/remedy.ts';
import {
  ownCertificateFindings,
  trustFault,
} from '../../../src/federation/diagnosis/certificate-findings.ts';
import {
  copyFindings,
  ownGatewayFindings,
} from '../../../src/federation/diagnosis/datacenter-findings.ts';
import { faultOfDial } from '../../../src/federation/diagnosis/fault.ts';
import { verdictOf } from '../../../src/federation/diagnosis/verdict.ts';
import { sameNameFault } from '../../../src/federation/links/faults.ts';
import {
  GatewayObservation,
  PathProbe,
  SeenCertificate,
  ServerProfile,
  Survey,
} from '../../../src/model/federation/federation-explain.ts';
import { TlsError } from '../../../src/world/errors.ts';

const WEST = ServerProfile.of({ Datacenter: 'west', Primary: 'east', HasLeader: true });

describe('a copy that fails', () => {
  const judged = (LagMs: number) => {
    const Copies = [{ Kind: 'roles', State: 'failing', LagMs, Error: 'no room' }];
    return copyFindings(Survey.of({ Self: WEST, To: 'east', Copying: { Copies, Conflicts: [] } }));
  };

  it('is no fault for ten seconds', () => {
    expect(judged(9_000)).toMatchObject([{ status: 'note' }]);
  });

  it('is then the cause, with its error', () => {
    const cause = 'west has not replicated roles from east for 11 s: no room';
    expect(judged(11_000)).toMatchObject([{ fault: { id: 'copy.failing', cause } }]);
  });
});

it('blames the checks of gateways only if all are critical', () => {
  const withChecks = (...critical: readonly boolean[]) => {
    const Gateways = critical.map((Critical) =>
      GatewayObservation.of({ ExposesServers: true, Critical }),
    );
    return ownGatewayFindings({ ...WEST, ThroughGateways: true, Gateways });
  };
  expect(withChecks(true, false)).toEqual([]);
  expect(withChecks(true, true)).toMatchObject([{ fault: { id: 'gateway.critical' } }]);
});

it('names the refusal of a join, though the other side cannot be asked', () => {
  const { id } = verdictOf({
    from: 'west',
    to: 'east',
    forward: { survey: Survey.of({ Self: WEST, To: 'east', Datacenters: ['east', 'west'] }) },
    backward: { unasked: 'unsupported' },
    refusal: sameNameFault('west', ['10.0.0.1:8300'], ['twin']),
  });
  expect(id).toBe('datacenter.name-taken');
});

describe('of the faults that a walk meets, one is the cause', () => {
  const Self = { ...WEST, Node: 'w1' };
  const walk = (more: Partial<Survey>) =>
    Survey.of({ Self, To: 'east', Datacenters: ['east', 'west'], ...more });
  const east = { ...WEST, Datacenter: 'east', Primary: 'north' };
  const unasked = { unasked: 'unsupported' } as const;

  it.each([
    ['datacenter.unknown', { survey: walk({ Datacenters: ['north', 'south', 'west'] }) }, unasked],
    ['server.cut-off', { survey: walk({}), connectedServer: 'w2' }, unasked],
    ['call.no-way-back', { survey: walk({ CallBack: 'refused' }) }, unasked],
    [
      'agreement.primary',
      { survey: walk({}), connectedServer: 'w2' },
      { survey: walk({ Self: east, To: 'west' }) },
    ],
  ])('%s', (id, forward, backward) => {
    expect(verdictOf({ from: 'west', to: 'east', forward, backward }).id).toBe(id);
  });
});

describe('a server that renews its certificate by itself', () => {
  const Certificate = SeenCertificate.of({ Names: ['west-1.server.west.consul'], ValidToMs: 1 });
  const self = { ...WEST, Renews: true, NowMs: 2, Certificate };

  it('is not sent to make one by hand', () => {
    const [expired] = ownCertificateFindings(self);
    expect(remedyText(expired?.status === 'failed' ? expired.fault.remedy : [])).toMatch(
      /^Under "mobius start", west-1 renews it by itself/,
    );
    const probe = PathProbe.of({ Failed: 'tls', Failure: 'untrusted', Certificate });
    expect(remedyText(trustFault(probe, self, 'north')?.remedy ?? [])).toMatch(
      /"mobius federation invite -trusted NAME"/,
    );
  });

  it.each([
    ['expired', /^Under "mobius start", it renews its own/, /^Create one with "mobius tls cert/],
    ['name-mismatch', /^Under "mobius start", .* correct the address of east/, /^Create one/],
    ['untrusted', /"mobius federation invite -trusted NAME"/, /^Use one ca_file/],
  ] as const)('has its own remedy for a link that fails as %s', (failure, underStart, byHand) => {
    const ends = { from: 'west', to: 'east', local: [], remote: [] };
    const remedy = (renews: boolean): string =>
      remedyText(faultOfDial(new TlsError(failure, 'x509'), { ...ends, renews }).remedy);
    expect(remedy(true)).toMatch(underStart);
    expect(remedy(false)).toMatch(byHand);
  });
});
