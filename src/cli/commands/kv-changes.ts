/** What `kv put`, `kv import` and `kv delete` change. Their notes never show a value, which may be a secret. */

import type { AgentApi } from '../agent-api.ts';
import { CHANGED, UNCHANGED } from '../changes.ts';
import type { Change } from '../command.ts';
import { parseJsonExactly } from '../exact-json.ts';
import { judged, type Look, look, partOf } from '../look.ts';
import { keyPath } from './kv-names.ts';

/** Numbers keep their exact text. */
interface Stored {
  readonly Value: string | null;
  readonly Flags: string;
  readonly ModifyIndex: string;
  readonly Session?: string;
}

interface Written {
  readonly value: Buffer;
  readonly flags: string;
  /** The session that holds the lock afterwards; absent if the write leaves the lock alone. */
  readonly session?: string | undefined;
}

export async function lookAtKey(api: AgentApi, key: string): Promise<Look<Stored>> {
  const seen = await look<readonly Stored[]>(api, keyPath(key), { parse: parseJsonExactly });
  return partOf(seen, ([pair]) => pair);
}

/** The keys and folders that begin with the prefix, each up to its next slash. */
export function lookAtNames(api: Pick<AgentApi, 'ask'>, prefix: string) {
  return look<readonly string[]>(api, keyPath(prefix), { query: { keys: true, separator: '/' } });
}

/** Finds something if any key begins with the prefix. */
export async function lookBelow(api: AgentApi, prefix: string): Promise<Look<string>> {
  return partOf(await lookAtNames(api, prefix), ([key]) => key);
}

export function keyChange(before: Look<Stored>, { value, flags, session }: Written): Change {
  return judged(before, (old) => {
    if (old === undefined) return CHANGED;
    const bytes = Buffer.from(old.Value ?? '', 'base64');
    if (bytes.equals(value) && `${old.Flags}` === flags.replace(/^0+(?=\d)/, '')) {
      return session === undefined || session === (old.Session ?? '') ? UNCHANGED : CHANGED;
    }
    const ModifyIndex = Number(old.ModifyIndex);
    return {
      changed: true,
      replaced: { Value: old.Value ?? '', Flags: `${old.Flags}`, ModifyIndex },
      note: bytes.equals(value)
        ? `Replaced: Flags (was ${old.Flags}).`
        : `Replaced: a value of ${bytes.length} ${bytes.length === 1 ? 'byte' : 'bytes'}.`,
    };
  });
}
