/** An identity provider that is only a key: it signs the tokens of people, and an auth method trusts it. */

import { createPrivateKey, createPublicKey, sign } from 'node:crypto';
import { HOUR_MS, SECOND_MS } from '../../../src/base/time.ts';

/** What precedes the 32 bytes of an Ed25519 key in PKCS #8. */
const KEY_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');
/** It is fixed, so that two plays of a seed send the same bytes. */
const KEY = createPrivateKey({
  key: Buffer.concat([KEY_PREFIX, Buffer.alloc(32, 1)]),
  format: 'der',
  type: 'pkcs8',
});

/** The body of `PUT /v1/acl/auth-method`. */
export function describeAuthMethod(Name: string): object {
  const Config = {
    JWTValidationPubKeys: [createPublicKey(KEY).export({ type: 'spki', format: 'pem' })],
    JWTSupportedAlgs: ['EdDSA'],
    ClaimMappings: { name: 'name' },
    ListClaimMappings: { groups: 'groups' },
  };
  return { Name, Type: 'jwt', Config };
}

export function signBearerToken(email: string, groups: readonly string[], nowMs: number): string {
  const iat = Math.floor(nowMs / SECOND_MS);
  const exp = iat + HOUR_MS / SECOND_MS;
  const claims = { sub: email, email, email_verified: true, groups, iat, exp };
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');
  const text = `${part({ alg: 'EdDSA' })}.${part(claims)}`;
  return `${text}.${sign(null, Buffer.from(text), KEY).toString('base64url')}`;
}
