/**
 * Changes a part of a config entry without overwriting what others write meanwhile: it reads the
 * entry, writes it back only if its index is still the same, and otherwise begins again.
 */

import { type AgentApi, attempt, unlessMissing } from './agent-api.ts';
import { CommandError } from './command.ts';

const ATTEMPTS_MAX = 10;

export interface EntryName {
  readonly kind: string;
  readonly name: string;
}

/** Gets `undefined` if there is no such entry. It is called again after each conflict. */
type EntryChange<Entry> = (stored: Entry | undefined) => Entry | 'delete' | 'keep';

/** Resolves to `false` if `change` has kept the entry as it is. */
export async function changeConfigEntry<Entry extends object>(
  api: AgentApi,
  { kind, name }: EntryName,
  change: EntryChange<Entry>,
): Promise<boolean> {
  for (let left = ATTEMPTS_MAX; left > 0; left--) {
    const stored = (await attempt(`Error reading config entry ${kind}/${name}`, () =>
      left === ATTEMPTS_MAX ? localEntry(api, { kind, name }) : originalEntry(api, { kind, name }),
    )) as (Entry & { readonly Name?: string; readonly ModifyIndex?: number }) | undefined;
    const changed = change(stored);
    if (changed === 'keep') return false;
    const cas = stored?.ModifyIndex ?? 0;
    const isWritten = await attempt<unknown>('Error writing config entry', () =>
      changed === 'delete'
        ? api.read('DELETE /v1/config/{kind}/{name}', { kind, name, cas })
        : api.read(
            'PUT /v1/config',
            { cas },
            // An entry is found in any letter case, but applies only to the spelling that it has.
            JSON.stringify({ ...changed, Kind: kind, Name: stored?.Name ?? name }),
          ),
    );
    if (isWritten === true) return true;
  }
  throw new CommandError(
    `Config entry ${kind}/${name} was changed during update. Please try again`,
  );
}

function localEntry(api: AgentApi, { kind, name }: EntryName): Promise<unknown> {
  return unlessMissing(() => api.read('GET /v1/config/{kind}/{name}', { kind, name }));
}

/**
 * The copy in a secondary has an index of its own, which the primary refuses. A dry run answers with
 * the entry that a write would replace. An agent of Consul has no such route.
 */
async function originalEntry(api: AgentApi, entry: EntryName): Promise<unknown> {
  const body = JSON.stringify({ Kind: entry.kind, Name: entry.name });
  const tried = (await unlessMissing(() => api.read('POST /v1/config-dry-run', {}, body))) as
    | { readonly Current: unknown }
    | undefined;
  return tried === undefined ? localEntry(api, entry) : (tried.Current ?? undefined);
}
