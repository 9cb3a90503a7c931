/** Goal: a wildcard address is served on every host, with both families where there are both. */

import { expect, it } from 'vitest';
import { mapped, unmapped } from '../../src/world/addresses.ts';
import { systemError } from '../../src/world/errors.ts';
import { openAt } from '../../src/world/node/wildcard.ts';

/** A host that answers each attempt to bind `::` with `code`. */
function boundOn(code: string | null, address: string): Promise<string> {
  return openAt(address, async (bound) => {
    if (bound === '::' && code !== null) throw systemError(code, 'listen');
    return bound;
  });
}

it.each([
  [null, '0.0.0.0', '::'],
  [null, '::', '::'],
  [null, '127.0.0.1', '127.0.0.1'],
  ['EAFNOSUPPORT', '0.0.0.0', '0.0.0.0'],
  ['EAFNOSUPPORT', '::', '0.0.0.0'],
  ['EADDRINUSE', '0.0.0.0', '0.0.0.0'],
])('with the error %s for IPv6, %s is bound as %s', async (code, address, bound) => {
  expect(await boundOn(code, address)).toBe(bound);
});

it(':: is not served with IPv4 alone because its port is in use', async () => {
  await expect(boundOn('EADDRINUSE', '::')).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

it('only IPv4 addresses change on a socket of both families', () => {
  const addresses = ['10.0.0.1', '::1', '::ffff:0:1:2'];
  expect(addresses.map(mapped)).toEqual(['::ffff:10.0.0.1', '::1', '::ffff:0:1:2']);
  expect(addresses.map(mapped).map(unmapped)).toEqual(addresses);
});
