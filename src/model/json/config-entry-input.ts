/** Config entries as people and clients write them, in CamelCase and in snake_case. */

import { joinedErrors } from '../../base/errors/joined.ts';
import { JsonDecodeError, type JsonValue, VALUES_MAX } from '../../base/json/parse.ts';
import { parseHcl } from '../../base/text/hcl.ts';
import type { MsgpackAny } from '../../wire/msgpack/reader.ts';
import * as api from '../api-gateway/entries.ts';
import { EXPORTED_SERVICES, entrySizeViolation, MESH } from '../config-entry/config-entry.ts';
import { ProxyDefaultsEntry, ServiceDefaultsEntry } from '../config-entry/defaults.ts';
import {
  ExportedService,
  ExportedServicesEntry,
  ServiceConsumer,
} from '../config-entry/exported-services.ts';
import { IngressGatewayEntry, TerminatingGatewayEntry } from '../config-entry/gateway-entries.ts';
import { JWT_PROVIDER, JwtProviderEntry } from '../config-entry/jwt-provider.ts';
import { ENTRY_RECORDS } from '../config-entry/kinds.ts';
import { invalidKey, lackedSettings, whyNoKind } from '../config-entry/lacks.ts';
import { MeshEntry } from '../config-entry/mesh.ts';
import {
  ServiceResolverEntry,
  ServiceRouterEntry,
  ServiceSplitterEntry,
} from '../config-entry/routing.ts';
import { limitViolation } from '../limits/violation.ts';
import type { RecordCodec } from '../record.ts';
import { withoutDefaultTenancy } from './default-tenancy.ts';
import * as input from './input.ts';
import { serviceIntentionsInput } from './intention.ts';
import { inputFields, inputOf } from './record-input.ts';

const proxyDefaultsInput = input.into(inputOf(ProxyDefaultsEntry), (entry) => ({
  ...entry,
  Name: 'global',
}));

/** Consul also takes `peer_name` for `Peer`. */
const consumerInput = input.object(inputFields(ServiceConsumer), {
  name: 'ServiceConsumer',
  unknown: 'refuse',
  alias: { PeerName: 'Peer' },
});
const exportInput = input.object(
  { ...inputFields(ExportedService), Consumers: input.list(consumerInput) },
  { name: 'ExportedService', unknown: 'refuse' },
);
const exportsInput = input.object(
  { ...inputFields(ExportedServicesEntry), Services: input.list(exportInput) },
  { name: 'ExportedServicesConfigEntry', unknown: 'refuse' },
);

export type DecodedEntry = Readonly<Record<string, MsgpackAny>> & {
  readonly Kind: string;
  readonly Name: string;
};

/** An entry that was read may be written again, but its status is not the client's to set. */
function withoutStatus(
  codec: typeof api.ApiGatewayEntry | typeof api.HttpRouteEntry | typeof api.TcpRouteEntry,
): input.JsonInput<DecodedEntry> {
  const read = inputOf(codec as RecordCodec<{ Kind: string; Name: string; Status: unknown }>);
  return input.into(read, ({ Status: _, ...said }) => said);
}

const INPUTS: ReadonlyMap<string, input.JsonInput<DecodedEntry>> = new Map<
  string,
  input.JsonInput<DecodedEntry>
>([
  ['service-defaults', inputOf(ServiceDefaultsEntry)],
  ['proxy-defaults', proxyDefaultsInput],
  ['service-router', inputOf(ServiceRouterEntry)],
  ['service-splitter', inputOf(ServiceSplitterEntry)],
  ['service-resolver', inputOf(ServiceResolverEntry)],
  ['ingress-gateway', inputOf(IngressGatewayEntry)],
  ['terminating-gateway', inputOf(TerminatingGatewayEntry)],
  ['service-intentions', serviceIntentionsInput],
  [EXPORTED_SERVICES, exportsInput],
  [MESH, input.into(inputOf(MeshEntry), (entry) => ({ ...entry, Name: MESH }))],
  [api.API_GATEWAY, withoutStatus(api.ApiGatewayEntry)],
  [api.HTTP_ROUTE, withoutStatus(api.HttpRouteEntry)],
  [api.TCP_ROUTE, withoutStatus(api.TcpRouteEntry)],
  [api.INLINE_CERTIFICATE, inputOf(api.CertificateEntry)],
  [api.FILE_CERTIFICATE, inputOf(api.CertificateEntry)],
  [JWT_PROVIDER, inputOf(JwtProviderEntry)],
]);

/**
 * Throws a `JsonDecodeError` with Consul's text, which lists every unknown setting, or with the limit
 * that the entry exceeds.
 */
export function configEntryOf(body: JsonValue): DecodedEntry {
  const kind = kindOf(body);
  const kindInput = INPUTS.get(kind);
  const record = ENTRY_RECORDS.get(kind);
  if (kindInput === undefined || record === undefined) {
    throw new JsonDecodeError(`invalid config entry kind: ${kind}${whyNoKind(kind)}`);
  }
  const tooLarge = entrySizeViolation(body);
  if (tooLarge !== null) throw new JsonDecodeError(tooLarge);
  const unknown: string[] = [];
  const entry = input.readLoose(kindInput, withoutDefaultTenancy(kind, body), unknown);
  // Consul shows a `Hash` in each entry, so copies of its entries have one.
  const refused = [
    ...unknown.filter((path) => path !== 'Hash').map(invalidKey),
    ...lackedSettings(entry),
  ];
  if (refused.length > 0) throw new JsonDecodeError(joinedErrors(refused));
  const excess = limitViolation(record, entry);
  if (excess !== null) throw new JsonDecodeError(excess);
  return entry;
}

function kindOf(body: JsonValue): string {
  const kind = body instanceof Map ? (body.get('Kind') ?? body.get('kind')) : undefined;
  if (kind === undefined) {
    throw new JsonDecodeError('Payload does not contain a kind/Kind key at the top level');
  }
  if (typeof kind !== 'string') throw new JsonDecodeError('Kind value in payload is not a string');
  return kind;
}

/** The JSON for an entry that is written as JSON or as HCL. Throws an `HclError`. */
export function entryTextAsJson(text: string): string {
  return text.trimStart().startsWith('{')
    ? text
    : JSON.stringify(parseHcl(text, 'last', VALUES_MAX));
}
