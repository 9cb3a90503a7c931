/**
 * Writes of intentions: each changes one source in the config entry of its destination. The log
 * contains only the change, which is applied in log order. So any number of clients may write
 * intentions to the same destination at the same time.
 */

import {
  refuseMisplacedCall,
  refuseMisreadCallers,
} from '../../federation/sites/misread-callers.ts';
import { ABSENT } from '../../model/absence.ts';
import { EXPIRING_INTENTIONS, featureOfRules } from '../../model/config-entry/server-versions.ts';
import { permissionViolation } from '../../model/envoy/requests.ts';
import { aboutEach } from '../../model/envoy/values.ts';
import { callerOf } from '../../model/intention/caller.ts';
import { describeOtherSpelling } from '../../model/intention/changes.ts';
import {
  Intention,
  IntentionMutation,
  IntentionRequest,
  SourceIntention,
} from '../../model/intention/intention.ts';
import { providersIn, providersOfIntention } from '../../model/intention/jwt.ts';
import { legacyViolation } from '../../model/intention/rules.ts';
import { laterPaths } from '../../model/later-fields.ts';
import { checkWithinBudget } from '../../model/pattern-budget.ts';
import { randomUuid, uuidKeyViolation } from '../../model/uuid.ts';
import { RpcError } from '../../rpc/method.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { closeOlderIntentions } from '../../state/fsm/intention-format.ts';
import {
  configEntry,
  exactIntention,
  intentionById,
  legacyIntentions,
  serviceIntentions,
} from '../../state/store/index.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import { requireFeature, requireJwtProviders } from './config-entry-write.ts';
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
  const options = request.Intention ?? Intention.zero();
  const unknown = [...(options.SourcePeer === '' ? [] : ['SourcePeer']), ...laterPaths(options)];
  if (unknown.length > 0) {
    throw new RpcError(`intentions with ${unknown.join(', ')} are not supported`);
  }
  if (request.Op !== 'delete') {
    if (providersIn(options).length > 0) {
      throw new RpcError(
        'intentions with JWT are not supported one by one: it applies to all sources, so set it in the entry service-intentions',
      );
    }
    requireJwtProviders(deps, providersOfIntention(options));
    const source = { ...callerOf(options), ExpiresAt: options.ExpiresAt };
    refuseMisreadCallers(deps.store.view(), options.DestinationName, [source]);
  }
  requireFeature(
    deps,
    options.ExpiresAt ? EXPIRING_INTENTIONS : featureOfRules(options.Permissions ?? []),
  );
  await intentionsMayChange(deps);
  const { mutation, id } = changeOf(deps, request.Op, options);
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

function changeOf(deps: IntentionWriteDeps, op: string, options: Intention): Change {
  switch (op) {
    case 'create':
      return creation(deps, options);
    case 'update':
      return update(deps, options);
    case 'upsert':
      return upsert(deps, options);
    case 'delete':
      return options.ID === '' ? removal(deps, options) : removalById(deps, options.ID);
    default:
      throw new RpcError(`Invalid Intention operation: ${op}`);
  }
}

function refuseOtherSpelling({ store }: IntentionWriteDeps, destination: string): void {
  const stored = configEntry(store.view(), 'service-intentions', destination).result;
  const refusal = describeOtherSpelling(stored, destination);
  if (refusal !== null) throw new RpcError(refusal);
}

function creation(deps: IntentionWriteDeps, given: Intention): Change {
  if (given.ID !== '') throw new RpcError('ID must be empty when creating a new intention');
  const options = {
    ...given,
    ID: randomUuid(deps.random),
    SourceType: given.SourceType || 'consul',
  };
  refuseOtherSpelling(deps, options.DestinationName);
  const Destination = { Name: options.DestinationName };
  return { mutation: { Destination, Value: legacySource(deps, options) }, id: options.ID };
}

function update(deps: IntentionWriteDeps, given: Intention): Change {
  const known = knownIntention(deps, given.ID);
  if (known === null) throw new RpcError(`Cannot modify non-existent intention: '${given.ID}'`);
  if (known.DestinationName !== given.DestinationName) {
    throw new RpcError(
      'Cannot modify DestinationNS or DestinationName for an intention once it exists.',
    );
  }
  const options = { ...given, SourceType: given.SourceType || 'consul' };
  return { mutation: { ID: options.ID, Value: legacySource(deps, options) }, id: options.ID };
}

function knownIntention(deps: IntentionWriteDeps, id: string): Intention | null {
  const violation = uuidKeyViolation(id);
  if (violation !== null) {
    const where = 'Intention lookup failed: failed config entry lookup: index error';
    throw new RpcError(`${where}: ${violation}`);
  }
  return intentionById(deps.store.view(), id).result;
}

function upsert(deps: IntentionWriteDeps, options: Intention): Change {
  if (options.ID !== '') throw new RpcError('ID must not be specified');
  refuseOtherSpelling(deps, options.DestinationName);
  // A missing name of a header has Consul's text, which the state machine returns.
  const named = options.Permissions?.every(({ HTTP }) => !HTTP?.Header?.some(({ Name }) => !Name));
  const refused = named
    ? checkWithinBudget(() => aboutEach('Permissions', options.Permissions, permissionViolation))
    : null;
  if (refused !== null) throw new RpcError(refused);
  if (Object.keys(options.Meta ?? {}).length > 0) {
    const entry = serviceIntentions(deps.store.view(), options.DestinationName).result;
    if (entry === null) throw new RpcError('Meta must not be specified');
    if (!sameTexts(entry.Meta ?? {}, options.Meta ?? {})) {
      throw new RpcError('Meta must not be specified, or should be unchanged during an update.');
    }
  }
  return { mutation: { ...namesOf(options), Value: sourceOf(options) }, id: '' };
}

function removal(deps: IntentionWriteDeps, options: Intention): Change {
  const { SourceName, DestinationName } = options;
  const pair = { source: SourceName, destination: DestinationName };
  const known = exactIntention(deps.store.view(), pair).result;
  if (known === null) {
    refuseMisplacedCall(deps.store.view(), SourceName, DestinationName);
    const names = `source=${JSON.stringify(SourceName)}, destination=${JSON.stringify(DestinationName)}`;
    throw new RpcError(`${ABSENT.intention}: ${names}`);
  }
  // A write by names takes the IDs from the other intentions, and is refused if they would lose metadata.
  const sources = serviceIntentions(deps.store.view(), DestinationName).result?.Sources ?? [];
  const hasMeta = sources.some(({ LegacyMeta }) => Object.keys(LegacyMeta ?? {}).length > 0);
  return { mutation: hasMeta && known.ID !== '' ? { ID: known.ID } : namesOf(options), id: '' };
}

function removalById(deps: IntentionWriteDeps, id: string): Change {
  const known = knownIntention(deps, id);
  if (known === null) throw new RpcError(`${ABSENT.intention}: '${id}'`);
  return { mutation: { ID: id }, id };
}

function namesOf({ SourceName, DestinationName }: Intention) {
  return { Destination: { Name: DestinationName }, Source: { Name: SourceName } };
}

/** The source of an intention that is identified by names. */
function sourceOf(options: Intention): SourceIntention {
  const {
    SourceName: Name,
    SourceType: Type,
    Action,
    Description,
    Permissions,
    ExpiresAt,
  } = options;
  return SourceIntention.of({ Name, Action, Description, Type, Permissions, ExpiresAt });
}

/** The source of an intention that has an ID. Throws an RpcError. */
function legacySource({ clock }: IntentionWriteDeps, options: Intention): SourceIntention {
  const violation = legacyViolation(options);
  if (violation !== null) throw new RpcError(violation);
  const now = goTimeFromUnixMs(clock.now());
  return {
    ...sourceOf(options),
    LegacyID: options.ID,
    LegacyMeta: options.Meta,
    LegacyCreateTime: now,
    LegacyUpdateTime: now,
  };
}

type Texts = Readonly<Record<string, string>>;

function sameTexts(a: Texts, b: Texts): boolean {
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}
