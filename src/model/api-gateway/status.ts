/**
 * Turns the binding of routes to API gateways into writes to the store: the `Status` of gateways
 * and routes, and the `bound-api-gateway` entry of each gateway. Consul's proxies serve only what
 * that entry lists, and a secondary datacenter of Consul deletes its own such entry unless the
 * primary has one.
 */

import { sameValue } from '../../base/same-value.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { encode, slice, str, struct } from '../../wire/msgpack/schema.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import { RaftIndex } from '../blocks.ts';
import {
  type ConfigEntryRow,
  configEntryBody,
  configEntryRow,
} from '../config-entry/config-entry.ts';
import {
  type BindingSource,
  type BoundListener,
  bind,
  entryIn,
  type Finding,
  routeIn,
} from './binding.ts';
import {
  API_GATEWAY,
  ApiGatewayEntry,
  BOUND_GATEWAY,
  CertificateEntry,
  type Condition,
  entryKey,
  FILE_CERTIFICATE,
  HTTP_ROUTE,
  HttpRouteEntry,
  INLINE_CERTIFICATE,
  Reference,
  type RouteEntry,
  servicesOf,
  TCP_ROUTE,
  TcpRouteEntry,
} from './entries.ts';

type WithStatus = ApiGatewayEntry | RouteEntry;

const CODECS = new Map<string, unknown>([
  [API_GATEWAY, ApiGatewayEntry],
  [HTTP_ROUTE, HttpRouteEntry],
  [TCP_ROUTE, TcpRouteEntry],
]) as ReadonlyMap<string, Codec<WithStatus>>;

const References = slice(Reference);
const ServiceKey = struct({ Name: str });

/**
 * Encodes the routes of each service in a `bound-api-gateway` entry, as a map whose keys are
 * structs. It is never decoded.
 */
const RoutesByService: Codec<ReadonlyMap<string, readonly Reference[]>> = {
  encode(writer, services) {
    writer.mapHeader(services.size);
    for (const [Name, routes] of services) {
      ServiceKey.encode(writer, { Name });
      References.encode(writer, routes);
    }
  },
  decode() {
    throw new Error('bound entries are compared as bytes');
  },
  zero: () => new Map(),
  isEmpty: (services) => services.size === 0,
};

const Bound = struct({
  Kind: str,
  Name: str,
  Listeners: slice(struct({ Name: str, Routes: References, Certificates: References })),
  Services: RoutesByService,
  ...RaftIndex.fields,
});

export interface BindingChange {
  readonly Op: 'upsert' | 'upsert-with-status-cas' | 'delete';
  readonly Entry: ConfigEntryRow;
}

/**
 * The entry that a client writes, with the stored status in place of any that the client has sent.
 */
export function withStoredStatus(
  row: ConfigEntryRow,
  stored: ConfigEntryRow | null,
): ConfigEntryRow {
  const codec = CODECS.get(row.Kind);
  if (codec === undefined) return row;
  const [entry] = entryIn(codec, row);
  const [before] = stored === null ? [] : entryIn(codec, stored);
  const Status = before?.Status ?? { Conditions: null };
  return entry === undefined ? row : { ...row, body: encode(codec, { ...entry, Status }) };
}

/** What a client has written of an entry: its body without the status, which the leader writes. */
export function withoutStatus(Kind: string, body: Uint8Array): Uint8Array {
  return withStoredStatus({ Kind, Name: '', CreateIndex: 0, ModifyIndex: 0, body }, null).body;
}

/**
 * The writes that bring each status up to date, and leave a `bound-api-gateway` entry for exactly
 * the gateways that exist.
 */
export function bindingChanges(
  rowsOf: (kind: string) => readonly ConfigEntryRow[],
  protocolOf: BindingSource['protocolOf'],
  nowMs: number,
): readonly BindingChange[] {
  const rows = new Map([...CODECS.keys()].flatMap(rowsOf).map((row) => [entryKey(row), row]));
  const keys = [INLINE_CERTIFICATE, FILE_CERTIFICATE].flatMap(rowsOf);
  const certificates = new Map(keys.map((row) => [entryKey(row), row]));
  const { listeners, findings } = bind({
    gateways: rowsOf(API_GATEWAY).flatMap((row) => entryIn(ApiGatewayEntry, row)),
    routes: [HTTP_ROUTE, TCP_ROUTE].flatMap(rowsOf).flatMap(routeIn),
    certificate(reference) {
      const row = certificates.get(entryKey(reference));
      return row && entryIn(CertificateEntry, row)[0];
    },
    protocolOf,
  });
  const changes: BindingChange[] = [];
  for (const [entry, found] of findings) {
    const [row, codec] = [rows.get(entryKey(entry)), CODECS.get(entry.Kind)];
    const Conditions = conditionsOf(found, entry.Status.Conditions ?? [], nowMs);
    if (!row || !codec || sameValue(Conditions, entry.Status.Conditions)) continue;
    const body = encode(codec, { ...entry, Status: { Conditions } });
    changes.push({ Op: 'upsert-with-status-cas', Entry: { ...row, body } });
  }
  const left = new Map(rowsOf(BOUND_GATEWAY).map((row) => [entryKey(row), row]));
  for (const [{ Name }, all] of listeners) {
    const Entry = configEntryRow(boundBody(Name, all));
    const stored = left.get(entryKey(Entry));
    left.delete(entryKey(Entry));
    const known = stored && configEntryBody({ ...stored, CreateIndex: 0, ModifyIndex: 0 });
    if (!Buffer.from(known ?? []).equals(Entry.body)) changes.push({ Op: 'upsert', Entry });
  }
  return [...changes, ...Array.from(left.values(), (Entry) => ({ Op: 'delete', Entry }) as const)];
}

/**
 * The conditions of a status. One that says the same as before keeps the time of its last change.
 */
function conditionsOf(found: readonly Finding[], before: readonly Condition[], nowMs: number) {
  const keyOf = ({ Type, Status, Reason, Message, Resource: of }: Finding): string =>
    JSON.stringify([Type, Status, Reason, Message, of?.Name, of?.SectionName]);
  const known = new Map(before.map((one) => [keyOf(one), one]));
  return found.map(
    (one): Condition =>
      known.get(keyOf(one)) ?? { ...one, LastTransitionTime: goTimeFromUnixMs(nowMs) },
  );
}

function boundBody(Name: string, all: readonly BoundListener[]): Uint8Array {
  const named = (entry: RouteEntry | CertificateEntry) =>
    Reference.of({ Kind: entry.Kind, Name: entry.Name });
  const Services = new Map<string, Reference[]>();
  for (const route of new Set(all.flatMap(({ routes }) => routes))) {
    for (const service of new Set(servicesOf(route).map((one) => one.Name))) {
      const routes = Services.get(service) ?? [];
      routes.push(named(route));
      Services.set(service, routes);
    }
  }
  const Listeners = all.map(({ listener, routes, certificates }) => ({
    Name: listener.Name,
    Routes: routes.map(named),
    Certificates: certificates.map(named),
  }));
  return encode(Bound, Bound.of({ Kind: BOUND_GATEWAY, Name, Listeners, Services }));
}
