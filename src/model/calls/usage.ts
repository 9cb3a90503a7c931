/**
 * Compares rights with the records of calls: who has used the rights that a change ends, and how far the
 * records can tell. The page loads this file.
 */

import { describeUnchecked, type Look } from '../../base/look.ts';
import { counted } from '../../base/text/counted.ts';
import { listNames } from '../../base/text/name-list.ts';
import type { LostCalls } from '../intention/access.ts';
import { ANY_NAME, keyOfCaller, sourceOfCaller, writeCaller } from './callers.ts';
import { addUp, isoTime, type ListedCall, type ListedCalls } from './listed.ts';

export const USAGE_DAYS = 30;
const LINES_MAX = 10;

export interface Usage {
  /** Whole sentences. Empty if no sidecar of those services is known. */
  readonly lines: readonly string[];
  /** The callers with the most calls first; `null` if the records could not be read. */
  readonly Used: readonly UsedCall[] | null;
}

interface UsedCall {
  readonly Caller: string;
  readonly Service: string;
  readonly Calls: number;
  readonly Open: number;
  readonly Last: string;
}

/** What the records of some places say. */
export interface Findings {
  /** `null` if no records could be read. */
  readonly Used: readonly UsedCall[] | null;
  /** Whether a sidecar of those services is known, and all their hosts have answered. */
  readonly isRecorded: boolean;
  readonly doubts: readonly string[];
}

export const NOT_ASKED: Findings = { Used: [], isRecorded: false, doubts: [] };
export const USAGE_QUESTION = 'who has made these calls';

/** The records of calls that a sidecar has let through. */
export function listTaken({ Records }: Pick<ListedCalls, 'Records'>): readonly ListedCall[] {
  return Records.filter(({ Outcome, Site }) => !Site && Outcome !== 'refused' && Outcome !== 'gap');
}

function dateOf(ms: number): string {
  return `${isoTime(ms).slice(0, 16).replace('T', ' ')} UTC`;
}

/** Intentions do not tell the letter cases of their service apart. */
export function concerns({ Service }: { readonly Service: string }, service: string): boolean {
  return service === ANY_NAME || Service === '' || Service.toLowerCase() === service.toLowerCase();
}

/** Why calls to `service` since that time may be missing from the list. `*` stands for all services. */
export function listDoubts(
  found: ListedCalls,
  service: string,
  sinceMs: number,
): readonly string[] {
  const isOf = (one: { readonly Service: string }): boolean => concerns(one, service);
  const beginMs = Math.max(0, ...found.Begins.filter(isOf).map(({ SinceMs }) => SinceMs));
  const silent = found.Missing.filter(isOf).map(({ Node }) => Node);
  const hasGap = found.Records.some((one) => one.Outcome === 'gap' && isOf(one));
  return [
    silent.length > 0 && `no records came from ${listNames(new Set(silent))}`,
    beginMs > sinceMs && `the records begin at ${dateOf(beginMs)}`,
    beginMs === 0 && silent.length === 0 && 'no sidecar records its calls',
    hasGap && 'the records have a gap',
    found.IsFiltered && 'this token may not read all callers and hosts',
  ].filter((text) => text !== false);
}

/** The calls that the removal of a site ends. */
export function findCallsOfSite(site: string): LostCalls {
  return { services: [ANY_NAME], isLost: ({ Peer }) => Peer === site.toLowerCase() };
}

/** The parameters of `GET /v1/calls`. */
export function queryForUsage(services: readonly string[]) {
  const service = services.length === 1 && services[0] !== '*' ? services[0] : undefined;
  return { service, since: `${USAGE_DAYS}d`, limit: '0' };
}

/** Whether a host of the service has not answered. */
export function lacksHost({ Missing }: ListedCalls, service: string): boolean {
  return Missing.some((one) => concerns(one, service));
}

/** The services of which the list knows a sidecar. */
function listRecorded(found: ListedCalls, services: readonly string[]): readonly string[] {
  const sidecars = [...found.Begins, ...found.Missing];
  return services.filter((name) => sidecars.some((one) => concerns(one, name)));
}

/** `seen` is the answer to `queryForUsage`, from all datacenters. */
export function judgeUsage(seen: Look<ListedCalls>, lost: LostCalls): Findings {
  if ('unknown' in seen)
    return {
      Used: null,
      isRecorded: false,
      doubts: [describeUnchecked(USAGE_QUESTION, seen.unknown)],
    };
  const { found } = seen;
  if (found === undefined) return { ...NOT_ASKED, Used: null };
  const recorded = listRecorded(found, lost.services);
  const doubts = recorded.flatMap((name) => {
    const reasons = listDoubts(found, name, found.SinceMs);
    const whose = name === '*' ? '' : ` of ${name}`;
    return reasons.length > 0 ? `There may be more calls${whose}: ${reasons.join(', and ')}.` : [];
  });
  const isRecorded = recorded.length > 0 && !recorded.some((name) => lacksHost(found, name));
  return { Used: listUsed(found, lost), isRecorded, doubts };
}

export function describeUsage(all: readonly Findings[], change: 'planned' | 'done'): Usage {
  const Used = all
    .flatMap((one) => one.Used ?? [])
    .sort((a, b) => b.Calls - a.Calls || (a.Caller < b.Caller ? -1 : 1));
  const said = Used.slice(0, LINES_MAX).map((one) => describeUse(one, change === 'planned'));
  if (Used.length > said.length)
    said.push(`${counted(Used.length - said.length, 'more caller')} did so too.`);
  if (Used.length === 0 && all.some(({ isRecorded }) => isRecorded))
    said.push(`None of them has made a recorded call in ${USAGE_DAYS} days.`);
  const isUnknown = Used.length === 0 && all.some((one) => one.Used === null);
  return {
    lines: [...said, ...all.flatMap(({ doubts }) => doubts)],
    Used: isUnknown ? null : Used,
  };
}

export function listUsed(
  found: ListedCalls,
  { isLost }: Pick<LostCalls, 'isLost'>,
): readonly UsedCall[] {
  const pairs = new Map<string, ListedCall[]>();
  for (const one of listTaken(found)) {
    const source = sourceOfCaller(one.Caller);
    if (source === undefined || !isLost(source, one.Service)) continue;
    const key = `${keyOfCaller(one.Caller)}\n${one.Service}`;
    pairs.set(key, [...(pairs.get(key) ?? []), one]);
  }
  return Array.from(pairs.values(), (records) => {
    const { Caller, Service } = records[0] as ListedCall;
    const { Name, Calls, Open, LastMs } = addUp(writeCaller(Caller), records);
    return {
      Caller: Name,
      Service,
      Calls,
      Open,
      Last: isoTime(LastMs),
    };
  });
}

function describeUse({ Caller, Service, Calls, Open, Last }: UsedCall, isPlan: boolean): string {
  const made = `${Caller} has made ${counted(Calls, 'call')} to ${Service} in ${USAGE_DAYS} days`;
  if (Open === 0) return `${made}, the last at ${dateOf(Date.parse(Last))}.`;
  return `${made}, and ${Open} ${isPlan ? (Open === 1 ? 'is' : 'are') : Open === 1 ? 'was' : 'were'} open.`;
}
