/** Goal: a refused `expose` takes back its new permit, names what stays, and keeps its status. */

import { expect, test } from 'vitest';
import { takeBackPermit } from '../../../../src/api/http/handlers/own-sidecar-leftovers.ts';
import { HttpError } from '../../../../src/api/http/message.ts';
import { HostToken } from '../../../../src/model/acl/host-access.ts';

const FULL = new HttpError(507, 'No room.');
const NOTHING = { Service: 'db', node: 'app-1', access: HostToken.zero(), Allow: [] };
const mustNotRevoke = async (): Promise<boolean> => expect.fail('the permit is not its own');

test.each([
  ['was there before', false, mustNotRevoke],
  ['cannot be taken back', true, async () => false],
])('the refusal names the intentions, and a permit that %s', async (_, IsNew, revoke) => {
  const granted = { ...NOTHING, access: HostToken.of({ AccessorID: 'a', IsNew }), Allow: ['web'] };
  await expect(takeBackPermit(FULL, granted, revoke)).rejects.toMatchObject({
    status: 507,
    message:
      'No room. The permit for db stays: "mobius permit -remove app-1 db" removes it. The intentions of -allow stay: "mobius intention delete CALLER db" removes one.',
  });
});

test('rethrows the original error if no permit or intention is left', async () => {
  const granted = { ...NOTHING, access: HostToken.of({ AccessorID: 'a', IsNew: true }) };
  await expect(takeBackPermit(FULL, NOTHING, mustNotRevoke)).rejects.toBe(FULL);
  await expect(takeBackPermit(FULL, granted, async () => true)).rejects.toBe(FULL);
});
