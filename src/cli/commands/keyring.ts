/** `keyring`: lists and changes the keys that encrypt gossip. */

import { ACL_NOT_FOUND, PERMISSION_DENIED } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { describeUnchecked, type Look } from '../../base/look.ts';
import { MINUTE_MS } from '../../base/time.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, type Query, withAgentApi } from '../agent-api.ts';
import { ONLY_SHOWN } from '../changes.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { jsonForm, printJson, proseTerminal, wantsJson } from '../json-output.ts';
import { judged, look } from '../look.ts';

const RELAY_FACTOR_MAX = 5;
/** A list waits for silent members in one pool after the other. */
const SURVEY_MS = 2 * MINUTE_MS;

/** A step that the command has not sent, because it could split a pool. */
class UnsafeStep extends CommandError {}

/** The actions, of which each call allows one: flag → the line that announces it. */
const ACTIONS = {
  list: 'Gathering installed encryption keys...',
  'list-primary': 'Gathering installed primary encryption keys...',
  install: 'Installing new gossip encryption key...',
  use: 'Changing primary gossip encryption key...',
  remove: 'Removing gossip encryption key...',
} as const;
type Action = keyof typeof ACTIONS;

/** The keys of one pool, as the API returns them. */
interface PoolKeys {
  readonly WAN: boolean;
  readonly Datacenter: string;
  readonly Segment: string;
  readonly Messages?: Readonly<Record<string, string>>;
  readonly Keys: Readonly<Record<string, number>> | null;
  readonly PrimaryKeys: Readonly<Record<string, number>> | null;
  readonly NumNodes: number;
}

const POOLS = jsonForm('With -list or -list-primary: a list with one object for each pool.', {
  WAN: 'Whether it is the WAN pool.',
  Datacenter: 'The datacenter of a LAN pool.',
  Keys: 'For each key, the number of members that have it.',
  PrimaryKeys: 'For each key, the number of members that encrypt with it.',
  NumNodes: 'The number of members.',
  Messages: 'What members have remarked, by their names.',
});

export function keyringCommand(disk: Disk): Command {
  return {
    path: ['keyring'],
    does: {
      usually: 'sets',
      removesWith: 'remove',
      readsSecrets: (flags) => flags.bool('list') || flags.bool('list-primary'),
    },
    undo: { by: 'keyring', how: 'with the opposite step' },
    synopsis: 'Lists and changes the keys that encrypt gossip',
    group: 'Security',
    examples: ['-list', '-install="$NEW_KEY"'],
    parameters: '',
    flags: [
      ...AGENT_FLAGS,
      { name: 'list', kind: 'bool', help: 'List the keys of all pools.' },
      { name: 'list-primary', kind: 'bool', help: 'List the primary keys of all pools.' },
      { name: 'install', kind: 'string', help: 'Install this key on all members.' },
      { name: 'use', kind: 'string', help: 'Make all members encrypt with this key.' },
      { name: 'remove', kind: 'string', help: 'Remove this key from all members.' },
      {
        name: 'relay-factor',
        kind: 'int',
        help: 'Number of members that relay each answer, 0 to 5.',
      },
      {
        name: 'local-only',
        kind: 'bool',
        help: 'With -list: ask only the LAN pool of this datacenter.',
      },
      {
        name: 'force',
        kind: 'bool',
        help: 'With -use or -remove: go on although that can cut members off from gossip.',
      },
    ],
    json: POOLS,
    run: (flags, terminal) => {
      const action = wantedAction(flags);
      return withAgentApi(disk, (api) => perform(api, action, flags, terminal))(flags, terminal);
    },
  };
}

function wantedAction(flags: Flags): Action {
  const wanted = (Object.keys(ACTIONS) as Action[]).filter((action) =>
    action.startsWith('list') ? flags.bool(action) : Boolean(flags.string(action)),
  );
  const [action] = wanted;
  if (action === undefined) {
    throw new UsageError('One of -list, -list-primary, -install, -use, -remove is required');
  }
  if (wanted.length > 1) throw new CommandError('Only a single action is allowed');
  const relay = flags.int('relay-factor') ?? 0;
  if (relay < 0 || relay > RELAY_FACTOR_MAX) {
    throw new CommandError(
      `Error parsing relay factor: Relay factor must be in range: [0, ${RELAY_FACTOR_MAX}]`,
    );
  }
  if (flags.bool('local-only') && action !== 'list') {
    throw new CommandError(
      'Error validating local-only: local-only can only be set for list requests',
    );
  }
  if (flags.bool('force') && action !== 'use' && action !== 'remove') {
    throw new UsageError('-force applies only to -use and -remove');
  }
  return action;
}

async function perform(
  api: AgentApi,
  action: Action,
  flags: Flags,
  terminal: Terminal,
): Promise<Change> {
  proseTerminal(flags, terminal).out(`==> ${ACTIONS[action]}\n`);
  const relay = flags.int('relay-factor') ?? 0;
  const query: Query = { 'relay-factor': relay > 0 ? relay : undefined };
  try {
    if (action === 'list' || action === 'list-primary') {
      const local = flags.bool('local-only') ? 'true' : undefined;
      const body = await api.send('GET /v1/operator/keyring', { ...query, 'local-only': local });
      const pools = JSON.parse(body.toString('utf8')) as readonly PoolKeys[];
      if (wantsJson(flags)) printJson(terminal, POOLS, pools);
      else for (const pool of pools) terminal.out(poolText(pool, action));
      return ONLY_SHOWN;
    }
    const Key = flags.string(action) ?? '';
    const isGuarded = action !== 'install' && !flags.bool('force');
    const asked = { query, ...(isGuarded && { timeoutMs: SURVEY_MS }) };
    const before = await look<readonly PoolKeys[]>(api, '/v1/operator/keyring', asked);
    if (isGuarded) refuseCuttingOff(before, action, Key);
    const body = JSON.stringify({ Key });
    if (action === 'install') await api.send('POST /v1/operator/keyring', query, body);
    else if (action === 'use') await api.send('PUT /v1/operator/keyring', query, body);
    else await api.send('DELETE /v1/operator/keyring', query, body);
    return judged(before, (pools) => ({
      changed: pools?.length ? pools.some((pool) => differs(pool, action, Key)) : undefined,
    }));
  } catch (error) {
    if (error instanceof UnsafeStep) throw error;
    const text = textOf(error);
    throw new CommandError(`error: ${text}${adviceFor(action, text)}`, { cause: error });
  }
}

/**
 * A step that has reached only some members does no harm, but the next one would cut the others off.
 * A step for which no member is ready is sent, since each member then refuses it by itself.
 */
function refuseCuttingOff(before: Look<readonly PoolKeys[]>, action: Action, key: string): void {
  const earlier = action === 'use' ? '-install' : '-use';
  const refuse = (cause: string, remedy: string) =>
    new UnsafeStep(`${cause}\nNothing was changed. ${remedy}, or add -force.`);
  if ('unknown' in before) {
    // A token that may not read the keys may not change them either, and gets the usual refusal.
    if ([PERMISSION_DENIED, ACL_NOT_FOUND].some((text) => before.unknown.includes(text))) return;
    throw refuse(
      describeUnchecked(`whether ${earlier} has reached all members`, before.unknown),
      'Repeat the command when all members answer, or count as failed',
    );
  }
  const pools = before.found ?? [];
  const countUnready = ({ Keys, PrimaryKeys, NumNodes }: PoolKeys): number =>
    action === 'use' ? NumNodes - (Keys?.[key] ?? 0) : (PrimaryKeys?.[key] ?? 0);
  const behind = pools.find((pool) => countUnready(pool) > 0);
  if (behind === undefined || pools.every((pool) => countUnready(pool) === pool.NumNodes)) return;
  const members = `${countUnready(behind)} of ${behind.NumNodes} members of ${namePool(behind)}`;
  const state = action === 'use' ? 'lack this key' : 'still encrypt with this key';
  throw refuse(
    `${members} ${state}, and would be cut off from gossip.`,
    `First repeat ${earlier} with the new key`,
  );
}

function namePool({ WAN, Datacenter }: PoolKeys): string {
  return WAN ? 'WAN' : `${Datacenter} (LAN)`;
}

/** Whether some member of the pool is not yet as the action wants it. */
function differs({ Keys, PrimaryKeys, NumNodes }: PoolKeys, action: Action, key: string): boolean {
  const holders = (action === 'use' ? PrimaryKeys : Keys)?.[key] ?? 0;
  return holders !== (action === 'remove' ? 0 : NumNodes);
}

/**
 * Explains a partial failure. A member that has died but is not yet marked as failed makes the
 * whole call fail, in Consul too. The error does not say that the other members have responded.
 */
function adviceFor(action: Action, text: string): string {
  if (!text.includes('nodes reported success')) return '';
  const again = 'Repeat the command when the pool calls the missing ones failed (see `members`).';
  return action === 'list' || action === 'list-primary'
    ? `\nKeys are only listed when all members that are called alive answer. ${again}`
    : `\nThe members that answered have made the change. ${again}`;
}

function poolText(pool: PoolKeys, action: 'list' | 'list-primary'): string {
  const name = namePool(pool);
  const segment = pool.Segment === '' ? '' : ` [${pool.Segment}]`;
  const keys = action === 'list' ? pool.Keys : pool.PrimaryKeys;
  const lines = [
    `${name}${segment}:`,
    ...Object.entries(pool.Messages ?? {}).map(([node, text]) => `  ===> ${node}: ${text}`),
    ...Object.entries(keys ?? {}).map(([key, count]) => `  ${key} [${count}/${pool.NumNodes}]`),
  ];
  return `\n${lines.join('\n')}\n`;
}
