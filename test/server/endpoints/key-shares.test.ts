/** `KeyShare.*` on a server: who may ask, what is refused, and what each caller sees. */

import { describe, expect, test } from 'vitest';
import { PolicyAuthorizer } from '../../../src/acl/authorizer.ts';
import { parseRules } from '../../../src/acl/parse.ts';
import {
  ACLPolicy,
  ACLPolicyBatchSetRequest,
  ACLRole,
  ACLRoleBatchSetRequest,
  ACLToken,
} from '../../../src/model/acl/acl.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import {
  PullReply,
  PullRequest,
  ShareOffer,
  type ShareRequest,
} from '../../../src/model/kv/key-share.ts';
import type { RpcMethod, RpcOrigin } from '../../../src/rpc/method.ts';
import * as method from '../../../src/rpc/methods/key-share.ts';
import type { ServerAcls } from '../../../src/server/endpoints/deps.ts';
import { type KeyShareDeps, keyShareEndpoints } from '../../../src/server/endpoints/key-shares.ts';
import { ShareSource } from '../../../src/server/shares/source.ts';
import { NO_SHARING } from '../../../src/server/shares/view.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import type { TlsHandshake } from '../../../src/world/world.ts';
import { sessionId } from '../../support/store/store-harness.ts';
import { Datacenter, NEVER, settled, share } from '../shares/datacenter.ts';

const rightsOf = (rules: string) => new PolicyAuthorizer([parseRules(rules)], 'deny');
/** The secret of a token is the text of its rules. */
const aclsOf = (token: ACLToken | null = null, defaultPolicy = 'deny') =>
  ({ resolve: rightsOf, tokenOf: () => token, defaultPolicy }) as unknown as ServerAcls;
const certificateOf = (servername: string) => ({ tls: { servername } as TlsHandshake });

function server(more: Partial<KeyShareDeps> = {}) {
  const hub = new Datacenter().put({ 'p/a': '1' });
  const common = {
    ...hub,
    leading: () => true,
    confirmLeader: async () => {},
    others: () => ['shop', 'shop-2', 'plant'],
    silenceCause: () => '',
  };
  const served = keyShareEndpoints({
    ...{ ...common, source: new ShareSource(common), acls: null },
    sharing: () => NO_SHARING,
    downSinceMs: () => undefined,
    olderServers: () => [],
    isServerOf: (tls, datacenter) => tls.servername === datacenter,
    pull: async () => PullReply.zero(),
    pullAtLeader: async ({ Replica }) => PullReply.of({ Version: `of the leader for ${Replica}` }),
    ...more,
  });
  const call = async <Request, Reply>(
    called: RpcMethod<Request, Reply>,
    request: Partial<Request>,
    origin: Partial<RpcOrigin> = {},
  ) =>
    (await served
      .find((one) => one.method.name === called.name)
      ?.handle(
        { ...called.request.zero(), ...request },
        { remote: null, signal: NEVER, ...origin },
      )) as Reply;
  const set = async (request: Partial<ShareRequest>) =>
    (await call(method.KEY_SHARE_SET, { Prefix: 'p/', To: ['shop'], ...request })).Refusal;
  return { hub, call, set };
}

test.each([method.KEY_SHARE_SET, method.KEY_SHARE_DELETE, method.KEY_SHARE_ANNOUNCE])(
  '$name needs a server that is sure to lead',
  async (called) => {
    const { call } = server({ confirmLeader: () => Promise.reject(new Error('leadership lost')) });
    await expect(call(called as RpcMethod<unknown, unknown>, {})).rejects.toThrow(
      'leadership lost',
    );
  },
);

describe('a new share', () => {
  const BAD_PREFIX = 'the prefix must have 1 to 512 characters, and not begin with a slash';
  const odd = (name: string) =>
    `"${name}" is neither the name of a datacenter nor a pattern such as 'shop-*'`;

  test.each([
    [{ Prefix: '' }, BAD_PREFIX],
    [{ Prefix: '/p' }, BAD_PREFIX],
    [{ Prefix: 'p'.repeat(513) }, BAD_PREFIX],
    [{ To: [] }, 'name at least one datacenter'],
    [{ To: ['shop', 'a shop'] }, odd('a shop')],
    [{ To: [''] }, odd('')],
    [{ To: ['x'.repeat(65)] }, odd('x'.repeat(65))],
    [{ Overwrite: ['X'.repeat(81)] }, odd('X'.repeat(80))],
    [{ To: ['shop', 'hub'] }, 'hub is the source: name other datacenters'],
    [
      { To: ['shop', 'new'] },
      "hub knows no datacenter new. A pattern such as 'new*' also covers those that join later",
    ],
    [{ To: ['kiosk'] }, 'the site kiosk gets keys only from its hub west'],
  ])('is refused before the owner is asked (%#)', async (request, refusal) => {
    const { hub, set } = server();
    const sites = [['kiosk', { version: 1, removed: false, hub: 'west', key: 'k' }]];
    hub.setRow('members-secret-sites', { sites });
    expect([await set(request), hub.requested]).toEqual([refusal, []]);
  });

  test.each([{ Prefix: 'p'.repeat(512) }, { To: ['*', 'later_9-*'] }])(
    'is stored (%#)',
    async (request) => {
      const { hub, set } = server();
      expect(await set(request)).toBe('');
      expect(hub.row('key-shares')).toEqual({
        shares: [share(request.Prefix ?? 'p/', request.To?.join(' '))],
      });
    },
  );

  test('is refused in a site, beside older servers, and by the owner', async () => {
    const site = server();
    await site.hub.becomeSiteOf('west');
    expect(await site.set({})).toBe('hub is an untrusted site, which shares no keys');
    expect(await server({ olderServers: () => ['s1', 's2'] }).set({})).toBe(
      'these servers do not know shared keys: s1, s2. Upgrade or remove them first',
    );
    const replica = server();
    replica.hub.follows('west', settled('p/'));
    expect(await replica.set({})).toContain('are a replica');
  });

  test('is refused if the prefix is too large', async () => {
    const { hub, set } = server();
    hub.state.kv('set', 'p/large', { Value: new Uint8Array(64 * 2 ** 20) });
    expect(await set({})).toContain('the prefix has 2 keys with 65 MiB');
  });

  test('has a yes only for its own datacenters that exist now', async () => {
    const { hub, set } = server();
    await set({ To: ['shop*'], Overwrite: ['*-2', 'plant', 'shop-later'] });
    expect(hub.row('key-shares')).toMatchObject({ shares: [{ overwrite: ['shop-2'] }] });
  });

  test.each([
    ['empty/', true, true],
    ['empty/', false, false],
    ['p/', true, false],
  ])(
    'of %s with -allow-empty=%s may empty the replicas: %s',
    async (Prefix, AllowEmpty, mayEmpty) => {
      const { hub, set } = server();
      await set({ Prefix, AllowEmpty });
      expect(hub.row('key-shares')).toMatchObject({ shares: [{ mayEmpty }] });
    },
  );
});

describe('the token of a new share', () => {
  const WHY = 'a share writes keys in other datacenters';
  const WRITES = 'key_prefix "p/" { policy = "write" }';
  const DENIES = 'key "p/secret" { policy = "deny" }';
  const LATER = 'those that join later, which a pattern covers';

  /** `policies`: the rules of each, and the datacenters in which it is valid. They come by a role. */
  function sharing(policies: readonly string[][], To: string[], defaultPolicy?: string) {
    const Policies = policies.map(([Rules = '', ...Datacenters], at) =>
      ACLPolicy.of({ ID: sessionId(at + 1), Name: `policy-${at}`, Rules, Datacenters }),
    );
    const role = ACLRole.of({ ID: sessionId(99), Name: 'role', Policies });
    const { hub, set } = server({ acls: aclsOf(ACLToken.of({ Roles: [role] }), defaultPolicy) });
    hub.state.apply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, { Policies });
    const roles = { Roles: [role], AllowMissingLinks: false };
    hub.state.apply(COMMAND_TYPES.ACLRoleSet, ACLRoleBatchSetRequest, roles);
    return set({ To });
  }

  test.each([
    [[[WRITES]], ['*'], ''],
    [[[WRITES, 'hub', 'shop']], ['shop'], ''],
    [
      [
        [WRITES, 'hub'],
        [WRITES, 'shop', 'plant'],
      ],
      ['shop', 'plant'],
      '',
    ],
    [[[WRITES, 'hub', 'shop']], ['shop', 'plant'], 'plant'],
    [
      [
        [WRITES, 'hub'],
        ['', 'shop'],
      ],
      ['shop'],
      'shop',
    ],
    [[[WRITES], [DENIES, 'shop-2']], ['shop*'], 'shop-2'],
    [[[WRITES, 'hub', 'shop', 'plant']], ['shop', 'pl*'], LATER],
    [[[WRITES, 'hub', 'plant', '']], ['pl*'], LATER],
  ])('with the policies %j, for %j, lacks the right in %j', async (policies, to, where) => {
    expect(await sharing(policies, to)).toBe(
      where &&
        `${WHY}, and the policies of this token do not let it write the whole prefix in ${where}`,
    );
  });

  test('needs no policy in a replica if the default policy allows all', async () => {
    expect(await sharing([[WRITES, 'hub']], ['*'], 'allow')).toBe('');
  });

  test('that suffices does not spare the other checks', async () => {
    const { set } = server({ acls: aclsOf(ACLToken.zero()), olderServers: () => ['s1'] });
    expect(await set({})).toContain('these servers do not know shared keys');
  });

  test('must still exist when it is checked for the replicas', async () => {
    const { hub, set } = server({ acls: aclsOf(null) });
    await expect(set({})).rejects.toThrow('ACL not found');
    expect(hub.requested).toEqual([]);
  });

  test('must be global', async () => {
    expect(await server({ acls: aclsOf(ACLToken.of({ Local: true })) }).set({})).toBe(
      `${WHY}, so it needs a global token, and this one is local`,
    );
  });
});

describe('ending a share', () => {
  const NAME_NONE = 'all prefixes of a source are given up together: name none';

  test.each([
    [{ Prefix: 'p/', To: ['shop'] }, '', ['unshare', { prefix: 'p/', to: ['shop'] }]],
    [{ Prefix: 'x/' }, 'hub does not share "x/"', ['unshare', { prefix: 'x/', to: [] }]],
    [{ Source: 'west' }, '', ['release', { source: 'west', offered: [] }]],
    [{ Source: 'west', Prefix: 'w/' }, NAME_NONE, undefined],
    [{ Source: 'west', To: ['shop'] }, NAME_NONE, undefined],
    [{ Source: 'north' }, 'hub gets no keys from north', undefined],
  ])('with %j answers %j', async (request, Refusal, change) => {
    const { hub, call } = server();
    hub.shares(share('p/')).follows('west', settled('w/'));
    expect(await call(method.KEY_SHARE_DELETE, request)).toEqual({ Refusal });
    expect(hub.requested[0]).toEqual(change);
  });
});

describe('the list', () => {
  test.each([
    ['', []],
    ['key_prefix "" { policy = "read" }', ['p/', 'p/q/', 'w/']],
    ['acl = "write"', ['p/', 'p/q/', 'w/']],
    ['key_prefix "w/" { policy = "read" }', ['w/']],
    ['key "p/a" { policy = "read" }', ['p/']],
    ['key_prefix "p/q/" { policy = "write" }', ['p/', 'p/q/']],
    ['key_prefix "" { policy = "read" } key_prefix "p/q" { policy = "deny" }', ['p/', 'w/']],
  ])('shows a token with %j the prefixes %j', async (rules, prefixes) => {
    const { hub, call } = server();
    hub.shares(share('p/'), share('p/q/')).follows('west', settled('w/'));
    const whole = await call(method.KEY_SHARE_LIST, {});
    const { shown = () => whole } = method.KEY_SHARE_LIST.needs;
    const seen = shown(whole, rightsOf(rules), DCSpecificRequest.zero()) as typeof whole;
    expect(seen.Datacenter).toBe('hub');
    expect([...seen.Shared, ...seen.Received].map(({ Prefix }) => Prefix)).toEqual(prefixes);
  });
});

test.each([
  ['north', 1, ['north hub'], [['follow', { source: 'north' }]]],
  ['north', 0, ['north hub'], []],
  ['west', 1, [], []],
  ['hub', 1, [], []],
])(
  'an announcement of %s, which has %i offers, is believed only after asking a new source',
  async (Source, length, expected, changes) => {
    const asked: string[] = [];
    const { hub, call } = server({
      pull: async (source, { Replica }) => {
        asked.push(`${source} ${Replica}`);
        return PullReply.of({ Offers: Array.from({ length }, () => ShareOffer.zero()) });
      },
    });
    hub.follows('west');
    expect(await call(method.KEY_SHARE_ANNOUNCE, { Source })).toBe(true);
    expect([asked, hub.requested]).toEqual([expected, changes]);
  },
);

describe('a pull', () => {
  function pulling(request: Partial<PullRequest>, origin: object, more: Partial<KeyShareDeps>) {
    const { hub, call } = server(more);
    hub.shares(share('p/', '*')).hasRemoved('old');
    return call(method.KEY_SHARE_PULL, PullRequest.of({ Replica: 'shop', ...request }), origin);
  }

  test.each([
    ['no ACLs', {}, {}, null],
    ['the certificate of the replica', {}, certificateOf('shop'), aclsOf()],
    ['the certificate of a local server', {}, certificateOf('hub'), aclsOf()],
    ['a token that writes ACLs', { Token: 'acl = "write"' }, {}, aclsOf()],
  ])('is answered with %s', async (_, request, origin, acls) => {
    expect((await pulling(request, origin, { acls })).Offers).toMatchObject([{ Prefix: 'p/' }]);
  });

  test.each([
    ['nothing', {}, {}],
    ['the certificate of another datacenter', {}, certificateOf('plant')],
    ['a lesser token', { Token: 'acl = "read" operator = "write"' }, {}],
  ])('is refused with %s', async (_, request, origin) => {
    await expect(pulling(request, origin, { acls: aclsOf() })).rejects.toThrow(
      'Permission denied: to get shared keys, the servers of shop need their certificate, or an acl.tokens.replication with acl = "write"',
    );
  });

  test.each(['old', '', 'Shop', 'shop\n'])(
    'of %j is refused even without ACLs',
    async (Replica) => {
      await expect(pulling({ Replica }, {}, {})).rejects.toThrow(
        'Permission denied: the caller is no datacenter of this federation',
      );
    },
  );

  test('is passed on to the leader once', async () => {
    const follower = { leading: () => false };
    expect((await pulling({}, {}, follower)).Version).toBe('of the leader for shop');
    await expect(pulling({}, { hops: 1 }, follower)).rejects.toThrow('No cluster leader');
  });

  test('of a site counts under the name that its link has proved', async () => {
    const { hub, call } = server();
    hub.shares(share('p/', 'kiosk'), share('q/', 'shop'));
    const pull = (origin: object) => call(method.KEY_SHARE_SITE_PULL, { Replica: 'shop' }, origin);
    expect((await pull({ site: 'kiosk' })).Offers).toMatchObject([{ Prefix: 'p/' }]);
    await expect(pull({})).rejects.toThrow('only an untrusted site may call this');
  });
});
