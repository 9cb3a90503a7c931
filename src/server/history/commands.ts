/**
 * The operators' commands in the history: calls that change something which is no key, entry, ACL
 * object or registration. The table says what is kept of each. Nothing else of a request is, so a
 * key or a token in it cannot get into the history.
 */

import type { SiteCall } from '../../model/federation/site.ts';
import { type Author, StoredChange } from '../../model/history/change.ts';
import { TxnRequest } from '../../model/kv/txn.ts';
import type { ServedMethod } from '../../rpc/method.ts';
import { SITE_CALL } from '../../rpc/methods/sites.ts';
import type { RpcRegistry } from '../../rpc/server/registry.ts';
import { requestKind } from '../../rpc/server/request-limit.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { WithTrailer } from '../../state/fsm/trailer.ts';
import { tryDecode } from '../../wire/msgpack/schema.ts';
import type { RaftApply, ServerAcls } from '../endpoints/deps.ts';
import { authorOf } from './authors.ts';
import type { ServerHistory } from './history.ts';
import { isRoutine, nameIn } from './requests.ts';
import { AT_SITE, entryNamed } from './visible.ts';

const WORD_LENGTH_MAX = 256;

type Fields = Readonly<Record<string, unknown>>;

/** The command's name, its arguments, and what a reader must be allowed to read. */
export interface Command extends Partial<Pick<StoredChange, 'Node' | 'Service' | 'Key'>> {
  readonly Name: string;
  readonly words?: readonly unknown[];
}

/** `undefined`: the call has changed nothing. */
type Describe = (request: Fields, reply: Fields) => Command | undefined;

const named =
  (Name: string, ...fields: readonly string[]): Describe =>
  (request) => ({ Name, words: fields.flatMap((field) => request[field]) });

/** For calls that may only return a plan, or the reasons why they are refused. */
const unlessPlan =
  (describe: Describe): Describe =>
  (request, reply) => {
    const isRefused = Array.isArray(reply['Refusals']) && reply['Refusals'].length > 0;
    return request['Plan'] === true || isRefused ? undefined : describe(request, reply);
  };

const ofNode =
  (Name: string): Describe =>
  ({ Node }) => ({ Name, words: [Node], Node: String(Node) });

const ofPrefix =
  (Name: string): Describe =>
  ({ Prefix }) => ({ Name, words: [Prefix], Key: String(Prefix) });

const COMMANDS: Readonly<Record<string, Describe>> = {
  'Operator.RaftRemovePeerByAddress': named('operator raft remove-peer', 'Address'),
  'Operator.RaftRemovePeerByID': named('operator raft remove-peer', 'ID'),
  'Operator.RaftTransferLeader': named('operator raft transfer-leader', 'ID'),
  'Operator.AutopilotSetConfiguration': (request, reply) =>
    request['CAS'] === true && reply['value'] !== true
      ? undefined
      : { Name: 'operator autopilot set-config' },
  'Restart.Order': ofNode('operator restart'),
  'Operator.PrimaryJoin': named('join-primary', 'Primary'),
  'Operator.FederationSetAddress': named('federation set-address', 'Name', 'Address'),
  'Operator.FederationPromote': unlessPlan(named('federation promote', 'Name')),
  'Operator.FederationTakeOver': unlessPlan(named('federation promote -force', 'Name')),
  'Operator.FederationRemove': unlessPlan(named('federation remove', 'Name')),
  'Operator.FederationAdmit': unlessPlan(named('federation admit', 'Name')),
  'Site.Remove': unlessPlan(named('federation remove', 'Name')),
  'KeyShare.Set': ofPrefix('kv share'),
  'KeyShare.Delete': ofPrefix('kv unshare'),
  'Membership.Expel': unlessPlan(ofNode('federation expel')),
  'Secrets.Rotate': unlessPlan(named('federation rotate', 'Parts', 'Datacenters')),
  'Invitation.InviteNode': named('federation invite', 'Kind', 'Name'),
  'Invitation.InviteDatacenter': named('federation invite', 'Name'),
  'Invitation.InviteSite': named('federation invite', 'Name'),
  'Invitation.Revoke': named('federation revoke', 'ID'),
  'Backup.Order': ({ AddKeeper, RemoveKeeper, Recipients }) => {
    if (AddKeeper || RemoveKeeper)
      return { Name: 'backup to', words: [RemoveKeeper && '-stop', AddKeeper, RemoveKeeper] };
    return {
      Name: Array.isArray(Recipients) && Recipients.length > 0 ? 'backup key' : 'backup now',
    };
  },
  'ConnectCA.ConfigurationSet': named('connect ca set-config'),
  'Peering.GenerateToken': named('peering generate-token'),
  'Peering.Establish': named('peering establish'),
  'Peering.Delete': named('peering delete'),
  'Internal.AssignManualServiceVIPs': ({ Service }) => ({
    Name: 'assign virtual addresses',
    words: [Service],
    Service: String(Service),
  }),
  'Internal.KeyringOperation': ({ Operation, Forwarded }) =>
    Operation === 'list' || Forwarded === true ? undefined : { Name: `keyring -${Operation}` },
  'History.Undo': ({ Index, Part, AtMs }, { Applied, Restored, Deleted }) => {
    if (Applied !== true || (Restored === 0 && Deleted === 0)) return undefined;
    const id = Part === 0 ? Index : `${Index}.${Part}`;
    return {
      Name: 'history undo',
      words: [Index === 0 ? `-at=${new Date(Number(AtMs)).toISOString()}` : id],
    };
  },
  'History.SetRule': ({ Op, Kind, Name }) => ({
    Name: `history ${Op}`,
    words: [Name],
    ...(Kind === 'key' ? { Key: String(Name) } : { Service: entryNamed(String(Name)).Name }),
  }),
};

export function isCommand(method: string): boolean {
  return Object.hasOwn(COMMANDS, method);
}

/**
 * What an operator has asked an untrusted site to change. The site's own history cannot name that
 * operator. Only the request is described, because a site may lie in its reply.
 */
function sentToSite(registry: RpcRegistry, { Site, Method, Body }: SiteCall): Command | undefined {
  const isWrite = requestKind(Method) === 'write' && !isRoutine(Method);
  const found = registry.lookup(Method);
  if (!found.found || !(isWrite || isCommand(Method))) return undefined;
  const decoded = tryDecode(found.served.method.request, Body ?? new Uint8Array(0));
  const request = (decoded.ok ? decoded.value : {}) as Fields;
  const asked = isCommand(Method)
    ? COMMANDS[Method]?.(request, { value: true, Applied: request['DryRun'] !== true })
    : { Name: Method, words: [request['Op'], nameIn(Method, request)] };
  return asked && { Name: `${AT_SITE} ${Site}:`, words: [asked.Name, ...(asked.words ?? [])] };
}

export interface CommandDeps {
  readonly history: ServerHistory;
  readonly acls: Pick<ServerAcls, 'tokenOf'> | null;
  readonly raftApply: RaftApply;
  readonly leading: () => boolean;
  readonly registry: () => RpcRegistry;
}

/** The same method. If it is an operator's command, each call that succeeds is recorded. */
export function recordingCommands(served: ServedMethod, deps: CommandDeps): ServedMethod {
  const { method } = served;
  const toSite: Describe = (call) => sentToSite(deps.registry(), call as SiteCall);
  const listed = isCommand(method.name) ? COMMANDS[method.name] : undefined;
  const describe = method.name === SITE_CALL.name ? toSite : listed;
  if (describe === undefined) return served;
  let lastRun: unknown;
  return {
    method,
    async handle(request, origin) {
      // Before the call, which may delete the token, and whose effects must come after it in the list.
      const TimeMs = Math.floor(deps.history.deps.clock.now());
      const author = authorOf(deps, request, origin);
      const reply = await served.handle(request, origin);
      const fields = typeof reply === 'object' && reply !== null ? reply : { value: reply };
      const command = describe(request as Fields, fields as Fields);
      // The order to restart one run of a node is repeated until that has happened.
      const { Run } = request as Fields;
      const isRepeated = Run !== undefined && Run === lastRun;
      lastRun = Run;
      if (command !== undefined && !isRepeated) recordCommand(deps, command, await author, TimeMs);
      return reply;
    },
  };
}

/**
 * A leader sends the command to all servers in an empty transaction, which changes nothing, so that it
 * survives the loss of this server. If that fails, or on a follower, only this server keeps it.
 */
export function recordCommand(
  deps: CommandDeps,
  command: Command,
  Author: Author,
  TimeMs: number,
): void {
  const { words = [], ...about } = command;
  const shown = words.filter(Boolean).map((word) => String(word).slice(0, WORD_LENGTH_MAX));
  const Text = ['command', about.Name, ...shown].join(' ');
  const { capture } = deps.history;
  const note = StoredChange.of(capture.noteOf({ ...about, Kind: 'command', Text, Author, TimeMs }));
  if (!deps.leading()) {
    capture.addNote(note);
    return;
  }
  deps
    .raftApply(COMMAND_TYPES.Txn, new WithTrailer(TxnRequest, note), TxnRequest.zero())
    .catch(() => capture.addNote(note));
}
