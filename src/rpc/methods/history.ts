/** `History.*`: the stored history of changes. Not part of Consul. */

import { DCSpecificRequest, EmptyReply } from '../../model/blocks.ts';
import { HistoryPage, HistoryQuery } from '../../model/history/change.ts';
import { CopyReply, CopyRequest } from '../../model/history/copy.ts';
import { entryNamed } from '../../model/history/names.ts';
import { SidecarNote } from '../../model/history/sidecar-note.ts';
import { Exclusions, RuleRequest, UndoPlan, UndoRequest } from '../../model/history/undo.ts';
import { shownRecordName } from '../../model/intention/caller.ts';
import { type Command, ONLY_READS, phrase, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';
import { entryReadRights, mayReplaceEntry, nameWriteRights } from '../permits/config-entry.ts';

/**
 * It needs no leader, because it is read during outages. Its handler leaves out what the token may
 * not read, which must not fill the page.
 */
export const HISTORY_READ: RpcMethod<HistoryQuery, HistoryPage> = {
  name: 'History.Read',
  request: HistoryQuery,
  reply: HistoryPage,
  effect: ONLY_READS,
  needs: { rights: () => [] },
  routing: { to: 'datacenter' },
  sinceProtocol: 1,
};

/** Only another server of the datacenter may call it, and its connection is the proof. */
export const HISTORY_COPY: RpcMethod<CopyRequest, CopyReply> = {
  name: 'History.Copy',
  request: CopyRequest,
  reply: CopyReply,
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
  sinceProtocol: 1,
};

/** Its handler reads and writes with the caller's token, so each object needs its usual rights. */
export const HISTORY_UNDO: RpcMethod<UndoRequest, UndoPlan> = {
  name: 'History.Undo',
  request: UndoRequest,
  reply: UndoPlan,
  effect: {
    does: 'change',
    object: undoneBy,
    instead: ({ DryRun }) => (DryRun ? 'read' : undefined),
    failure: (_, { Refusal }) => Refusal || undefined,
    command: (request, plan) =>
      plan !== undefined && plan.Restored + plan.Deleted === 0 ? undefined : undoCommand(request),
  },
  needs: {
    // An object that the token may not see would seem never to have changed.
    rights({ Kind, Name, Prefix }) {
      if (Kind === 'key') return [['key:write', Name || Prefix]];
      if (Name === '') return [];
      if (Kind === 'intention') return [['intention:write', Name.split(' -> ').at(-1) ?? '']];
      const entry = entryNamed(Name);
      return entryReadRights(entry.Kind, entry.Name);
    },
  },
  sinceProtocol: 1,
};

/** The change or the time that an undo goes back to, as it is typed. */
function targetOf({ Index, Part, AtMs }: UndoRequest): string {
  if (Index !== 0) return Part === 0 ? `${Index}` : `${Index}.${Part}`;
  return `-at=${new Date(AtMs).toJSON()}`;
}

/** The history's line for an undo. Only tokens that may read the undone object see it. */
function undoCommand(request: UndoRequest): Command {
  const { word = '', ...about } = objectOf(request);
  const words = [word, targetOf(request), request.Force && '-force'];
  return { Name: 'history undo', words, scope: 'caller', ...about };
}

function objectOf({
  Index,
  Kind,
  Name,
  Prefix,
}: UndoRequest): { word?: string } & Pick<Command, 'Key' | 'Service'> {
  if (Name === '')
    return Index > 0 && Prefix === '' ? {} : { word: `-prefix=${Prefix}`, Key: Prefix };
  if (Kind === 'key') return { word: `-key=${Name}`, Key: Name };
  if (Kind === 'config') return { word: `-entry=${Name}`, Service: entryNamed(Name).Name };
  if (Kind !== 'intention') return {};
  const ends = shownRecordName(Kind, Name).split(' -> ');
  return { word: `-intention=${ends.join()}`, Service: ends.at(-1) ?? '' };
}

function undoneBy(request: UndoRequest): string {
  return phrase(request.Kind, request.Name || request.Prefix, targetOf(request));
}

/** Whoever may only write a key must not be able to hide what it was. */
export const HISTORY_SET_RULE: RpcMethod<RuleRequest, EmptyReply> = {
  name: 'History.SetRule',
  request: RuleRequest,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ Kind, Name }) => phrase(Kind, Name),
    op: ({ Op }) => Op,
    command: ({ Op, Kind, Name }) => ({
      Name: `history ${Op}`,
      words: [Name],
      ...(Kind === 'key' ? { Key: Name } : { Service: entryNamed(Name).Name }),
    }),
  },
  needs: {
    rights({ Kind, Name, IsPrefix }) {
      if (Kind === 'key') {
        return [['operator:write'], [IsPrefix ? 'key:write-prefix' : 'key:write', Name]];
      }
      const entry = entryNamed(Name);
      return [['operator:write'], ...nameWriteRights(entry.Kind, entry.Name)];
    },
    // Its handler also checks the spellings that only the history still has.
    permits: ({ Kind, Name }, may, stored) =>
      Kind === 'key' || mayReplaceEntry(entryNamed(Name), may, stored),
  },
  sinceProtocol: 1,
};

const NOTED_MS_MAX = 60_000;

/** An agent reports a command that it has carried out itself. The rights are those of that command. */
export const HISTORY_NOTE_SIDECAR: RpcMethod<SidecarNote, EmptyReply> = {
  name: 'History.NoteSidecar',
  request: SidecarNote,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ Node, Service }) => phrase(Service, 'on', Node),
    op: ({ Exposes }) => (Exposes ? 'expose' : 'reach'),
    command: ({ Exposes, Arguments, Node, Service, TookMs }) => ({
      Name: Exposes ? 'expose' : 'reach',
      words: [Arguments, `(on ${Node})`],
      ...{ Node, Service, scope: 'service', tookMs: Math.min(TookMs, NOTED_MS_MAX) },
    }),
  },
  needs: {
    permits: ({ Node }, may) =>
      may.allows('acl:write') || may.allows('agent:write', Node) || may.allows('node:write', Node),
  },
  sinceProtocol: 1,
};

export const HISTORY_EXCLUSIONS: RpcMethod<DCSpecificRequest, Exclusions> = {
  name: 'History.Exclusions',
  request: DCSpecificRequest,
  reply: Exclusions,
  effect: ONLY_READS,
  needs: {
    rights: () => [['operator:read']],
    shown: ({ Prefixes }, may) => ({
      Prefixes: Prefixes.filter((prefix) => may.allows('key:read', prefix)),
    }),
  },
  sinceProtocol: 1,
};
