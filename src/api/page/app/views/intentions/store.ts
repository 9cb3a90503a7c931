/**
 * Reads, writes and deletes one intention. A change of another source of the same destination is no
 * conflict: the write is planned again on top of it.
 */

import { intentionsOf } from '../../../../../model/federation/declared-calls.ts';
import { callerOf, isSameCaller } from '../../../../../model/intention/caller.ts';
import { withQuery } from '../../../../../wire/http/api.ts';
import { reportEffect } from '../../data/access-effect.ts';
import { ApiError, messageOf, send } from '../../data/client.ts';
import { checkCalls } from '../../data/cut-off.ts';
import { type Live, useLive } from '../../data/live.ts';
import { settings } from '../../data/settings.ts';
import { command } from '../../editor/command.ts';
import { isSame, type Outcome, type Version, type Write } from '../../editor/editing.ts';
import { deleteEntry, entryRoute, readEntry, tryEntry, writeEntry } from '../config/store.ts';
import { type IntentionPlan, planIntention } from './plan.ts';
import {
  entryWith,
  type Intention,
  type IntentionsEntry,
  intentionIn,
  sourceText,
} from './rules.ts';

export const KIND = 'service-intentions';
const ATTEMPTS_MAX = 5;
const BUSY = 'Other clients keep changing the intentions to this service. Try again.';

const entryOf = ({ DestinationName }: Intention) =>
  readEntry<IntentionsEntry>(KIND, DestinationName);

export function versionIn(entry: IntentionsEntry | null, source: string): Version<Intention> {
  return { content: intentionIn(entry, source), index: entry?.ModifyIndex ?? 0 };
}

export async function checkIntention({ draft }: Write<Intention>): Promise<void> {
  if (draft.SourceName === '' || draft.DestinationName === '') {
    throw new Error('Name a source and a destination; * stands for all services.');
  }
  const entry = entryWith(await entryOf(draft), draft, draft);
  await tryEntry(JSON.stringify(entry)).catch((cause: unknown) => {
    if (cause instanceof ApiError) throw cause;
    // The form shows one source of the entry, and counts its rules from 1.
    const reason = messageOf(cause)
      .replace(/Sources\[\d+\]\./, '')
      .replace(/Permissions\[(\d+)\]\.(HTTP\.)?/, (_, at) => `Rule ${Number(at) + 1}: `);
    throw new Error(reason, { cause });
  });
}

export async function writeIntention({
  base,
  draft,
}: Write<Intention>): Promise<Outcome<Intention>> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const entry = await entryOf(draft);
    const stored = versionIn(entry, sourceText(draft));
    if (!isSame(base, stored)) return { written: false, stored };
    const write = () => carryOut(planIntention(entry, draft));
    if (await reportEffect(intentionsOf(draft.DestinationName), write)) {
      void checkCalls(intentionsOf(draft.DestinationName));
      return { written: true, stored: versionIn(await entryOf(draft), sourceText(draft)) };
    }
  }
  throw new Error(BUSY);
}

/** `false` if the entry has changed since the plan was made. */
async function carryOut(plan: IntentionPlan): Promise<boolean> {
  if (plan.by === 'entry') return writeEntry(JSON.stringify(plan.entry), plan.index);
  const { id, body } = plan;
  if (id === '') await send('POST /v1/connect/intentions', {}, { body });
  else await send('PUT /v1/connect/intentions/{id}', { id }, { body });
  return true;
}

/** The entry of a destination in the primary, whose index and IDs a write names; none for `undefined`. */
export function useEntry(destination: string | undefined): Live<IntentionsEntry> {
  const dc = settings.primary;
  return useLive(
    destination === undefined ? undefined : withQuery(entryRoute(KIND, destination), { dc }),
  );
}

export async function deleteIntention(shown: Intention): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const entry = await entryOf(shown);
    const stored = versionIn(entry, sourceText(shown));
    if (entry === null || !isSame(stored, { content: shown, index: 0 })) {
      throw new Error('Another client has changed this intention. Cancel to see it.');
    }
    if (await reportEffect(intentionsOf(shown.DestinationName), () => removeFrom(entry, shown))) {
      void checkCalls(intentionsOf(shown.DestinationName));
      return;
    }
  }
  throw new Error(BUSY);
}

function idIn(entry: IntentionsEntry, intention: Intention): string | undefined {
  return entry.Sources.find((one) => isSameCaller(one, callerOf(intention)))?.LegacyID;
}

/** As `removeFrom`, it goes by the ID if there is one. */
export function deletionCommand(entry: IntentionsEntry | null, intention: Intention): string {
  const id = entry && idIn(entry, intention);
  const names = id ? [id] : [sourceText(intention), intention.DestinationName];
  return command('intention delete', {}, ...names);
}

function removeFrom(entry: IntentionsEntry, intention: Intention): Promise<boolean> {
  if (entry.Sources.length === 1) return deleteEntry(entry);
  const id = idIn(entry, intention);
  // Only this route, which has no `cas`, leaves the other intentions their IDs.
  if (id) return send('DELETE /v1/connect/intentions/{id}', { id });
  return writeEntry(JSON.stringify(entryWith(entry, intention, null)), entry.ModifyIndex ?? 0);
}
