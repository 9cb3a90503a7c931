/** The settings of `auto_config`: those of clients, and those of the servers that authorize them. */

import { isIP } from 'node:net';
import type { JwtSettings } from '../acl/login/assertions.ts';
import { NS_PER_MS } from '../base/time.ts';
import type { AddressReader } from './addresses.ts';
import { type ConfigIssue, warning } from './issues.ts';
import type { AutoConfigPlan } from './plan.ts';
import type { Settings } from './settings.ts';

const AT = 'auto_config.authorization.static';

export function autoConfigOf(
  settings: Settings,
  addresses: AddressReader,
  issues: ConfigIssue[],
): AutoConfigPlan {
  const ipAddresses = settings.list('auto_config.ip_sans').filter((address) => {
    if (isIP(address) !== 0) return true;
    const text = `Cannot parse ip ${JSON.stringify(address)} from auto_config.ip_sans`;
    issues.push(warning('auto_config.ip_sans', text));
    return false;
  });
  return {
    enabled: settings.bool('auto_config.enabled') ?? false,
    introToken: settings.string('auto_config.intro_token') ?? '',
    introTokenFile: settings.string('auto_config.intro_token_file') ?? '',
    serverAddresses: addresses.list('auto_config.server_addresses'),
    dnsNames: settings.list('auto_config.dns_sans'),
    ipAddresses,
    authorization: {
      enabled: settings.bool('auto_config.authorization.enabled') ?? false,
      method: methodOf(settings),
      claimAssertions: settings.list(`${AT}.claim_assertions`),
    },
  };
}

/** The same settings under the names that an auth method of type `jwt` has for them. */
function methodOf(settings: Settings): JwtSettings {
  const text = (name: string): string => settings.string(`${AT}.${name}`) ?? '';
  const list = (name: string): readonly string[] => settings.list(`${AT}.${name}`);
  const nanoseconds = (name: string): number =>
    (settings.durationMs(`${AT}.${name}`) ?? 0) * NS_PER_MS;
  return {
    JWTSupportedAlgs: list('jwt_supported_algs'),
    BoundAudiences: list('bound_audiences'),
    ClaimMappings: settings.map(`${AT}.claim_mappings`),
    ListClaimMappings: settings.map(`${AT}.list_claim_mappings`),
    OIDCDiscoveryURL: text('oidc_discovery_url'),
    OIDCDiscoveryCACert: text('oidc_discovery_ca_cert'),
    JWKSURL: text('jwks_url'),
    JWKSCACert: text('jwks_ca_cert'),
    JWTValidationPubKeys: list('jwt_validation_pub_keys'),
    BoundIssuer: text('bound_issuer'),
    ExpirationLeeway: nanoseconds('expiration_leeway'),
    NotBeforeLeeway: nanoseconds('not_before_leeway'),
    ClockSkewLeeway: nanoseconds('clock_skew_leeway'),
  };
}
