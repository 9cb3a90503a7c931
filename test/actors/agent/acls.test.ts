/** Goal: a whole server gives each stored token its own turns in the fair queue, and no other secret. */

import { expect, onTestFinished, test } from 'vitest';
import { ANONYMOUS_SECRET } from '../../../src/acl/builtin.ts';
import { ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

const SECRET = '5ec2e700-0000-4000-8000-00000000000b';

test('a token has its own turns from its creation to its deletion', async () => {
  const { ask, running, stop } = await startAclAgent();
  onTestFinished(stop);
  const hasOwnTurns = (secret: string) => running.context.acls?.hasOwnTurns?.(secret);
  expect([ROOT, SECRET, ANONYMOUS_SECRET].map(hasOwnTurns)).toEqual([true, false, false]);

  const body = { SecretID: SECRET, ServiceIdentities: [{ ServiceName: 'web' }] };
  const created = await ask('PUT', '/v1/acl/token', { token: ROOT, body });
  expect(created.status, created.text).toBe(200);
  expect(hasOwnTurns(SECRET)).toBe(true);

  // A request leaves the rights of its token in a cache, which must not outlast the token.
  expect((await ask('GET', '/v1/catalog/services', { token: SECRET })).status).toBe(200);
  const path = `/v1/acl/token/${JSON.parse(created.text).AccessorID}`;
  expect((await ask('DELETE', path, { token: ROOT })).status).toBe(200);
  expect(hasOwnTurns(SECRET)).toBe(false);
});
