/** Says which keys an undo cannot account for: those that were not recorded, or that its caller may not read. */

import type { Authorizer } from '../../acl/authorizer.ts';
import type { UndoRequest } from '../../model/history/undo.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { type Rule, rulesIn } from './rules.ts';
import type { Past } from './undo-plan.ts';

interface Undoer {
  /** `undefined`: ACLs are disabled. */
  readonly may: Authorizer | undefined;
  readonly accessor: string;
}

/** The rules that have kept changes of keys out of the history after this time. */
function exclusionsSince(stored: StoreReader, timeMs: number): readonly Rule[] {
  return rulesIn(stored).filter(({ excluded = 0 }) => excluded === 'now' || excluded > timeMs);
}

export function isWhollyExcluded(stored: StoreReader, request: UndoRequest): boolean {
  const { Kind, AtMs, Name, Prefix } = request;
  const rules = Kind === 'key' ? exclusionsSince(stored, AtMs) : [];
  return rules.some(({ name }) => (Name || Prefix).startsWith(name));
}

export function warningsOf(
  stored: StoreReader,
  request: UndoRequest,
  past: readonly Past[],
  { may, accessor }: Undoer,
): readonly string[] {
  const { Index, Kind, AtMs, Name, Prefix } = request;
  const isByTime = Index === 0;
  const start = isByTime ? Name || Prefix : reachOfWrite(request, past);
  if (start === undefined || (isByTime && Kind !== 'key')) return [];
  const write = isByTime ? undefined : past[0]?.first;
  const isUnrecorded = exclusionsSince(stored, write?.TimeMs ?? AtMs).some(
    ({ name }) => start.startsWith(name) || (Name === '' && name.startsWith(start)),
  );
  // The token that has made a write could read all of its keys.
  const isOwn = accessor !== '' && write?.Author.Token === accessor;
  const seesAll = may === undefined || Name !== '' || isOwn || may.readsKeysUnder?.(start) === true;
  return [
    ...(isUnrecorded ? ['Keys that were excluded from the history are not put back.'] : []),
    ...(seesAll ? [] : ['Keys that the token may not read are not put back.']),
  ];
}

/**
 * The prefix below which a write may have changed more keys than those that were found; `undefined` if it
 * has changed no others. A transaction may write anywhere. Deletions that are numbered without a hole, and
 * are all in one top directory, are taken for one deletion of a prefix.
 */
function reachOfWrite({ Part, Prefix }: UndoRequest, past: readonly Past[]): string | undefined {
  const keys = past.filter(({ kind }) => kind === 'key');
  const [one] = keys;
  if (Part > 0 || one === undefined || one.first.Part === 0) return undefined;
  if (Prefix !== '') return Prefix;
  const top = one.name.slice(0, one.name.indexOf('/') + 1);
  const isOfTree = keys.every(
    ({ name, first }) => first.New === null && first.Part <= keys.length && name.startsWith(top),
  );
  return isOfTree ? top : '';
}
