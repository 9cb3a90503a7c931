/**
 * Finds what a state must lose to heed entries of the ledger. The state is a snapshot that is being
 * restored, or the store of a datacenter that has missed these withdrawals. Nothing is written here:
 * `restoring.ts` edits a snapshot by the result, and `enforcing.ts` a store.
 */

import { ANONYMOUS_ACCESSOR } from '../../../acl/builtin.ts';
import { sameValue } from '../../../base/same-value.ts';
import { SECOND_MS } from '../../../base/time.ts';
import { REPLICATED_TOKENS } from '../../../federation/replication/acl.ts';
import { withoutIds } from '../../../federation/sites/peer-callers.ts';
import { isLinked } from '../../../federation/sites/records.ts';
import type { ACLPolicy, ACLToken } from '../../../model/acl/acl.ts';
import { purposeOf } from '../../../model/acl/token-purpose.ts';
import type { CallerAddress } from '../../../model/calls/addresses.ts';
import { peerOf } from '../../../model/calls/callers.ts';
import {
  type ConfigEntryRow,
  configEntryRow,
  EXPORTED_SERVICES,
} from '../../../model/config-entry/config-entry.ts';
import {
  EXPORTS_NAME,
  ExportedServicesEntry,
} from '../../../model/config-entry/exported-services.ts';
import { isHttpLike } from '../../../model/discovery-chain/protocol.ts';
import { describeGrant } from '../../../model/fleet/devices.ts';
import type { GroupList, Inventory } from '../../../model/fleet/keys.ts';
import { objectKey } from '../../../model/fleet/objects.ts';
import { addSuspended, withLost } from '../../../model/fleet/suspensions.ts';
import { callerKey, callerText, parseCaller } from '../../../model/intention/caller.ts';
import { endOfIntention } from '../../../model/intention/expiry.ts';
import { ServiceIntentions, SourceIntention } from '../../../model/intention/intention.ts';
import type { Withdrawal, WithdrawalKind } from '../../../model/withdrawals/withdrawal.ts';
import { policyByName, tokenByAccessor } from '../../../state/store/read/acl.ts';
import { protocolOfService } from '../../../state/store/read/discovery-chain.ts';
import { SERVICE_INTENTIONS } from '../../../state/store/read/intentions.ts';
import { peeringByName } from '../../../state/store/read/peering.ts';
import { configEntries, configEntry } from '../../../state/store/read/small-tables.ts';
import { aclTokensTable } from '../../../state/store/tables.ts';
import type { StoreReader } from '../../../state/store/view.ts';
import { decodeKeeping, encode, tryDecode } from '../../../wire/msgpack/schema.ts';
import type { GoTime } from '../../../wire/msgpack/time.ts';
import { AddressBook } from '../../calls/addresses.ts';
import { preparedEntry } from '../../endpoints/config-entry-write.ts';
import { readableShares } from '../../shares/records.ts';
import { type FormCorrection, findFormCorrections } from './acl-forms.ts';
import { narrowLists } from './devices.ts';
import { readMeshId, readParts, siteName, tokenName } from './names.ts';

const REPLACEMENTS: Readonly<Record<string, string>> = { allow: 'expiry of', deny: 'denial' };

/** One right that the state has, and must lose. */
export interface Withheld {
  readonly entry: Withdrawal;
  /** As the operator reads it, such as `the intention till@shop => db`. */
  readonly title: string;
  /** What `-revive` must name to bring it back. Empty if nothing does. */
  readonly handle: string;
}

/** A config entry of the state, if it has one, and what replaces it, if anything. */
export interface EntryCorrection {
  readonly before: ConfigEntryRow | null;
  readonly after: ConfigEntryRow | null;
}

export interface Corrections {
  readonly tokens: readonly ACLToken[];
  readonly policies: readonly ACLPolicy[];
  /** The other ACL objects, in the order in which they can be written. */
  readonly forms: readonly FormCorrection[];
  readonly entries: readonly EntryCorrection[];
  readonly shares: readonly { readonly prefix: string; readonly to: readonly string[] }[];
  /** The addresses of removed sites, which a later site of the same name must not get. */
  readonly addresses: readonly CallerAddress[];
  /** What replaces the lists of the fleet's groups, by their names. */
  readonly lists: ReadonlyMap<string, GroupList>;
  /** Corrects the inventory of the state's fleet. Absent if none needs that. */
  readonly inventory: ((before: Inventory) => Inventory) | undefined;
  readonly withheld: readonly Withheld[];
}

export interface Corrected {
  readonly reader: StoreReader;
  readonly datacenter: string;
  /** Whether the intentions, permits and global tokens are corrected too, which a secondary only copies. */
  readonly hasGlobals: boolean;
  /** `snapshot restore` keeps the present shares, so those of its snapshot are not listed. */
  readonly omitsShares?: boolean;
}

export function toUnixMs({ unixSeconds }: GoTime): number {
  return unixSeconds * SECOND_MS;
}

/** When the data of this state were begun; 0 without ACLs. No restore changes that time. */
function readFoundingMs(reader: StoreReader): number {
  const anonymous = tokenByAccessor(reader, ANONYMOUS_ACCESSOR).result;
  return anonymous === null ? 0 : toUnixMs(anonymous.CreateTime);
}

/** Each export as its service and its peer. */
export function readExports(reader: StoreReader): readonly (readonly string[])[] {
  const row = configEntry(reader, EXPORTED_SERVICES, EXPORTS_NAME).result;
  const services = row ? (decodeKeeping(ExportedServicesEntry, row.body).Services ?? []) : [];
  return services.flatMap(({ Name, Consumers }) =>
    (Consumers ?? []).map(({ Peer }) => [Name, Peer]),
  );
}

export function findCorrections(state: Corrected, ledger: readonly Withdrawal[]): Corrections {
  return new Search(state, ledger).run();
}

class Search {
  readonly #state: Corrected;
  readonly #standing: readonly Withdrawal[];
  readonly #removals: ReadonlyMap<string, Withdrawal>;
  readonly #suspensions: readonly (readonly [Withdrawal, readonly string[]])[];
  readonly #withheld: Withheld[] = [];
  /** What the objects of the inventory lose, by their keys. */
  readonly #lost = { ended: new Map<string, string[]>(), withheld: new Map<string, string[]>() };

  constructor(state: Corrected, ledger: readonly Withdrawal[]) {
    this.#state = state;
    this.#standing = ledger.filter(({ IsRevived }) => !IsRevived);
    // Data that are younger than a removal can only mean a later site of that name.
    const foundedMs = readFoundingMs(state.reader);
    const removals = this.#ofKind('site').filter(({ AtMs }) => AtMs >= foundedMs);
    this.#removals = new Map(removals.map((one) => [one.Name, one]));
    this.#suspensions = this.#named('suspension', state.datacenter);
  }

  run(): Corrections {
    const policies = this.#findPermits();
    const tokens = this.#findTokens(policies);
    const forms = this.#findForms(tokens);
    const entries = [...this.#findIntentions(), ...this.#findExports()];
    const shares = this.#findShares();
    const lists = this.#findDevices();
    const suspended = this.#suspensions.map(([entry, [site = '']]) => {
      this.#withhold(entry, `the suspension of ${site}`, site);
      return site;
    });
    const { ended, withheld } = this.#lost;
    const noteLosses = (before: Inventory) =>
      withLost(withLost(addSuspended(before, suspended), 'ended', ended), 'withheld', withheld);
    const inventory = suspended.length + ended.size + withheld.size === 0 ? undefined : noteLosses;
    return {
      tokens,
      policies,
      forms,
      entries,
      shares,
      addresses: this.#findAddresses(),
      lists,
      inventory,
      withheld: this.#withheld,
    };
  }

  #ofKind(kind: WithdrawalKind): readonly Withdrawal[] {
    return this.#standing.filter(({ Kind }) => Kind === kind);
  }

  /** The entries of a kind that apply in `scope`, each with the parts of its name. */
  #named(kind: WithdrawalKind, scope: string) {
    return this.#ofKind(kind).flatMap((entry) => {
      const parts = readParts(entry, scope);
      return parts === undefined ? [] : [[entry, parts] as const];
    });
  }

  #withhold(entry: Withdrawal, title: string, handle: string): void {
    this.#withheld.push({ entry, title, handle: entry.Kind === 'site' ? '' : handle });
  }

  /** A cluster peer may have the name of a former site. */
  #findRemoval(peer: string): Withdrawal | undefined {
    const removal =
      peer && this.#removals.size > 0 ? this.#removals.get(siteName(peer)) : undefined;
    const peering = removal && peeringByName(this.#state.reader, peer);
    return peering && !isLinked(peering) ? undefined : removal;
  }

  /** Lets `apply` tell these losses from changes by hand. */
  #noteLoss(site: string, key: string, item: string): void {
    const isSuspended = this.#suspensions.some(([, [name]]) => name === site);
    const lost = this.#lost[isSuspended || this.#findRemoval(site) ? 'ended' : 'withheld'];
    const items = lost.get(key) ?? [];
    items.push(item);
    lost.set(key, items);
  }

  #findAddresses(): readonly CallerAddress[] {
    if (this.#removals.size === 0) return [];
    return new AddressBook(this.#state.reader).all.filter(
      ({ Caller, IsRetired }) => !IsRetired && this.#findRemoval(peerOf(Caller)) !== undefined,
    );
  }

  #findPermits(): readonly ACLPolicy[] {
    const { reader, hasGlobals } = this.#state;
    return (hasGlobals ? this.#named('permit', readMeshId(reader)) : []).flatMap(
      ([entry, [name]]) => {
        const policy = policyByName(reader, name ?? '').result;
        if (policy !== null) this.#withhold(entry, `the permit "${policy.Description}"`, '');
        return policy ?? [];
      },
    );
  }

  #findTokens(permits: readonly ACLPolicy[]): readonly ACLToken[] {
    const { reader, hasGlobals } = this.#state;
    const deleted = new Map(this.#ofKind('token').map((one) => [one.Name, one]));
    // These are many, and a login can be repeated, so they are not listed.
    const logouts = new Set(this.#ofKind('login').map(({ Name }) => Name));
    if (deleted.size + logouts.size + permits.length === 0) return [];
    const purposes = new Set(permits.map(({ Description }) => Description));
    return reader.scan(aclTokensTable, '').filter((token) => {
      const entry = token.Local || hasGlobals ? deleted.get(tokenName(token)) : undefined;
      if (entry)
        this.#withhold(entry, `the token ${REPLICATED_TOKENS.title(token)}`, token.AccessorID);
      const isLogout = token.AuthMethod !== '' && logouts.has(tokenName(token));
      return entry !== undefined || isLogout || purposes.has(purposeOf(token));
    });
  }

  #findForms(deleted: readonly ACLToken[]): readonly FormCorrection[] {
    const { reader, datacenter, hasGlobals } = this.#state;
    const scopes = hasGlobals ? [datacenter, readMeshId(reader)] : [datacenter];
    const forms = findFormCorrections(reader, scopes, this.#ofKind('acl')).filter(
      ({ before }) => !deleted.some((token) => token === before),
    );
    for (const { entry, kind, before, after } of forms) {
      if (before === null) continue;
      const [title, handle] = kind.describe(before);
      this.#withhold(entry, after ? `the former rights of ${title}` : title, handle);
    }
    return forms;
  }

  #findIntentions(): readonly EntryCorrection[] {
    const { reader, hasGlobals } = this.#state;
    if (!hasGlobals) return [];
    const named = this.#named('intention', readMeshId(reader));
    const rules = Map.groupBy(named, ([, [service = '']]) => service);
    const stored =
      this.#removals.size === 0 ? [] : configEntries(reader, SERVICE_INTENTIONS).result;
    const services = new Set([...rules.keys(), ...stored.map(({ Name }) => Name)]);
    return [...services].flatMap((service) =>
      this.#correctService(service, rules.get(service) ?? []),
    );
  }

  /** A denial always stays, also that of a removed site. */
  #correctService(service: string, rules: readonly (readonly [Withdrawal, readonly string[]])[]) {
    const before = configEntry(this.#state.reader, SERVICE_INTENTIONS, service).result;
    // The rules of an entry that is spelled in another way are for another service.
    if (before !== null && before.Name !== service) return [];
    const config = before
      ? decodeKeeping(ServiceIntentions, before.body)
      : ServiceIntentions.of({ Kind: SERVICE_INTENTIONS, Name: service });
    const count = this.#withheld.length;
    const withhold = (entry: Withdrawal, source: SourceIntention, what: string): void => {
      const caller = callerText(source);
      this.#withhold(entry, `the ${what} ${caller} => ${service}`, `${caller}:${service}`);
      this.#noteLoss(source.Peer, objectKey({ kind: 'intentions', name: service }), caller);
    };
    const kept = (config.Sources ?? []).filter((source) => {
      const removal = source.Action === 'deny' ? undefined : this.#findRemoval(source.Peer);
      if (removal) withhold(removal, source, 'intention');
      return removal === undefined;
    });
    const sources = Map.groupBy(kept, callerKey);
    for (const [entry, [, Name = '', Peer = '']] of rules) {
      const key = callerKey({ Name, Peer });
      const [known, ...twins] = sources.get(key) ?? [];
      const rule = this.#readRule(entry, service);
      const isSame = sameValue(
        [known?.Action, known?.Permissions],
        [rule?.Action, rule?.Permissions],
      );
      // An intention that had got an end brings only that end: it grants nothing.
      const endsSooner =
        known?.Action === 'allow' &&
        (endOfIntention(known) || Infinity) > (rule ? endOfIntention(rule) : 0);
      if (rule?.Action === 'allow' ? !endsSooner : known?.Action === 'deny' || isSame) continue;
      const source = SourceIntention.of({ ...rule, Name, Peer, Type: 'consul' });
      withhold(
        entry,
        source,
        rule === undefined ? 'intention' : (REPLACEMENTS[rule.Action] ?? 'rules of'),
      );
      sources.set(key, rule ? [...twins, source] : twins);
    }
    if (this.#withheld.length === count) return [];
    // An entry cannot mix intentions that have an ID with others.
    const all = [...sources.values()].flat();
    const Sources = all.every(({ LegacyID }) => LegacyID !== '') ? all : withoutIds(all);
    const body = Sources.length === 0 ? null : encode(ServiceIntentions, { ...config, Sources });
    return [correctEntry(before, body)];
  }

  /** The rule that has replaced a grant, if any. One that this state could not follow becomes a denial. */
  #readRule({ Detail }: Withdrawal, service: string) {
    if (!Detail) return undefined;
    const decoded = tryDecode(SourceIntention, Buffer.from(Detail, 'base64'));
    const isForRequests =
      decoded.ok &&
      decoded.value.Permissions?.length &&
      isHttpLike(protocolOfService(this.#state.reader, service));
    const { Action = '', ExpiresAt = '' } = decoded.ok ? decoded.value : {};
    if (isForRequests) return { Action: '', Permissions: decoded.value.Permissions, ExpiresAt };
    return {
      Action: Action === 'allow' && ExpiresAt ? Action : 'deny',
      Permissions: null,
      ExpiresAt,
    };
  }

  /** Returns a test of whether a grant to a place stays. It notes those that do not. */
  #staysRule(kind: 'export' | 'share') {
    const named = this.#named(kind, this.#state.datacenter);
    const ended = new Map(named.map(([entry, parts]) => [JSON.stringify(parts), entry]));
    const replaced = kind === 'share' ? this.#ofKind('datacenter') : [];
    return (name: string, place: string): boolean => {
      const entry =
        this.#findRemoval(place) ??
        replaced.find(({ Name }) => Name === place) ??
        ended.get(JSON.stringify([name, place]));
      if (entry === undefined) return true;
      if (kind === 'export' || !this.#state.omitsShares)
        this.#withhold(entry, `the ${kind} of ${name} to ${place}`, `${name}@${place}`);
      this.#noteLoss(place, objectKey({ kind, name }), place);
      return false;
    };
  }

  #findExports(): readonly EntryCorrection[] {
    const before = configEntry(this.#state.reader, EXPORTED_SERVICES, EXPORTS_NAME).result;
    if (before === null) return [];
    const [stays, count] = [this.#staysRule('export'), this.#withheld.length];
    const config = decodeKeeping(ExportedServicesEntry, before.body);
    const Services = (config.Services ?? [])
      .map((one) => ({
        ...one,
        Consumers: (one.Consumers ?? []).filter(({ Peer }) => stays(one.Name, Peer)),
      }))
      .filter(({ Consumers }) => Consumers.length > 0);
    if (this.#withheld.length === count) return [];
    const body =
      Services.length === 0 ? null : encode(ExportedServicesEntry, { ...config, Services });
    return [correctEntry(before, body)];
  }

  #findDevices(): Corrections['lists'] {
    const { reader, datacenter } = this.#state;
    const named = this.#named('device', datacenter);
    if (named.length + this.#removals.size === 0) return new Map();
    const ended = new Map(named.map(([entry, parts]) => [JSON.stringify(parts), entry]));
    return narrowLists(reader, (grant) => {
      const [group, service, caller] = grant;
      const { Peer } = parseCaller(caller);
      const entry = this.#findRemoval(Peer) ?? ended.get(JSON.stringify(grant));
      if (entry === undefined) return true;
      const title = `the device ${service} of the group ${group} for ${caller}`;
      this.#withhold(entry, title, `${caller}:${service}.${group}`);
      const list = objectKey({ kind: 'ports', name: group });
      this.#noteLoss(Peer, list, describeGrant(service, caller));
      return false;
    });
  }

  #findShares(): Corrections['shares'] {
    const stays = this.#staysRule('share');
    return (readableShares(this.#state.reader) ?? [])
      .map(({ prefix, to }) => ({ prefix, to: to.filter((name) => !stays(prefix, name)) }))
      .filter(({ to }) => to.length > 0);
  }
}

function correctEntry(before: ConfigEntryRow | null, body: Uint8Array | null): EntryCorrection {
  if (body === null) return { before, after: null };
  const { CreateIndex = 0, ModifyIndex = 0 } = before ?? {};
  return { before, after: { ...normalized(configEntryRow(body)), CreateIndex, ModifyIndex } };
}

/** An entry of Consul or of a later release may break rules that hold for new ones, and is kept as it is. */
function normalized(row: ConfigEntryRow): ConfigEntryRow {
  try {
    return preparedEntry(row);
  } catch {
    return row;
  }
}
