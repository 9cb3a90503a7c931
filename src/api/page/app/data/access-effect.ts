/** The callers that the latest write of an intention or an export has allowed or denied. */

import { signal } from '@preact/signals';
import { describeUnchecked } from '../../../../base/look.ts';
import type { WrittenEntry } from '../../../../model/federation/declared-calls.ts';
import {
  accessScopeOf,
  describeWrite,
  EFFECT_QUESTION,
} from '../../../../model/intention/access-report.ts';
import { messageOf, send, token } from './client.ts';
import { settings } from './settings.ts';

/** Whole sentences; none after the user has closed them. */
export const accessEffect = signal<readonly string[]>([]);

token.subscribe(() => {
  accessEffect.value = [];
});

/** Runs a write that resolves with whether it was made. A failed read never stops the write. */
export async function reportEffect(
  entry: WrittenEntry,
  write: () => Promise<boolean>,
): Promise<boolean> {
  const service = accessScopeOf(entry);
  if (service === undefined) return write();
  const read = () => send('GET /v1/internal/access', { service }).catch(messageOf);
  const before = await read();
  if (!(await write())) return false;
  const after = await read();
  if (typeof before === 'string') accessEffect.value = [describeUnchecked(EFFECT_QUESTION, before)];
  else if (typeof after === 'string')
    accessEffect.value = [describeUnchecked(EFFECT_QUESTION, after)];
  else accessEffect.value = describeWrite(before, after, settings.datacenter);
  return true;
}
