/**
 * Who makes a call: the one type, parser and spelling for commands, routes, log lines and the web
 * page. It imports nothing, because the page loads it.
 *
 * | Written | Means |
 * | --- | --- |
 * | `till` | the service `till` in any datacenter of this federation |
 * | `till@shop` | the service `till` in the untrusted site, hub or cluster peer `shop` |
 * | `peer:shop/till` | the same, as Consul writes it |
 * | `default/till@shop` | a service of this federation whose own name is `till@shop` |
 */

/** The fields have the names that a source has in the config entry `service-intentions`. */
export interface Caller {
  /** The name of a service, or `*` for all of its place. */
  readonly Name: string;
  /** The site, hub or peer that the service runs in; empty for this federation. */
  readonly Peer: string;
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

/** Whether an intention of `source` applies to `caller`. A `*` covers only the callers of its own place. */
export function coversCaller(source: Caller, caller: Caller): boolean {
  return isSameCaller(source, caller) || isSameCaller(source, { Name: '*', Peer: caller.Peer });
}

/**
 * The intention that decides on a caller, among those to one service in order of precedence. Servers,
 * sidecars, plans and the page all search with this function.
 */
export function findDeciding<Rule extends Parameters<typeof callerOf>[0]>(
  rules: readonly Rule[],
  caller: Caller,
): Rule | undefined {
  return rules.find((one) => coversCaller(callerOf(one), caller));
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
