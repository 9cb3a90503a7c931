/** Keys for certificates, and for the connections that require one. */

import {
  atStart,
  bool,
  choice,
  duration,
  lacks,
  list,
  live,
  map,
  NONE,
  opaque,
  refused,
  since,
  text,
  under,
} from './description.ts';

const START = 'actors/assembly/agent-tls.ts';
const LISTENERS = 'actors/assembly/client-listeners.ts';
const FILES = 'src/config/material.ts';
const CONFIG = 'actors/agent/auto-config-exchange.ts';
const AUTHORIZER = 'src/server/endpoints/auto-config.ts';

const SECTIONS = ['defaults', 'internal_rpc', 'https', 'grpc'] as const;

/** Names of TLS versions: at the top level, and since Consul 1.12 in the `tls` stanza. */
export const TLS_VERSIONS = ['tls10', 'tls11', 'tls12', 'tls13'];
export const STANZA_VERSIONS = ['TLS_AUTO', 'TLSv1_0', 'TLSv1_1', 'TLSv1_2', 'TLSv1_3'];

export const TLS_KEYS = {
  ca_file: text('', live(FILES, 'PEM file with the certificates of authorities')),
  ca_path: text(
    '',
    live(FILES, 'PEM file, or directory tree of such files, with the certificates of authorities'),
  ),
  cert_file: text('', live(FILES, 'PEM file with the certificate of the agent')),
  key_file: text('', live(FILES, 'PEM file with the private key of the agent')),
  server_name: text('', lacks('certificates are checked by the names of nodes and datacenters'), {
    debug: 'ServerName',
  }),
  verify_incoming: bool(
    false,
    atStart(START, 'clients of the server port and of HTTPS need a certificate'),
  ),
  verify_incoming_rpc: bool(false, atStart(START, 'clients of the server port need a certificate')),
  verify_incoming_https: bool(false, atStart(START, 'clients of HTTPS need a certificate')),
  verify_outgoing: bool(false, atStart(START, 'uses TLS toward servers')),
  verify_server_hostname: bool(
    false,
    atStart(START, 'certificates of servers must have the name `server.<dc>.<domain>`'),
  ),
  tls_min_version: choice('tls12', atStart(START, 'oldest version of TLS, `tls12` or `tls13`'), {
    values: [...TLS_VERSIONS, ...STANZA_VERSIONS],
    refusal: (value) =>
      `TLSMinVersion: value ${value} not supported, please specify one of [${TLS_VERSIONS.join(', ')}]`,
  }),
  tls_cipher_suites: text(
    '',
    atStart(START, 'allowed cipher suites of TLS 1.2, separated by commas'),
  ),
  tls_prefer_server_cipher_suites: bool(false, lacks('servers always decide on the cipher', true), {
    debug: 'TLSPreferServerCipherSuites',
  }),
  'auto_encrypt.tls': bool(
    false,
    atStart('actors/assembly/start.ts', 'a client agent gets its certificate from the servers'),
    { plan: 'autoEncrypt.tls', debug: 'AutoEncryptTLS' },
  ),
  'auto_encrypt.allow_tls': bool(
    false,
    atStart('actors/assembly/endpoint-deps.ts', 'a server issues certificates to client agents'),
    { plan: 'autoEncrypt.allowTls', debug: 'AutoEncryptAllowTLS' },
  ),
  'auto_encrypt.dns_san': list(
    atStart(CONFIG, 'further DNS names in the certificate of `auto_encrypt`'),
    { plan: 'autoEncrypt.dnsNames', debug: 'AutoEncryptDNSSAN' },
  ),
  'auto_encrypt.ip_san': list(
    atStart(CONFIG, 'further IP addresses in the certificate of `auto_encrypt`'),
    { plan: 'autoEncrypt.ipAddresses', debug: 'AutoEncryptIPSAN' },
  ),
  'auto_config.enabled': bool(
    false,
    atStart(CONFIG, 'a client takes settings, a token and its certificate from servers'),
    { plan: 'autoConfig.enabled', debug: 'AutoConfig.Enabled' },
  ),
  'auto_config.intro_token': text(
    '',
    atStart(CONFIG, 'JWT with which a client agent asks for its settings'),
    { plan: 'autoConfig.introToken' },
  ),
  'auto_config.intro_token_file': text(
    '',
    atStart(CONFIG, 'file with the JWT with which a client agent asks for its settings'),
    { plan: 'autoConfig.introTokenFile', debug: 'AutoConfig.IntroTokenFile' },
  ),
  'auto_config.server_addresses': list(
    atStart(CONFIG, 'servers to ask for settings, with or without port'),
  ),
  'auto_config.dns_sans': list(
    atStart(CONFIG, 'further DNS names in the certificate of `auto_config`'),
    { plan: 'autoConfig.dnsNames', debug: 'AutoConfig.DNSSANs' },
  ),
  'auto_config.ip_sans': list(
    atStart(CONFIG, 'further IP addresses in the certificate of `auto_config`'),
  ),
  'auto_config.authorization.enabled': bool(
    false,
    atStart(AUTHORIZER, 'a server sends settings to clients with a valid JWT'),
    { plan: 'autoConfig.authorization.enabled', debug: 'AutoConfig.Authorizer.Enabled' },
  ),
  ...under('auto_config.authorization.static', authorizer()),
  ...since('1.12', {
    ...under('tls.defaults', stanza('defaults', 'every listener and connection')),
    ...under('tls.internal_rpc', stanza('internal_rpc', 'the server port')),
    ...under('tls.https', stanza('https', 'HTTPS')),
    ...under('tls.grpc', stanza('grpc', '`ports.grpc_tls`')),
  }),
  ...since(
    '2.1',
    Object.fromEntries(
      SECTIONS.map((part) => [
        `tls.${part}.tls_ecdh_curves`,
        opaque(lacks('keys are exchanged with the curves that Node offers')),
      ]),
    ),
  ),
};

/** Keys for checking the JWT of clients that request their settings. */
function authorizer() {
  const read = (effect: string) => atStart(AUTHORIZER, effect);
  return {
    jwks_url: text('', read('address of the published keys (JWKS)')),
    jwks_ca_cert: text('', read('CA that `jwks_url` is verified with, as PEM text')),
    oidc_discovery_url: text('', read('address of an OpenID provider, which names its keys')),
    oidc_discovery_ca_cert: text('', read('PEM text of the CA of the provider')),
    bound_issuer: text('', read('required issuer (`iss`)')),
    jwt_validation_pub_keys: list(read('public keys that JWTs are verified with, as PEM texts')),
    jwt_supported_algs: list(read('accepted signature algorithms')),
    bound_audiences: list(read('accepted audiences (`aud`)')),
    claim_assertions: list(read('filters that the claims must match; they may name the node'), {
      plan: 'autoConfig.authorization.claimAssertions',
      debug: 'AutoConfig.Authorizer.ClaimAssertions',
    }),
    claim_mappings: map(read('claims by their names in assertions, `value.NAME`')),
    list_claim_mappings: map(read('claims with lists, `list.NAME`')),
    expiration_leeway: duration(NONE, read('lifetime of a JWT without `exp`')),
    not_before_leeway: duration(
      NONE,
      read('how long before `exp` a JWT without `nbf` and `iat` becomes valid'),
    ),
    clock_skew_leeway: duration(NONE, read('tolerated difference between clocks')),
    allow_reuse: bool(false, lacks('a JWT can always be used again, as in Consul'), {
      debug: 'AutoConfig.Authorizer.AllowReuse',
    }),
  };
}

/** The keys of one section of `tls`. */
function stanza(part: (typeof SECTIONS)[number], listener: string) {
  const file = (effect: string) => live(FILES, `${effect} for ${listener}`);
  const rule = (effect: string) => atStart(START, `${effect} for ${listener}`);
  const outgoing = (effect: string) =>
    part === 'https' || part === 'grpc'
      ? lacks('servers are verified only by tls.internal_rpc and tls.defaults')
      : rule(effect);
  return {
    ca_file: text('', file('`ca_file`')),
    ca_path: text('', file('`ca_path`')),
    cert_file: text('', file('`cert_file`')),
    key_file: text('', file('`key_file`')),
    tls_min_version: text('', rule('`TLSv1_2` or `TLSv1_3`')),
    tls_cipher_suites: text('', rule('`tls_cipher_suites`')),
    verify_incoming: bool(
      NONE,
      part === 'grpc'
        ? atStart(LISTENERS, 'proxies need a certificate for `ports.grpc_tls`')
        : rule('`verify_incoming`'),
    ),
    verify_outgoing: bool(NONE, outgoing('`verify_outgoing`')),
    verify_server_hostname: bool(NONE, outgoing('`verify_server_hostname`')),
    use_auto_cert: bool(
      NONE,
      part === 'grpc'
        ? lacks('gRPC always has the certificate from the servers if it has no other', true)
        : refused('use_auto_cert is only valid in the tls.grpc stanza'),
    ),
  };
}
