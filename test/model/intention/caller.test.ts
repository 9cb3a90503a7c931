/** Goal: each caller has one spelling, which is read back as that caller and no other. */

import { expect, it } from 'vitest';
import {
  callerText,
  coversCaller,
  parseCaller,
  recordedIntention,
  shownRecordName,
} from '../../../src/model/intention/caller.ts';

it.each([
  ['till', 'till', '', 'till'],
  ['default/till', 'till', '', 'till'],
  ['till@shop', 'till', 'shop', 'till@shop'],
  ['till@Shop', 'till', 'shop', 'till@shop'],
  ['peer:shop/till', 'till', 'shop', 'till@shop'],
  ['*@shop', '*', 'shop', '*@shop'],
  ['default/till@shop', 'till@shop', '', 'default/till@shop'],
  ['ann@example.com', 'ann@example.com', '', 'ann@example.com'],
  ['till@', 'till@', '', 'till@'],
])('reads %s', (text, Name, Peer, spelled) => {
  expect(parseCaller(text)).toEqual({ Name, Peer });
  expect(callerText({ Name, Peer })).toBe(spelled);
});

it('reads back what it has written, also from a name in the history', () => {
  const pieces = ['', 'a', '@', '*', '.', '-', 'peer:', 'default'];
  const names = pieces.flatMap((a) => pieces.flatMap((b) => pieces.map((c) => a + b + c)));
  for (const Name of names.filter(Boolean)) {
    for (const Peer of ['', 'shop', 'a.b']) {
      const text = callerText({ Name, Peer });
      expect(parseCaller(text), text).toEqual({ Name, Peer });
      const recorded = recordedIntention({ Name, Peer }, 'db');
      expect(shownRecordName('intention', recorded)).toBe(`${text} -> db`);
    }
  }
});

it('lets a star cover only the callers of its own place', () => {
  const callers = ['till', 'till@shop', 'till@plant'];
  const covered = (source: string) =>
    callers.filter((one) => coversCaller(parseCaller(source), parseCaller(one)));
  expect(['*', '*@shop', 'till', 'web@shop'].map(covered)).toEqual([
    ['till'],
    ['till@shop'],
    ['till'],
    [],
  ]);
});
