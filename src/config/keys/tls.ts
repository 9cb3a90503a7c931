/** Keys for certificates, and for the connections that require one. */

import {
  atStart,
  bool,
  duration,
  type KeyTable,
  lacks,
  list,
  live,
  map,
  opaque,
  refused,
  since,
  text,
} from './description.ts';

const START = 'actors/assembly/agent-tls.ts';
const LISTENERS = 'actors/assembly/client-listeners.ts';
const FILES = 'src/config/material.ts';
const CONFIG = 'actors/agent/auto-config-exchange.ts';
const AUTHORIZER = 'src/server/endpoints/auto-config.ts';

const SECTIONS = ['defaults', 'internal_rpc', 'https', 'grpc'] as const;

export const TLS_KEYS: KeyTable = {
  ca_file: text('', live(FILES, 'PEM file with the certificates of authorities')),
  ca_path: text(
    '',
    live(FILES, 'PEM file, or directory tree of such files, with the certificates of authorities'),
  ),
  cert_file: text('', live(FILES, 'PEM file with the certificate of the agent')),
  key_file: text('', live(FILES, 'PEM file with the private key of the agent')),
  server_name: text('', lacks('certificates are checked by the names of nodes and datacenters')),
  verify_incoming: bool(
    'false',
    atStart(START, 'clients of the server port and of HTTPS need a certificate'),
  ),
  verify_incoming_rpc: bool(
    'false',
    atStart(START, 'clients of the server port need a certificate'),
  ),
  verify_incoming_https: bool('false', atStart(START, 'clients of HTTPS need a certificate')),
  verify_outgoing: bool('false', atStart(START, 'uses TLS toward servers')),
  verify_server_hostname: bool(
    'false',
    atStart(START, 'certificates of servers must have the name `server.<dc>.<domain>`'),
  ),
  tls_min_version: text('tls12', atStart(START, 'oldest version of TLS, `tls12` or `tls13`')),
  tls_cipher_suites: text(
    '',
    atStart(START, 'allowed cipher suites of TLS 1.2, separated by commas'),
  ),
  tls_prefer_server_cipher_suites: bool(
    'false',
    lacks('servers always decide on the cipher', true),
  ),
  'auto_encrypt.tls': bool(
    'false',
    atStart('actors/assembly/start.ts', 'a client agent gets its certificate from the servers'),
  ),
  'auto_encrypt.allow_tls': bool(
    'false',
    atStart('actors/assembly/server-parts.ts', 'a server issues certificates to client agents'),
  ),
  'auto_encrypt.dns_san': list(
    '',
    atStart(CONFIG, 'further DNS names in the certificate of `auto_encrypt`'),
  ),
  'auto_encrypt.ip_san': list(
    '',
    atStart(CONFIG, 'further IP addresses in the certificate of `auto_encrypt`'),
  ),
  'auto_config.enabled': bool(
    'false',
    atStart(CONFIG, 'a client takes settings, a token and its certificate from servers'),
  ),
  'auto_config.intro_token': text(
    '',
    atStart(CONFIG, 'JWT with which a client agent asks for its settings'),
  ),
  'auto_config.intro_token_file': text(
    '',
    atStart(CONFIG, 'file with the JWT with which a client agent asks for its settings'),
  ),
  'auto_config.server_addresses': list(
    '',
    atStart(CONFIG, 'servers to ask for settings, with or without port'),
  ),
  'auto_config.dns_sans': list(
    '',
    atStart(CONFIG, 'further DNS names in the certificate of `auto_config`'),
  ),
  'auto_config.ip_sans': list(
    '',
    atStart(CONFIG, 'further IP addresses in the certificate of `auto_config`'),
  ),
  'auto_config.authorization.enabled': bool(
    'false',
    atStart(AUTHORIZER, 'a server sends settings to clients with a valid JWT'),
  ),
  ...authorizer(),
  ...since('1.12', {
    ...stanza('defaults', 'every listener and connection'),
    ...stanza('internal_rpc', 'the server port'),
    ...stanza('https', 'HTTPS'),
    ...stanza('grpc', '`ports.grpc_tls`'),
  }),
  ...since(
    '2.1',
    Object.fromEntries(
      SECTIONS.map((part) => [
        `tls.${part}.tls_ecdh_curves`,
        opaque('', lacks('keys are exchanged with the curves that Node offers')),
      ]),
    ),
  ),
};

/** Keys for checking the JWT of clients that request their settings. */
function authorizer(): KeyTable {
  const texts = {
    jwks_url: 'address of the published keys (JWKS)',
    jwks_ca_cert: 'CA that `jwks_url` is verified with, as PEM text',
    oidc_discovery_url: 'address of an OpenID provider, which names its keys',
    oidc_discovery_ca_cert: 'PEM text of the CA of the provider',
    bound_issuer: 'required issuer (`iss`)',
  };
  const lists = {
    jwt_validation_pub_keys: 'public keys that JWTs are verified with, as PEM texts',
    jwt_supported_algs: 'accepted signature algorithms',
    bound_audiences: 'accepted audiences (`aud`)',
    claim_assertions: 'filters that the claims must match; they may name the node',
  };
  const durations = {
    expiration_leeway: 'lifetime of a JWT without `exp`',
    not_before_leeway: 'how long before `exp` a JWT without `nbf` and `iat` becomes valid',
    clock_skew_leeway: 'tolerated difference between clocks',
  };
  const maps = {
    claim_mappings: 'claims by their names in assertions, `value.NAME`',
    list_claim_mappings: 'claims with lists, `list.NAME`',
  };
  const all = (effects: Readonly<Record<string, string>>, describe: typeof text): KeyTable =>
    Object.fromEntries(
      Object.entries(effects).map(([name, effect]) => [
        `auto_config.authorization.static.${name}`,
        describe('', atStart(AUTHORIZER, effect)),
      ]),
    );
  return {
    ...all(texts, text),
    ...all(lists, list),
    ...all(maps, map),
    ...all(durations, duration),
    'auto_config.authorization.static.allow_reuse': bool(
      'false',
      lacks('a JWT can always be used again, as in Consul'),
    ),
  };
}

/** The keys of one section of `tls`. */
function stanza(part: (typeof SECTIONS)[number], listener: string): KeyTable {
  const file = (effect: string) => live(FILES, `${effect} for ${listener}`);
  const rule = (effect: string) => atStart(START, `${effect} for ${listener}`);
  const outgoing = (effect: string) =>
    part === 'https' || part === 'grpc'
      ? lacks('servers are verified only by tls.internal_rpc and tls.defaults')
      : rule(effect);
  return {
    [`tls.${part}.ca_file`]: text('', file('`ca_file`')),
    [`tls.${part}.ca_path`]: text('', file('`ca_path`')),
    [`tls.${part}.cert_file`]: text('', file('`cert_file`')),
    [`tls.${part}.key_file`]: text('', file('`key_file`')),
    [`tls.${part}.tls_min_version`]: text('', rule('`TLSv1_2` or `TLSv1_3`')),
    [`tls.${part}.tls_cipher_suites`]: text('', rule('`tls_cipher_suites`')),
    [`tls.${part}.verify_incoming`]: bool(
      '',
      part === 'grpc'
        ? atStart(LISTENERS, 'proxies need a certificate for `ports.grpc_tls`')
        : rule('`verify_incoming`'),
    ),
    [`tls.${part}.verify_outgoing`]: bool('', outgoing('`verify_outgoing`')),
    [`tls.${part}.verify_server_hostname`]: bool('', outgoing('`verify_server_hostname`')),
    [`tls.${part}.use_auto_cert`]: bool(
      '',
      part === 'grpc'
        ? lacks('gRPC always has the certificate from the servers if it has no other', true)
        : refused('use_auto_cert is only valid in the tls.grpc stanza'),
    ),
  };
}
