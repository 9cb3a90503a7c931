import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  type Invitation,
  invitationText,
  JoinRefusal,
  readInvitation,
} from '../../../src/federation/joining/invitation.ts';

const RUNS = { seed: 1, numRuns: 300 };
const INVITATION: Invitation = {
  kind: 'datacenter',
  name: 'west',
  host: 'east',
  addresses: ['east.example.com:8443', '[2001:db8::1]:8443'],
  pin: 'ab'.repeat(32),
  id: '5f1c09a27be4',
  secret: 'cd'.repeat(16),
};
const TEXT = invitationText(INVITATION);
const place = fc.nat(TEXT.length - 1);

it('is one word that needs no quotes, and survives wrapped lines', () => {
  expect(TEXT).toMatch(/^[\w-]+$/);
  expect(readInvitation(`\ufeff ${TEXT.replace(/.{70}/g, '$&\r\n')}\r\n`)).toEqual(INVITATION);
});

it('is refused with any one character changed, or cut anywhere', async () => {
  const letter = fc.constantFrom(...'ABCabc019-_=+/.');
  const property = fc.property(place, letter, (at, other) => {
    fc.pre(other !== TEXT[at]);
    const reason = at < 8 ? JoinRefusal : /altered or cut short/;
    expect(() => readInvitation(TEXT.slice(0, at) + other + TEXT.slice(at + 1))).toThrow(reason);
    expect(() => readInvitation(TEXT.slice(0, at))).toThrow(reason);
  });
  await fc.assert(property, RUNS);
});

it('names a later version, and other text', () => {
  expect(() => readInvitation(TEXT.replace('1_', '2_'))).toThrow('later version');
  expect(() => readInvitation('west')).toThrow('not an invitation');
});

const SITE = { ...INVITATION, kind: 'site', id: '000000000001' } as const;

it.each<[string, (text: string) => string]>([
  ['quotes', (text) => `“${text}”`],
  ['a wrapped reply', (text) => text.replace(/.{1,60}/g, '> > $&\r\n')],
  ['a mail', (text) => `Hello Anna,\nrun mobius start -join=${text}\nRegards\n\n> ${text}`],
])('is found in %s', (_, decorate) => {
  for (const one of [INVITATION, SITE])
    expect(readInvitation(decorate(invitationText(one)))).toEqual(one);
});

it('is not chosen among several', () => {
  expect(() => readInvitation(`${TEXT}\n${invitationText(SITE)}`)).toThrow('several invitations');
});
