/** `kv delete`, which looks at the keys that a prefix means before it deletes them. */

import { blank } from '../../base/shell/command.ts';
import { listNames } from '../../base/text/name-list.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, DATACENTER_FLAGS, usingAgent } from '../agent-api.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import type { AgentReader, Foreseen } from '../effect/foresight.ts';
import { AS_TEXT, EMPTY_PREFIX, lacksSlash, neighboursOf, slashDoubt } from '../effect/prefixes.ts';
import { DO_NOT_ASK } from '../effect/question.ts';
import { UNDO_BY_HISTORY } from '../effect/undo.ts';
import { announcesRemoval, judged } from '../look.ts';
import { lookAtKey, lookAtNames, lookBelow } from './kv-changes.ts';
import { keyArgument, keyPath, meantKey } from './kv-names.ts';

export function kvDeleteCommand(disk: Disk): Command {
  return {
    path: ['kv', 'delete'],
    does: 'removes',
    undo: UNDO_BY_HISTORY,
    synopsis: 'Deletes a key, or all keys below a prefix',
    explanation: `
With -recurse, end the name of a folder with its slash. Without the slash, the
command is refused if it would also delete neighbours such as shop-old/.`,
    examples: ['shop/price', '-recurse shop/'],
    parameters: 'KEY_OR_PREFIX',
    emptyArgument: 0,
    flags: [
      ...AGENT_FLAGS,
      ...DATACENTER_FLAGS,
      { name: 'cas', kind: 'bool', help: 'Delete only if the key is still at -modify-index.' },
      { name: 'modify-index', kind: 'string', help: 'Index for -cas.', fallback: '0' },
      { name: 'recurse', kind: 'bool', help: 'Act on all keys that begin with the prefix.' },
      { name: 'all', kind: 'bool', help: 'With -recurse and no prefix: delete every key.' },
      AS_TEXT,
      DO_NOT_ASK,
    ],
    foresee,
    async run(flags, terminal) {
      checkFlags(flags);
      return usingAgent({ flags, terminal, disk }, (api) => deleteKeys(api, flags, terminal));
    },
  };
}

function checkFlags(flags: Flags): void {
  const given = keyArgument(flags, flags.bool('recurse'));
  if (flags.bool('cas') && flags.bool('recurse')) {
    throw new CommandError('Cannot specify both -cas and -recurse!');
  }
  const hasIndex = (flags.string('modify-index') ?? '0') !== '0';
  if (flags.bool('cas') && !hasIndex) {
    throw new CommandError(
      'Cannot delete a key that does not exist. Provide a -modify-index greater than than 0.',
    );
  }
  if (hasIndex && !flags.bool('cas')) {
    throw new CommandError('Cannot specify -modify-index without -cas!');
  }
  if (flags.bool('all') && given !== '') throw new UsageError('-all takes no key and no prefix.');
}

async function foresee(api: AgentReader, flags: Flags): Promise<Foreseen> {
  if (!flags.bool('recurse')) return {};
  const prefix = keyArgument(flags, true);
  if (prefix === '' && flags.bool('all')) {
    return { loss: { question: `Delete every key of ${api.datacenter ?? 'this datacenter'}?` } };
  }
  if (prefix === '') {
    const readings = [
      { means: 'the keys in one folder', args: [blank('FOLDER/')] },
      { means: 'every key', flags: { all: true }, args: [] },
    ];
    return { doubt: { says: EMPTY_PREFIX, readings } };
  }
  if (!lacksSlash(prefix, flags)) return {};
  const typing = (meant: string) => ({ args: [meant] });
  const seen = await lookAtNames(api, prefix);
  if ('unknown' in seen) {
    const wider = `may mean more than one folder, and the keys cannot be listed: ${seen.unknown}`;
    return { doubt: slashDoubt(prefix, wider, typing) };
  }
  const neighbours = neighboursOf(prefix, seen.found ?? []);
  const isIdlePattern = prefix.endsWith('*') && seen.found === undefined;
  if (neighbours.length === 0 && !isIdlePattern) return {};
  return { doubt: slashDoubt(prefix, `also means ${listNames(neighbours)}`, typing) };
}

async function deleteKeys(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Change> {
  const [recurse, cas] = [flags.bool('recurse'), flags.bool('cas')];
  const key = recurse ? keyArgument(flags, true) : await meantKey(api, flags);
  const failure = recurse
    ? `Error! Did not delete prefix ${key}`
    : `${cas ? 'Error! Did not delete' : 'Error deleting'} key ${key}`;
  const before = await (recurse ? lookBelow : lookAtKey)(api, key);
  const done = await attempt(failure, () =>
    api.delete(keyPath(key), { recurse, cas: cas ? flags.string('modify-index') : undefined }),
  );
  if (done.toString().trim() !== 'true') {
    throw new CommandError(`Error! Did not delete key ${key}: CAS failed`);
  }
  if (announcesRemoval(before)) {
    terminal.out(`Success! Deleted ${recurse ? 'keys with prefix' : 'key'}: ${key}\n`);
  }
  return judged<unknown>(before, (found) => ({ changed: found !== undefined }));
}
