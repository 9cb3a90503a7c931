/**
 * Finds the effect of a change of intentions, exports or instances: who gains or loses a call. The plans
 * of `apply` and `federation expel`, the commands and the web page all report what `compareAccess`
 * returns. The page loads this file, so it works on the JSON of the HTTP API.
 */

import { namesPeople } from '../people/names.ts';
import {
  type Caller,
  callerKey,
  callerOf,
  callerText,
  coversCaller,
  defaultFor,
} from './caller.ts';

const ANY = '*';

export interface AccessRule {
  readonly SourceName: string;
  readonly SourcePeer: string;
  readonly DestinationName: string;
  /** `allow` or `deny`; empty if it depends on the request. */
  readonly Action: string;
}

/** An intention that asks for a token of one of these providers allows only some requests. */
export function narrowAction(action: string, providers: readonly unknown[]): string {
  return action === 'allow' && providers.length > 0 ? '' : action;
}

export interface ServiceExport {
  readonly Service: string;
  readonly Peers: readonly string[];
}

/** All that decides on the calls to the services of one datacenter. */
export interface Access {
  readonly Intentions: readonly AccessRule[];
  readonly Exports: readonly ServiceExport[];
  /** `allow` or `deny`, for a call that no intention matches. */
  readonly Default: string;
  /** The services that have lost their last instance, so that no call reaches them. */
  readonly Ended?: readonly string[];
  /** The sites that a fleet's file suspends, so that no export reaches them. */
  readonly Suspended?: readonly string[];
}

/** A `*` on either side stands for all names that have no call of their own in the same list. */
export interface AccessCall {
  readonly caller: Caller;
  readonly service: string;
}

export interface AccessVerdict {
  readonly passes: 'all' | 'some' | 'none';
  /** The intention that decides; absent if the default does. */
  readonly rule: AccessRule | undefined;
  /** Whether the service is exported to the caller's place. Local callers need no export. */
  readonly isOffered: boolean;
}

export interface JudgedAccess extends AccessCall {
  readonly before: AccessVerdict;
  readonly after: AccessVerdict;
}

export interface AccessEffect {
  readonly gains: readonly JudgedAccess[];
  readonly losses: readonly JudgedAccess[];
  /** The new denials, each with the calls that it covers and that pass nevertheless. */
  readonly denials: readonly {
    readonly rule: AccessRule;
    readonly stopsAnybody: boolean;
    readonly passing: readonly JudgedAccess[];
    /** For a denial of `*`: the calls from sites and peers that pass, since `*` does not cover them. */
    readonly uncovered: readonly JudgedAccess[];
    /** For a denial of people: the allowed callers that may be the same people. It wins over these. */
    readonly overruled: readonly Caller[];
  }[];
}

const RANKS = { none: 0, some: 1, all: 2 };

/** Decides on a call in constant time, however many rules there are. */
export class AccessIndex {
  /** By the destination in lower case, as the store has it, and then by the caller. */
  readonly #rules = new Map<string, Map<string, AccessRule>>();
  readonly #exports = new Map<string, Set<string>>();
  readonly #default: string;
  readonly #ended: ReadonlySet<string>;
  readonly #suspended: ReadonlySet<string>;

  constructor({ Intentions, Exports, Default, Ended = [], Suspended = [] }: Access) {
    this.#suspended = new Set(Suspended);
    this.#ended = new Set(Ended.map((service) => service.toLowerCase()));
    this.#default = Default;
    for (const rule of Intentions) {
      const service = rule.DestinationName.toLowerCase();
      const byCaller = this.#rules.get(service) ?? new Map<string, AccessRule>();
      this.#rules.set(service, byCaller.set(callerKey(callerOf(rule)), rule));
    }
    for (const { Service, Peers } of Exports) {
      const service = Service.toLowerCase();
      this.#exports.set(service, new Set([...(this.#exports.get(service) ?? []), ...Peers]));
    }
  }

  findExactRule(caller: Caller, service: string): AccessRule | undefined {
    return this.#rules.get(service.toLowerCase())?.get(callerKey(caller));
  }

  /** The intentions that match a call, the highest precedence first. */
  listCoveringRules({ caller, service }: AccessCall): readonly AccessRule[] {
    const anyCaller = { Name: ANY, Peer: caller.Peer };
    if (namesPeople(caller.Name))
      return [service, ANY].flatMap((name) => this.findExactRule(caller, name) ?? []);
    return [
      this.findExactRule(caller, service),
      this.findExactRule(anyCaller, service),
      this.findExactRule(caller, ANY),
      this.findExactRule(anyCaller, ANY),
    ].filter((rule) => rule !== undefined);
  }

  /** What the intentions and the default say, whether or not the call can reach the service. */
  judgeIntentions(call: AccessCall): Pick<AccessVerdict, 'passes' | 'rule'> {
    const [rule] = this.listCoveringRules(call);
    const action = rule?.Action ?? defaultFor(call.caller, this.#default);
    return { passes: action === 'allow' ? 'all' : action === '' ? 'some' : 'none', rule };
  }

  judge(call: AccessCall): AccessVerdict {
    const { passes, rule } = this.judgeIntentions(call);
    const peer = call.caller.Peer.toLowerCase();
    const isOffered =
      peer === '' ||
      (!this.#suspended.has(peer) &&
        [call.service.toLowerCase(), ANY].some((name) => this.#exports.get(name)?.has(peer)));
    const isReached = isOffered && !this.#ended.has(call.service.toLowerCase());
    return { passes: isReached ? passes : 'none', rule, isOffered };
  }

  /** One call for each set of calls that these indexes cannot tell apart. */
  static *listCalls(...indexes: readonly AccessIndex[]): Iterable<AccessCall> {
    const services = indexes.flatMap((index) => [
      ...index.#rules.keys(),
      ...index.#exports.keys(),
      ...index.#ended,
    ]);
    for (const service of new Set(services)) {
      const callers = indexes.flatMap((index) => index.listCallers(service));
      const distinct = new Map(callers.map((caller) => [callerKey(caller), caller]));
      for (const caller of distinct.values()) yield { caller, service };
    }
  }

  /** The callers that a rule or an export names for this service, some of them repeatedly. */
  listCallers(called: string): readonly Caller[] {
    const byDefault = this.#ended.has(called) ? [{ Name: ANY, Peer: '' }] : [];
    const named = [called, ANY].flatMap((service) => [
      ...Array.from(this.#rules.get(service)?.values() ?? [], callerOf),
      ...Array.from(this.#exports.get(service) ?? [], (Peer) => ({ Name: ANY, Peer })),
    ]);
    return [...named, ...byDefault];
  }
}

export function compareAccess(earlier: Access, later: Access): AccessEffect {
  const before = new AccessIndex(earlier);
  const after = new AccessIndex(later);
  const gains: JudgedAccess[] = [];
  const losses: JudgedAccess[] = [];
  const isNewDenial = (rule: AccessRule): boolean =>
    rule.Action === 'deny' &&
    before.findExactRule(callerOf(rule), rule.DestinationName)?.Action !== 'deny';
  const denials = new Map(
    later.Intentions.filter(isNewDenial).map((rule) => [
      rule,
      {
        rule,
        stopsAnybody: false,
        passing: [] as JudgedAccess[],
        uncovered: [] as JudgedAccess[],
        overruled: listOverruled(later, rule),
      },
    ]),
  );
  for (const call of AccessIndex.listCalls(before, after)) {
    const judged = { before: before.judge(call), after: after.judge(call), ...call };
    const step = RANKS[judged.after.passes] - RANKS[judged.before.passes];
    if (step !== 0) (step > 0 ? gains : losses).push(judged);
    for (const rule of denials.size > 0 ? new Set(after.listCoveringRules(call)) : []) {
      const denial = denials.get(rule);
      if (judged.after.passes !== 'none') denial?.passing.push(judged);
      else if (denial && step < 0) denial.stopsAnybody = true;
    }
    if (denials.size === 0 || call.caller.Peer === '' || judged.after.passes === 'none') continue;
    const ofAnybody = after.listCoveringRules({ ...call, caller: { Name: ANY, Peer: '' } });
    for (const rule of new Set(ofAnybody)) denials.get(rule)?.uncovered.push(judged);
  }
  return { gains, losses, denials: [...denials.values()] };
}

function listOverruled({ Intentions }: Access, denial: AccessRule): readonly Caller[] {
  const denied = callerOf(denial);
  if (!namesPeople(denied.Name)) return [];
  const mayBeIn = (one: Caller, other: Caller): boolean =>
    namesPeople(one.Name) && coversCaller(other, { ...one, Groups: 'unknown' });
  const isSameService = ({ DestinationName: name }: AccessRule): boolean =>
    [name, denial.DestinationName].includes(ANY) ||
    name.toLowerCase() === denial.DestinationName.toLowerCase();
  return Intentions.filter((one) => one.Action !== 'deny' && isSameService(one))
    .map(callerOf)
    .filter((one) => one.Name !== denied.Name && (mayBeIn(denied, one) || mayBeIn(one, denied)));
}

/** The calls that a change ends. `isLost` judges one real caller, also if only a `*` covers it. */
export interface LostCalls {
  /** In lower case; `*` stands for any service. */
  readonly services: readonly string[];
  isLost(caller: Caller, service: string): boolean;
}

export function findLostCalls(earlier: Access, later: Access): LostCalls {
  const [before, after] = [new AccessIndex(earlier), new AccessIndex(later)];
  const loses = (caller: Caller, service: string): boolean =>
    RANKS[after.judge({ caller, service }).passes] <
    RANKS[before.judge({ caller, service }).passes];
  const isLost = (caller: Caller, service: string): boolean =>
    caller.Groups === undefined
      ? loses(caller, service)
      : before
          .listCallers(service.toLowerCase())
          .some((source) => coversCaller(source, caller) && loses(source, service));
  const calls = [...AccessIndex.listCalls(before, after)];
  const services = calls.flatMap(({ caller, service }) => (isLost(caller, service) ? service : []));
  return { services: [...new Set(services)], isLost };
}

/** Such as `till@shop => db`. */
export function describeRule(rule: AccessRule): string {
  return `${callerText(callerOf(rule))} => ${rule.DestinationName}`;
}
