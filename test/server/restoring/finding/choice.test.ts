/** Goal: the newest genuine backup is chosen, and each doubt stops the restore with its cause. */

import { describe, expect, test } from 'vitest';
import type { Label } from '../../../../src/federation/backups/label.ts';
import {
  type Candidate,
  choose,
  objectionTo,
  type Trust,
} from '../../../../src/server/restoring/finding/choice.ts';
import type { Finding } from '../../../../src/server/restoring/finding/inspection.ts';

const LAX: Trust = { demandsProof: false, signer: undefined, allowsUnsigned: false };
const labelOf = (signer: string, isProven = false, life = 'one') =>
  ({ signer, isProven, life }) as Label;
const signed = (signer = 'own'): Finding => ({ kind: 'opens', label: labelOf(signer) });
const proven = (life = 'one', signer = 'own'): Finding => ({
  kind: 'opens',
  label: labelOf(signer, true, life),
});
const otherKey = (signer?: string): Finding => ({
  kind: 'other key',
  label: signer === undefined ? undefined : labelOf(signer),
});
const UNSIGNED: Finding = { kind: 'opens', label: undefined };
const BAD: Finding = { kind: 'bad', reason: 'it is cut' };
const UNREADABLE: Finding = { kind: 'unreadable', reason: 'timeout' };

const IS_UNSIGNED =
  'a is unsigned, so anybody who knows the public recovery key may have written it. If you know that your own server has made it, name this backup and add -unsigned';
const NO_PROOF =
  'a has no proof by this recovery key, so anybody who knows the public key may have written it. If its servers were given only the public key, add -signer with the fingerprint that "mobius backup now" printed there, or name this backup and add -unsigned';
const OTHER_KEY = 'a cannot be read: it was encrypted to another recovery key';

test.each<[Finding, Partial<Trust>, string | undefined]>([
  [otherKey(), {}, OTHER_KEY],
  [BAD, { allowsUnsigned: true }, 'a cannot be read: it is cut'],
  [UNREADABLE, {}, 'a cannot be read: timeout'],
  [UNSIGNED, {}, undefined],
  [UNSIGNED, { demandsProof: true }, IS_UNSIGNED],
  [UNSIGNED, { signer: 'own' }, IS_UNSIGNED],
  [UNSIGNED, { demandsProof: true, allowsUnsigned: true }, undefined],
  [signed(), {}, undefined],
  [signed(), { demandsProof: true }, NO_PROOF],
  [signed(), { demandsProof: true, signer: 'own' }, undefined],
  [signed(), { demandsProof: true, allowsUnsigned: true }, undefined],
  [proven(), { demandsProof: true }, undefined],
  [proven(), { signer: 'other', allowsUnsigned: true }, 'a is signed by own, not by other'],
])('the objection to %j with the demands %j', (finding, trust, text) => {
  expect(objectionTo('a', finding, { ...LAX, ...trust })).toBe(text);
});

describe('among the backups a, b, c, from the newest on,', () => {
  function choice(
    findings: readonly Finding[],
    trust: Partial<Trust> = {},
    indexes: number[] = [],
  ) {
    const all = findings.map((finding, at) => ({
      ...{ Name: 'abcd'.charAt(at), datacenter: 'east', finding },
      ...{ atMs: -at, index: indexes[at] ?? 9 - at },
    }));
    const chosen = choose(all as [Candidate, ...Candidate[]], { ...LAX, ...trust }, 's/');
    return 'refusal' in chosen
      ? chosen.refusal
      : [chosen.taken.Name, chosen.earlier?.Name, ...chosen.notes];
  }

  test('one from an old image is taken only after an operator has chosen its history', () => {
    const before = { epoch: 'a', changeIndex: 9, appliedIndex: 9, atMs: 5, chosenAtMs: 0 };
    const stamped = (parts: object): Finding => ({
      kind: 'opens',
      label: { ...labelOf('own'), stamp: { ...before, earlier: [], servers: [], ...parts } },
    });
    const choiceAfter = (lastIndex: number, chosenAtMs: number) =>
      choice([stamped({ epoch: 'b', earlier: [['a', lastIndex]], chosenAtMs }), stamped({})]);
    expect(choiceAfter(8, 0)).toMatch(/gone back in time.*Name one: s\/b is the last/);
    expect(choiceAfter(8, 6)).toEqual(['a', 'b']);
    expect(choiceAfter(9, 0)).toEqual(['a', 'b']);
  });

  const FOREIGN = 'newer, but of another federation or another recovery key';

  test.each<[Finding[], Partial<Trust>, unknown[]]>([
    [[UNSIGNED], {}, ['a', undefined]],
    [[UNSIGNED, UNSIGNED], {}, ['a', 'b']],
    [[signed(), UNSIGNED], {}, ['a', 'b']],
    [[proven(), BAD, signed('other'), proven()], {}, ['a', 'd']],
    [[proven('two'), proven('two'), proven('one')], {}, ['a', 'b']],
    [[otherKey('other'), proven()], {}, ['b', undefined, `a is ${FOREIGN}`]],
    [[otherKey(), otherKey(), proven()], {}, ['c', undefined, `a and 1 more are ${FOREIGN}`]],
    [[signed('other'), signed()], { signer: 'own' }, ['b', undefined, `a is ${FOREIGN}`]],
  ])('one is taken: %#', (findings, trust, chosen) => {
    expect(choice(findings, trust)).toEqual(chosen);
  });

  const forged = (what: string) =>
    `a is ${what}, unlike the backups before it, so it may be forged. The newest that is known to be genuine is s/b`;
  const GIVE_KEY = `${OTHER_KEY}. Give that key, or name s/b, the newest that this key opens`;

  test.each<[Finding[], Partial<Trust>, string]>([
    [[otherKey(), otherKey()], {}, OTHER_KEY],
    [[otherKey(), BAD], {}, 'b cannot be read: it is cut'],
    [[UNSIGNED], { demandsProof: true, allowsUnsigned: true }, IS_UNSIGNED],
    [
      [BAD, proven()],
      { signer: 'own' },
      'a cannot be read: it is cut. The backup before it is s/b',
    ],
    [
      [UNREADABLE, proven()],
      {},
      'a cannot be read: timeout. It may be the newest backup: try again when the store answers',
    ],
    [[otherKey('own'), proven()], {}, GIVE_KEY],
    [[otherKey('other'), UNSIGNED], {}, GIVE_KEY],
    [[UNSIGNED, signed()], {}, forged('unsigned')],
    [[signed('other'), proven()], {}, forged('without a proof by this recovery key')],
    [
      [signed('other'), signed('other'), signed(), UNSIGNED],
      {},
      "several datacenters named east have backups here for this recovery key: two federations share the place, or one was started again without its data, so the newest backup may be empty or another's. Name one, or add -signer: s/a is the newest by other, and s/c is the newest by own",
    ],
    [
      [proven('two'), proven('one'), proven('two'), proven('one')],
      {},
      'two copies of east have made backups at the same time, as after a trial restore. Name one: s/a is the newest of one copy, and s/b of the other',
    ],
  ])('none is taken: %#', (findings, trust, refusal) => {
    expect(choice(findings, trust)).toBe(refusal);
  });

  test('each refusal offers the backup with the most writes, which a wrong clock dates earlier', () => {
    const fullest = 's/c is dated earlier, but has the most writes';
    const lives = [proven('two'), proven('one'), proven('two')];
    expect(choice(lives, {}, [800, 20, 900])).toContain(fullest);
    expect(choice([BAD, proven(), proven()], {}, [850, 800, 900])).toContain(fullest);
    expect(choice(lives, {}, [900, 20, 900])).not.toContain('dated earlier');
    expect(choice(lives, {}, [20, 900, 10])).not.toContain('dated earlier');
  });

  test('the backup with the most writes is offered with a warning if other servers made it', () => {
    const indexes = [5200, 5100, 1_005_000, 4000];
    const warning =
      'Other servers have made s/c, so it may be of a trial restore: check it with "mobius backup verify s/c", adding the flags for keys and signers that you gave here';
    expect(choice([BAD, proven(), proven('trial'), proven()], {}, indexes)).toContain(
      `if a clock was wrong. ${warning}`,
    );
    // Without the backups from before the trial, it looks like a start without data.
    expect(choice([proven(), proven(), proven('trial')], {}, indexes)).toContain(warning);
    expect(choice([BAD, proven(), proven(), proven()], {}, indexes)).toMatch(/a clock was wrong$/);
  });

  test('a start without data is noticed across an upgrade', () => {
    expect(choice([signed(), UNSIGNED], {}, [3, 900])).toContain('s/b has the most writes');
    expect(choice([signed('own'), signed('own'), UNSIGNED, UNSIGNED])).toEqual(['a', 'b']);
  });
});

test('an unsigned backup from before an upgrade is no copy of the datacenter', () => {
  const candidate = (index: number, finding: Finding): Candidate => ({
    Name: `b${index}`,
    datacenter: 'east',
    atMs: index,
    index,
    finding,
  });
  const restored = candidate(3, { kind: 'opens', label: labelOf('own', false, 'two') });
  const choice = choose([restored, candidate(2, signed()), candidate(1, UNSIGNED)], LAX, 's/');
  expect(choice).toMatchObject({ taken: restored, notes: [] });
});
