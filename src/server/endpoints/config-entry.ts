/** `ConfigEntry.*` on a server. Writes run in the primary datacenter, except those of exports. */

import { shapeViolation } from '../../federation/paths/stored.ts';
import { refuseMisreadCallers } from '../../federation/sites/misread-callers.ts';
import { BOUND_GATEWAY } from '../../model/api-gateway/entries.ts';
import { withStoredStatus } from '../../model/api-gateway/status.ts';
import {
  CONFIG_ENTRY_KINDS,
  ConfigEntryRequest,
  type ConfigEntryRow,
  isConfigEntryKind,
  isReadableKind,
} from '../../model/config-entry/config-entry.ts';
import { ServiceDefaultsEntry } from '../../model/config-entry/defaults.ts';
import { whyNoKind } from '../../model/config-entry/lacks.ts';
import {
  DELETE_CAS,
  featureOfEntry,
  featureOfKind,
  hasConsulServer,
} from '../../model/config-entry/server-versions.ts';
import { isShapeEntry } from '../../model/federation/shape.ts';
import { filterFields } from '../../model/filter/fields.ts';
import { compileFilterInSteps, type Predicate } from '../../model/filter/filter.ts';
import { unknownMethodText } from '../../rpc/errors.ts';
import { RpcError, type RpcOrigin, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/config-entry.ts';
import { mayReadEntry } from '../../rpc/permits/config-entry.ts';
import { describeDispute } from '../../state/fsm/before-log.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { closeOlderIntentions } from '../../state/fsm/intention-format.ts';
import { applyConfigEntry } from '../../state/fsm/operations.ts';
import { configEntries, configEntry, SERVICE_INTENTIONS } from '../../state/store/index.ts';
import { decode } from '../../wire/msgpack/schema.ts';
import { inTurns, type Steps } from '../../world/turns.ts';
import { applyFor } from '../history/authors.ts';
import { entriesFor } from '../peering/older-members.ts';
import { bindGateways } from './api-gateway-status.ts';
import { requireSmallChains } from './chain-sizes.ts';
import {
  callersOf,
  jwtProvidersOf,
  preparedEntry,
  refuseSecretKeys,
  refuseUsedProvider,
  requireFeature,
  requireJwtProviders,
  requirePeersKnown,
  warnOfForeign,
} from './config-entry-write.ts';
import type { Needs, WriteDeps } from './deps.ts';
import { intentionsMayChange } from './intention-write.ts';
import { collected } from './list.ts';
import { sendableDefaults } from './merged-settings.ts';
import { refuseServiceToken } from './permits.ts';
import { answerRead, leadingCurrent, queryMeta, withSteps } from './read.ts';
import { UnchangedEntries } from './unchanged-entries.ts';

/** Kinds that are returned if the caller names none: those that Consul 1.8 can decode. */
const KINDS_BY_DEFAULT: ReadonlySet<string> = new Set(
  CONFIG_ENTRY_KINDS.filter((kind) => kind !== SERVICE_INTENTIONS),
);

const SERVICE_DEFAULTS_FIELDS = filterFields(ServiceDefaultsEntry);

type ConfigEntryDeps = WriteDeps & Needs<'log' | 'lanMembers' | 'wanMembers'>;

/** As in Consul, only `service-defaults` can be filtered. The guard removes the hidden ones, untested. */
function* compileEntryFilter(
  { Kind, Filter }: { Kind: string; Filter: string },
  { rights }: RpcOrigin,
): Steps<Predicate<ConfigEntryRow>> {
  if (Kind !== 'service-defaults') {
    throw new RpcError(`filtering not supported for config entry kind=${Kind}`);
  }
  const { passes } = yield* compileFilterInSteps<ServiceDefaultsEntry>(
    Filter,
    SERVICE_DEFAULTS_FIELDS,
  );
  return (row) =>
    (rights !== undefined && !mayReadEntry(rights, row)) ||
    passes(decode(ServiceDefaultsEntry, row.body));
}

export function configEntryEndpoints(deps: ConfigEntryDeps): readonly ServedMethod[] {
  const unchanged = new UnchangedEntries(deps);
  return [
    serve(method.CONFIG_ENTRY_APPLY, async (request, origin) => {
      const command = await upsertCommand(deps, request);
      if (request.Kind === SERVICE_INTENTIONS) await closeOlderIntentions(deps);
      const raftApply = applyFor(deps, request, origin);
      const isSkipped = unchanged.looksUnchanged(command) && (await unchanged.isUnchanged(command));
      const response =
        isSkipped ||
        (await unchanged.track(raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, command)));
      if (response === true) warnOfForeign(deps, command.Entry);
      await bindGateways(deps, request.Kind);
      return response === true;
    }),

    serve(method.CONFIG_ENTRY_DELETE, async (request, origin) => {
      const command = await deleteCommand(deps, request);
      const raftApply = applyFor(deps, request, origin);
      const response = await unchanged.track(
        raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, command),
      );
      await bindGateways(deps, request.Kind);
      return { Deleted: command.Op === 'delete-cas' ? response === true : null };
    }),

    serve(method.CONFIG_ENTRY_DRY_RUN, async (request) => {
      await leadingCurrent(deps);
      const Refusal = await findWriteRefusal(deps, request);
      const { index, result } = configEntry(deps.store.view(), request.Kind, request.Entry.Name);
      return { Refusal, Current: { Entry: result, ...queryMeta(deps, index) } };
    }),

    serve(method.CONFIG_ENTRY_GET, async (request, origin) => {
      requireReadableKind(request.Kind);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = configEntry(reader, request.Kind, request.Name);
        return { index, result: { Entry: result } };
      });
    }),

    serve(method.CONFIG_ENTRY_LIST, async (request, origin) => {
      if (request.Kind !== '') requireReadableKind(request.Kind);
      const passes =
        request.Filter === ''
          ? null
          : await inTurns(compileEntryFilter(request, origin), deps.clock, origin.signal);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = configEntries(reader, request.Kind || undefined);
        const kept = collected(result, passes);
        return { index, result: withSteps(kept, (Entries) => ({ Kind: request.Kind, Entries })) };
      });
    }),

    serve(method.CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => sendableDefaults(reader, request)),
    ),

    serve(method.CONFIG_ENTRY_LIST_ALL, async (request, origin) => {
      const named = request.Kinds ?? [];
      const kinds = named.length === 0 ? KINDS_BY_DEFAULT : new Set(named);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = configEntries(reader);
        const asked = result.filter((entry) => kinds.has(entry.Kind));
        return { index, result: { Entries: entriesFor(kinds, asked, deps.wanMembers?.() ?? []) } };
      });
    }),
  ];
}

/** The command for the log. Rejects with an `RpcError` for a request that must not get there. */
async function upsertCommand(deps: ConfigEntryDeps, request: ConfigEntryRequest) {
  requireKind(request);
  refuseServiceToken(deps.store.view(), request.Token);
  const findStored = ({ Kind, Name }: ConfigEntryRow) =>
    configEntry(deps.store.view(), Kind, Name).result;
  const prepared = preparedEntry(request.Entry, findStored(request.Entry));
  const Entry = withStoredStatus(prepared, findStored(prepared));
  requireFeature(deps, featureOfEntry(Entry));
  requirePeersKnown(deps, Entry);
  refuseSecretKeys(Entry);
  const changed = { kind: Entry.Kind, name: Entry.Name, row: Entry };
  await inTurns(requireSmallChains(deps.store.view(), changed), deps.clock);
  if (Entry.Kind === SERVICE_INTENTIONS)
    refuseMisreadCallers(deps.store.view(), Entry.Name, callersOf(Entry));
  requireJwtProviders(deps, jwtProvidersOf(Entry));
  const violation = isShapeEntry(Entry) ? shapeViolation(Entry, deps.datacenter) : undefined;
  if (violation !== undefined) throw new RpcError(`Bad request: invalid shape: ${violation}`);
  if (request.Kind === SERVICE_INTENTIONS) await intentionsMayChange(deps);
  return { ...request, Op: request.Op === 'upsert-cas' ? 'upsert-cas' : 'upsert', Entry };
}

async function deleteCommand(deps: ConfigEntryDeps, request: ConfigEntryRequest) {
  requireKind(request);
  refuseServiceToken(deps.store.view(), request.Token);
  if (request.Kind === 'jwt-provider') refuseUsedProvider(deps, request.Entry.Name);
  if (request.Op === 'delete-cas') requireFeature(deps, DELETE_CAS);
  if (request.Kind === SERVICE_INTENTIONS) await intentionsMayChange(deps);
  requireFeature(deps, featureOfKind(request.Kind));
  const changed = { kind: request.Kind, name: request.Entry.Name, row: null };
  await inTurns(requireSmallChains(deps.store.view(), changed), deps.clock);
  return { ...request, Op: request.Op === 'delete-cas' ? 'delete-cas' : 'delete' };
}

/** Takes the way of a write up to the store. Empty if nothing refuses it. */
async function findWriteRefusal(
  deps: ConfigEntryDeps,
  request: ConfigEntryRequest,
): Promise<string> {
  const { store } = deps;
  if (store.dryRun === undefined) {
    throw new RpcError(unknownMethodText(method.CONFIG_ENTRY_DRY_RUN.name));
  }
  try {
    const commandOf = request.Op.startsWith('delete') ? deleteCommand : upsertCommand;
    const command = await commandOf(deps, request);
    const outcome = store.dryRun((tx) => applyConfigEntry(tx, command));
    if (outcome instanceof Error) return outcome.message;
    if (!hasConsulServer(deps.lanMembers?.('servers') ?? [])) return '';
    const tried = { view: () => store.view(), dryRun: store.dryRun.bind(store) };
    return describeDispute(tried, COMMAND_TYPES.ConfigEntry, command) ?? '';
  } catch (error) {
    if (error instanceof RpcError) return error.message;
    throw error;
  }
}

/** Consul's servers decode the entry by the kind of the request, and ours by its own. */
function requireKind({ Kind, Entry }: ConfigEntryRequest): void {
  if (!isConfigEntryKind(Kind) || Kind === BOUND_GATEWAY) throw invalidKind(Kind);
  if (Entry.Kind !== Kind) throw invalidKind(Entry.Kind);
}

function requireReadableKind(kind: string): void {
  if (!isReadableKind(kind)) throw invalidKind(kind);
}

function invalidKind(kind: string): RpcError {
  return new RpcError(`invalid config entry kind: ${kind}${whyNoKind(kind)}`);
}
