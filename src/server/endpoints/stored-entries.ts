/** Lets a leader change its own config entries, with the checks that a write of an operator passes. */

import type { Entries } from '../../federation/sites/peer-callers.ts';
import { ConfigEntryRequest, type ConfigEntryRow } from '../../model/config-entry/config-entry.ts';
import { featureOfEntry } from '../../model/config-entry/server-versions.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { closeOlderIntentions } from '../../state/fsm/intention-format.ts';
import { configEntry } from '../../state/store/index.ts';
import { preparedEntry, requireFeature, requirePeersKnown } from './config-entry-write.ts';
import type { Needs } from './deps.ts';
import { type IntentionWriteDeps, intentionsMayChange } from './intention-write.ts';

export function storedEntries(deps: IntentionWriteDeps & Needs<'wanMembers'>): Entries {
  const apply = async (Op: string, Entry: ConfigEntryRow): Promise<boolean> => {
    await intentionsMayChange(deps);
    await closeOlderIntentions(deps);
    const command = { ...ConfigEntryRequest.zero(), Kind: Entry.Kind, Op, Entry };
    return (await deps.raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, command)) === true;
  };
  return {
    read: async (kind, name) => configEntry(deps.store.view(), kind, name).result,
    write: (row) => {
      const Entry = preparedEntry(row);
      requireFeature(deps, featureOfEntry(Entry));
      requirePeersKnown(deps, Entry);
      return apply('upsert-cas', Entry);
    },
    remove: (row) => apply('delete-cas', row),
  };
}
