/** What the command line and the page both make of the history: commands with their writes, and authors. */

import { counted } from '../../base/text/counted.ts';
import type { ReplyOf } from '../../wire/http/api.ts';

export type Listed = NonNullable<ReplyOf<'GET /v1/history'>['Entries']>[number];

/** `writes`: those that are folded below it. */
export type Entry = Listed & { readonly writes?: readonly Listed[] };

/** The IDs of so many writes that can be undone are shown. */
const IDS_MAX = 3;

/** The description that `tokenDescription` gives it, which the page cannot import. */
const REPLICATION_TOKEN = /^Datacenter (\S+): replication$/;

const NOUNS: Readonly<Record<string, string>> = {
  acl: 'ACL object',
  config: 'config change',
  health: 'check result',
};

export function folded(entries: readonly Listed[]): readonly Entry[] {
  const groups = new Map<string, Listed[]>();
  for (const { Group } of entries) if (Group) groups.set(Group, []);
  const rest = entries.filter((entry) => groups.get(entry.PartOf ?? '')?.push(entry) === undefined);
  return rest.map((entry) => {
    const writes = groups.get(entry.Group ?? '')?.filter(({ Kind }) => Kind !== 'command');
    return writes?.length ? { ...entry, writes } : entry;
  });
}

/** Such as `1 intention (71), 2 ACL objects`. `idOf` gives the ID as it is typed. */
export function summaryOf(writes: readonly Listed[], idOf: (entry: Listed) => string): string {
  const parts = [...new Set(writes.map(({ Kind }) => Kind))].map((kind) => {
    const own = writes.filter(({ Kind }) => Kind === kind);
    const objects = new Map(
      own.map(({ Datacenter, Name, Count }) => [`${Datacenter} ${Name}`, Count || 1]),
    );
    const count = [...objects.values()].reduce((sum, one) => sum + one, 0);
    const undone = own.filter(({ CanUndo }) => CanUndo);
    const ids = [
      ...new Set(undone.map((one) => idOf({ ...one, ID: one.ID?.split('.')[0] ?? '' }))),
    ];
    const shown = [...ids.slice(0, IDS_MAX), ...(ids.length > IDS_MAX ? ['…'] : [])].join(' ');
    return counted(count, NOUNS[kind] ?? kind) + (shown === '' ? '' : ` (${shown})`);
  });
  return parts.join(', ');
}

/**
 * A command on a server without the management token takes the replication token from the data directory.
 * Naming that token would make a person's write look like one of replication. `undefined` for other authors.
 */
export function localUserOf({ TokenName = '', From = '' }: Listed): string | undefined {
  const datacenter = REPLICATION_TOKEN.exec(TokenName)?.[1];
  const isOnHost = From === 'unix' || From === '::1' || From.startsWith('127.');
  return datacenter !== undefined && isOnHost ? `a user on a server of ${datacenter}` : undefined;
}
