/** `mesh`: the one entry with settings for all sidecars. */

import { bool, type TypeOf } from '../../wire/msgpack/schema.ts';
import { RaftIndex } from '../blocks.ts';
import { FEW, listOf, metadata, orNull, shortText, storedRecord } from '../limits/limits.ts';
import { field, optional } from '../record.ts';

const RequestNormalization = storedRecord('RequestNormalizationMeshConfig', {
  InsecureDisablePathNormalization: optional(bool),
  MergeSlashes: optional(bool),
  PathWithEscapedSlashesAction: optional(shortText),
  HeadersWithUnderscoresAction: optional(shortText),
});
export type RequestNormalization = TypeOf<typeof RequestNormalization>;

const MeshTls = storedRecord('MeshDirectionalTLSConfig', {
  TLSMinVersion: optional(shortText),
  TLSMaxVersion: optional(shortText),
  CipherSuites: optional(listOf(shortText, FEW)),
});
export type MeshTls = TypeOf<typeof MeshTls>;

const IncomingHttp = storedRecord('MeshDirectionalHTTPConfig', {
  RequestNormalization: optional(orNull(RequestNormalization)),
});

const MeshHttp = storedRecord('MeshHTTPConfig', {
  SanitizeXForwardedClientCert: bool,
  Incoming: field(orNull(IncomingHttp), { since: '1.20' }),
});

const BothTls = storedRecord('MeshTLSConfig', {
  Incoming: optional(orNull(MeshTls)),
  Outgoing: optional(orNull(MeshTls)),
});

const MeshPeering = storedRecord('PeeringMeshConfig', { PeerThroughMeshGateways: bool });

export const MeshEntry = storedRecord('MeshConfigEntry', {
  Kind: shortText,
  Name: field(shortText, { internal: true }),
  /** Restricts transparent proxies. Consul's clients always send it. */
  TransparentProxy: storedRecord('TransparentProxyMeshConfig', { MeshDestinationsOnly: bool }),
  /** Whether defaults may be changed to `MutualTLSMode = "permissive"`. */
  AllowEnablingPermissiveMutualTLS: field(bool, { since: '1.16' }),
  /** Envoy refuses routes to unknown clusters. The routes of mobius always ask for that. */
  ValidateClusters: field(bool, { since: '1.20' }),
  TLS: optional(orNull(BothTls)),
  HTTP: optional(orNull(MeshHttp)),
  Peering: field(orNull(MeshPeering), { since: '1.14' }),
  Meta: optional(metadata),
  ...RaftIndex.fields,
});
export type MeshEntry = TypeOf<typeof MeshEntry>;

/** The values are Envoy's. */
export const ESCAPED_SLASHES_ACTIONS = [
  'IMPLEMENTATION_SPECIFIC_DEFAULT',
  'KEEP_UNCHANGED',
  'REJECT_REQUEST',
  'UNESCAPE_AND_REDIRECT',
  'UNESCAPE_AND_FORWARD',
];
export const UNDERSCORES_ACTIONS = ['ALLOW', 'REJECT_REQUEST', 'DROP_HEADER'];

const TLS_VERSIONS = ['TLS_AUTO', 'TLSv1_0', 'TLSv1_1', 'TLSv1_2', 'TLSv1_3'];

/** Envoy's names of cipher suites, by the standard ones. */
export const CIPHER_SUITES: ReadonlyMap<string, string> = new Map([
  ...['ECDSA', 'RSA'].flatMap((key): [string, string][] => [
    [`TLS_ECDHE_${key}_WITH_AES_128_GCM_SHA256`, `ECDHE-${key}-AES128-GCM-SHA256`],
    [`TLS_ECDHE_${key}_WITH_AES_256_GCM_SHA384`, `ECDHE-${key}-AES256-GCM-SHA384`],
    [`TLS_ECDHE_${key}_WITH_CHACHA20_POLY1305_SHA256`, `ECDHE-${key}-CHACHA20-POLY1305`],
    [`TLS_ECDHE_${key}_WITH_AES_128_CBC_SHA`, `ECDHE-${key}-AES128-SHA`],
    [`TLS_ECDHE_${key}_WITH_AES_256_CBC_SHA`, `ECDHE-${key}-AES256-SHA`],
  ]),
  ['TLS_RSA_WITH_AES_128_GCM_SHA256', 'AES128-GCM-SHA256'],
  ['TLS_RSA_WITH_AES_256_GCM_SHA384', 'AES256-GCM-SHA384'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA', 'AES128-SHA'],
  ['TLS_RSA_WITH_AES_256_CBC_SHA', 'AES256-SHA'],
]);

export function meshViolation({ TLS, HTTP }: MeshEntry): string | null {
  const paths = HTTP?.Incoming?.RequestNormalization;
  const at = 'HTTP.Incoming.RequestNormalization';
  return (
    tlsViolation('TLS.Incoming', TLS?.Incoming) ??
    tlsViolation('TLS.Outgoing', TLS?.Outgoing) ??
    oneOf(
      `${at}.PathWithEscapedSlashesAction`,
      paths?.PathWithEscapedSlashesAction,
      ESCAPED_SLASHES_ACTIONS,
    ) ??
    oneOf(
      `${at}.HeadersWithUnderscoresAction`,
      paths?.HeadersWithUnderscoresAction,
      UNDERSCORES_ACTIONS,
    )
  );
}

/** `at` is the path of the settings, for the text. */
export function tlsViolation(at: string, tls: MeshTls | null | undefined): string | null {
  if (tls == null) return null;
  const { TLSMinVersion: min, TLSMaxVersion: max } = tls;
  const suites = tls.CipherSuites ?? [];
  const unknown = [
    oneOf(`${at}.TLSMinVersion`, min, TLS_VERSIONS),
    oneOf(`${at}.TLSMaxVersion`, max, TLS_VERSIONS),
    ...suites.map((suite) => oneOf(`${at}.CipherSuites`, suite || ' ', [...CIPHER_SUITES.keys()])),
  ].find((violation) => violation !== null);
  if (unknown !== undefined) return unknown;
  const rank = (version: string): number => TLS_VERSIONS.indexOf(version);
  if (rank(max) > 0 && rank(max) < rank(min)) {
    return `${at}.TLSMaxVersion ${max} is below TLSMinVersion ${min}`;
  }
  if (suites.length > 0 && min === 'TLSv1_3') {
    return `${at}.CipherSuites apply only to TLS 1.2 and earlier, but TLSMinVersion is ${min}`;
  }
  return null;
}

function oneOf(name: string, value: string | undefined, values: readonly string[]): string | null {
  if (!value || values.includes(value)) return null;
  return `${name} cannot be ${JSON.stringify(value)}: use one of ${values.join(', ')}`;
}
