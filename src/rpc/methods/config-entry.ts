/** `ConfigEntry.*`: settings of services that are the same in all datacenters. */

import { ConfigEntryRequest, isShared } from '../../model/config-entry/config-entry.ts';
import {
  ConfigEntryDeleteResponse,
  ConfigEntryDryRunResponse,
  ConfigEntryListAllRequest,
  ConfigEntryQuery,
  ConfigEntryResponse,
  IndexedConfigEntries,
  IndexedGenericConfigEntries,
  ServiceConfigRequest,
  ServiceConfigResponse,
} from '../../model/config-entry/rpc.ts';
import { bool } from '../../wire/msgpack/schema.ts';
import { NOT_APPLIED } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import type { Needs } from '../needs.ts';
import {
  entryReadRights,
  entryWriteRights,
  mayGetEntry,
  mayReadEntry,
  mayReadSettings,
  mayReplaceEntry,
} from '../permits/config-entry.ts';

const staysLocal = (request: ConfigEntryRequest): boolean => !isShared(request);
const WRITES: Needs<ConfigEntryRequest, never> = {
  rights: ({ Entry }) => entryWriteRights(Entry),
  permits: ({ Entry }, may, stored) => mayReplaceEntry(Entry, may, stored),
};
const entryOf = ({ Entry }: ConfigEntryRequest): string => `${Entry.Kind}/${Entry.Name}`;
const hasPrivateKey = (entry: { readonly Kind: string } | null): boolean =>
  entry?.Kind === 'inline-certificate';

/** Returns false only for a check-and-set that did not match. */
export const CONFIG_ENTRY_APPLY: RpcMethod<ConfigEntryRequest, boolean> = {
  name: 'ConfigEntry.Apply',
  request: ConfigEntryRequest,
  reply: bool,
  effect: {
    does: 'change',
    object: entryOf,
    op: ({ Op }) => Op,
    failure: (_, isApplied) => (isApplied ? undefined : NOT_APPLIED),
  },
  needs: WRITES,
  routing: { to: 'primary', access: 'write', staysLocal },
};

export const CONFIG_ENTRY_DELETE: RpcMethod<ConfigEntryRequest, ConfigEntryDeleteResponse> = {
  name: 'ConfigEntry.Delete',
  request: ConfigEntryRequest,
  reply: ConfigEntryDeleteResponse,
  effect: {
    does: 'change',
    object: entryOf,
    op: ({ Op }) => Op,
    failure: ({ Op }, { Deleted }) => (Op === 'delete-cas' && !Deleted ? NOT_APPLIED : undefined),
  },
  needs: WRITES,
  routing: { to: 'primary', access: 'write', staysLocal },
};

/** Whether `Apply` or `Delete` would take the request. Not part of Consul. */
export const CONFIG_ENTRY_DRY_RUN: RpcMethod<ConfigEntryRequest, ConfigEntryDryRunResponse> = {
  name: 'ConfigEntry.DryRun',
  request: ConfigEntryRequest,
  reply: ConfigEntryDryRunResponse,
  effect: {
    does: 'read secrets',
    object: entryOf,
    hasSecrets: ({ Entry }) => hasPrivateKey(Entry),
  },
  needs: {
    rights: ({ Entry }) => [...entryWriteRights(Entry), ...entryReadRights(Entry.Kind, Entry.Name)],
    permits: ({ Entry }, may, stored) => mayReplaceEntry(Entry, may, stored),
  },
  routing: { to: 'primary', access: 'read', staysLocal },
};

export const CONFIG_ENTRY_GET: RpcMethod<ConfigEntryQuery, ConfigEntryResponse> = {
  name: 'ConfigEntry.Get',
  request: ConfigEntryQuery,
  reply: ConfigEntryResponse,
  effect: {
    does: 'read secrets',
    object: ({ Kind, Name }) => `${Kind}/${Name}`,
    hasSecrets: (_, { Entry }) => hasPrivateKey(Entry),
  },
  needs: { rights: ({ Kind, Name }) => entryReadRights(Kind, Name), permits: mayGetEntry },
};

export const CONFIG_ENTRY_LIST_ALL: RpcMethod<
  ConfigEntryListAllRequest,
  IndexedGenericConfigEntries
> = {
  name: 'ConfigEntry.ListAll',
  request: ConfigEntryListAllRequest,
  reply: IndexedGenericConfigEntries,
  effect: {
    does: 'read secrets',
    object: () => 'all config entries',
    hasSecrets: (_, { Entries }) => Entries.some(hasPrivateKey),
  },
  needs: {
    shown: (reply, may) => ({
      ...reply,
      Entries: reply.Entries.filter((entry) => mayReadEntry(may, entry)),
    }),
  },
};

export const CONFIG_ENTRY_LIST: RpcMethod<ConfigEntryQuery, IndexedConfigEntries> = {
  name: 'ConfigEntry.List',
  request: ConfigEntryQuery,
  reply: IndexedConfigEntries,
  effect: {
    does: 'read secrets',
    object: ({ Kind }) => Kind,
    hasSecrets: (_, { Entries }) => Entries.some(hasPrivateKey),
  },
  needs: {
    shown: (reply, may) => ({
      ...reply,
      Entries: reply.Entries.filter((entry) => mayReadEntry(may, entry)),
    }),
  },
};

export const CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG: RpcMethod<
  ServiceConfigRequest,
  ServiceConfigResponse
> = {
  name: 'ConfigEntry.ResolveServiceConfig',
  request: ServiceConfigRequest,
  reply: ServiceConfigResponse,
  effect: { does: 'read', object: ({ Name }) => Name },
  needs: { rights: ({ Name }) => [['service:read', Name]], permits: mayReadSettings },
};
