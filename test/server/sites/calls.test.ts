/** Which calls go through a link, in either direction, and without which secrets. */

import { describe, expect, test } from 'vitest';
import { AnsweredError, type SiteLink } from '../../../src/federation/sites/link.ts';
import { SiteRequest } from '../../../src/model/federation/site.ts';
import { type RpcOrigin, serve } from '../../../src/rpc/method.ts';
import { STATUS_PING } from '../../../src/rpc/methods/status.ts';
import { callSite, type SiteCallDeps, siteRouting } from '../../../src/server/sites/calls.ts';
import { decode, encode, str } from '../../../src/wire/msgpack/schema.ts';
import type { TlsHandshake } from '../../../src/world/world.ts';
import { NEVER } from '../shares/datacenter.ts';
import { type Asking, methodNamed, Question } from './calling.ts';
import { Leader, notingLink, outcomeOf } from './leader.ts';

const GET = methodNamed('KVS.Get');
const PULL = methodNamed('Test.Pull', { forSites: true });
const REPLY = Buffer.from(encode(str, 'reply'));
const UNREACHABLE = 'Remote DC has no server currently reachable';
const WAITS = { MinQueryIndex: 5, MaxQueryTime: 16e9 };

function routing(leader: Leader, more: object = {}) {
  const sent: unknown[][] = [];
  const noting =
    (reply: unknown) =>
    async (...call: unknown[]) =>
      sent.push(call) && reply;
  const { link } = notingLink({ call: noting(REPLY) as SiteLink['call'] });
  leader.end('hub', { link });
  const route = siteRouting({
    ...leader,
    rpc: () => ({ call: noting({ Body: REPLY }) }),
    pool: { call: noting('of the leader') },
    router: () => ({ leading: true, leader: null, datacenters: [] }),
    isOwnServer: ({ servername }: TlsHandshake) => servername === 'own',
    ...more,
  } as unknown as SiteCallDeps);
  const call = (
    to: string,
    method: Asking,
    request: Partial<Question> = {},
    origin: Partial<RpcOrigin> = {},
  ) => {
    if (!leader.registry.lookup(method.name).found && method.name !== 'No.Such') {
      leader.registry.add(serve(method, () => ''));
    }
    return route(to, method, Question.of(request), { remote: null, signal: NEVER, ...origin });
  };
  return { sent, call, route };
}

describe('a call for a site', () => {
  const atHub = (more?: object) =>
    routing(new Leader().sites({ old: { removed: true }, shop: { hub: 'west' } }), more);

  test('goes to the leader of its hub, with the token beside the request', async () => {
    const { sent, call } = atHub();
    expect(
      await call('Shop', GET, { Datacenter: 'Shop', Token: 'secret', Text: 'key', ...WAITS }),
    ).toBe('reply');
    const [method, { Body, ...rest }] = sent[0] as [Asking, SiteRequest];
    expect([method.name, rest]).toEqual([
      'Site.Call',
      { Datacenter: 'west', Site: 'shop', Method: 'KVS.Get', Token: 'secret', ...WAITS },
    ]);
    expect(decode(Question, Body as Buffer)).toEqual({
      Datacenter: 'shop',
      Token: '',
      Text: 'key',
      ...WAITS,
    });
  });

  test('is anonymous at the hub if its request has no field for a token', async () => {
    const hub = new Leader().sites({ shop: {} });
    hub.registry.add(serve(STATUS_PING, (request) => request));
    const { sent, route } = routing(hub);
    await outcomeOf(route('shop', STATUS_PING, {}, { remote: null, signal: NEVER }));
    expect(sent[0]?.[1]).toMatchObject({ Method: 'Status.Ping', Token: '' });
  });

  test('is left to the forwarder if no site has the name', () => {
    expect(atHub().call('west', methodNamed('No.Such'))).toBeUndefined();
  });

  test.each([
    ['old', GET, {}, 'No path to datacenter: the site old was removed'],
    ['shop', methodNamed('No.Such'), {}, "rpc: can't find service No.Such"],
    [
      'shop',
      GET,
      { Token: 'secret', Text: 'my secret' },
      'Permission denied: this request contains your token, which is never sent to the untrusted site shop',
    ],
  ])('is refused before anything is sent (%#)', async (site, method, request, refusal) => {
    const { sent, call } = atHub();
    expect([await outcomeOf(call(site, method, request)), sent]).toEqual([refusal, []]);
  });

  test.each(['ACL.TokenList', 'Txn.Apply', 'Site.List', 'KeyShare.List', 'KeyShare.Delete'])(
    'may be %s',
    async (name) => expect(await atHub().call('shop', methodNamed(name))).toBe('reply'),
  );

  test.each([
    ...['Secrets.Exchange', 'KeyShare.Pull', 'KeyShare.ListAll', 'MyKVS.Get', 'MyKeyShare.List'],
    ...['PreparedQuery.ExecuteRemote', 'Invitation.Redeem', 'Site.Call'],
  ])('may not be %s', async (name) => {
    expect(await outcomeOf(atHub().call('shop', methodNamed(name)))).toBe(
      `${name} is not sent to an untrusted site: run this on a host of shop`,
    );
  });

  test.each([Buffer.of(0xc1), null])('fails if the reply is none (%#)', async (Body) => {
    const { call } = atHub({ rpc: () => ({ call: async () => ({ Body }) }) });
    await expect(call('shop', GET)).rejects.toMatchObject({
      message: expect.stringMatching(/^the reply of the site shop is refused: ./),
      cause: expect.any(Error),
    });
  });
});

describe('the leader of the hub', () => {
  const through = (
    more: Parameters<typeof notingLink>[0] | null,
    call: Partial<SiteRequest> = {},
  ) => {
    const hub =
      more === null ? new Leader() : new Leader().end('shop', { link: notingLink(more).link });
    return callSite(
      hub.ends,
      SiteRequest.of({ Site: 'shop', Method: 'KVS.Get', Token: 'secret', ...call }),
      NEVER,
    );
  };

  test.each([
    [{}, new Uint8Array(0), 50_000],
    [{ Body: REPLY, ...WAITS }, REPLY, 67_000],
  ])(
    'sends only the request, and waits for a blocking query with its jitter (%#)',
    async (given, body, timeoutMs) => {
      const call = async (...sent: unknown[]) => {
        expect(sent).toEqual(['KVS.Get', body, { signal: NEVER, timeoutMs }]);
        return REPLY;
      };
      expect(await through({ call }, given)).toEqual({ Body: REPLY });
    },
  );

  test.each([null, { isSilent: true }])('says that the site is offline (%#)', async (link) => {
    expect(await outcomeOf(through(link))).toBe(`${UNREACHABLE}: the site shop is offline`);
  });

  test.each([
    [new AnsweredError('run\nthis'), 'the site shop answers: run\\u000athis'],
    [new Error('EOF'), `${UNREACHABLE}: the site shop has not answered (EOF)`],
  ])('tells the words of the site from its own (%#)', async (cause, message) => {
    await expect(through({ call: () => Promise.reject(cause) })).rejects.toMatchObject({
      message,
      cause,
    });
  });
});

describe('a call at a site', () => {
  const atSite = (more?: object) => routing(new Leader('shop').isSite(), more);
  const remote = { address: '10.0.0.5', port: 1 };
  const from = (servername: string) => ({ remote, tls: { servername } as TlsHandshake });

  test.each([
    [{}, {}, 50_000],
    [from('own'), WAITS, 67_000],
  ])(
    'of its own servers goes to the hub without a token (%#)',
    async (origin, waits, timeoutMs) => {
      const { sent, call } = atSite();
      expect(await call('HUB', PULL, { Token: 'secret', Text: 'a', ...waits }, origin)).toBe(
        'reply',
      );
      const [name, body, options] = sent[0] ?? [];
      expect([name, decode(Question, body as Buffer), options]).toEqual([
        ...['Test.Pull', Question.of({ Text: 'a', ...waits })],
        { signal: NEVER, timeoutMs },
      ]);
    },
  );

  test.each([
    [GET, {}],
    [PULL, { remote }],
    [PULL, from('client')],
  ])('of anybody else, or of another method, is denied (%#)', async (method, origin) => {
    expect(await outcomeOf(atSite().call('hub', method, {}, origin))).toBe(
      'Permission denied: this is an untrusted site, which cannot read or write in its hub hub. It gets the services and keys that hub shares with it',
    );
  });

  test('for another datacenter is left to the forwarder, unless the site would carry it out itself', async () => {
    const { call } = atSite();
    expect(call('west', GET)).toBeUndefined();
    expect(
      await outcomeOf(
        call('west', methodNamed('ConfigEntry.Apply', { routing: { to: 'primary' } })),
      ),
    ).toBe(
      'No path to datacenter: this is an untrusted site, which reaches no other one. Run this in hub',
    );
  });

  test('is passed on by a follower only if it is its own, and there is a leader', async () => {
    const follower = (leader: object | null) =>
      atSite({ router: () => ({ leading: false, leader }) });
    const { sent, call } = follower({ node: 'leader' });
    expect(await call('hub', PULL)).toBe('of the leader');
    expect(sent).toEqual([[{ node: 'leader' }, PULL, Question.zero(), { signal: NEVER, hops: 1 }]]);
    expect(await outcomeOf(call('hub', PULL, {}, from('own')))).toBe('No cluster leader');
    expect(await outcomeOf(follower(null).call('hub', PULL))).toBe('No cluster leader');
  });

  test('has at most 2 MiB', async () => {
    const overhead = encode(Question, Question.of({ Text: 'x'.repeat(70_000) })).length - 70_000;
    const sized = (bytes: number) =>
      outcomeOf(atSite().call('hub', PULL, { Text: 'x'.repeat(bytes - overhead) }));
    expect([await sized(2_097_152), await sized(2_097_153)]).toEqual([
      'reply',
      'a site may send its hub 2097152 bytes in one request',
    ]);
  });

  test('fails with the unchanged error of the hub, or says that the hub is offline', async () => {
    const refusing = notingLink({ call: () => Promise.reject(new AnsweredError('not shared')) });
    const withLinks = ({ links }: Leader) => outcomeOf(atSite({ links }).call('hub', PULL));
    expect(await withLinks(new Leader().end('hub', { link: refusing.link }))).toBe('not shared');
    expect(await withLinks(new Leader())).toBe(`${UNREACHABLE}: the hub hub is offline`);
  });
});

test.each([
  [1, "rpc: can't find service Calls.List", true],
  [1, 'invalid config key "Sources[1].ExpiresAt"', true],
  [1, 'Permission denied', false],
  [2, "rpc: can't find service Calls.List", false],
])('a site of protocol %i that answers %s needs an upgrade: %s', async (protocol, text, needs) => {
  const leader = new Leader();
  const { link } = notingLink({ protocol, call: () => Promise.reject(new AnsweredError(text)) });
  leader.end('shop', { link });
  const failure = await callSite(leader.links(), SiteRequest.of({ Site: 'shop' }), NEVER).catch(
    String,
  );
  expect(String(failure).includes('upgrade the site shop')).toBe(needs);
});
