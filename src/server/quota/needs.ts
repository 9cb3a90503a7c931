/**
 * Says which writes a datacenter needs even when its store is full. They may use a reserve above the
 * limit. The more urgent a need is, the further its reserve reaches, so that a flood of sessions
 * cannot stop repairs, and nothing can stop health.
 */

import type { ACLToken } from '../../model/acl/acl.ts';
import type { RegisterRequest } from '../../model/catalog/catalog.ts';
import type { HealthCheck } from '../../model/catalog/health-check.ts';
import { isMaintenance } from '../../model/catalog/maintenance.ts';
import type { DirEntry, KVSRequest } from '../../model/kv/kv.ts';
import type { SessionRequest } from '../../model/kv/session.ts';
import { isTxnWrite, type TxnRequest } from '../../model/kv/txn.ts';
import { COMMAND_TYPES, type CommandType } from '../../state/fsm/command-types.ts';
import { compoundKey, nameKey } from '../../state/store/table.ts';
import { checksTable, kvsTable, nodesTable, servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Write } from './growth.ts';
import type { DataKind } from './kinds.ts';

/** How far each need may fill the store beyond its limit, in percent of the limit. */
export const RESERVE_PERCENT = {
  replication: 8,
  registration: 14,
  coordination: 18,
  repair: 22,
  health: 25,
} as const;

export interface Need {
  readonly reserve: keyof typeof RESERVE_PERCENT;
  /**
   * For writes that can repeat without end. If `kind` is itself a large user of the store, each
   * `source` gets only a few of them. Absent: their number is limited by what exists already.
   */
  readonly rationed?: { readonly kind: DataKind; readonly source: string };
}

/** The commands by which callers can add any amount of data. All others are always written. */
export const LIMITED_COMMANDS: ReadonlySet<CommandType> = new Set([
  COMMAND_TYPES.Register,
  COMMAND_TYPES.KVS,
  COMMAND_TYPES.Txn,
  COMMAND_TYPES.Session,
  COMMAND_TYPES.PreparedQuery,
  COMMAND_TYPES.Intention,
  COMMAND_TYPES.ConfigEntry,
  COMMAND_TYPES.ACLTokenSet,
  COMMAND_TYPES.ACLPolicySet,
  COMMAND_TYPES.ACLRoleSet,
  COMMAND_TYPES.ACLBindingRuleSet,
  COMMAND_TYPES.ACLAuthMethodSet,
  COMMAND_TYPES.PeeringWrite,
  COMMAND_TYPES.UpdateVirtualIP,
]);

/** The flags by which `lock` and Consul's clients mark the keys of a semaphore. */
const SEMAPHORE_FLAGS = 0xe0f69a2baa414de0n;
const KEY_WRITES: ReadonlySet<string> = new Set(['set', 'cas', 'lock', 'unlock']);

const HEALTH: Need = { reserve: 'health' };

function rationed(reserve: Need['reserve'], kind: DataKind, source = ''): Need {
  return { reserve, rationed: { kind, source } };
}

/** Whether the command only removes something, so that its growth need not be found out. */
export function isRemoval({ request }: Write): boolean {
  const { Op = '' } = request as { readonly Op?: string };
  return Op === 'destroy' || Op.startsWith('delete');
}

/** `undefined`: the write can wait until there is room. */
export function needOf(reader: StoreReader, { type, request }: Write): Need | undefined {
  switch (type) {
    case COMMAND_TYPES.Register:
      return registrationNeed(reader, request as RegisterRequest);
    case COMMAND_TYPES.KVS:
      return keyNeed(reader, (request as KVSRequest).Op, (request as KVSRequest).DirEnt);
    case COMMAND_TYPES.Txn:
      return transactionNeed(reader, request as TxnRequest);
    case COMMAND_TYPES.Session:
      return rationed(
        'coordination',
        'sessions',
        nameKey((request as SessionRequest).Session.Node),
      );
    case COMMAND_TYPES.ACLTokenSet: {
      const method =
        (request as { readonly Tokens: readonly ACLToken[] | null }).Tokens?.[0]?.AuthMethod ?? '';
      return rationed(method === '' ? 'repair' : 'coordination', 'tokens', method);
    }
    case COMMAND_TYPES.ACLPolicySet:
    case COMMAND_TYPES.ACLRoleSet:
    case COMMAND_TYPES.ACLBindingRuleSet:
    case COMMAND_TYPES.ACLAuthMethodSet:
      return rationed('repair', 'policies');
    case COMMAND_TYPES.ConfigEntry:
    case COMMAND_TYPES.Intention:
      return rationed('repair', 'config-entries');
    case COMMAND_TYPES.PeeringWrite:
      return rationed('repair', 'other');
    default:
      return undefined;
  }
}

function keyNeed(reader: StoreReader, verb: string, entry: DirEntry): Need | undefined {
  const isOfLock = verb === 'lock' || verb === 'unlock' || entry.Flags === SEMAPHORE_FLAGS;
  if (!isOfLock) return undefined;
  const stored = reader.first(kvsTable, entry.Key);
  if (stored !== undefined && (entry.Value?.length ?? 0) <= (stored.Value?.length ?? 0)) {
    return { reserve: 'repair' };
  }
  return rationed('coordination', 'keys', entry.Session || entry.Key.split('/', 1).join());
}

/** A transaction is needed if all that it adds is needed. The least urgent need counts. */
function transactionNeed(reader: StoreReader, { Ops }: TxnRequest): Need | undefined {
  let least = HEALTH;
  for (const op of (Ops ?? []).filter(isTxnWrite)) {
    const { KV, Check, Node, Service, Session } = op;
    if (KV !== null && !KEY_WRITES.has(KV.Verb)) continue;
    if ((Check ?? Node ?? Service ?? Session)?.Verb.startsWith('delete')) continue;
    if (Check !== null && storedCheck(reader, Check.Check.Node, Check.Check)) continue;
    const node = Node?.Node.Node ?? Service?.Node ?? Check?.Check.Node ?? '';
    const name = Service?.Service.Service ?? Check?.Check.ServiceName;
    const need = KV === null ? newRegistration(node, name) : keyNeed(reader, KV.Verb, KV.DirEnt);
    if (need === undefined) return undefined;
    if (RESERVE_PERCENT[need.reserve] < RESERVE_PERCENT[least.reserve]) least = need;
  }
  return least;
}

/**
 * An agent sends the status of a check together with its node and its service. If those have grown
 * meanwhile, they are taken too, because a refusal would hide the status.
 */
function registrationNeed(reader: StoreReader, request: RegisterRequest): Need {
  const { Node, Service } = request;
  const node = nameKey(Node);
  const ordinary = newRegistration(Node, Service?.Service);
  if (reader.first(nodesTable, node) === undefined) return ordinary;
  if (Service?.Kind === 'mesh-gateway') return rationed('repair', 'catalog', node);
  const checks = [...(request.Check ? [request.Check] : []), ...(request.Checks ?? [])];
  if (Service && !reader.first(servicesTable, compoundKey(node, nameKey(Service.ID)))) {
    return ordinary;
  }
  const added = checks.filter((check) => storedCheck(reader, Node, check) === undefined);
  if (added.some(({ CheckID }) => !isMaintenance(CheckID))) return ordinary;
  if (added.length > 0) return rationed('repair', 'catalog', node);
  const isNews = (check: HealthCheck): boolean => {
    const stored = storedCheck(reader, Node, check);
    return stored?.Status !== check.Status || stored.Output !== check.Output;
  };
  return checks.some(isNews) ? HEALTH : ordinary;
}

/** Each service has its own ration on each node, so an agent that restarts gets all of them back. */
function newRegistration(node: string, service = ''): Need {
  return rationed('registration', 'catalog', compoundKey(nameKey(node), nameKey(service)));
}

function storedCheck(reader: StoreReader, node: string, { CheckID }: HealthCheck) {
  return reader.first(checksTable, compoundKey(nameKey(node), nameKey(CheckID)));
}

/**
 * The same write with each output cut to the length of the stored one, for when the reserve has no
 * room for it. The states of the checks then still arrive.
 */
export function withShortOutputs(reader: StoreReader, { type, request }: Write): Write {
  const short = (node: string, check: HealthCheck): HealthCheck => {
    const length = storedCheck(reader, node, check)?.Output.length ?? 0;
    // Characters beyond ASCII may take twice the room.
    return { ...check, Output: check.Output.slice(0, length).replace(/[^\0-\x7f]/g, '?') };
  };
  if (type === COMMAND_TYPES.Register) {
    const whole = request as RegisterRequest;
    const Check = whole.Check && short(whole.Node, whole.Check);
    const Checks = whole.Checks?.map((check) => short(whole.Node, check)) ?? null;
    return { type, request: { ...whole, Check, Checks } };
  }
  const Ops = (request as TxnRequest).Ops?.map((op) => {
    const { Check } = op;
    return Check ? { ...op, Check: { ...Check, Check: short(Check.Check.Node, Check.Check) } } : op;
  });
  return { type, request: { ...(request as TxnRequest), Ops: Ops ?? null } };
}
