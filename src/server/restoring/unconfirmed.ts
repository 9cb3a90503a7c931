/**
 * The step of a restore that no other datacenter has answered. The members and secrets are then those
 * of the backup. This keeps the later expulsions that can still be found, and tells the operator what
 * else the restore undoes, or may undo, before anything is written.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { needsSeal } from '../../federation/members/expelling.ts';
import {
  expulsionsIn,
  isByRestore,
  newExpulsions,
  writeExpulsion,
} from '../../federation/members/records.ts';
import { type SharedSecrets, sharedSecretsIn } from '../../federation/secrets/shared-secrets.ts';
import { retireSecrets } from '../../federation/withdrawals/secrets.ts';
import type { Expulsion } from '../../model/federation/membership.ts';
import { allTokens } from '../joining/access-writes.ts';
import type { Draft } from './draft.ts';
import { type LaterSearch, type LaterState, listed, unreadText } from './later.ts';
import { deleteTokens } from './succession.ts';

/** What the operator must agree to. */
export interface RestoreRisk {
  /** Whole sentences, without the last full stop. */
  readonly text: string;
  /**
   * Whether a warning is not enough: something that has survived shows that the restore does undo a
   * change, or could not be read.
   */
  readonly needsConsent: boolean;
}

/** Writes the expulsions of `later` into `draft`. Resolves with notes, and with the risk that remains. */
export async function keepExpulsions(draft: Draft, backup: string, later: readonly LaterSearch[]) {
  const [notes, losses] = [[] as string[], [] as string[]];
  for (const state of later.flatMap((one) => one.state ?? [])) {
    const view = draft.store.view();
    const added = newExpulsions(expulsionsIn(view), state.expulsions).filter(
      (one) => !isByRestore(one),
    );
    const loss = lossesIn(draft, state, added);
    if (loss.length > 0) losses.push(`As ${state.name} shows, ${loss.join('; ')}`);
    for (const one of added) await expel(draft, one);
    if (added.length === 0) continue;
    notes.push(`These nodes stay expelled, as they are in ${state.name}: ${namesOf(added)}`);
  }
  const unread = later.flatMap((one) => one.unread);
  if (unread.length > 0) losses.push(unreadText(unread));
  const [expelAgain, rotateAgain] = [mobius('federation expel'), mobius('federation rotate')];
  const text = [
    `No other datacenter can say what has happened since ${backup} was made`,
    ...losses,
    'A host that was expelled or removed since may be a member again, and keys and tokens that were replaced since may be valid again',
    `After the restore, repeat each ${inSentence(expelAgain)} and ${inSentence(rotateAgain)} of that time`,
  ].join('. ');
  const risk: RestoreRisk = { text, needsConsent: losses.length > 0 };
  return { notes, risk };
}

/** The seal is left out: its key is not in the draft, so it would shut out the new server too. */
async function expel(draft: Draft, expulsion: Expulsion): Promise<void> {
  await writeExpulsion(draft.raftApply, { ...expulsion, Seal: null });
  const own = allTokens(draft.store.view()).filter((one) =>
    expulsion.Tokens.includes(one.AccessorID),
  );
  const secrets = own.map(({ SecretID }) => SecretID);
  await retireSecrets(draft, secrets);
  await deleteTokens(draft, ({ SecretID }) => secrets.includes(SecretID));
}

/** The changes in `later` that the restore cannot keep, as clauses. */
function lossesIn({ store }: Draft, later: LaterState, added: readonly Expulsion[]) {
  const view = store.view();
  const signers = added.filter(needsSeal);
  const removed = later.removed.filter((name) => !charterIn(view).Removed.includes(name));
  return [
    hasRotated(sharedSecretsIn(view), later.secrets) && 'secrets were replaced after the backup',
    signers.length > 0 &&
      `the expelled ${namesOf(signers)} could sign a new certificate that the restored server accepts`,
    removed.length > 0 && `the removal of ${listed(removed)} would be undone`,
  ].filter((clause) => clause !== false);
}

/** A rotation that was under way in the backup goes on after the restore. */
function hasRotated(own: SharedSecrets, later: SharedSecrets): boolean {
  const isNewer = (fact: 'rotation' | 'gossip') =>
    (later[fact]?.version ?? 0) > (own[fact]?.version ?? 0);
  if (isNewer('rotation')) return later.rotation?.id !== own.rotation?.id;
  const isRetired = (key: string) => !later.gossip?.keys.includes(key);
  return isNewer('gossip') && own.gossip?.keys.some(isRetired) === true;
}

function namesOf(expulsions: readonly Expulsion[]): string {
  return listed(expulsions.map(({ Node }) => Node));
}
