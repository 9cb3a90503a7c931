/** Config entries that link services to ingress and terminating gateways. */

import { bool, i64, map, slice, str, type TypeOf } from '../wire/msgpack/schema.ts';
import { RaftIndex } from './blocks.ts';
import { optional, record } from './record.ts';

const IngressService = record('IngressService', {
  Name: str,
  Hosts: slice(str),
  Meta: optional(map(str)),
});

const IngressListener = record('IngressListener', {
  Port: i64,
  Protocol: str,
  /** The name `*` means every service with the listener's protocol. */
  Services: slice(IngressService),
});

export const IngressGatewayEntry = record('IngressGatewayConfigEntry', {
  Kind: str,
  Name: str,
  TLS: record('GatewayTLSConfig', { Enabled: bool }),
  Listeners: slice(IngressListener),
  Meta: optional(map(str)),
  ...RaftIndex.fields,
});
export type IngressGatewayEntry = TypeOf<typeof IngressGatewayEntry>;

const LinkedService = record('LinkedService', {
  Name: str,
  CAFile: optional(str),
  CertFile: optional(str),
  KeyFile: optional(str),
  SNI: optional(str),
});

export const TerminatingGatewayEntry = record('TerminatingGatewayConfigEntry', {
  Kind: str,
  Name: str,
  /** The name `*` means every service that is not named itself. */
  Services: slice(LinkedService),
  Meta: optional(map(str)),
  ...RaftIndex.fields,
});
export type TerminatingGatewayEntry = TypeOf<typeof TerminatingGatewayEntry>;
