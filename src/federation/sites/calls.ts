/**
 * Judges the declared calls that cross the link of a site. Only the end that has the service knows its
 * intentions and its protocol, so the other end tells it which calls its ports of `reach` are for.
 */

import { type DeclaredCall, declaredCall } from '../../model/catalog/own-sidecar.ts';
import { isHttpLike } from '../../model/discovery-chain/protocol.ts';
import type { LinkCall } from '../../model/federation/site.ts';
import type { IntentionPolicy } from '../../model/intention/default.ts';
import { intentionFor } from '../../model/intention/enforced.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { protocolOfService } from '../../state/store/read/discovery-chain.ts';
import { consumersOf } from '../../state/store/read/exports.ts';
import { serviceInstances } from '../../state/store/read/health.ts';
import { matchingIntentions } from '../../state/store/read/intentions.ts';
import { compoundKey } from '../../state/store/table.ts';
import { servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { LINK_CALLS_MAX } from './claims.ts';
import { hubIn } from './records.ts';
import { isSuspended } from './suspensions.ts';
import type { SiteLinksView } from './view.ts';

/** The `Refusal` of a call from a site that the hub's file suspends. */
export const SUSPENDED = 'suspended';

/** By the links of a leader, so that the reports of all its sites share one pass over the catalog. */
const DECLARED = new WeakMap<SiteLinksView, { index: number; calls: readonly LinkCall[] }>();

/** The calls that ports of this datacenter make to sites, a hub or peers. */
export function callsToPeers(reader: StoreReader, links: SiteLinksView): readonly LinkCall[] {
  const index = maxIndex(reader, servicesTable.name);
  const known = DECLARED.get(links);
  if (known?.index === index) return known.calls;
  const all = new Map<string, DeclaredCall>();
  for (const { service } of reader.unwatched.rows(servicesTable.by.kind, compoundKey('', ''))) {
    const call = declaredCall(service);
    if (call?.isPeer) all.set(JSON.stringify(call), call);
  }
  const calls = [...all.values()].map(({ source: Source, service: Service, place: Peer }) => ({
    ...{ Source, Service, Peer, Refusal: '' },
  }));
  DECLARED.set(links, { index, calls });
  return calls;
}

/** The calls that lead to this datacenter through a link. `Peer` is where each comes from. */
export function incomingCalls(
  reader: StoreReader,
  links: SiteLinksView,
  own: string,
): readonly LinkCall[] {
  const isSite = hubIn(reader) !== null;
  return [...links].flatMap(([name, { told }]) =>
    (told?.Details?.Calls ?? []).flatMap((call) => {
      if (isSite) return call.Refusal === '' ? call : [];
      return call.Peer === own ? { ...call, Peer: name } : [];
    }),
  );
}

/**
 * The name under which a called service is registered. The catalog finds `db` for `DB`, and the sidecar
 * of that instance then applies the intentions of `db`.
 */
export function registeredName(reader: StoreReader, service: string): string {
  if (service === service.toLowerCase()) return service;
  const found = serviceInstances(reader, { service, connect: false }).result;
  const names = Array.from(found, (one) => one.Service?.Service ?? service);
  return names.includes(service) ? service : (names[0] ?? service);
}

/** Why an incoming call would be refused; '' if it would not, or if its service is not exported. */
export function findCallRefusal(
  reader: StoreReader,
  { Source: Name, Service, Peer }: LinkCall,
  byDefault: IntentionPolicy,
): '' | 'intention' | 'protocol' {
  if (!consumersOf(reader, Service).has(Peer)) return '';
  if (isHttpLike(protocolOfService(reader, Service))) return 'protocol';
  const intentions = matchingIntentions(
    reader,
    'destination',
    registeredName(reader, Service),
  ).result;
  return (intentionFor(intentions, { Name, Peer })?.Action ?? byDefault) === 'deny'
    ? 'intention'
    : '';
}

/** What a hub tells `site` about calls, as `LinkDetails` describes it. `partners` may call it too. */
export function callsForSite(
  { reader, links, hub, byDefault }: HubCalls,
  site: { readonly name: string; readonly calls: readonly LinkCall[] },
  partners: readonly string[],
): readonly LinkCall[] {
  const from = (Peer: string, calls: readonly LinkCall[]) =>
    calls.filter((call) => call.Peer === site.name).map((call) => ({ ...call, Peer }));
  const isShutOut = site.calls.length > 0 && isSuspended(reader, site.name);
  const refused = site.calls.flatMap((call) => {
    if (partners.includes(call.Peer)) {
      const Refusal = isShutOut ? SUSPENDED : findClaimedRefusal(links, site.name, call);
      return Refusal ? { ...call, Service: qualifyService(call.Service, call.Peer), Refusal } : [];
    }
    if (call.Peer !== hub) return [];
    const Refusal = isShutOut
      ? SUSPENDED
      : findCallRefusal(reader, { ...call, Peer: site.name }, byDefault);
    return Refusal ? { ...call, Refusal } : [];
  });
  return [
    ...refused,
    ...from(hub, callsToPeers(reader, links)),
    ...partners.flatMap((name) => from(name, links.get(name)?.told?.Details?.Calls ?? [])),
  ].slice(0, LINK_CALLS_MAX);
}

/**
 * The name of a partner's service in a refusal that the hub passes on. A plain name means a service of the hub.
 */
export function qualifyService(service: string, partner: string): string {
  return `${service}.${partner}`;
}

/** Why the partner to which a call of `site` leads would refuse it, by its own report; '' if it names no reason. */
function findClaimedRefusal(
  links: SiteLinksView,
  site: string,
  { Source, Service, Peer }: LinkCall,
) {
  for (const { Kind, Fields } of links.get(Peer)?.told?.Details?.Problems ?? []) {
    const has = (field: string, value: string): boolean =>
      Fields?.[field]?.includes(value) === true;
    if (!has('service', Service)) continue;
    if (Kind === 'calls.protocol' && has('places', site)) return 'protocol';
    const isOfCaller = has('caller', Source) && has('peer', site);
    if (Kind === 'calls.failing' && isOfCaller && has('isDenied', '1')) return 'intention';
  }
  return '';
}

interface HubCalls {
  readonly reader: StoreReader;
  readonly links: SiteLinksView;
  readonly hub: string;
  readonly byDefault: IntentionPolicy;
}
