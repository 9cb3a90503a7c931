/** Reads the config entries that discovery chains are compiled from. */

import { textOf } from '../../../base/errors/text.ts';
import type { ConfigEntryRow } from '../../../model/config-entry/config-entry.ts';
import { decodedEntryBody } from '../../../model/config-entry/decoded.ts';
import { DefaultsEntry } from '../../../model/config-entry/defaults.ts';
import { IngressGatewayEntry } from '../../../model/config-entry/gateway-entries.ts';
import { laterSettings } from '../../../model/config-entry/kinds.ts';
import {
  ServiceResolverEntry,
  ServiceRouterEntry,
  ServiceSplitterEntry,
} from '../../../model/config-entry/routing.ts';
import { ChainError } from '../../../model/discovery-chain/chain-error.ts';
import type { ChainEntries } from '../../../model/discovery-chain/entries.ts';
import { ServiceIntentions } from '../../../model/intention/intention.ts';
import type { Codec } from '../../../wire/msgpack/codec.ts';
import { nameKey } from '../table.ts';
import type { StoreReader } from '../view.ts';
import { configEntry } from './small-tables.ts';

const routerOf = decodedOnce(ServiceRouterEntry);
const splitterOf = decodedOnce(ServiceSplitterEntry);
const laterOf = onceFor(laterSettings);
const resolverOf = decodedOnce(ServiceResolverEntry);
const defaultsEntryOf = decodedOnce(DefaultsEntry);
/** Entries that are checked against discovery chains. */
export const ingressGatewayOf = decodedOnce(IngressGatewayEntry);
export const serviceIntentionsOf = decodedOnce(ServiceIntentions);

/**
 * Entries for the chains that proxies use. A primary of a later version may have entries that lead
 * to a target which mobius does not support, such as a partition. They cause an error, because without
 * that target traffic would go to the local service of the same name.
 */
export function followedEntries(reader: StoreReader): ChainEntries {
  const entries = chainEntries(reader);
  return {
    ...entries,
    resolver(service) {
      const row = configEntry(reader, 'service-resolver', service).result;
      const beyond = row === null ? [] : laterOf(row).filter((path) => ELSEWHERE.test(path));
      if (beyond.length === 0) return entries.resolver(service);
      const settings = beyond.join(', ');
      throw new ChainError(`service-resolver ${JSON.stringify(service)}: unknown ${settings}`);
    },
  };
}

/** Settings that determine where traffic goes. */
const ELSEWHERE = /^(Redirect|Failover)\b/;

/** An entry as it was before a write, or will be after one; `null` if there is none. */
export interface OtherEntry {
  readonly kind: string;
  readonly name: string;
  readonly row: ConfigEntryRow | null;
}

/** `other` takes the place of the stored entry with its kind and name. */
export function chainEntries(reader: StoreReader, other?: OtherEntry): ChainEntries {
  const entry = <Entry>(kind: string, name: string, read: (row: ConfigEntryRow) => Entry) => {
    const isOther = other?.kind === kind && nameKey(other.name) === nameKey(name);
    const row = isOther ? other.row : configEntry(reader, kind, name).result;
    return row === null ? null : read(row);
  };
  return {
    router: (service) => entry('service-router', service, routerOf),
    splitter: (service) => entry('service-splitter', service, splitterOf),
    resolver: (service) => entry('service-resolver', service, resolverOf),
    serviceDefaults: (service) => entry('service-defaults', service, defaultsEntryOf),
    proxyDefaults: () => entry('proxy-defaults', 'global', defaultsEntryOf),
  };
}

function decodedOnce<Entry>(codec: Codec<Entry>): (row: ConfigEntryRow) => Entry {
  return onceFor((row) => decodedEntry(codec, row));
}

/** Caches what is made from a row. Rows never change, and one may be in thousands of chains. */
function onceFor<Made>(make: (row: ConfigEntryRow) => Made): (row: ConfigEntryRow) => Made {
  const known = new WeakMap<ConfigEntryRow, { readonly made: Made }>();
  return (row) => {
    const found = known.get(row) ?? { made: make(row) };
    known.set(row, found);
    return found.made;
  };
}

function decodedEntry<Entry>(codec: Codec<Entry>, { Kind, Name, body }: ConfigEntryRow): Entry {
  try {
    return decodedEntryBody(codec, body);
  } catch (cause) {
    throw new ChainError(`${Kind} ${JSON.stringify(Name)} cannot be read: ${textOf(cause)}`, {
      cause,
    });
  }
}
