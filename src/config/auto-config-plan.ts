/** The settings of `auto_config`: those of clients, and those of the servers that authorize them. */

import { isIP } from 'node:net';
import type { JwtSettings } from '../acl/login/assertions.ts';
import { NS_PER_MS } from '../base/time.ts';
import type { AddressReader } from './addresses.ts';
import { type ConfigIssue, warning } from './issues.ts';
import type { Settings } from './settings.ts';

const AT = 'auto_config.authorization.static';

export function autoConfigOf(settings: Settings, addresses: AddressReader, issues: ConfigIssue[]) {
  const ipAddresses = settings.get('auto_config.ip_sans').filter((address) => {
    if (isIP(address) !== 0) return true;
    const text = `Cannot parse ip ${JSON.stringify(address)} from auto_config.ip_sans`;
    issues.push(warning('auto_config.ip_sans', text));
    return false;
  });
  return {
    serverAddresses: addresses.list('auto_config.server_addresses'),
    ipAddresses,
    authorization: { method: methodOf(settings) },
  } as const;
}

/** The same settings under the names that an auth method of type `jwt` has for them. */
function methodOf(settings: Settings): JwtSettings {
  const nanoseconds = (ms = 0): number => ms * NS_PER_MS;
  return {
    JWTSupportedAlgs: settings.get(`${AT}.jwt_supported_algs`),
    BoundAudiences: settings.get(`${AT}.bound_audiences`),
    ClaimMappings: settings.get(`${AT}.claim_mappings`),
    ListClaimMappings: settings.get(`${AT}.list_claim_mappings`),
    OIDCDiscoveryURL: settings.get(`${AT}.oidc_discovery_url`),
    OIDCDiscoveryCACert: settings.get(`${AT}.oidc_discovery_ca_cert`),
    JWKSURL: settings.get(`${AT}.jwks_url`),
    JWKSCACert: settings.get(`${AT}.jwks_ca_cert`),
    JWTValidationPubKeys: settings.get(`${AT}.jwt_validation_pub_keys`),
    BoundIssuer: settings.get(`${AT}.bound_issuer`),
    ExpirationLeeway: nanoseconds(settings.get(`${AT}.expiration_leeway`)),
    NotBeforeLeeway: nanoseconds(settings.get(`${AT}.not_before_leeway`)),
    ClockSkewLeeway: nanoseconds(settings.get(`${AT}.clock_skew_leeway`)),
  };
}
