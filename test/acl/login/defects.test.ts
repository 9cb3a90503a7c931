/** Goal: a defect of the program is passed on as it is, and not reported as a fault of the caller. */

import { expect, it, vi } from 'vitest';
import { compileAssertion } from '../../../src/acl/login/assertions.ts';
import { requireBindable } from '../../../src/acl/login/bindings.ts';
import { openAuthMethod } from '../../../src/acl/login/open.ts';
import { tokenName } from '../../../src/acl/login/token-name.ts';
import { ACLAuthMethod, ACLBindingRule } from '../../../src/model/acl/acl.ts';
import { openMethods } from '../../../src/server/endpoints/acl/auth-methods.ts';
import { testCa } from '../../support/protocols/tls-files.ts';
import { errorOf } from '../builders.ts';
import { Provider } from './provider.ts';

/** Code that takes this for a text throws a `TypeError`. */
const NO_TEXT = null as never;

function kubernetes() {
  const Config = { Host: 'k8s.test', CACert: testCa.certPem, ServiceAccountJWT: 'e30.a.b' };
  return openAuthMethod(ACLAuthMethod.of({ Type: 'kubernetes', Config }), new Provider().deps);
}

async function bind(broken: Partial<ACLBindingRule>): Promise<void> {
  const rule = ACLBindingRule.of({ BindType: 'service', BindName: 'web' });
  requireBindable({ ...rule, ...broken }, await kubernetes());
}

it.each<[string, () => unknown]>([
  ['a claim assertion', () => compileAssertion(NO_TEXT, { node: '', segment: '', partition: '' })],
  ['a selector', () => bind({ Selector: NO_TEXT })],
  ['a bound name', () => bind({ BindName: NO_TEXT })],
  ['a token name', () => tokenName({ ...ACLAuthMethod.zero(), TokenNameFormat: 1 as never }, [])],
  ['a token of Kubernetes', async () => (await kubernetes()).verify(NO_TEXT)],
])('a defect in the handling of %s is no refusal', async (_, work) => {
  expect((await errorOf(work)).name).toBe('TypeError');
});

it('a defect while keys are fetched is not blamed on the provider', async () => {
  const { clock, deps } = new Provider();
  const defect = new TypeError('defect');
  vi.spyOn(clock, 'monotonic').mockImplementation(() => {
    throw defect;
  });
  const row = ACLAuthMethod.of({ Type: 'jwt', Config: { JWKSURL: 'http://id.test/keys' } });
  expect(await errorOf(() => openMethods(deps)(row))).toBe(defect);
});
