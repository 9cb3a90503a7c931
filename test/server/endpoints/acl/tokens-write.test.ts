/** Goal: tokens are created, changed, cloned and deleted by Consul's rules, with its errors. */

import { describe, expect, it } from 'vitest';
import {
  ACLAuthMethod,
  ACLAuthMethodBatchSetRequest,
  ACLToken,
} from '../../../../src/model/acl/acl.ts';
import { tokenHash } from '../../../../src/model/acl/hash.ts';
import { purposeOf } from '../../../../src/model/acl/token-purpose.ts';
import * as method from '../../../../src/rpc/methods/acl.ts';
import { COMMAND_TYPES } from '../../../../src/state/fsm/command-types.ts';
import { tokenByAccessor } from '../../../../src/state/store/read/acl.ts';
import { ZERO_TIME } from '../../../../src/wire/msgpack/time.ts';
import { ANONYMOUS_ID, links, template, timeAt, uuid } from '../../../acl/builders.ts';
import { aclServer, countingRandom, drawnId, UUID } from './acl-server.ts';

type Token = Partial<ACLToken>;

const [MINUTE_NS, DAY_S] = [60e9, 86_400];

/** It has policy 1, role 2, the token 10 with the secret `uuid(11)`, and the auth method `ci`. */
function server(setup: Parameters<typeof aclServer>[0] = {}) {
  const made = aclServer(setup);
  const { state, call } = made;
  state
    .policy(1, '')
    .role(2)
    .token(10, { SecretID: uuid(11), CreateTime: timeAt(-5) });
  const AuthMethods = [ACLAuthMethod.of({ Name: 'ci', Type: 'jwt' })];
  state.apply(COMMAND_TYPES.ACLAuthMethodSet, ACLAuthMethodBatchSetRequest, { AuthMethods });
  return {
    ...made,
    create: (token: Token) =>
      call(method.ACL_TOKEN_SET, { ACLToken: ACLToken.of(token), Create: true }),
    set: (token: Token) => call(method.ACL_TOKEN_SET, { ACLToken: ACLToken.of(token) }),
    clone: (token: Token) => call(method.ACL_TOKEN_CLONE, { ACLToken: ACLToken.of(token) }),
    remove: (TokenID: string, Token = '') => call(method.ACL_TOKEN_DELETE, { TokenID, Token }),
  };
}

describe('a new token', () => {
  it('gets its IDs, its time and its hash, and each link once', async () => {
    const byName = (Name: string) => ({ ID: '', Name });
    const given = { Policies: [byName('p1'), ...links(1)], Roles: [byName('r2'), ...links(2)] };
    const token = await server().set(given);
    expect(token).toMatchObject({
      AccessorID: expect.stringMatching(UUID),
      SecretID: expect.stringMatching(UUID),
      Policies: [{ ID: uuid(1), Name: 'p1' }],
      Roles: [{ ID: uuid(2), Name: 'r2' }],
      CreateTime: timeAt(0),
      ExpirationTime: null,
      Type: '',
      Hash: tokenHash(token),
    });
  });

  it('may bring its own IDs', async () => {
    const ids = { AccessorID: uuid(20), SecretID: uuid(21) };
    expect(await server().create(ids)).toMatchObject(ids);
  });

  it('gets no ID that is in use', async () => {
    const { state, set } = server({ random: countingRandom() });
    state.token(20, { AccessorID: drawnId(1), SecretID: drawnId(2) });
    expect(await set({})).toMatchObject({ AccessorID: drawnId(3), SecretID: drawnId(4) });
  });

  it.each<[Token, object | null]>([
    [{ ExpirationTime: ZERO_TIME }, null],
    [{ ExpirationTTL: MINUTE_NS, ExpirationTime: ZERO_TIME }, timeAt(60)],
    [{ ExpirationTTL: DAY_S * 1e9 }, timeAt(DAY_S)],
    [{ ExpirationTime: timeAt(60) }, timeAt(60)],
    [{ ExpirationTime: timeAt(60, 7) }, timeAt(60, 7)],
    [{ ExpirationTime: timeAt(DAY_S) }, timeAt(DAY_S)],
  ])('lasts between a minute and a day, or for ever: %j', async (given, ExpirationTime) => {
    expect(await server().create(given)).toMatchObject({ ExpirationTime, ExpirationTTL: 0 });
  });

  it.each<[Token, string]>([
    [{ AccessorID: 'x' }, 'Invalid Token: AccessorID is not a valid UUID'],
    [{ SecretID: 'x' }, 'Invalid Token: SecretID is not a valid UUID'],
    [{ AccessorID: uuid(10) }, 'Invalid Token: AccessorID is already in use'],
    [{ AccessorID: uuid(11) }, 'Invalid Token: AccessorID is already in use'],
    [{ SecretID: uuid(10) }, 'Invalid Token: SecretID is already in use'],
    [
      { SecretID: ANONYMOUS_ID },
      'Invalid Token: UUIDs with the prefix "00000000-0000-0000-0000-0000000000" are reserved',
    ],
    [{ AuthMethod: 'ci' }, 'AuthMethod field is disallowed outside of Login'],
    [{ Rules: 'acl = "write"' }, 'Rules cannot be specified for this token'],
    [{ Type: 'management' }, 'Type cannot be specified for this token'],
    [{ Policies: links(9) }, `No such ACL policy with ID "${uuid(9)}"`],
    [{ Policies: [{ ID: '', Name: 'r2' }] }, 'No such ACL policy with name "r2"'],
    [{ Roles: links(1) }, `No such ACL role with ID "${uuid(1)}"`],
    [{ ExpirationTTL: -1e9 }, "Token Expiration TTL '-1s' should be > 0"],
    [
      { ExpirationTTL: MINUTE_NS, ExpirationTime: timeAt(60) },
      'Token Expiration TTL and Expiration Time cannot both be set',
    ],
    [{ ExpirationTime: timeAt(-1) }, 'ExpirationTime cannot be before CreateTime'],
    [
      { ExpirationTime: timeAt(0) },
      'ExpirationTime cannot be less than 1m0s in the future (was 0s)',
    ],
    [
      { ExpirationTime: timeAt(59, 5e8) },
      'ExpirationTime cannot be less than 1m0s in the future (was 59.5s)',
    ],
    [
      { ExpirationTTL: (DAY_S + 1) * 1e9 },
      'ExpirationTime cannot be more than 24h0m0s in the future (was 24h0m1s)',
    ],
  ])('is refused with %j', async (given, text) => {
    const { create, refusal } = server();
    expect(await refusal(() => create(given))).toBe(text);
  });

  it('is not reported as written if it is gone again', async () => {
    const { create, refusal } = server({ raftApply: async () => null });
    expect(await refusal(() => create({}))).toBe('Failed to retrieve the token after insertion');
  });
});

describe('a change of a token', () => {
  const AccessorID = uuid(10);
  const LOGIN = {
    SecretID: uuid(11),
    AuthMethod: 'ci',
    ExpirationTime: timeAt(90),
    CreateTime: timeAt(-5),
  };

  it.each<Token>([{}, { ExpirationTime: ZERO_TIME }, { ...LOGIN, CreateTime: timeAt(7) }])(
    'keeps its secret, its auth method and its times: %j',
    async (given) => {
      const { state, set } = server();
      state.token(10, LOGIN);
      const changed = await set({ AccessorID, Description: 'new', Policies: links(1), ...given });
      expect(changed).toMatchObject({ ...LOGIN, Description: 'new', Policies: [{ Name: 'p1' }] });
    },
  );

  it.each<[Token, string]>([
    [{ AccessorID: 'x' }, 'AccessorID is not a valid UUID'],
    [{ AccessorID: uuid(9) }, `Cannot find token "${uuid(9)}"`],
    [{ AccessorID: uuid(12) }, `Cannot find token "${uuid(12)}"`],
    [{ SecretID: uuid(9) }, 'Changing a tokens SecretID is not permitted'],
    [{ Local: true }, `cannot toggle local mode of ${AccessorID}`],
    [{ AuthMethod: 'ci' }, `Cannot change AuthMethod of ${AccessorID}`],
    [{ ExpirationTTL: MINUTE_NS }, `Cannot change expiration time of ${AccessorID}`],
    [{ ExpirationTime: timeAt(90) }, `Cannot change expiration time of ${AccessorID}`],
    [
      { AccessorID: uuid(13), ExpirationTime: timeAt(91) },
      `Cannot change expiration time of ${uuid(13)}`,
    ],
  ])('is refused with %j', async (given, text) => {
    const { state, set, refusal } = server();
    state.token(12, { ExpirationTime: timeAt(0) }).token(13, { ExpirationTime: timeAt(90) });
    expect(await refusal(() => set({ AccessorID, ...given }))).toBe(text);
  });

  it('neither ends the purpose that `start` gave it, nor gives one', async () => {
    const { state, set, create } = server();
    const Description = 'Datacenter dc1: gateway';
    state.token(12, { Description });
    const tokens = [
      await set({ AccessorID: uuid(12), Description: 'renamed' }),
      await set({ AccessorID, Description }),
      await create({ Description }),
    ];
    expect(tokens.map(purposeOf)).toEqual([Description, '', '']);
  });
});

describe('a clone', () => {
  it('has the rights, the scope and the end of its source, under new IDs', async () => {
    const { state, clone } = server();
    const rights = {
      Policies: [{ ID: uuid(1), Name: 'p1' }],
      Roles: [{ ID: uuid(2), Name: 'r2' }],
      ServiceIdentities: [{ ServiceName: 'web', Datacenters: null }],
      NodeIdentities: [{ NodeName: 'n1', Datacenter: 'dc1' }],
      Local: true,
      ExpirationTime: timeAt(90),
      Description: 'source',
    };
    state.token(12, { ...rights, TemplatedPolicies: [template('builtin/dns')] });
    const copy = await clone({ AccessorID: uuid(12) });
    expect(copy).toMatchObject({ ...rights, TemplatedPolicies: [{ TemplateName: 'builtin/dns' }] });
    expect([copy.AccessorID === uuid(12), copy.SecretID]).toEqual([
      false,
      expect.stringMatching(UUID),
    ]);
    expect((await clone({ AccessorID: uuid(12), Description: 'own' })).Description).toBe('own');
  });

  it.each<[Token, string]>([
    [{ AccessorID: uuid(13) }, 'ACL not found'],
    [{ ExpirationTime: timeAt(0) }, 'ACL not found'],
    [{ AuthMethod: 'ci' }, 'Cannot clone a token created from an auth method'],
    [{ Rules: 'acl = "read"' }, 'Cannot clone a legacy ACL with this endpoint'],
  ])('is refused of a source with %j', async (source, text) => {
    const { state, clone, refusal } = server();
    state.token(12, source);
    expect(await refusal(() => clone({ AccessorID: uuid(12) }))).toBe(text);
  });
});

describe('a deletion', () => {
  it('names the token that it has removed, and writes nothing for an unknown one', async () => {
    const { state, remove } = server();
    expect(await remove(uuid(10))).toBe(uuid(10));
    const { index, view } = state;
    expect(tokenByAccessor(view, uuid(10)).result).toBeNull();
    expect([await remove(uuid(10)), state.index]).toEqual(['', index]);
  });

  it.each([
    ['', 'Accessor ID is missing or an invalid UUID'],
    [ANONYMOUS_ID, 'Delete operation not permitted on the anonymous token'],
    [uuid(10), "Deletion of the request's authorization token is not permitted"],
  ])('of %j is refused', async (accessor, text) => {
    const { remove, refusal } = server();
    expect(await refusal(() => remove(accessor, uuid(11)))).toBe(text);
  });
});
