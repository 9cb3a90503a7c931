/** Makes a failing episode as small as it can be: first by its operations, then by their fields. */

import type { Json } from '../../entries/servers.ts';
import type { Operation } from './operations.ts';

type Episode = readonly Operation[];

export async function shrinkEpisode(
  episode: Episode,
  fails: (smaller: Episode) => Promise<boolean>,
): Promise<Episode> {
  let smallest = episode;
  for (let length = episode.length >> 1; length >= 1; length >>= 1) {
    for (let at = smallest.length - length; at >= 0; at -= length) {
      const shorter = smallest.toSpliced(at, length);
      if (await fails(shorter)) smallest = shorter;
    }
  }
  for (const [at, operation] of smallest.entries()) {
    if (operation.body === undefined) continue;
    const withBody = (body: Json): Episode => smallest.with(at, { ...operation, body });
    smallest = withBody(await shrinkBody(operation.body, (body) => fails(withBody(body))));
  }
  return smallest;
}

async function shrinkBody(body: Json, fails: (smaller: Json) => Promise<boolean>): Promise<Json> {
  for (const smaller of omitOnePart(body)) {
    if (await fails(smaller)) return shrinkBody(smaller, fails);
  }
  return body;
}

/** Yields the value without each of its fields or items, at any depth. */
function* omitOnePart(value: Json): Generator<Json> {
  if (typeof value !== 'object' || value === null) return;
  const parts: [string, Json][] = Object.entries(value);
  const assemble = (kept: [string, Json][]): Json =>
    Array.isArray(value) ? kept.map(([, part]) => part) : Object.fromEntries(kept);
  for (const [at, [name, part]] of parts.entries()) {
    yield assemble(parts.toSpliced(at, 1));
    for (const smaller of omitOnePart(part)) yield assemble(parts.with(at, [name, smaller]));
  }
}
