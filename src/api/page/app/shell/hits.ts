/** What the search box finds: the best few objects of each kind, and a way to the others. */

import uFuzzy from '@leeoniya/ufuzzy';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { serviceOfRecord } from '../../../../model/calls/listed.ts';
import { callerOf, callerText } from '../../../../model/intention/caller.ts';
import { api, type Target } from '../../../../wire/http/api.ts';
import type { KeyPage } from '../../../http/watch/protocol.ts';
import {
  type CatalogNode,
  matcher,
  NODES,
  SERVICES,
  type ServiceSummary,
} from '../data/catalog.ts';
import { call } from '../data/client.ts';
import { useDatacenters, useEverywhere, useLive, useSites } from '../data/live.ts';
import { isOfFederation, useOverview } from '../data/overview.ts';
import { settings } from '../data/settings.ts';
import type { IconName } from '../parts/icon.tsx';
import {
  ACL_KINDS,
  type AclObject,
  BINDING_RULES,
  idOf,
  titleOf,
} from '../views/access/objects.ts';
import { type ConfigEntry, nameOf } from '../views/config/entry-text.ts';
import { keyHref } from '../views/keys/places.ts';
import { go, href } from './address.ts';

const EACH_KIND_MAX = 6;
/** Keys are searched by the servers, so not at each keystroke. */
const TYPING_PAUSE_MS = 150;

export interface Hit {
  readonly icon: IconName;
  readonly title: string;
  readonly note: string;
  readonly keys?: readonly string[];
  readonly run: () => void;
}

interface Named {
  readonly title: string;
  readonly note: string;
  /** What is searched, if that is more than the title. */
  readonly text?: string;
  address(): string;
}

interface Kind {
  readonly icon: IconName;
  readonly plural: string;
  /** The view that lists all of them, and filters by the parameter `q`. */
  readonly list: readonly string[];
  readonly all: readonly Named[];
}

/** Allows one wrong letter in a word. */
const fuzzy = new uFuzzy({ intraMode: 1 });

/** The names that contain the query, the shortest first, or else similar ones. */
function findIn({ icon, plural, list, all }: Kind, query: string): readonly Hit[] {
  const [texts, matches] = [all.map(({ text, title }) => text ?? title), matcher(query)];
  const exact = texts.flatMap((text, at) => (matches([text]) ? at : []));
  const hits = (exact.length > 0 ? exact : (fuzzy.filter(texts, query) ?? []))
    .sort((a, b) => (texts[a]?.length ?? 0) - (texts[b]?.length ?? 0))
    .slice(0, EACH_KIND_MAX)
    .flatMap((at) => all[at] ?? [])
    .map(({ title, note, address }): Hit => ({ icon, title, note, run: () => go(address()) }));
  const more = exact.length - hits.length;
  if (more <= 0) return hits;
  const run = () => go(href(list, { q: query }));
  return [...hits, { icon, title: `${more.toLocaleString('en')} more…`, note: plural, run }];
}

function useServices(): Kind {
  const parts = useEverywhere<readonly ServiceSummary[] | null>(SERVICES);
  return useMemo(() => {
    const names = new Set(parts.flatMap(({ value }) => value?.map(({ Name }) => Name) ?? []));
    const all = [...names].map((title) => ({
      title,
      note: 'Service',
      address: () => href(['services', title]),
    }));
    return { icon: 'services', plural: 'Services', list: ['services'], all };
  }, [parts]);
}

function useNodes(): Kind {
  const parts = useEverywhere<readonly CatalogNode[]>(NODES);
  return useMemo(() => {
    const all = parts.flatMap(({ dc, value = [] }) =>
      value.map(({ Node: title, Address }) => ({
        title,
        note: `Node in ${dc}`,
        text: `${title} ${Address}`,
        address: () => href(['nodes', title], { dc }),
      })),
    );
    return { icon: 'nodes', plural: 'Nodes', list: ['nodes'], all };
  }, [parts]);
}

function usePeers(): Kind {
  const rows = useOverview().value?.Sites;
  return useMemo(() => {
    const all = (rows ?? [])
      .filter((row) => !isOfFederation(row))
      .map(({ Name: title, Kind: kind, PeerOf: dc }) => ({
        title,
        note: `${kind === 'site' ? 'Site' : 'Peer'} of ${dc}`,
        address: () => href(['peers', title], { dc }),
      }));
    return { icon: 'peers', plural: 'Sites and peers', list: ['peers'], all };
  }, [rows]);
}

/** Reads only the site that ends the query, as in `xray.clinic`, since a hub may have hundreds. */
function useDevices(query: string): Kind {
  const named = query.slice(query.lastIndexOf('.') + 1).toLowerCase();
  const site = useSites().find(({ Name }) => Name === named && query.includes('.'));
  const { value } = useLive(
    site &&
      (api('GET /v1/internal/ui/services', { peer: site.Name, dc: site.Hub }) as Target<
        readonly ServiceSummary[] | null
      >),
  );
  return useMemo(() => {
    const all = (value ?? [])
      .filter(({ Kind }) => !Kind)
      .map(({ Name }) => ({
        title: serviceOfRecord({ Service: Name, Site: named }),
        note: `Service in ${named}`,
        address: () => href(['peers', named], { dc: site?.Hub ?? '', open: Name }),
      }));
    return { icon: 'services', plural: 'Services', list: ['peers', named], all };
  }, [value, site]);
}

function useIntentions(): Kind {
  const { value } = useLive(api('GET /v1/connect/intentions'));
  return useMemo(() => {
    const all = (value ?? []).map((one) => {
      const ends = [callerText(callerOf(one)), one.DestinationName];
      return {
        title: ends.join(' → '),
        note: 'Intention',
        address: () => href(['intentions', ...ends]),
      };
    });
    return { icon: 'intentions', plural: 'Intentions', list: ['intentions'], all };
  }, [value]);
}

function useEntries(): Kind {
  const { value } = useLive(
    api('GET /v1/config/{kind}', { kind: '' }) as Target<readonly ConfigEntry[]>,
  );
  return useMemo(() => {
    const all = (value ?? [])
      .filter(({ Kind: kind }) => kind !== 'service-intentions')
      .map((entry) => ({
        title: nameOf(entry),
        note: entry.Kind,
        address: () => href(['config', entry.Kind, nameOf(entry)]),
      }));
    return { icon: 'config', plural: 'Config entries', list: ['config'], all };
  }, [value]);
}

function usePeople(): Kind {
  const parts = useEverywhere(settings.acls ? api('GET /v1/people') : undefined);
  return useMemo(() => {
    const list = ['access', 'people'];
    const names = new Set(parts.flatMap(({ value }) => value?.map(({ Caller }) => Caller) ?? []));
    const all = [...names].map((title) => ({
      title,
      note: 'Person',
      address: () => href(list, { q: title }),
    }));
    return { icon: 'access', plural: 'People', list, all };
  }, [parts]);
}

/** Binding rules have no name. */
const NAMED_ACL_KINDS = settings.acls ? ACL_KINDS.filter((kind) => kind !== BINDING_RULES) : [];

function useAclObjects(): readonly Kind[] {
  // The list is constant, so each drawing calls the same hooks.
  return NAMED_ACL_KINDS.map((kind) => {
    const { value } = useLive<readonly AclObject[]>(`/v1/acl/${kind.many}`);
    return useMemo(() => {
      const all = (value ?? []).map((object) => ({
        title: titleOf(kind, object),
        note: `ACL ${kind.noun}`,
        address: () => href(['access', kind.many, idOf(kind, object)]),
      }));
      return { icon: 'access', plural: `ACL ${kind.many}`, list: ['access', kind.many], all };
    }, [value]);
  });
}

export function useObjects(query: string): readonly Hit[] {
  const kinds = [
    useServices(),
    useDevices(query),
    useNodes(),
    usePeers(),
    useIntentions(),
    useEntries(),
    usePeople(),
    ...useAclObjects(),
  ];
  return useMemo(
    () => (query === '' ? [] : kinds.flatMap((kind) => findIn(kind, query))),
    [query, ...kinds],
  );
}

/** Each datacenter adds its keys when it answers. */
export function useKeys(query: string): readonly Hit[] {
  const dcs = useDatacenters();
  const [found, setFound] = useState<ReadonlyMap<string, KeyPage>>(new Map());
  useEffect(() => {
    const stop = new AbortController();
    const ask = async (dc: string): Promise<void> => {
      const path = api('GET /v1/kv-search', { dc, contains: query, limit: EACH_KIND_MAX });
      // A datacenter that fails or refuses has no keys to offer; the view Keys says why.
      const page = await call<KeyPage>('GET', path, { signal: stop.signal }).catch(() => undefined);
      if (page) setFound((before) => new Map(before).set(dc, page));
    };
    const timer = setTimeout(() => query !== '' && dcs.map(ask), TYPING_PAUSE_MS);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  }, [query, dcs]);
  return dcs.flatMap((dc) => {
    const { Keys = [], Next = null } = found.get(dc) ?? {};
    const hit = (title: string, note: string, address: string): Hit => ({
      icon: 'keys',
      title,
      note,
      run: () => go(address),
    });
    const hits = Keys.filter((key) => key.toLowerCase().includes(query.toLowerCase())).map((key) =>
      hit(key, `Key in ${dc}`, keyHref(key, { dc })),
    );
    const hasMore = Next !== null && hits.length === EACH_KIND_MAX;
    return hasMore ? [...hits, hit('More…', `Keys in ${dc}`, keyHref('', { dc, q: query }))] : hits;
  });
}
