/**
 * The `bound-api-gateway` entry of an API gateway: the routes and certificates of each listener.
 * Consul's proxies serve only what it lists. A secondary datacenter of Consul deletes its own such
 * entry unless the primary has one, so a primary of mobius must make it too.
 */

import { decode, encode, slice, str, struct, type TypeOf } from '../wire/msgpack/schema.ts';
import { RaftIndex } from './blocks.ts';
import { type ConfigEntryRow, configEntryRow } from './config-entry.ts';

export const BOUND_GATEWAY = 'bound-api-gateway';

/** The kinds that bindings are made from. */
export const BINDING_KINDS: readonly string[] = [
  'api-gateway',
  'http-route',
  'tcp-route',
  'inline-certificate',
  'file-system-certificate',
];

const References = slice(struct({ Kind: str, Name: str, SectionName: str }));
const Listener = struct({
  Name: str,
  Hostname: str,
  Protocol: str,
  TLS: struct({ Certificates: References }),
});
const Gateway = struct({ Listeners: slice(Listener) });
const Route = struct({ Parents: References, Hostnames: slice(str) });
const Bound = struct({
  Kind: str,
  Name: str,
  Listeners: slice(struct({ Name: str, Routes: References, Certificates: References })),
  ...RaftIndex.fields,
});

export interface BindingChange {
  readonly Op: 'upsert' | 'delete';
  readonly Entry: ConfigEntryRow;
}

/** The writes after which each gateway has its bound entry, and no other one is left. */
export function bindingChanges(
  rowsOf: (kind: string) => readonly ConfigEntryRow[],
): readonly BindingChange[] {
  const routes = [...rowsOf('http-route'), ...rowsOf('tcp-route')].map(({ Kind, Name, body }) => ({
    Kind,
    Name,
    ...decode(Route, body),
  }));
  const left = new Map(rowsOf(BOUND_GATEWAY).map((row) => [row.Name, row]));
  const changes = rowsOf('api-gateway').flatMap(({ Name, body }): readonly BindingChange[] => {
    const Listeners = (decode(Gateway, body).Listeners ?? []).map((listener) => ({
      Name: listener.Name,
      Routes: routes
        .filter((route) => isBound(route, Name, listener))
        .map(({ Kind, Name }) => ({ Kind, Name, SectionName: '' })),
      Certificates: (listener.TLS.Certificates ?? []).filter((one) =>
        rowsOf(one.Kind).some((row) => row.Name === one.Name),
      ),
    }));
    const wanted = encode(Bound, Bound.of({ Kind: BOUND_GATEWAY, Name, Listeners }));
    const stored = left.get(Name);
    left.delete(Name);
    if (stored !== undefined && Buffer.from(wanted).equals(withoutIndexes(stored))) return [];
    return [{ Op: 'upsert', Entry: configEntryRow(wanted) }];
  });
  return [...changes, ...Array.from(left.values(), (Entry) => ({ Op: 'delete', Entry }) as const)];
}

function withoutIndexes({ body }: ConfigEntryRow): Uint8Array {
  return encode(Bound, { ...decode(Bound, body), CreateIndex: 0, ModifyIndex: 0 });
}

function isBound(
  route: TypeOf<typeof Route> & { readonly Kind: string },
  gateway: string,
  listener: TypeOf<typeof Listener>,
): boolean {
  const hosts = route.Hostnames ?? [];
  return (
    route.Kind === `${listener.Protocol}-route` &&
    (route.Parents ?? []).some(
      ({ Name, SectionName }) => Name === gateway && ['', listener.Name].includes(SectionName),
    ) &&
    (hosts.length === 0 || hosts.some((host) => servesHost(listener.Hostname || '*', host)))
  );
}

function servesHost(pattern: string, host: string): boolean {
  return pattern.startsWith('*') ? host.endsWith(pattern.replace(/^\*\.?/, '')) : host === pattern;
}
