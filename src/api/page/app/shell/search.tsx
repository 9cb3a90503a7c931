/** One box that finds views, actions, and the services, nodes and keys of all datacenters. */

import uFuzzy from '@leeoniya/ufuzzy';
import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { api } from '../../../../wire/http/api.ts';
import type { KeyPage } from '../../../http/watch/protocol.ts';
import {
  type CatalogNode,
  matcher,
  NODES,
  SERVICES,
  type ServiceSummary,
} from '../data/catalog.ts';
import { call } from '../data/client.ts';
import { useDatacenters, useEverywhere } from '../data/live.ts';
import { settings } from '../data/settings.ts';
import { Dialog } from '../parts/dialog.tsx';
import { Icon, type IconName } from '../parts/icon.tsx';
import { askForToken } from '../parts/states.tsx';
import { keyHref } from '../views/keys/places.ts';
import { VIEWS } from '../views/table.ts';
import { go, href } from './address.ts';
import { isSearching } from './keyboard.ts';
import { switchTheme } from './theme.ts';

const EACH_KIND_MAX = 6;
/** Keys are searched by the servers, so not at each keystroke. */
const TYPING_PAUSE_MS = 150;

interface Hit {
  readonly icon: IconName;
  readonly title: string;
  readonly note: string;
  readonly keys?: readonly string[];
  readonly run: () => void;
}

const opens = (segments: readonly string[], dc?: string) => () => go(href(segments, { dc }));

const ACTIONS: readonly Hit[] = [
  ...VIEWS.map(({ id, icon, title, key }) => ({
    icon,
    title,
    note: '',
    keys: ['g', key],
    run: opens([id]),
  })),
  {
    icon: 'critical',
    title: 'Show critical services',
    note: '',
    run: () => go(href(['services'], { health: 'critical' })),
  },
  { icon: 'plus', title: 'New key', note: '', run: () => go(keyHref('', { new: 1 })) },
  { icon: 'plus', title: 'New intention', note: '', run: opens(['intentions', 'create']) },
  { icon: 'plus', title: 'New config entry', note: '', run: opens(['config', 'service-defaults']) },
  { icon: 'download', title: 'Save a snapshot', note: '', run: opens(['operate', 'snapshots']) },
  { icon: 'operate', title: 'Follow the log', note: '', run: opens(['operate', 'log']) },
  { icon: 'theme', title: 'Switch the theme', note: '', run: switchTheme },
  ...(settings.acls
    ? [{ icon: 'user' as const, title: 'Log in or out', note: '', run: askForToken }]
    : []),
];

/** Allows one wrong letter in a word. */
const fuzzy = new uFuzzy({ intraMode: 1 });

/** The positions of the best names: those that contain the query, the shortest first, or else similar ones. */
function best(names: string[], query: string): readonly number[] {
  const matches = matcher(query);
  const exact = names.flatMap((name, at) => (matches([name]) ? at : []));
  const found = exact.length > 0 ? exact : (fuzzy.filter(names, query) ?? []);
  return found
    .sort((a, b) => (names[a]?.length ?? 0) - (names[b]?.length ?? 0))
    .slice(0, EACH_KIND_MAX);
}

/** Each datacenter adds its keys when it answers. */
function useKeys(query: string): readonly Hit[] {
  const dcs = useDatacenters();
  const [found, setFound] = useState<ReadonlyMap<string, readonly string[]>>(new Map());
  useEffect(() => {
    const stop = new AbortController();
    const ask = async (dc: string): Promise<void> => {
      const path = api('GET /v1/kv-search', { dc, contains: query, limit: EACH_KIND_MAX });
      // A datacenter that fails or refuses has no keys to offer; the view Keys says why.
      const page = await call<KeyPage>('GET', path, { signal: stop.signal }).catch(() => undefined);
      if (page) setFound((before) => new Map(before).set(dc, page.Keys));
    };
    const timer = setTimeout(() => query !== '' && dcs.map(ask), TYPING_PAUSE_MS);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  }, [query, dcs]);
  return dcs.flatMap((dc) =>
    (found.get(dc) ?? [])
      .filter((key) => key.toLowerCase().includes(query.toLowerCase()))
      .map(
        (key): Hit => ({
          icon: 'keys',
          title: key,
          note: `Key in ${dc}`,
          run: () => go(keyHref(key, { dc })),
        }),
      ),
  );
}

function useHits(query: string): readonly Hit[] {
  const services = useEverywhere<readonly ServiceSummary[] | null>(SERVICES);
  const nodeLists = useEverywhere<readonly CatalogNode[]>(NODES);
  const keys = useKeys(query);
  const names = useMemo(
    () => [...new Set(services.flatMap(({ value }) => value?.map(({ Name }) => Name) ?? []))],
    [services],
  );
  const nodes = useMemo(
    () =>
      nodeLists.flatMap(({ dc, value = [] }) =>
        value.map(({ Node, Address }) => ({ dc, Node, Address })),
      ),
    [nodeLists],
  );
  const found = useMemo(
    () => [
      ...best(names, query).map((at): Hit => {
        const title = names[at] ?? '';
        return { icon: 'services', title, note: 'Service', run: opens(['services', title]) };
      }),
      ...best(
        nodes.map(({ Node, Address }) => `${Node} ${Address}`),
        query,
      ).map((at): Hit => {
        const { Node = '', dc } = nodes[at] ?? {};
        return {
          icon: 'nodes',
          title: Node,
          note: `Node in ${dc}`,
          run: opens(['nodes', Node], dc),
        };
      }),
    ],
    [names, nodes, query],
  );
  if (query === '') return ACTIONS;
  return [...found, ...ACTIONS.filter(({ title }) => matcher(query)([title])), ...keys];
}

export function SearchBox() {
  const [query, setQuery] = useState('');
  const [wanted, setWanted] = useState(0);
  const hits = useHits(query.trim());
  const chosen = Math.min(wanted, hits.length - 1);
  useLayoutEffect(() => {
    document.getElementById(`hit-${chosen}`)?.scrollIntoView({ block: 'nearest' });
  }, [chosen]);
  const close = (): void => {
    isSearching.value = false;
  };
  const take = (hit: Hit | undefined): void => {
    if (hit === undefined) return;
    close();
    hit.run();
  };
  const move = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: hits.length - 1 }[event.key];
    if (step === undefined || hits.length === 0) return;
    event.preventDefault();
    setWanted((chosen + step) % hits.length);
  };
  return (
    <Dialog title="Search" size="search" onClose={close} onSubmit={() => take(hits[chosen])}>
      <label class="search-field">
        <Icon name="search" />
        <input
          role="combobox"
          aria-label="Search"
          aria-expanded="true"
          aria-controls="hits"
          aria-activedescendant={chosen < 0 ? undefined : `hit-${chosen}`}
          placeholder="Services, nodes, keys, views"
          autocomplete="off"
          spellcheck={false}
          autofocus
          value={query}
          onKeyDown={move}
          onInput={(event) => {
            setQuery(event.currentTarget.value);
            setWanted(0);
          }}
        />
      </label>
      <div id="hits" role="listbox" aria-label="Results" tabIndex={-1}>
        {hits.map((hit, at) => (
          <div
            key={hit.note + hit.title}
            id={`hit-${at}`}
            role="option"
            aria-selected={at === chosen}
            onPointerMove={() => setWanted(at)}
            onClick={() => take(hit)}
          >
            <Icon name={hit.icon} />
            <span class="cut">{hit.title}</span>
            <small class="muted push">{hit.note}</small>
            {hit.keys?.map((key) => (
              <kbd key={key}>{key}</kbd>
            ))}
          </div>
        ))}
      </div>
      <p class="search-foot muted">
        {hits.length === 0 ? (
          'Nothing has such a name.'
        ) : (
          <>
            In lists, <kbd>f</kbd> filters, and <kbd>j</kbd> and <kbd>k</kbd> move.
          </>
        )}
      </p>
    </Dialog>
  );
}
