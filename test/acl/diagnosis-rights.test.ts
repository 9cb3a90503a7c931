/** Goal: a diagnosis token reads little, writes nothing, and ends with the token behind it. */

import { createHash } from 'node:crypto';
import { expect, it, vi } from 'vitest';
import type { Authorizer, Right } from '../../src/acl/authorizer.ts';
import { diagnosisToken, isDiagnosisOf } from '../../src/acl/diagnosis.ts';
import { DiagnosisTokens, onlyDiagnoses, ownDiagnosis } from '../../src/acl/diagnosis-rights.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { AclStore, granted, START_MS, timeAt } from './builders.ts';

const RIGHTS: readonly Right[] = [
  ...(['node:read', 'service:read', 'intention:read', 'operator:read', 'agent:read'] as const),
  ...(['key:read', 'session:read', 'acl:read', 'keyring:read'] as const),
  ...(['node:write', 'service:write', 'operator:write', 'agent:write'] as const),
];
const rightsOf = (may?: Authorizer) => may && RIGHTS.filter((right) => may.allows(right, 'x'));

function server(own?: string) {
  const [state, clock] = [new AclStore(), new ManualClock(START_MS)];
  const tokens = new DiagnosisTokens(state.store, clock, () => own);
  return { state, clock, tokens, of: (secret: string) => tokens.resolve(diagnosisToken(secret)) };
}

it('is derived in the same way by every release', () => {
  const hash = createHash('sha256').update('mobius diagnosis\0secret').digest('hex');
  expect(diagnosisToken('secret')).toBe(`diagnosis-${hash.slice(0, 40)}`);
});

it('belongs to one secret, and never to the empty one', () => {
  const token = diagnosisToken('a');
  expect(isDiagnosisOf(token, 'a')).toBe(true);
  const wrong = [
    isDiagnosisOf(token, 'b'),
    isDiagnosisOf(`${token}0`, 'a'),
    isDiagnosisOf('a', 'a'),
  ];
  expect(wrong).toEqual([false, false, false]);
  for (const own of ['', undefined]) expect(ownDiagnosis(diagnosisToken(''), own)).toBeUndefined();
});

it('reads the catalog and the servers, and the agent of its own node alone', () => {
  const { state, of } = server('own');
  state.token(1, { Description: 'Datacenter dc1: agent n2' });
  expect(rightsOf(of('own'))).toEqual(RIGHTS.slice(0, 5));
  expect(rightsOf(of('s1'))).toEqual(RIGHTS.slice(0, 4));
  const told = [of('own'), of('s1'), granted()].map((may) => may && onlyDiagnoses(may));
  expect(told).toEqual([true, true, false]);
  expect(of('s1')?.allowsByDefault).toBe(false);
});

it.each([
  ['Datacenter west: agent west-1', true],
  ['Datacenter west: replication', true],
  ['Datacenter west: gateway', false],
  ['Datacenter west: agent west-1 and more', false],
  ['Not Datacenter west: replication', false],
  ['', false],
])('exists for a token with the purpose %j: %s', (purpose, exists) => {
  const { state, of } = server();
  state.token(1, { Type: `purpose:${purpose}` });
  expect(of('s1') !== undefined).toBe(exists);
});

it('is not the token itself, and begins and ends with it', async () => {
  const { state, clock, tokens, of } = server();
  const Description = 'Datacenter dc1: replication';
  expect(of('s1')).toBeUndefined();
  state.token(1, { Description }).token(2, { Description, ExpirationTime: timeAt(1) });
  expect([of('s1'), of('s2'), tokens.resolve('s1')].map(Boolean)).toEqual([true, true, false]);
  state.deleteToken(1);
  await clock.advance(1000);
  expect([of('s1'), of('s2')]).toEqual([undefined, undefined]);
});

it('is looked for among the stored tokens only after one of them has changed', () => {
  const { state, tokens, of } = server();
  const scans = vi.spyOn(state.token(1).view, 'rows');
  tokens.resolve('s1');
  expect(scans).not.toHaveBeenCalled();
  for (const secret of ['s1', 's2']) of(secret);
  expect(scans).toHaveBeenCalledOnce();
});
