/** Goal: the first management token is made once, and again only for who can write the leader's disk. */

import { expect, it } from 'vitest';
import { ACLReplicationStatus } from '../../../../src/model/acl/rpc.ts';
import * as method from '../../../../src/rpc/methods/acl.ts';
import type { ReplicationAccess } from '../../../../src/server/endpoints/deps.ts';
import { createLog } from '../../../../src/world/log/log.ts';
import { ANONYMOUS_ID, errorOf, MANAGEMENT_ID, timeAt, uuid } from '../../../acl/builders.ts';
import { aclServer, SECONDARY, UUID } from './acl-server.ts';

const TAKEN = 'Provided token cannot be used because a token with that secret already exists.';

/** The bootstrap is its third write. */
function server(setup: Parameters<typeof aclServer>[0] = {}) {
  const [file, lines] = [{ index: 0 }, [] as string[]];
  const remove = async () => {
    file.index = 0;
  };
  const acls = { bootstrapReset: { read: async () => file.index, remove } };
  const made = aclServer({ acls, log: createLog(({ text }) => lines.push(text)), ...setup });
  made.state.policy(0, '', { ID: MANAGEMENT_ID }).token(1, { SecretID: uuid(2) });
  const bootstrap = async (BootstrapSecret = '') => {
    const token = made.call(method.ACL_BOOTSTRAP_TOKENS, { BootstrapSecret });
    await Promise.all([token.catch(() => {}), made.clock.advance(0)]);
    return token;
  };
  return { ...made, file, lines, bootstrap };
}

it.each([
  ['', expect.stringMatching(UUID)],
  [uuid(3), uuid(3)],
])('makes a management token for the secret %j', async (secret, SecretID) => {
  const { bootstrap, lines } = server();
  expect(await bootstrap(secret)).toMatchObject({
    SecretID,
    Description: 'Bootstrap Token (Global Management)',
    Policies: [{ ID: MANAGEMENT_ID }],
    CreateTime: timeAt(0),
  });
  expect(lines).toEqual(['ACL bootstrap completed']);
});

it.each([
  ['is no UUID', 'root', 'uuid string is wrong length'],
  ['another token has', uuid(2), TAKEN],
  ['is the accessor ID of another token', uuid(1), TAKEN],
  ['is reserved', ANONYMOUS_ID, TAKEN],
])('refuses a secret that %s', async (_, secret, text) => {
  const { bootstrap, refusal } = server();
  expect(await refusal(() => bootstrap(secret))).toBe(text);
});

it('works again only with the index of the last bootstrap, and only once', async () => {
  const { bootstrap, refusal, file } = server();
  await bootstrap();
  expect(await refusal(bootstrap)).toBe('ACL bootstrap no longer allowed (reset index: 3)');
  file.index = 2;
  expect(await refusal(bootstrap)).toBe(
    'Invalid bootstrap reset index (specified 2, reset index: 3)',
  );
  file.index = 3;
  await bootstrap();
  expect(await refusal(bootstrap)).toBe('ACL bootstrap no longer allowed (reset index: 4)');
});

it('is refused by a server that cannot confirm that it leads', async () => {
  const verifyLeader = () => Promise.reject(new Error('leadership lost'));
  const { bootstrap, refusal } = server({ consensus: { verifyLeader } });
  expect(await refusal(bootstrap, 'Error')).toBe('leadership lost');
});

it('reports replication only in a secondary that replicates ACLs', async () => {
  const status = ACLReplicationStatus.of({ Enabled: true, SourceDatacenter: 'dc0' });
  const replication = () => ({ acls: { status: () => status } }) as unknown as ReplicationAccess;
  const statusOf = (setup: object) => aclServer(setup).call(method.ACL_REPLICATION_STATUS);
  const none = ACLReplicationStatus.zero();
  expect(await Promise.all([{}, SECONDARY, { replication }].map(statusOf))).toEqual([
    none,
    none,
    status,
  ]);
});

it('without ACLs, the server that is asked answers each ACL method of Consul with that', async () => {
  const { methods } = aclServer({ acls: null });
  const served = aclServer().methods.map((one) => one.method.name);
  const names = [
    ...served,
    ...['Apply', 'Bootstrap', 'Get', 'GetPolicy', 'List'].map((one) => `ACL.${one}`),
  ];
  expect(methods.map((one) => one.method.name).sort()).toEqual(names.sort());
  for (const { method: described, handle } of methods) {
    expect(described.routing).toEqual({ to: 'here' });
    const error = await errorOf(() => handle(null, { remote: null, signal: AbortSignal.abort() }));
    expect(error.message).toBe('ACL support disabled');
  }
});

it('reports no token that is gone again', async () => {
  const { bootstrap, refusal } = server({ raftApply: async () => null });
  expect(await refusal(bootstrap)).toBe('Failed to retrieve the token after insertion');
});
