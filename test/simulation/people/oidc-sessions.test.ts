/** Goal: a session ends within 15 minutes of the provider's no, and never because the provider is silent. */

import { expect, it } from 'vitest';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousJwts } from '../../support/world/repeatable.ts';
import type { Issuer } from './issuer.ts';
import { ANN, MINUTE_MS, methodOf, startLoginLab } from './login-lab.ts';

useRepeatableSignatures();
useSynchronousJwts();

type Change = (issuer: Issuer) => unknown;

const answering =
  (answer: ReturnType<Issuer['instead']>, at = 'token'): Change =>
  (issuer) => {
    issuer.instead = ({ path }) => (path === at ? answer : undefined);
  };
const withoutIdToken: Change = (issuer) => Object.assign(issuer.tokens, { id_token: undefined });
const becoming =
  (claims: object): Change =>
  (issuer) =>
    issuer.people.set('ann', { ...ANN, ...claims });

const ENDS: Readonly<Record<string, Change>> = {
  disabled: (issuer) => issuer.people.delete('ann'),
  moved: becoming({ groups: ['sales'] }),
  renamed: becoming({ email: 'other@example.com' }),
  overflowing: becoming({ groups: undefined, _claim_names: { groups: 'src1' } }),
  replaced: (issuer) => Object.assign(issuer.claims, { sub: 'other' }),
  challenged: answering([400, { error: 'interaction_required' }]),
  'revoked-at-dex': answering([400, { error: 'invalid_request' }]),
  'scope-withdrawn': answering([400, { error: 'invalid_scope' }]),
  'moved-by-userinfo': (issuer) =>
    [withoutIdToken, becoming({ groups: [] })].map((one) => one(issuer)),
};
const STAYS: Readonly<Record<string, Change>> = {
  unchanged: () => {},
  promoted: becoming({ groups: ['it', 'sales'] }),
  rotated: (issuer) => Object.assign(issuer.keys, { published: 1, signing: 1 }),
  terse: withoutIdToken,
  hanging: answering('silence'),
  failing: answering([500, { error: 'invalid_grant' }]),
  busy: answering([429, { error: 'access_denied' }]),
  'secret-expired': answering([401, { error: 'invalid_client' }]),
  'secret-expired-at-keycloak': answering([401, { error: 'unauthorized_client' }]),
  overloaded: answering([400, { error: 'temporarily_unavailable' }]),
  'half-down': (issuer) =>
    [withoutIdToken, answering([502, {}], 'userinfo')].map((one) => one(issuer)),
};

it('ends exactly the sessions that the provider has answered no to', async () => {
  const lab = await startLoginLab(1, 1);
  const sessions = new Map<string, { issuer: Issuer; secret: string }>();
  for (const [name, change] of Object.entries({ ...ENDS, ...STAYS })) {
    const issuer = await lab.addMethod(name);
    sessions.set(name, { issuer, secret: await lab.logIn(name) });
    change(issuer);
  }
  const validAfter = async (minutes: number) => {
    await lab.simulation.run(minutes * MINUTE_MS);
    const valid = [];
    for (const [name, { secret }] of sessions) if (await lab.isValid(secret)) valid.push(name);
    return valid;
  };
  expect(await validAfter(12)).toEqual(Object.keys(STAYS));
  expect(await validAfter(20)).toEqual(Object.keys(STAYS));
  const logged = JSON.stringify(lab.log.lines);
  expect(logged.match(/cannot ask the provider/g)).toHaveLength(7);
  expect(logged).not.toContain('grant-');

  // The provider is back, and what it has decided meanwhile holds at once.
  for (const { issuer } of sessions.values()) issuer.instead = () => undefined;
  sessions.get('hanging')?.issuer.people.clear();
  const left = Object.keys(STAYS).filter((name) => name !== 'hanging');
  expect(await validAfter(1)).toEqual(left);

  // No refresh token goes to another client.
  const { issuer } = sessions.get('unchanged') ?? expect.fail();
  await lab.json(
    'PUT acl/auth-method',
    methodOf('unchanged', issuer, { OIDCClientID: 'new' }),
    ROOT,
  );
  expect(await validAfter(11)).toEqual(left.slice(1));
  expect(issuer.asked.filter(({ form }) => form['client_id'] === 'new')).toEqual([]);
  await lab.stop();
});

it('gives nobody a group because a refresh has left out a claim', async () => {
  const lab = await startLoginLab(1, 1);
  const issuer = await lab.addMethod('sso');
  const rule = { AuthMethod: 'sso', BindType: 'people', BindName: 'staff' };
  const [{ ID }] = await lab.json('GET acl/binding-rules', undefined, ROOT);
  await lab.json(`DELETE acl/binding-rule/${ID}`, undefined, ROOT);
  await lab.json('PUT acl/binding-rule', { ...rule, BindName: 'all' }, ROOT);
  await lab.json('PUT acl/binding-rule', { ...rule, Selector: 'temps not in list.groups' }, ROOT);
  // Only ID tokens have the groups, and a refresh brings none.
  becoming({ groups: undefined })(issuer);
  const member = await lab.logIn('sso');
  issuer.claims = { groups: ['temps'] };
  const temp = await lab.logIn('sso');
  withoutIdToken(issuer);
  await lab.simulation.run(12 * MINUTE_MS);
  expect([await lab.isValid(member), await lab.isValid(temp)]).toEqual([true, false]);
  expect(JSON.stringify(lab.log.lines)).toContain('the user info lacks the claim');
  await lab.stop();
});

it('lets no rule take a claim for empty of which the provider has not spoken', async () => {
  const lab = await startLoginLab(1, 1);
  const put = (path: string, body: object) => lab.json(`PUT acl/${path}`, body, ROOT);
  const mapping = (claim: string) => ({
    ListClaimMappings: { groups: 'groups', [claim]: 'kinds' },
  });
  const cases = {
    'never-had': { claims: {}, before: mapping('kinds'), after: mapping('kinds') },
    'mapped-later': { claims: { kinds: ['temps'] }, before: {}, after: mapping('kinds') },
    dropped: { claims: { kinds: ['temps'] }, before: mapping('kinds'), after: mapping('kinds') },
    nested: {
      claims: { realm: { kinds: ['temps'] } },
      before: mapping('/realm/kinds'),
      after: mapping('/realm/kinds'),
    },
  };
  const sessions = new Map<string, string>();
  for (const [name, { claims, before, after }] of Object.entries(cases)) {
    const issuer = await lab.addMethod(name);
    await put('auth-method', methodOf(name, issuer, before));
    const rule = { AuthMethod: name, BindType: 'people', BindName: 'all' };
    await put('binding-rule', rule);
    issuer.claims = claims;
    sessions.set(name, await lab.logIn(name));
    issuer.claims = { realm: {} };
    await put('auth-method', methodOf(name, issuer, after));
    await put('binding-rule', { ...rule, BindName: 'staff', Selector: 'temps not in list.kinds' });
  }
  for (const minutes of [1, 11, 11]) {
    await lab.simulation.run(minutes * MINUTE_MS);
    for (const [name, secret] of sessions) {
      const { Person } = await lab.json('GET acl/token/self', undefined, secret);
      expect.soft(Person.Groups, name).toEqual(name === 'never-had' ? ['all', 'staff'] : ['all']);
    }
  }
  await lab.stop();
});

it.each(seeds([1, 2]))('goes on through elections, with seed %i', async (seed) => {
  const lab = await startLoginLab(seed, 3);
  const { simulation } = lab;
  const issuer = await lab.addMethod('sso');
  issuer.people.set('bob', { ...ANN, email: 'bob@example.com' });
  const replaceLeader = async (): Promise<void> => {
    simulation.network.heal();
    await simulation.run(30_000);
    const leader = Number((await lab.json('GET status/leader')).split(/[.:]/)[3]) - 1;
    simulation.network.isolate(`h${leader}`);
    lab.at = (leader + 1 + (simulation.random.uint32() % 2)) % 3;
    await simulation.run(30_000);
  };
  const back = await lab.signIn('sso');
  const { State } = await lab.json('POST acl/oidc/device', { AuthMethod: 'sso' });
  await replaceLeader();
  const ann = (await lab.json('POST acl/oidc/callback', back)).SecretID;
  issuer.confirmDevice('bob');
  const { Token } = await lab.json('POST acl/oidc/device-token', { AuthMethod: 'sso', State });

  // Each refresh token works once, so the next leader must have got the newest.
  await simulation.run(11 * MINUTE_MS);
  issuer.people.delete('bob');
  await replaceLeader();
  await simulation.run(11 * MINUTE_MS);
  expect([await lab.isValid(ann), await lab.isValid(Token.SecretID)]).toEqual([true, false]);
  expect(issuer.asked.filter(({ form }) => 'refresh_token' in form)).toHaveLength(4);
  simulation.network.heal();
  await lab.stop();
});

it('a leader that was frozen uses no refresh token that its successor has used', async () => {
  const lab = await startLoginLab(1, 3);
  const issuer = await lab.addMethod('sso');
  await lab.logIn('sso');
  const leader = Number((await lab.json('GET status/leader')).split(/[.:]/)[3]) - 1;
  await lab.simulation.run(9 * MINUTE_MS);
  // It resumes before any news of its successor arrives.
  lab.simulation.network.isolate(`h${leader}`);
  lab.hosts[leader]?.freeze(3 * MINUTE_MS);
  await lab.simulation.run(5 * MINUTE_MS);
  // Some providers take a second use for theft, and end the session.
  expect(issuer.asked.filter(({ form }) => 'refresh_token' in form)).toHaveLength(1);
  lab.simulation.network.heal();
  await lab.stop();
});

it('ends a thousand sessions that are due together in time, also if some questions fail', async () => {
  const lab = await startLoginLab(1, 1);
  const issuer = await lab.addMethod('sso');
  for (let count = 0; count < 1_000; count += 1) {
    await lab.logIn('sso');
    await lab.simulation.run(100);
  }
  const sessions = async () =>
    (await lab.json('GET acl/tokens?authmethod=sso', undefined, ROOT)).length;
  expect(await sessions()).toBe(1_000);
  issuer.people.clear();
  const turnedAway = new Set<string | undefined>();
  // One session in five is turned away once, and needs one more run of the duty.
  issuer.instead = ({ form: { refresh_token } }) => {
    if (issuer.asked.length % 5 !== 0 || turnedAway.has(refresh_token)) return undefined;
    turnedAway.add(refresh_token);
    return [429, {}];
  };
  await lab.simulation.run(11 * MINUTE_MS);
  expect(turnedAway.size).toBeGreaterThan(150);
  expect(await sessions()).toBe(0);
  await lab.stop();
});
