/** The declared calls that the latest write of an intention or a config entry has cut off. */

import { signal } from '@preact/signals';
import {
  type CutOff,
  cutOffBy,
  decidesOnCalls,
  type WrittenEntry,
} from '../../../../model/federation/declared-calls.ts';
import { send, token } from './client.ts';
import type { Problem } from './overview.ts';
import { settings } from './settings.ts';

/** `undefined` if there are none, or if the user has closed the warning. */
export const cutOffCalls = signal<CutOff<Problem> | undefined>();
token.subscribe(() => {
  cutOffCalls.value = undefined;
});

/** Never rejects: the write has succeeded, and servers of Consul do not judge calls. */
export async function checkCalls(entry: WrittenEntry): Promise<void> {
  if (!decidesOnCalls(entry)) return;
  // Only the primary is sure to have the write already.
  const calls = await send('GET /v1/overview/calls', { dc: settings.primary }).catch(() => null);
  const found = cutOffBy(calls ?? [], entry);
  cutOffCalls.value = found.shown.length > 0 ? found : undefined;
}
