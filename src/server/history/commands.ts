/**
 * Adds to the history what people have asked for. The effect of a method says whether a call is such a
 * command, and which words are kept. Nothing else of a request is, so no key or token gets in.
 */

import { type Author, StoredChange } from '../../model/history/change.ts';
import { scopeAction } from '../../model/history/scope.ts';
import { TxnRequest } from '../../model/kv/txn.ts';
import { type Command, type Declared, failureOfCall, kindOfCall } from '../../rpc/effect.ts';
import type { RpcHandler } from '../../rpc/method.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { WithTrailer } from '../../state/fsm/trailer.ts';
import type { RaftApply, ServerAcls } from '../endpoints/deps.ts';
import { authorOf } from './authors.ts';
import type { ServerHistory } from './history.ts';

const WORD_LENGTH_MAX = 256;
const WORDS_MAX = 32;

export interface CommandDeps {
  readonly history: ServerHistory;
  readonly acls: Pick<ServerAcls, 'tokenOf'> | null;
  readonly raftApply: RaftApply;
  readonly leading: () => boolean;
}

/** The same handler. If its method is a command, each call that has had its effect is recorded. */
export function recordingCommands<Request, Reply>(
  { effect }: Declared<Request, Reply>,
  handle: RpcHandler<Request, Reply>,
  deps: CommandDeps,
): RpcHandler<Request, Reply> {
  if (effect.does === 'read' || effect.command === undefined) return handle;
  let last: string | undefined;
  return async (request, origin) => {
    // Before the call, which may delete the token, and whose effects must come after it in the list.
    const TimeMs = Math.floor(deps.history.deps.clock.now());
    const author = authorOf(deps, request, origin);
    const reply = await handle(request, origin);
    const kind = kindOfCall(effect, request, reply);
    if (kind === 'read' || failureOfCall(effect, request, reply) !== undefined) return reply;
    const command = effect.command?.(request, reply);
    const isRepeated = command?.once !== undefined && command.once === last;
    last = command?.once;
    if (command === undefined || isRepeated) return reply;
    const note = noteOf(deps, command, await author, TimeMs);
    // A read must not write to the log.
    if (kind === 'change' && deps.leading()) sendToAll(deps, note);
    else deps.history.capture.addNote(note);
    return reply;
  };
}

function noteOf({ history }: CommandDeps, command: Command, Author: Author, calledMs: number) {
  const { words = [], once: _, scope, tookMs = 0, ...about } = command;
  const Action = scope === undefined ? '' : scopeAction(scope, Math.ceil(history.deps.clock.now()));
  const TimeMs = calledMs - tookMs;
  const given = words.filter(Boolean);
  const shown = given.slice(0, WORDS_MAX).map((word) => String(word).slice(0, WORD_LENGTH_MAX));
  const rest = given.length > WORDS_MAX ? [`and ${given.length - WORDS_MAX} more`] : [];
  const Text = ['command', about.Name, ...shown, ...rest].join(' ');
  return StoredChange.of(
    history.capture.noteOf({ ...about, Kind: 'command', Action, Text, Author, TimeMs }),
  );
}

/**
 * Sends the command to all servers in an empty transaction, which changes nothing, so that it survives
 * the loss of this server. If that fails, only this server keeps it.
 */
function sendToAll({ raftApply, history }: CommandDeps, note: StoredChange): void {
  raftApply(COMMAND_TYPES.Txn, new WithTrailer(TxnRequest, note), TxnRequest.zero()).catch(() =>
    history.capture.addNote(note),
  );
}
