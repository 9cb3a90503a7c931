/** Intentions: which one decides, and how a change becomes a change of their config entry. */

import { ANY_PERSON } from '../../../../../model/calls/callers.ts';
import { type AccessCall, AccessIndex } from '../../../../../model/intention/access.ts';
import {
  type Caller,
  callerOf,
  callerText,
  isSameCaller,
  parseCaller,
} from '../../../../../model/intention/caller.ts';
import { misplacing, misspelling } from '../../../../../model/intention/misspellings.ts';
import { namesPeople } from '../../../../../model/people/names.ts';
import { type ConfigEntry, writableOf } from '../config/entry-text.ts';

export type Action = 'allow' | 'deny';

export interface HeaderMatch {
  readonly Name: string;
  readonly Present?: boolean;
  readonly Exact?: string;
  readonly Prefix?: string;
  readonly Suffix?: string;
  readonly Contains?: string;
  readonly Regex?: string;
  readonly Invert?: boolean;
  readonly IgnoreCase?: boolean;
}

export interface HttpMatch {
  readonly PathExact?: string;
  readonly PathPrefix?: string;
  readonly PathRegex?: string;
  readonly Methods?: readonly string[];
  readonly Header?: readonly HeaderMatch[];
}

export interface Permission {
  readonly Action: Action;
  readonly HTTP?: HttpMatch;
}

/** It has an action or permissions, never both. */
interface Rule {
  readonly Action?: Action;
  readonly Permissions?: readonly Permission[];
  readonly Description?: string;
}

export interface Intention extends Rule {
  readonly ID?: string;
  readonly SourceName: string;
  readonly DestinationName: string;
  readonly SourcePeer?: string;
}

export interface Source extends Rule {
  readonly Name: string;
  readonly Peer?: string;
  /** Intentions of the older API, and of `mobius intention create`, have these two. */
  readonly LegacyID?: string;
  readonly LegacyMeta?: Readonly<Record<string, string>>;
}

export interface IntentionsEntry extends ConfigEntry {
  readonly Name: string;
  readonly Sources: readonly Source[];
}

export const PATH_MATCHES = { PathPrefix: 'begins with', PathExact: 'is', PathRegex: 'matches' };
export const HEADER_MATCHES = {
  Exact: 'is',
  Prefix: 'begins with',
  Suffix: 'ends with',
  Contains: 'contains',
  Regex: 'matches',
  Present: 'is present',
};

/** Only the fields that a user sets, in one order, so that two intentions compare as JSON. */
export function ruleOf({ Action, Permissions, Description }: Rule): Rule {
  return {
    ...(Permissions?.length ? { Permissions } : Action && { Action }),
    ...(Description && { Description }),
  };
}

export const isFrom = (caller: Caller) => (source: Source) => isSameCaller(source, caller);

/** The source as users write it, such as `till@shop`. */
export const sourceText = (one: Intention): string => callerText(callerOf(one));

/** The intention with the source that a user has written. */
export function withSource<Rest extends object>(intention: Rest, text: string) {
  const { Name, Peer } = parseCaller(text);
  const { SourcePeer: _, ...rest } = { SourcePeer: '', ...intention };
  return { ...rest, SourceName: Name, ...(Peer && { SourcePeer: Peer }) };
}

export function intentionIn(entry: IntentionsEntry | null, source: string): Intention | null {
  const found = entry?.Sources.find(isFrom(parseCaller(source)));
  if (entry === null || found === undefined) return null;
  return withSource({ DestinationName: entry.Name, ...ruleOf(found) }, source);
}

/** The entry with this rule for the source, or without the source if the rule is `null`. */
export function entryWith(
  entry: IntentionsEntry | null,
  intention: Intention,
  rule: Rule | null,
): ConfigEntry {
  const sources = entry?.Sources ?? [];
  const { Name, Peer } = callerOf(intention);
  const at = sources.findIndex(isFrom({ Name, Peer }));
  const changed = rule === null ? [] : [{ Name, ...(Peer && { Peer }), ...ruleOf(rule) }];
  return writableOf({
    ...(entry ?? { Kind: 'service-intentions', Name: intention.DestinationName }),
    Sources: at < 0 ? [...sources, ...changed] : sources.toSpliced(at, 1, ...changed),
  });
}

/** A sentence for each side whose name matches no call. `services` are those of this datacenter. */
export function mistakesIn(
  { SourceName, SourcePeer, DestinationName }: Intention,
  services: readonly string[],
  datacenters: readonly string[],
): readonly string[] {
  const callers = SourcePeer ? [] : services;
  const isInDatacenter = datacenters.includes(SourcePeer ?? '');
  return [
    misspelling('source', SourceName, callers) ||
      misplacing(isInDatacenter ? `${SourceName}@${SourcePeer}` : SourceName, callers, datacenters),
    misspelling('destination', DestinationName, services) ||
      misplacing(DestinationName, services, datacenters),
  ].filter((sentence) => sentence !== '');
}

/** The search for the deciding intention that the plans of the commands use. */
export function indexOf(intentions: readonly Intention[], Default: Action): AccessIndex {
  const Intentions = intentions.map((one) => ({ SourcePeer: '', Action: '', ...one }));
  return new AccessIndex({ Intentions, Exports: [], Default });
}

export interface Decision {
  /** `partly`: it depends on the request. */
  readonly verdict: 'allowed' | 'partly' | 'denied' | 'unknown';
  readonly text: string;
}

/** What the intentions say of a call. `index` is absent if the token may not read those to the service. */
export function decisionOn(index: AccessIndex | undefined, call: AccessCall): Decision {
  if (index === undefined) return { verdict: 'unknown', text: 'intention not known' };
  if (call.caller.Name === ANY_PERSON) return decisionOnPeople(index, call);
  const { passes, rule } = index.judgeIntentions(call);
  const by = rule ? `by ${callerText(callerOf(rule))} → ${rule.DestinationName}` : 'by default';
  if (passes === 'some') return { verdict: 'partly', text: `some requests, ${by}` };
  const verdict = passes === 'all' ? 'allowed' : 'denied';
  return { verdict, text: `${verdict} ${by}` };
}

/** Sidecars count all people of a place as one caller, which no intention names. */
function decisionOnPeople(index: AccessIndex, { caller, service }: AccessCall): Decision {
  const allowed = index
    .listCallers(service.toLowerCase())
    .filter((one) => namesPeople(one.Name) && isSameCaller(one, { ...caller, Name: one.Name }))
    .filter((one) => index.judgeIntentions({ caller: one, service }).passes !== 'none');
  if (allowed.length === 0) return { verdict: 'denied', text: 'denied for all people' };
  const names = [...new Set(allowed.map(callerText))];
  return { verdict: 'allowed', text: `allowed for ${names.join(', ')}` };
}

export function matchText({ HTTP = {} }: Permission): string {
  const path = HTTP.PathExact || (HTTP.PathPrefix && `${HTTP.PathPrefix}*`);
  const headers = (HTTP.Header ?? []).map((header) => {
    const fields = new Map(Object.entries(header));
    const [field = '', verb] = Object.entries(HEADER_MATCHES).find(([f]) => fields.get(f)) ?? [];
    const value = field === 'Present' ? '' : ` ${JSON.stringify(fields.get(field) ?? '')}`;
    return `${header.Invert ? 'unless' : 'if'} ${header.Name} ${verb ?? 'is'}${value}`;
  });
  return [HTTP.Methods?.join(', '), path || (HTTP.PathRegex && `~ ${HTTP.PathRegex}`), ...headers]
    .filter(Boolean)
    .join(' ');
}

/** The intention as lines, for a difference. */
export function intentionText(intention: Intention): string {
  const { DestinationName, Action, Permissions = [], Description } = intention;
  const rules = Permissions.map((one) => `${one.Action} ${matchText(one)}`);
  return [
    `${sourceText(intention)} → ${DestinationName}`,
    ...(rules.length > 0 ? rules : [`${Action} all connections`]),
    ...(Description ? [`description: ${Description}`] : []),
  ].join('\n');
}
