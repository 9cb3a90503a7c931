/**
 * Goal: a login by OIDC gives a token only for what the provider has vouched for, costs a hub nothing
 * before that, and copes with what the documents of Keycloak, Entra ID and Google describe.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { variable } from '../../acl/login/provider.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { useSynchronousJwts } from '../../support/world/repeatable.ts';
import type { Issuer } from './issuer.ts';
import { ANN, type LoginLab, MINUTE_MS, methodOf, REDIRECT, startLoginLab } from './login-lab.ts';

useSynchronousJwts();

let lab: LoginLab;
let methods = 0;
beforeAll(async () => {
  lab = await startLoginLab(1, 1);
});
afterAll(() => lab.stop());

async function fresh(more: object = {}, metadata?: Issuer['metadata']) {
  const name = `m${++methods}`;
  return { name, issuer: await lab.addMethod(name, more, metadata) };
}

async function authQuery(AuthMethod: string) {
  const { AuthURL } = await lab.json('POST acl/oidc/auth-url', {
    AuthMethod,
    RedirectURI: REDIRECT,
  });
  return Object.fromEntries(new URL(AuthURL).searchParams);
}

async function lastIndex(): Promise<string> {
  return (await lab.json('GET agent/self', undefined, ROOT)).Stats.raft.last_log_index;
}

/** How the history names whoever has logged in last. */
async function lastName(): Promise<string> {
  await lab.simulation.run(2_000);
  const { text } = await lab.ask('GET history?kind=login&limit=1', undefined, ROOT);
  return text;
}

describe('the settings', () => {
  it.each<[object, string]>([
    [{ OIDCClientID: '' }, "'OIDCClientID' must be set"],
    [{ AllowedRedirectURIs: [] }, "'AllowedRedirectURIs' must be set"],
    [{ AllowedRedirectURIs: ['/back'] }, 'is no absolute URL'],
    [{ OIDCDiscoveryURL: 'http://sso.example.com' }, 'must be a URL of https'],
    [{ OIDCDiscoveryURL: 'http://127.0.0.1:1' }, 'error checking OIDCDiscoveryURL'],
    [{ JWKSURL: 'https://example.com' }, 'has invalid keys: JWKSURL'],
    [{ JWTSupportedAlgs: ['HS256'] }, 'Invalid supported algorithm'],
    [{ OIDCDeviceClientSecret: 'x' }, "unless 'OIDCDeviceClientID' is set"],
    [{ ClaimMappings: { preferred_username: 'person' } }, 'a claim that its user can edit'],
  ])('are refused with %j', async (more, why) => {
    const { name, issuer } = await fresh();
    const { text } = await lab.ask('PUT acl/auth-method', methodOf(name, issuer, more), ROOT);
    expect(text).toContain(why);
  });
});

describe('a login in a browser', () => {
  it('uses PKCE and a nonce, works once, and gives a token for a working day', async () => {
    const { name } = await fresh();
    expect(await authQuery(name)).toMatchObject({
      scope: 'openid email offline_access',
      prompt: 'consent',
      code_challenge_method: 'S256',
      nonce: expect.stringMatching(/.{43}/),
    });
    const back = await lab.signIn(name);
    const token = await lab.json('POST acl/oidc/callback', back);
    expect(Date.parse(token.ExpirationTime) - Date.parse(token.CreateTime)).toBe(720 * MINUTE_MS);
    expect(JSON.stringify(token)).not.toContain('grant-');
    expect(await lab.ask('POST acl/oidc/callback', back)).toMatchObject({ status: 403 });
  });

  it("does not ask the provider for a state that is damaged, another's or too old", async () => {
    const { name, issuer } = await fresh();
    const back = await lab.signIn(name);
    const refusal = {
      status: 403,
      text: expect.stringContaining('Expired or missing OAuth state'),
    };
    for (const wrong of [{ ClientNonce: 'other' }, { State: '' }, { State: `A${back.State}` }]) {
      expect(await lab.ask('POST acl/oidc/callback', { ...back, ...wrong })).toMatchObject(refusal);
    }
    const { Code: _, ...asDevice } = back;
    expect(await lab.ask('POST acl/oidc/device-token', asDevice)).toMatchObject(refusal);
    await lab.simulation.run(10 * MINUTE_MS + 1_000);
    expect(await lab.ask('POST acl/oidc/callback', back)).toMatchObject(refusal);
    expect(issuer.asked.filter(({ form }) => 'code' in form)).toEqual([]);
  });

  it.each<[string, Partial<Issuer>, string]>([
    ['another nonce', { claims: { nonce: 'other' } }, '"nonce"'],
    ['another audience', { claims: { aud: 'other' } }, '"aud"'],
    ['another issuer', { claims: { iss: 'https://other' } }, '"iss"'],
    ['an expiry in the past', { claims: { exp: 1 } }, 'token is expired'],
    ['an unpublished key', { keys: { published: 0, signing: 1 } }, 'failed to verify'],
  ])('refuses an ID token with %s', async (_, change, why) => {
    const { name, issuer } = await fresh();
    Object.assign(issuer, change);
    expect((await lab.tryLogin(name)).text).toContain(why);
  });

  it('refuses a code from another issuer, and a lower level than was asked for', async () => {
    const { name, issuer } = await fresh({ OIDCACRValues: ['mfa'] });
    const mixed = { ...(await lab.signIn(name)), Iss: 'https://other' };
    expect((await lab.ask('POST acl/oidc/callback', mixed)).text).toContain('"iss"');
    expect((await lab.tryLogin(name)).text).toContain('not in OIDCACRValues');
    issuer.claims = { acr: 'mfa' };
    await lab.logIn(name);
  });

  it('follows a rotation of the keys at once', async () => {
    const { name, issuer } = await fresh();
    await lab.logIn(name);
    issuer.keys = { published: 1, signing: 1 };
    await lab.simulation.run(1_000);
    await lab.logIn(name);
  });

  it('sends the client secret in a header if the provider wants it there', async () => {
    const { name, issuer } = await fresh();
    issuer.instead = ({ form }) =>
      'client_secret' in form ? [401, { error: 'invalid_client' }] : undefined;
    await lab.logIn(name);
    expect(issuer.asked.findLast(({ path }) => path === 'token')?.authorization).toMatch(/^Basic /);
  });

  it('does not take a failed question for the groups as none', async () => {
    const { name, issuer } = await fresh();
    issuer.claims = { groups: undefined };
    await lab.logIn(name);
    issuer.instead = ({ path }) => (path === 'userinfo' ? [503, {}] : undefined);
    expect(await lab.tryLogin(name)).toMatchObject({
      status: 500,
      text: expect.stringMatching(/userinfo answers/),
    });
  });

  it.each(['token', 'keys', 'userinfo'])('outlasts two failures of %s', async (failing) => {
    const { name, issuer } = await fresh();
    issuer.claims = { groups: undefined };
    const statuses = [502, 503];
    issuer.instead = ({ path }) => {
      const status = path === failing ? statuses.pop() : undefined;
      return status === undefined ? undefined : [status, {}];
    };
    await lab.logIn(name);
    expect(statuses).toEqual([]);
  });

  it('lasts 15 minutes without a refresh token', async () => {
    const { name, issuer } = await fresh();
    issuer.tokens = { refresh_token: undefined };
    const token = JSON.parse((await lab.tryLogin(name)).text);
    expect(Date.parse(token.ExpirationTime) - Date.parse(token.CreateTime)).toBe(15 * MINUTE_MS);
  });
});

describe('a claim that its user can edit', () => {
  const MAPPED = { ClaimMappings: { name: 'name', email: 'email' } };
  const bind = (AuthMethod: string, rule: object) =>
    lab.ask('PUT acl/binding-rule', { AuthMethod, BindType: 'node', BindName: 'n', ...rule }, ROOT);

  it.each([
    { Selector: 'it in list.groups or not (value.name == ann)' },
    { Selector: 'name in value' },
    { BindName: variable('value.name') },
  ])('cannot be read by the rule %j', async (rule) => {
    const { name } = await fresh(MAPPED);
    expect((await bind(name, rule)).text).toContain('value.name is a claim that its user can edit');
  });

  it('matches no rule and names nobody, until it is verified', async () => {
    const { name, issuer } = await fresh(MAPPED);
    await bind(name, { Selector: 'value.email == "ann@example.com"' });
    issuer.people.set('eve', { ...ANN, email_verified: false, name: 'ann@example.com' });
    expect(JSON.parse((await lab.tryLogin(name, 'eve')).text)).not.toHaveProperty('NodeIdentities');
    expect(await lastName()).toMatch(/(of |person:)eve/);
    expect(JSON.parse((await lab.tryLogin(name)).text)).toHaveProperty('NodeIdentities');
    expect(await lastName()).toMatch(/(of |person:)ann@example.com/);
  });

  it('is not verified by the proof for another address', async () => {
    const { name, issuer } = await fresh();
    issuer.claims = { email: 'boss@example.com', email_verified: undefined, groups: undefined };
    await lab.logIn(name);
    expect(await lastName()).not.toContain('boss');
  });
});

describe('as the documents say', () => {
  const beginDevice = async (AuthMethod: string) => {
    const code = await lab.json('POST acl/oidc/device', { AuthMethod });
    const poll = () => lab.json('POST acl/oidc/device-token', { AuthMethod, State: code.State });
    return { code, poll };
  };

  it('Keycloak: a client that must use PKCE does so for a device too', async () => {
    const { name, issuer } = await fresh();
    const error = {
      error: 'invalid_request',
      error_description: 'Missing parameter: code_challenge_method',
    };
    issuer.instead = ({ path, form }) =>
      path === 'device' && !('code_challenge' in form) ? [400, error] : undefined;
    const { poll } = await beginDevice(name);
    expect(await poll()).toEqual({ Pending: 'authorization_pending' });
    expect(issuer.asked.at(-1)?.form).toHaveProperty('code_verifier');
  });

  it('a device may poll on after a failure, and slows down also for status 429', async () => {
    const { name, issuer } = await fresh();
    const { code, poll } = await beginDevice(name);
    issuer.instead = () => [400, { error: 'temporarily_unavailable' }];
    const body = { AuthMethod: name, State: code.State };
    expect((await lab.ask('POST acl/oidc/device-token', body)).status).toBe(500);
    issuer.instead = () => [429, { error: 'slow_down' }];
    expect(await poll()).toEqual({ Pending: 'slow_down' });
  });

  it('Keycloak: a member of no group has no such claim', async () => {
    const { name, issuer } = await fresh();
    issuer.people.set('ann', { ...ANN, groups: undefined });
    expect(await lab.tryLogin(name)).toMatchObject({
      status: 403,
      text: expect.stringMatching(/no binding rule/),
    });
  });

  it('Entra ID: nobody is asked to consent, and xms_edov verifies the address', async () => {
    const metadata = { cloud_instance_name: 'microsoftonline.com' };
    const { name, issuer } = await fresh({}, metadata);
    expect(await authQuery(name)).not.toHaveProperty('prompt');
    issuer.people.set('x1', { email: 'bea@example.com', xms_edov: true, groups: ['it'] });
    await lab.logIn(name, 'x1');
    expect(await lastName()).toContain('bea@example.com');
  });

  it.each([{ _claim_names: { groups: 'src1' } }, { hasgroups: true }])(
    'Entra ID: %j is not a list without groups',
    async (overage) => {
      const { name, issuer } = await fresh();
      issuer.people.set('ann', overage);
      expect(await lab.tryLogin(name)).toMatchObject({
        status: 403,
        text: expect.stringMatching(/above 200 groups/),
      });
    },
  );

  it('Entra ID: a device is a public client, also when it is asked about again', async () => {
    const { name, issuer } = await fresh({ OIDCDeviceClientID: 'web' });
    const { poll } = await beginDevice(name);
    issuer.confirmDevice('ann');
    const { Token } = await poll();
    await lab.simulation.run(11 * MINUTE_MS);
    expect(issuer.asked.filter(({ form }) => 'refresh_token' in form)).toHaveLength(1);
    expect(issuer.asked.filter(({ form }) => 'client_secret' in form)).toEqual([]);
    expect(await lab.isValid(Token.SecretID)).toBe(true);
  });

  it('Okta: only the user info says that the address is verified', async () => {
    const { name, issuer } = await fresh();
    issuer.people.set('00u1', { ...ANN, email: 'cem@example.com' });
    issuer.claims = { email_verified: undefined };
    await lab.logIn(name, '00u1');
    expect(await lastName()).toContain('cem@example.com');
  });

  it('Entra ID: the user info, which verifies no address, is not asked for that', async () => {
    const { name, issuer } = await fresh({}, { cloud_instance_name: 'microsoftonline.com' });
    issuer.claims = { email_verified: undefined };
    await lab.logIn(name);
    expect(issuer.asked.map(({ path }) => path)).not.toContain('userinfo');
  });

  it('Google: offline access is a parameter, and devices have their own client and words', async () => {
    const own = { OIDCDeviceClientID: 'tv', OIDCDeviceClientSecret: 'of-tv' };
    const { name, issuer } = await fresh(own, { scopes_supported: ['openid', 'email', 'profile'] });
    const offline = { scope: 'openid email', access_type: 'offline', prompt: 'consent' };
    expect(await authQuery(name)).toMatchObject(offline);
    const verification_url = 'https://www.google.com/device';
    issuer.instead = () => [
      200,
      { device_code: 'device', user_code: 'A', expires_in: 1800, verification_url },
    ];
    const { code, poll } = await beginDevice(name);
    expect(code).toMatchObject({ VerificationURI: verification_url, Interval: 5 });
    for (const [status, error] of [
      [428, 'authorization_pending'],
      [403, 'slow_down'],
    ] as const) {
      issuer.instead = () => [status, { error }];
      expect(await poll()).toEqual({ Pending: error });
    }
    expect(issuer.asked.at(-1)?.form).toMatchObject({ client_id: 'tv', client_secret: 'of-tv' });
  });
});

describe('callers without an account', () => {
  it('write nothing, and get a limited number of requests to the provider', async () => {
    const quiet = await startLoginLab(2, 1);
    const [shared, issuer] = [lab, await quiet.addMethod('sso')];
    lab = quiet;
    const before = await lastIndex();
    const body = { ...(await lab.signIn('sso')), Code: 'wrong' };
    for (let tries = 0; tries < 300; tries += 1) {
      await lab.signIn('sso');
      await lab.ask('POST acl/oidc/callback', body);
    }
    expect(await lastIndex()).toBe(before);
    expect(issuer.asked.length).toBeLessThan(150);
    lab = shared;
    await quiet.stop();
  });

  it('delay nobody else while a provider hangs', async () => {
    const [hanging, other] = [await fresh(), await fresh()];
    const body = { ...(await lab.signIn(hanging.name)), Code: 'wrong' };
    const back = await lab.signIn(hanging.name);
    hanging.issuer.instead = ({ form }) => (form['code'] === 'wrong' ? 'silence' : undefined);
    const from = '192.0.2.1';
    const flood = Array.from({ length: 200 }, () =>
      lab.begin('POST acl/oidc/callback', { body, from }),
    );
    const beganMs = lab.simulation.nowMs;
    await lab.simulation.run(100);
    await lab.logIn(other.name);
    await lab.json('POST acl/oidc/callback', back);
    await lab.json('PUT kv/a', 'x', ROOT);
    expect(lab.simulation.nowMs - beganMs).toBeLessThan(1_000);
    const statuses = (await lab.simulation.settle(Promise.all(flood))).map(({ status }) => status);
    expect(statuses.filter((status) => status === 500)).toHaveLength(16);
    expect(statuses.filter((status) => status === 429)).toHaveLength(184);
  });
});
