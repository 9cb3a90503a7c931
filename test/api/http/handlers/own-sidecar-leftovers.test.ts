/** Goal: a refused `expose` names what it has written, and keeps its status. */

import { expect, test } from 'vitest';
import { withLeftovers } from '../../../../src/api/http/handlers/own-sidecar-leftovers.ts';
import { HttpError } from '../../../../src/api/http/message.ts';
import { HostToken } from '../../../../src/model/acl/host-access.ts';

const FULL = new HttpError(507, 'No room.');
const NOTHING = { Service: 'db', node: 'app-1', access: HostToken.zero(), Allow: [] };

test('the refusal names the permit and the intentions, each with its command', () => {
  const granted = { ...NOTHING, access: HostToken.of({ AccessorID: 'a' }), Allow: ['web'] };
  expect(withLeftovers(FULL, granted)).toMatchObject({
    status: 507,
    message:
      'No room. The permit for db stays: "mobius permit -remove app-1 db" removes it. The intentions of -allow stay: "mobius intention delete CALLER db" removes one.',
  });
});

test('a refusal that leaves nothing is unchanged', () => {
  expect(withLeftovers(FULL, NOTHING)).toBe(FULL);
});
