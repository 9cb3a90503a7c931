/**
 * Writes of intentions: each changes one source in the config entry of its destination. The log
 * contains only the change, which is applied in log order. So any number of clients may write
 * intentions to the same destination at the same time.
 */

import { permissionComplaint } from '../../model/envoy/requests.ts';
import { aboutEach } from '../../model/envoy/values.ts';
import {
  Intention,
  IntentionMutation,
  IntentionRequest,
  SourceIntention,
} from '../../model/intention.ts';
import { legacyComplaint } from '../../model/intention-rules.ts';
import { laterPaths } from '../../model/later-fields.ts';
import { featureOfRules } from '../../model/server-versions.ts';
import { randomUuid, uuidKeyComplaint } from '../../model/uuid.ts';
import { RpcError } from '../../rpc/method.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { closeOlderIntentions } from '../../state/fsm/intention-format.ts';
import {
  exactIntention,
  intentionById,
  legacyIntentions,
  serviceIntentions,
} from '../../state/store/index.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import { requireFeature } from './config-entry-write.ts';
import type { Needs, WriteDeps } from './deps.ts';
import { leadingCurrent } from './read.ts';

/** A change of the intentions to one destination. */
interface Change {
  readonly mutation: Partial<IntentionMutation>;
  /** The ID of an intention that has one, else `''`. */
  readonly id: string;
}

export type IntentionWriteDeps = WriteDeps & Needs<'lanMembers'>;

/** Returns the ID of an intention that has one, else `''`. Rejects with an RpcError. */
export async function applyIntention(
  deps: IntentionWriteDeps,
  request: IntentionRequest,
): Promise<string> {
  if (request.Mutation !== null) {
    throw new RpcError('Mutation field is internal only and must not be set via RPC');
  }
  const wish = request.Intention ?? Intention.zero();
  const unknown = [...(wish.SourcePeer === '' ? [] : ['SourcePeer']), ...laterPaths(wish)];
  if (unknown.length > 0) {
    throw new RpcError(`intentions with ${unknown.join(', ')} are not supported`);
  }
  requireFeature(deps, featureOfRules(wish.Permissions ?? []));
  await intentionsMayChange(deps);
  const { mutation, id } = changeOf(deps, request.Op, wish);
  await closeOlderIntentions(deps);
  const command = IntentionRequest.of({
    Datacenter: deps.datacenter,
    Op: request.Op,
    Mutation: IntentionMutation.of(mutation),
  });
  await deps.raftApply(COMMAND_TYPES.Intention, IntentionRequest, command);
  return id;
}

/**
 * Rejects with an RpcError while the legacy table of intentions still has rows. Those rows alone
 * decide about connections, so a change of the config entries would be acknowledged and have no
 * effect.
 */
export async function intentionsMayChange(deps: IntentionWriteDeps): Promise<void> {
  await leadingCurrent(deps);
  if (legacyIntentions(deps.store.view()).result.length === 0) return;
  throw new RpcError('Intentions are read only while being upgraded to config entries');
}

function changeOf(deps: IntentionWriteDeps, op: string, wish: Intention): Change {
  switch (op) {
    case 'create':
      return creation(deps, wish);
    case 'update':
      return update(deps, wish);
    case 'upsert':
      return upsert(deps, wish);
    case 'delete':
      return wish.ID === '' ? removal(deps, wish) : removalById(deps, wish.ID);
    default:
      throw new RpcError(`Invalid Intention operation: ${op}`);
  }
}

function creation(deps: IntentionWriteDeps, given: Intention): Change {
  if (given.ID !== '') throw new RpcError('ID must be empty when creating a new intention');
  const wish = { ...given, ID: randomUuid(deps.random), SourceType: given.SourceType || 'consul' };
  const Destination = { Name: wish.DestinationName };
  return { mutation: { Destination, Value: legacySource(deps, wish) }, id: wish.ID };
}

function update(deps: IntentionWriteDeps, given: Intention): Change {
  const known = knownIntention(deps, given.ID);
  if (known === null) throw new RpcError(`Cannot modify non-existent intention: '${given.ID}'`);
  if (known.DestinationName !== given.DestinationName) {
    throw new RpcError(
      'Cannot modify DestinationNS or DestinationName for an intention once it exists.',
    );
  }
  const wish = { ...given, SourceType: given.SourceType || 'consul' };
  return { mutation: { ID: wish.ID, Value: legacySource(deps, wish) }, id: wish.ID };
}

function knownIntention(deps: IntentionWriteDeps, id: string): Intention | null {
  const complaint = uuidKeyComplaint(id);
  if (complaint !== null) {
    const where = 'Intention lookup failed: failed config entry lookup: index error';
    throw new RpcError(`${where}: ${complaint}`);
  }
  return intentionById(deps.store.view(), id).result;
}

function upsert(deps: IntentionWriteDeps, wish: Intention): Change {
  if (wish.ID !== '') throw new RpcError('ID must not be specified');
  // A missing name of a header has Consul's text, which the state machine returns.
  const named = wish.Permissions?.every(({ HTTP }) => !HTTP?.Header?.some(({ Name }) => !Name));
  const refused = named ? aboutEach('Permissions', wish.Permissions, permissionComplaint) : null;
  if (refused !== null) throw new RpcError(refused);
  if (Object.keys(wish.Meta ?? {}).length > 0) {
    const entry = serviceIntentions(deps.store.view(), wish.DestinationName).result;
    if (entry === null) throw new RpcError('Meta must not be specified');
    if (!sameTexts(entry.Meta ?? {}, wish.Meta ?? {})) {
      throw new RpcError('Meta must not be specified, or should be unchanged during an update.');
    }
  }
  return { mutation: { ...namesOf(wish), Value: sourceOf(wish) }, id: '' };
}

function removal(deps: IntentionWriteDeps, wish: Intention): Change {
  const { SourceName, DestinationName } = wish;
  const pair = { source: SourceName, destination: DestinationName };
  if (exactIntention(deps.store.view(), pair).result === null) {
    const names = `source=${JSON.stringify(SourceName)}, destination=${JSON.stringify(DestinationName)}`;
    throw new RpcError(`Cannot delete non-existent intention: ${names}`);
  }
  return { mutation: namesOf(wish), id: '' };
}

function removalById(deps: IntentionWriteDeps, id: string): Change {
  const known = knownIntention(deps, id);
  if (known === null) throw new RpcError(`Cannot delete non-existent intention: '${id}'`);
  return { mutation: { ID: id }, id };
}

function namesOf({ SourceName, DestinationName }: Intention) {
  return { Destination: { Name: DestinationName }, Source: { Name: SourceName } };
}

/** The source of an intention that is identified by names. */
function sourceOf(wish: Intention): SourceIntention {
  const { SourceName: Name, SourceType: Type, Action, Description, Permissions } = wish;
  return SourceIntention.of({ Name, Action, Description, Type, Permissions });
}

/** The source of an intention that has an ID. Throws an RpcError. */
function legacySource({ clock }: IntentionWriteDeps, wish: Intention): SourceIntention {
  const complaint = legacyComplaint(wish);
  if (complaint !== null) throw new RpcError(complaint);
  const now = goTimeFromUnixMs(clock.now());
  return {
    ...sourceOf(wish),
    LegacyID: wish.ID,
    LegacyMeta: wish.Meta,
    LegacyCreateTime: now,
    LegacyUpdateTime: now,
  };
}

type Texts = Readonly<Record<string, string>>;

function sameTexts(a: Texts, b: Texts): boolean {
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}
