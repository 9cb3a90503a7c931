/**
 * Envoy's format strings, which are the values of added headers and the lines of access logs:
 * `%NAME(argument):length%` is a variable, and `%%` a percent sign. The variables are those that
 * Envoy 1.40 accepts.
 */

import { shown, type Violation } from './values.ts';

const PART = /%%|%(?<name>[A-Z0-9_]+)(?:\((?<argument>[^)]*)\))?(?::(?<length>\d{1,9}))?%|%/g;

const words = (text: string): readonly string[] => text.trim().split(/\s+/);
const prefixed = (prefixes: string, names: string): readonly string[] =>
  words(prefixes).flatMap((prefix) => words(names).map((name) => `${prefix}_${name}`));

const ADDRESSES = `DOWNSTREAM_LOCAL DOWNSTREAM_REMOTE DOWNSTREAM_DIRECT_LOCAL
  DOWNSTREAM_DIRECT_REMOTE UPSTREAM_LOCAL UPSTREAM_REMOTE`;

const WITHOUT_ARGUMENT = [
  ...words(`ACCESS_LOG_TYPE BYTES_RECEIVED BYTES_RETRANSMITTED BYTES_SENT CONNECTION_ID
    CONNECTION_TERMINATION_DETAILS CUSTOM_FLAGS DURATION FILTER_CHAIN_NAME GRPC_STATUS_NUMBER
    HOSTNAME LISTENER_NAME LOCAL_REPLY_BODY PACKETS_RETRANSMITTED PROTOCOL ROUNDTRIP_DURATION
    ROUTE_NAME ROUTE_RESOLUTION_COUNT ROUTE_RESOLUTION_TIME_US SPAN_ID STREAM_ID
    TLS_JA3_FINGERPRINT TLS_JA4_FINGERPRINT TRACE_ID UNIQUE_ID VIRTUAL_CLUSTER_NAME`),
  ...prefixed('REQUEST RESPONSE', 'DURATION HEADERS_BYTES TX_DURATION'),
  ...prefixed('RESPONSE', 'CODE FLAGS FLAGS_LONG TRAILERS_BYTES'),
  ...prefixed(ADDRESSES, 'ADDRESS PORT'),
  ...prefixed('DOWNSTREAM_LOCAL DOWNSTREAM_DIRECT_LOCAL UPSTREAM_REMOTE', 'ADDRESS_ENDPOINT_ID'),
  ...prefixed(
    'DOWNSTREAM UPSTREAM',
    `DECOMPRESSED_HEADER_BYTES_RECEIVED DECOMPRESSED_HEADER_BYTES_SENT DETECTED_CLOSE_TYPE
    HEADER_BYTES_RECEIVED HEADER_BYTES_SENT LOCAL_CLOSE_REASON LOCAL_DNS_SAN LOCAL_IP_SAN
    LOCAL_URI_SAN PEER_CERT PEER_DNS_SAN PEER_IP_SAN PEER_ISSUER PEER_SUBJECT PEER_URI_SAN
    TLS_CIPHER TLS_GROUP TLS_SESSION_ID TLS_VERSION TRANSPORT_FAILURE_REASON WIRE_BYTES_RECEIVED
    WIRE_BYTES_SENT`,
  ),
  ...prefixed('DOWNSTREAM', 'CX_RTT HANDSHAKE_DURATION LOCAL_SUBJECT'),
  ...prefixed('DOWNSTREAM_LOCAL DOWNSTREAM_PEER', 'EMAIL_SAN OTHERNAME_SAN'),
  ...prefixed(
    'DOWNSTREAM_PEER',
    `CHAIN_FINGERPRINTS_1 CHAIN_FINGERPRINTS_256 CHAIN_SERIALS FINGERPRINT_1 FINGERPRINT_256
    ISSUER_FINGERPRINT_256 ISSUER_SERIAL SERIAL`,
  ),
  ...prefixed(
    'UPSTREAM',
    `CLUSTER CLUSTER_RAW CONNECTION_ID CONNECTION_IDS_ATTEMPTED CONNECTION_POOL_READY_DURATION HOST
    HOSTS_ATTEMPTED HOSTS_ATTEMPTED_WITHOUT_PORT HOST_NAME HOST_NAMES_ATTEMPTED
    HOST_NAMES_ATTEMPTED_WITHOUT_PORT HOST_NAME_WITHOUT_PORT PROTOCOL REQUEST_ATTEMPT_COUNT
    SERVER_NAME`,
  ),
];

const TIMES = [
  ...words('START_TIME START_TIME_LOCAL EMIT_TIME EMIT_TIME_LOCAL'),
  ...prefixed('DOWNSTREAM_PEER UPSTREAM_PEER', 'CERT_V_START CERT_V_END'),
];

/**
 * The argument that names a header. A second name, after `?`, is used if the first header is
 * missing.
 */
const HEADER = /^:?[\w!#$%&'*+.^`|~-]+(?:\?:?[\w!#$%&'*+.^`|~-]+)?$/;
/** An attribute such as `request.headers['x-id']`. Other expressions cannot be checked here. */
const ATTRIBUTE =
  /^(?:request|response|connection|upstream|source|destination|xds|metadata|filter_state)(?:\.(?!(?:in|true|false|null)\b)[a-z_]+|\['[\w.:-]+'\]){1,8}$/;

interface Variable {
  /** The allowed forms of the variable's argument. It matches '' if the argument is optional. */
  readonly argument: RegExp;
  readonly length: 'allowed' | 'refused';
}

function taking(
  argument: RegExp,
  length: Variable['length'],
  names: readonly string[],
): readonly (readonly [string, Variable])[] {
  return names.map((name) => [name, { argument, length }]);
}

export const FORMAT_VARIABLES: ReadonlyMap<string, Variable> = new Map([
  ...taking(/^$/, 'refused', WITHOUT_ARGUMENT),
  // A format of times must not contain `%n`, which would print a line break.
  ...taking(/^(?!.*%[-_0^#]*(?:[1-9]\d*)?[EO]?n)/s, 'refused', TIMES),
  ...taking(/^\d{0,3}$/, 'refused', prefixed(ADDRESSES, 'ADDRESS_WITHOUT_PORT')),
  ...taking(/^(?:ALLOW_WHITESPACES)?$/, 'refused', ['RESPONSE_CODE_DETAILS']),
  ...taking(/^(?:CAMEL_STRING|SNAKE_STRING|NUMBER)?$/, 'refused', ['GRPC_STATUS']),
  ...taking(/^(?:(?:SNI_ONLY|SNI_FIRST|HOST_FIRST)(?::(?:ORIG|HOST|ORIG_OR_HOST))?)?$/, 'refused', [
    'REQUESTED_SERVER_NAME',
  ]),
  ...taking(/^\w+:\w+(?::[mun]s)?$/, 'refused', ['COMMON_DURATION']),
  ...taking(/./, 'refused', ['CLUSTER_METADATA', 'UPSTREAM_METADATA']),
  ...taking(/^[^:]+$/, 'refused', ['PER_REQUEST_STATE']),
  ...taking(/./, 'allowed', ['DYNAMIC_METADATA', 'ENVIRONMENT', 'QUERY_PARAM']),
  ...taking(/^(?:DYNAMIC|CLUSTER|ROUTE|UPSTREAM_HOST|LISTENER|VIRTUAL_HOST):./, 'refused', [
    'METADATA',
  ]),
  ...taking(/^[^:]+(?::(?:PLAIN|TYPED|FIELD:[^:]+))?$/, 'allowed', [
    'FILTER_STATE',
    'UPSTREAM_FILTER_STATE',
  ]),
  ...taking(/^(?:[WN]Q(?::(?:ORIG|PATH|ORIG_OR_PATH))?)?$/, 'allowed', ['PATH']),
  ...taking(/^(?:ORIG|DECODED)?$/, 'allowed', ['QUERY_PARAMS']),
  ...taking(HEADER, 'allowed', [
    ...words('REQ RESP TRAILER REQUEST_HEADER RESPONSE_HEADER RESPONSE_TRAILER STREAM_INFO_REQ'),
  ]),
  ...taking(ATTRIBUTE, 'allowed', ['CEL']),
]);

export function formatViolation(format: string): Violation {
  for (const { 0: text, groups: { name, argument = '', length } = {} } of format.matchAll(PART)) {
    if (text === '%%') continue;
    if (name === undefined) return ` ${shown(format)} has a single "%": write "%%" for that sign`;
    const variable = FORMAT_VARIABLES.get(name);
    if (variable === undefined) {
      return ` has ${shown(text)}, which is no variable of Envoy: write "%%" for a percent sign`;
    }
    if (!variable.argument.test(argument)) return ` has ${shown(text)}, whose argument is invalid`;
    if (length !== undefined && variable.length === 'refused') {
      return ` has ${shown(text)}, which takes no length`;
    }
  }
  return null;
}
