/**
 * Who makes a call: the one type, parser and spelling for commands, routes, log lines and the web
 * page. It imports only the names of people, because the page loads it.
 *
 * | Written | Means |
 * | --- | --- |
 * | `till` | the service `till` in any datacenter of this federation |
 * | `till@shop` | the service `till` in the untrusted site, hub or cluster peer `shop` |
 * | `peer:shop/till` | the same, as Consul writes it |
 * | `default/till@shop` | a service of this federation whose own name is `till@shop` |
 * | `people:it`, `person:ann@example.com` | people, as `people/names.ts` describes them |
 */

import { GROUP, namesPeople } from '../people/names.ts';

/** The fields have the names that a source has in the config entry `service-intentions`. */
export interface Caller {
  /** The name of a service, or `*` for all of its place. */
  readonly Name: string;
  /** The site, hub or peer that the service runs in; empty for this federation. */
  readonly Peer: string;
  /** The groups of a person, such as `people:it`. A record of a call does not have them. */
  readonly Groups?: readonly string[] | 'unknown';
}

const LOCAL = /^default\/(?<Name>[^/]+)$/;
const CONSULS = /^peer:(?<Peer>[^/]+)\/(?<Name>.+)$/;
const AT_PLACE = /^(?<Name>[^/]+)@(?<Peer>[\w-]+)$/;

export function parseCaller(text: string): Caller {
  const match = LOCAL.exec(text) ?? CONSULS.exec(text) ?? AT_PLACE.exec(text);
  const { Name = text, Peer = '' } = match?.groups ?? {};
  return { Name, Peer: Peer.toLowerCase() };
}

/** The text that `parseCaller` reads as this caller. */
export function callerText({ Name, Peer }: Caller): string {
  if (Peer === '') return AT_PLACE.test(Name) ? `default/${Name}` : Name;
  const short = `${Name}@${Peer}`;
  return AT_PLACE.test(short) ? short : consulCallerText({ Name, Peer });
}

/** Consul's spelling. An agent that does not know callers of peers refuses it, and never misreads it. */
export function consulCallerText({ Name, Peer }: Caller): string {
  return Peer === '' ? Name : `peer:${Peer}/${Name}`;
}

/** The caller of an intention, as the API lists it. */
export function callerOf(one: {
  readonly SourceName: string;
  readonly SourcePeer?: string | undefined;
}): Caller {
  return { Name: one.SourceName, Peer: one.SourcePeer ?? '' };
}

/** JSON leaves an empty `Peer` out. Sidecars compare the names of peers in lower case. */
export function isSameCaller(
  one: { readonly Name: string; readonly Peer?: string | undefined },
  other: Caller,
): boolean {
  return one.Name === other.Name && (one.Peer ?? '').toLowerCase() === other.Peer.toLowerCase();
}

/** A key for a map. Two callers have the same one if `isSameCaller` holds. */
export function callerKey({ Name, Peer }: Caller): string {
  return `${Peer.toLowerCase()}/${Name}`;
}

/** Whether an intention of `source` applies to `caller`. A `*` covers only the services of its own place. */
export function coversCaller(source: Caller, caller: Caller): boolean {
  if (isSameCaller(source, caller)) return true;
  const { Name, Peer, Groups = [] } = caller;
  if (!namesPeople(Name)) return isSameCaller(source, { Name: '*', Peer });
  const isMember =
    Groups === 'unknown' ? source.Name.startsWith(GROUP) : Groups.includes(source.Name);
  return isMember && source.Peer.toLowerCase() === Peer.toLowerCase();
}

/** What holds for a caller that no intention names. People call only what an intention gives them. */
export function defaultFor<Policy extends string>({ Name }: Pick<Caller, 'Name'>, policy: Policy) {
  return namesPeople(Name) ? 'deny' : policy;
}

/**
 * The intention that decides on a caller, among those to one service in order of precedence. Servers,
 * sidecars, plans and the page all search with this function.
 *
 * A person and each of their groups may have one of their own. Among those, one that does not allow decides.
 */
export function findDeciding<Rule extends Parameters<typeof callerOf>[0] & Verdict>(
  rules: readonly Rule[],
  caller: Caller,
): Rule | undefined {
  const covers = (one: Rule): boolean => coversCaller(callerOf(one), caller);
  if (caller.Groups === undefined) return rules.find(covers);
  const bySource = new Map(
    rules
      .filter(covers)
      .reverse()
      .map((one) => [one.SourceName, one]),
  );
  const deciding = [...bySource.values()];
  return deciding.find((one) => !(one.Allows ?? one.Action === 'allow')) ?? deciding[0];
}

/** An intention has `Action`, and a rule of a sidecar `Allows`. */
interface Verdict {
  readonly Action?: string | undefined;
  readonly Allows?: boolean;
}

/** The name under which the history stores an intention. */
export function recordedIntention(caller: Caller, destination: string): string {
  return `${consulCallerText(caller)} -> ${destination}`;
}

/** The name of an object of the history, as it is shown to users. */
export function shownRecordName(kind: string, name: string): string {
  const [source = '', ...rest] = name.split(' -> ');
  if (kind !== 'intention' || rest.length === 0) return name;
  const caller = CONSULS.test(source) ? parseCaller(source) : { Name: source, Peer: '' };
  return [callerText(caller), ...rest].join(' -> ');
}
