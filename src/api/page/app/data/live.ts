/** Hooks that read the API. The type of an answer comes with the target that `api` makes. */

import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { type Place, placesOfClient } from '../../../../model/federation/place-kinds.ts';
import { api, type Target, withQuery } from '../../../../wire/http/api.ts';
import { ApiError, call, messageOf, rightsVersion, token } from './client.ts';
import { settings } from './settings.ts';
import { follow, type Live, LOADING, stateOf } from './stream.ts';

export type { Live };

function useAll<Value>(paths: readonly string[]): readonly Live<Value>[] {
  useFollowing(paths);
  return paths.map(stateOf) as Live<Value>[];
}

/** Follows a GET route; none for `undefined`. The rows of a list are in no particular order. */
export function useLive<Value>(path: Target<Value> | undefined): Live<Value> {
  return useAll<Value>(path === undefined ? [] : [path])[0] ?? LOADING;
}

/**
 * Keeps routes up to date without reading them. A view names here what its parts will need once other data
 * have arrived, since each later watch opens the stream again, and makes the agent read all others once more.
 */
export function useFollowing(paths: readonly string[]): void {
  useLayoutEffect(() => {
    const ends = paths.map(follow);
    return () => {
      for (const end of ends) end();
    };
  }, [paths.join('\n')]);
}

/** All datacenters: that of the agent first, then by name. */
export function useDatacenters(): readonly string[] {
  const { value } = useLive(api('GET /v1/catalog/datacenters'));
  const own = settings.datacenter;
  return useMemo(() => [own, ...(value ?? []).filter((name) => name !== own).sort()], [value]);
}

/** The untrusted sites of this federation. It has none if the token may not list them. */
export function useSites(): readonly { readonly Name: string; readonly Hub: string }[] {
  const { value } = useLive(api('GET /v1/operator/federation/sites'));
  // A site lists itself.
  return useMemo(() => (value ?? []).filter(({ Name }) => Name !== settings.datacenter), [value]);
}

/** The datacenters, and then the untrusted sites. `PLACE_KINDS` says what a view can do with each. */
export function usePlaces(): readonly Place[] {
  const [datacenters, sites] = [useDatacenters(), useSites()];
  const names = sites.map(({ Name }) => Name);
  return useMemo(() => placesOfClient(datacenters, names), [datacenters, sites]);
}

export interface Part<Value> extends Live<Value> {
  readonly dc: string;
}

/**
 * Follows a route in each datacenter, or in `only` if that is not empty. The result is the same
 * array until one of its parts changes.
 */
export function useEverywhere<Value>(
  path: Target<Value> | undefined,
  only = '',
): readonly Part<Value>[] {
  const all = useDatacenters();
  return useInPlaces(path, only === '' ? all : [only]);
}

/** The same in these datacenters or untrusted sites. */
export function useInPlaces<Value>(
  path: Target<Value> | undefined,
  places: readonly string[],
): readonly Part<Value>[] {
  const names = path === undefined ? [] : places;
  const states = useAll<Value>(names.map((dc) => withQuery(path ?? '', { dc })));
  const [kept] = useState<{ parts: readonly Part<Value>[] }>({ parts: [] });
  const parts = names.map((dc, at) => ({ dc, ...(states[at] ?? LOADING) }));
  const isSame = (part: Part<Value>, old: Part<Value> | undefined): boolean =>
    part.dc === old?.dc && part.value === old.value && part.error === old.error;
  if (parts.length !== kept.parts.length || parts.some((one, at) => !isSame(one, kept.parts[at]))) {
    kept.parts = parts;
  }
  return kept.parts;
}

/** Reads a GET route once, and again after `reload`, with other rights or another `version`. */
export function useRead<Value>(
  path: Target<Value> | undefined,
  version = '',
): Live<Value> & { reload(): void } {
  const [round, setRound] = useState(0);
  const asked = `${token.value} ${path} ${version}`;
  const [got, setGot] = useState<{ asked: string; state: Live<Value> }>();
  useLayoutEffect(() => {
    if (path === undefined) return;
    const stop = new AbortController();
    const settle = (state: Live<Value>): void => {
      if (!stop.signal.aborted) setGot({ asked, state });
    };
    call<Value>('GET', path, { signal: stop.signal }).then(
      (value) => settle({ ...LOADING, value }),
      (cause: unknown) => {
        const error =
          cause instanceof ApiError
            ? cause
            : new ApiError(0, messageOf(cause), { method: 'GET', path }, { cause });
        settle({ value: undefined, error, failedAt: Date.now() });
      },
    );
    return () => stop.abort();
  }, [asked, round, rightsVersion.value]);
  const state = got?.asked === asked ? got.state : LOADING;
  return { ...state, reload: () => setRound((before) => before + 1) };
}
