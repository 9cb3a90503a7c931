/** Reads and writes of config entries. An index counts only in the primary, which makes all writes. */

import { api, type Target, withQuery } from '../../../../../wire/http/api.ts';
import type { ConfigDryRun } from '../../../../http/watch/protocol.ts';
import { ApiError, call, send } from '../../data/client.ts';
import { settings } from '../../data/settings.ts';
import { type ConfigEntry, nameOf } from './entry-text.ts';

const DRY_RUN = api('POST /v1/config-dry-run') as Target<ConfigDryRun<ConfigEntry>>;

export function entryRoute(kind: string, name: string): string {
  return api('GET /v1/config/{kind}/{name}', { kind, name });
}

export async function readEntry<Entry = ConfigEntry>(
  kind: string,
  name: string,
): Promise<Entry | null> {
  try {
    return await call<Entry>('GET', withQuery(entryRoute(kind, name), { dc: settings.primary }));
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  }
}

/** The entry that the text describes. Rejects with the reason if it would be refused. */
export async function tryEntry(body: string): Promise<ConfigEntry> {
  const run = await call('POST', DRY_RUN, { body });
  if (run.Error === null && run.Entry !== null) return run.Entry;
  // Unlike the server, the browser names the line at which JSON is broken.
  if (run.Entry === null && body.trimStart().startsWith('{')) JSON.parse(body);
  // The server lists its reasons in the form of Go's multierror.
  const reasons = (run.Error ?? '')
    .replace(/(?<!\d)\d+ errors? occurred:\s+\* /, '')
    .split('\n\t* ');
  throw new Error(reasons.join('; ').trim());
}

/** The entry that the text describes, even if it would be refused. Rejects if it cannot be read. */
export async function parseEntry(body: string): Promise<ConfigEntry> {
  return (await call('POST', DRY_RUN, { body })).Entry ?? tryEntry(body);
}

/** `false` if the entry is no longer at the index. */
export function writeEntry(body: string, cas: number): Promise<boolean> {
  return send('PUT /v1/config', { cas }, { body });
}

export function deleteEntry(entry: ConfigEntry): Promise<boolean> {
  return call(
    'DELETE',
    withQuery(entryRoute(entry.Kind, nameOf(entry)), { cas: entry.ModifyIndex }),
  );
}
