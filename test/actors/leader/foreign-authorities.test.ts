/** Goal: a call that fails neither confirms a second primary nor ends its report. */

import { expect, test } from 'vitest';
import { updateConflicts } from '../../../actors/leader/foreign-authorities.ts';
import { fault } from '../../../src/federation/problems/found.ts';

test('a second primary is reported after two answers, and until an answer ends the conflict', () => {
  const fields = { datacenter: 'east', source: 'west', seen: 'root', trustDomain: 'b' } as const;
  const conflict = { found: fault('primary.two-primaries', fields) };
  const silence = { unknown: 'EOF' };
  let known = updateConflicts({ suspected: new Map(), reported: [] }, []);
  const counts = [conflict, silence, conflict, silence, { found: undefined }].map((look) => {
    known = updateConflicts(known, [['west', look]]);
    return known.reported.length;
  });
  expect(counts).toEqual([0, 0, 1, 1, 0]);
});
