/** Goal: each text that puts a name into a command gives a shell that name back, and nothing else. */

import { describe, expect, it } from 'vitest';
import { commandLine, inSentence } from '../../../src/base/shell/command.ts';
import { type Remedy, receivedRemedy, remedyText } from '../../../src/base/shell/remedy.ts';
import { DAY_MS } from '../../../src/base/time.ts';
import { refusalText } from '../../../src/cli/first-steps.ts';
import { trustFault } from '../../../src/federation/diagnosis/certificate-findings.ts';
import { unknownDatacenterFindings } from '../../../src/federation/diagnosis/datacenter-findings.ts';
import { lostServersFault } from '../../../src/federation/links/faults.ts';
import { found as foundProblem } from '../../../src/federation/problems/found.ts';
import { explainRemedy, removalRemedy } from '../../../src/federation/problems/remedies.ts';
import { certificateStatus } from '../../../src/federation/status/certificates.ts';
import { gatewayStatuses } from '../../../src/federation/status/gateways.ts';
import { CheckServiceNode } from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import {
  PathProbe,
  SeenCertificate,
  ServerProfile,
  Survey,
} from '../../../src/model/federation/federation-explain.ts';
import {
  FaultStatus,
  type Finding,
  type GatewayStatus,
} from '../../../src/model/federation/federation-status.ts';
import { decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { FolderInUseError } from '../../../src/world/node/folder-lock.ts';
import { HOSTILE_NAMES, pasted } from '../../support/agents/shell.ts';

function sentIn(part: Finding | undefined): Remedy {
  const { RemedyParts } = decode(
    FaultStatus,
    encode(FaultStatus, part?.Fault ?? FaultStatus.zero()),
  );
  return receivedRemedy(RemedyParts);
}

function lostGateway(ID: string): GatewayStatus | undefined {
  const Service = {
    ...CheckServiceNode.zero().Service,
    ID,
    Address: '127.0.0.1',
    Port: 9,
  } as CheckServiceNode['Service'];
  const Checks = [HealthCheck.of({ Status: 'critical' })];
  return gatewayStatuses('west', [CheckServiceNode.of({ Service, Checks })])[0];
}

const REMEDIES: Readonly<Record<string, (name: string) => Remedy | undefined>> = {
  'a lost gateway': (name) => sentIn(lostGateway(name)),
  'a certificate that has ended': (name) => {
    const life = { kind: 'server', subject: '', fromMs: 0, untilMs: 1 } as const;
    return sentIn(certificateStatus(life, { datacenter: name, node: name }, DAY_MS));
  },
  'a certificate with another name': (name) => {
    const Certificate = SeenCertificate.zero();
    const probe = PathProbe.of({
      Failed: 'tls',
      Failure: 'name-mismatch',
      Certificate,
      Node: name,
    });
    return trustFault(probe, ServerProfile.of({ Domain: name }), name)?.remedy;
  },
  'an unknown datacenter': (To) => {
    const [found] = unknownDatacenterFindings(Survey.of({ To }));
    return found?.status === 'failed' ? found.fault.remedy : undefined;
  },
  'a link': (name) => explainRemedy({ from: name, to: name }),
  'lost servers': (to) => lostServersFault({ from: 'east', to }, []).remedy,
  'a primary without its data': (name) =>
    foundProblem('primary.other-cluster', { datacenter: name, source: name }).remedy,
  'a removed datacenter': removalRemedy,
};

describe.each(Object.entries(REMEDIES))('the remedy for %s', (_, remedyFor) => {
  it('gives a shell its arguments, from the text and from the page', () => {
    const commands = HOSTILE_NAMES.flatMap((name) => {
      const remedy = remedyFor(name) ?? [];
      const own = remedy.filter((part) => typeof part !== 'string');
      expect(
        own[0]?.args.some((word) => word.endsWith(name) || word.startsWith(name)),
        name,
      ).toBe(true);
      for (const command of own) expect(remedyText(remedy)).toContain(inSentence(command));
      return own;
    });
    const lines = commands.flatMap((one) => [inSentence(one).slice(1, -1), commandLine(one)]);
    const calls = commands.flatMap(({ program, args }) => [0, 1].map(() => [program, ...args]));
    expect(pasted(lines)).toEqual({ calls, files: [] });
  });
});

it('errors give a shell the names in their commands', () => {
  const lines = HOSTILE_NAMES.flatMap((name) => {
    const inUse = refusalText(new FolderInUseError('', 7), { program: 'mobius', folder: name });
    return [
      inUse.split('beside it: ')[1] ?? '',
      /before "(.*)" agrees\.$/.exec(
        foundProblem('copy.stopped.consent', { datacenter: 'west', source: name, losses: [] })
          .cause,
      )?.[1] ?? '',
    ];
  });
  const { calls, files } = pasted(lines);
  expect(calls.map((call) => call.at(-1))).toEqual(
    HOSTILE_NAMES.flatMap((name) => [`-data-dir=${name}-2`, name]),
  );
  expect(files).toEqual([]);
});
