/** Goal: nothing else passes for a person, and a right to read a site changes nothing and shows no secret. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { identityUri } from '../../../src/model/ca/identity.ts';
import { createPersonRequest } from '../../../src/model/people/request.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { clinicsFile, LONG, PEOPLE, PeopleScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('only a session gets the certificate of a person, and only its own', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { scene, fleet } = people;
  const { hub } = scene;
  await fleet.apply(`hub = "hub"\n${PEOPLE}\nservice "db" { allow = ["people:it", "*"] }`);
  const [ann, eve] = [
    await people.logIn('ann@example.com', ['it']),
    await people.logIn('Eve@Example.com', ['viewers']),
  ];
  const uriOf = async (token: string) =>
    (await people.ask('GET', '/v1/people/session', undefined, token)).URI;
  const [ofAnn, ofEve] = [await uriOf(ann), await uriOf(eve)];
  expect(ofEve).toContain('/person/eve%40example.com/in/viewers');
  const signed = async (token: string, uri: string) => {
    const CSR = createPersonRequest(createKey(hub.host.world.random), uri);
    return (await hub.ask(token, 'POST', '/v1/people/certificate', JSON.stringify({ CSR }))).status;
  };
  expect([
    await signed(ann, ofAnn),
    await signed(eve, ofAnn),
    await signed(scene.token, ofAnn),
  ]).toEqual([200, 500, 403]);
  expect(await signed(eve, `${ofEve}/in/it`)).toBe(500);
  expect(
    (await hub.ask(scene.token, 'GET', '/v1/agent/connect/ca/leaf/people:it')).text,
  ).not.toContain('PRIVATE KEY');

  const authorize = async (ClientCertURI: string, query = '') => {
    const body = JSON.stringify({ Target: 'db', ClientCertURI });
    const { status, text } = await hub.ask(
      scene.token,
      'POST',
      `/v1/agent/connect/authorize${query}`,
      body,
    );
    return status === 200 && JSON.parse(text).Authorized;
  };
  const host = new URL(ofAnn).host;
  const service = (name: string) => identityUri({ kind: 'service', host, datacenter: 'hub', name });
  expect([await authorize(ofAnn), await authorize(service('till'))]).toEqual([true, true]);
  expect([
    await authorize(ofEve),
    await authorize(service('people:it')),
    await authorize(ofAnn, '?source-peer=shop'),
  ]).toEqual([false, false, false]);
  await fleet.succeed('intention create -deny person:ann@example.com *');
  expect(await authorize(ofAnn)).toBe(false);

  const self = await people.ask('GET', '/v1/acl/token/self', undefined, eve);
  const Person = { ...self.Person, Groups: ['it'] };
  const write = async (path: string, body: object) =>
    (await hub.ask(scene.token, 'PUT', path, JSON.stringify(body))).text;
  expect(await write('/v1/acl/token', { Person })).toContain('disallowed outside of Login');
  expect(await write(`/v1/acl/token/${self.AccessorID}`, { ...self, Person })).toContain(
    'Cannot change Person',
  );
  const rule = {
    AuthMethod: 'sso',
    BindType: 'people',
    BindName: 'it',
    Selector: 'value.name == ann',
  };
  expect(await write('/v1/acl/binding-rule', rule)).toContain('a claim that its user can edit');
  for (const [verb, path] of [
    ['GET', '/v1/people'],
    ['DELETE', '/v1/people?name=ann@example.com'],
    ['POST', '/v1/people/invite'],
  ] as const)
    expect((await hub.ask(eve, verb, path, verb === 'POST' ? '{}' : undefined)).status).toBe(403);
});

test('a viewer looks into a clinic, and does nothing else', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { scene, fleet } = people;
  const clinic = await people.openClinic('clinic-1');
  await fleet.openShop('shop-1', '');
  await fleet.apply(clinicsFile(['clinic-1'], ['people:it']));
  await people.hold(
    await people.laptopOf('ann@example.com', ['it']),
    'xray.clinic-1',
    15_443,
    clinic,
  );
  await scene.run(clinic, 'reach -as=nurse xray 15001', await scene.tokenOf(clinic));
  await people.pass(5 * SECOND_MS);
  const eve = await people.laptopOf('eve@example.com', ['viewers']);
  const at = (line: string, site = 'clinic-1') => line.replace('@@', `-datacenter=${site}`);
  const looks = {
    'status @@': 'clinic-1',
    'members @@': 'clinic-1-box',
    'catalog services @@': 'xray',
    'catalog nodes @@': 'clinic-1-box',
    'intention list @@': 'people:it@hub',
    'calls @@ -open': 'person:ann@example.com@hub',
    'whois @@': 'person:ann@example.com@hub',
    'troubleshoot call @@ -as=nurse xray': 'The call from nurse',
  };
  for (const [line, shown] of Object.entries(looks)) {
    const { text } = await eve.run(at(line));
    expect.soft(text).toContain(shown);
    expect.soft(text).not.toContain('Permission denied');
    expect.soft((await eve.run(at(line, 'shop-1'))).text).toContain('Permission denied');
  }
  expect((await eve.run('status')).text).toContain('Permission denied');
  for (const line of [
    'kv get @@ fleet/groups/clinics/ports',
    'kv put @@ a b',
    'troubleshoot call @@ -as=invented xray',
    'intention create @@ nurse xray',
    'intention create @@ -for=1h nurse xray',
    'config list @@ -kind=service-defaults',
    'history @@',
    'reload @@',
    'snapshot save @@ /site.snap',
  ]) {
    const { exit, text } = await eve.run(at(line));
    expect
      .soft([exit, text], line)
      .toEqual([1, expect.stringMatching(/Permission denied|is not sent|untrusted site/)]);
  }
  const agent = '/v1/operator/federation/site-agent?dc=clinic-1&verb=GET&target=';
  for (const [verb, path] of [
    ['GET', '/v1/acl/tokens?dc=clinic-1'],
    ['GET', '/v1/connect/ca/configuration?dc=clinic-1'],
    ['PUT', `${agent}/v1/agent/self`],
    ['PUT', `${agent}/v1/agent/monitor`],
    ['PUT', `${agent}/v1/overview&tail=1`],
  ] as const) {
    expect.soft((await scene.hub.ask(eve.token, verb, path)).status, path).toBe(403);
  }
  const invented = encodeURIComponent('/v1/agent/troubleshoot/xray?existing&as=invented');
  expect((await scene.hub.ask(eve.token, 'PUT', agent + invented)).text).toContain(
    'no port of this host calls as invented',
  );
  expect(await scene.run(scene.hub, at('troubleshoot call @@ -as=invented xray'))).toMatchObject({
    text: expect.stringContaining('The call from invented'),
  });
  await fleet.apply(clinicsFile(['clinic-1'], ['people:it'], PEOPLE.replace('clinic-*', 'shop-*')));
  expect((await eve.run(at('catalog nodes @@'))).text).toContain('Permission denied');
  expect(await eve.succeed(at('catalog nodes @@', 'shop-1'))).toContain('shop-1-box');
});
