import { expect, it } from 'vitest';
import { authorityViolation, configInFile } from '../../../src/model/ca/provider-config.ts';
import { readVaultConfig } from '../../../src/model/ca/vault-config.ts';
import type { OpaqueMap } from '../../../src/model/opaque.ts';

const PLACE = {
  address: 'https://vault.test:8200/',
  root_pki_path: '/root/',
  intermediate_pki_path: 'mesh/dc1',
};
const byMethod = (type: string, params: OpaqueMap, more: OpaqueMap = {}) => ({
  ...PLACE,
  auth_method: [{ type, params: [params], ...more }],
});

it('reads the settings of a file, and those that Consul has stored as bytes', () => {
  const more = { token: Buffer.from('s.1\n'), namespace: 'a', root_pki_namespace: 'b' };
  expect(readVaultConfig(configInFile([{ ...PLACE, ...more }], 'vault'))).toMatchObject({
    access: { address: 'https://vault.test:8200', token: 's.1', authMethod: null },
    root: { path: 'root', namespace: 'b' },
    intermediate: { path: 'mesh/dc1', namespace: 'a' },
  });
});

it.each<[OpaqueMap, string, OpaqueMap, OpaqueMap]>([
  [byMethod('approle', { role_id: 'r' }), 'auth/approle/login', { role_id: 'r' }, {}],
  [
    byMethod(
      'approle',
      { role_id_file_path: '/r', secret_id_file_path: '/s' },
      { mount_path: 'x' },
    ),
    'auth/x/login',
    {},
    { role_id: '/r', secret_id: '/s' },
  ],
  [byMethod('jwt', { role: 'r', path: '/j' }), 'auth/jwt/login', { role: 'r' }, { jwt: '/j' }],
  [
    byMethod('kubernetes', { role: 'r' }),
    'auth/kubernetes/login',
    { role: 'r' },
    { jwt: '/var/run/secrets/kubernetes.io/serviceaccount/token' },
  ],
  [byMethod('ldap', { username: 'u' }), 'auth/ldap/login/u', { username: 'u' }, {}],
  [byMethod('gcp', { jwt: 'j' }), 'auth/gcp/login', { jwt: 'j' }, {}],
])('logs in by %j', (config, loginPath, fields, files) => {
  const { authMethod } = readVaultConfig(config).access;
  expect(authMethod).toEqual({ type: expect.any(String), loginPath, fields, files });
});

const token = 'secret';
it.each<[OpaqueMap, string]>([
  [PLACE, 'must provide a Vault token or configure a Vault auth method'],
  [{ ...byMethod('cert', {}), token }, 'only one of Vault token or Vault auth method'],
  [{ ...PLACE, token, address: 'vault.test:8200' }, 'Address must be the URL of Vault'],
  [{ ...PLACE, token, address: 'https://u:secret@vault.test' }, 'Address must be the URL'],
  [{ ...PLACE, token, root_pki_path: '' }, 'valid path to a root PKI backend'],
  [{ ...PLACE, token, root_pki_path: 'mesh/dc1/' }, 'must differ'],
  [{ ...PLACE, token, cert_file: '/c' }, 'CertFile and KeyFile must be set together'],
  [{ ...PLACE, token, private_key: 'secret' }, '"vault" has no setting "private_key"'],
  [{ ...PLACE, token, rotation_period: '24h' }, 'RotationPeriod has no effect with Vault'],
  [{ ...PLACE, token, leaf_cert_ttl: '1m' }, 'leaf cert TTL must be greater'],
  [byMethod('aws', { role: 'r' }), 'auth method "aws" is not supported with credentials from'],
  [byMethod('magic', {}), 'auth method "magic" is not supported'],
  [byMethod('jwt', { jwt: 'secret' }), "missing 'role' value"],
  [byMethod('cert', {}, { parameters: {} }), 'AuthMethod has no setting "parameters"'],
])('rejects %j', (config, text) => {
  expect(authorityViolation('vault', config)).toContain(text);
  expect(authorityViolation('vault', config)).not.toContain('secret');
});

it('rejects the settings of Vault for the built-in provider', () => {
  expect(authorityViolation('consul', PLACE)).toContain('"consul" has no setting "address"');
});
