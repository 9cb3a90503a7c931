/** Goal: a write is warned about the calls that it decides on, and about no others. */

import { expect, it } from 'vitest';
import {
  cutOffBy,
  intentionsOf,
  problemOfCall,
} from '../../../src/model/federation/declared-calls.ts';

function call(Source: string, Service: string, Kind = 'calls.denied') {
  const Problem = { Kind, Subject: Service, Cause: `${Source} to ${Service}` };
  return { Source, Service, Place: '', Problem };
}

const CALLS = [call('till', 'stock'), call('web', 'db'), call('web', 'stock', 'calls.no-way')];

it.each([
  [intentionsOf('stock'), ['till to stock']],
  [intentionsOf('*'), ['till to stock', 'web to db']],
  [{ Kind: 'proxy-defaults', Name: 'global' }, ['till to stock', 'web to db']],
  [{ Kind: 'ingress-gateway', Name: 'stock' }, []],
])('after a write of %o', (entry, causes) => {
  expect(cutOffBy(CALLS, entry).shown.map(({ Cause }) => Cause)).toEqual(causes);
});

it('names five causes, each once, and counts the others', () => {
  const calls = [...'aabcdefg'].map((source) => call(source, 'stock'));
  const { shown, rest } = cutOffBy(calls, intentionsOf('stock'));
  expect([shown.length, rest]).toEqual([5, expect.stringMatching(/^2 more calls are cut off/)]);
});

it('does not blame a call for the port of another host', () => {
  const [closed, denied] = [call('till', 'stock', 'calls.port'), call('till', 'stock')];
  expect(problemOfCall([closed], denied)).toBeUndefined();
  expect(problemOfCall([closed, denied], denied)).toBe(denied.Problem);
});

it('warns of the calls that a resolver leads nowhere, also to a service of another name', () => {
  const redirected = { ...call('web', 'stokc'), Service: 'stock' };
  const calls = [call('till', 'stock', 'calls.no-instance'), redirected, call('web', 'db')];
  const { shown } = cutOffBy(calls, { Kind: 'service-resolver', Name: 'stock' });
  expect(shown.map(({ Cause }) => Cause)).toEqual(['till to stock', 'web to stokc']);
});
