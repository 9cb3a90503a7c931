/**
 * The xDS protocol for one stream, in both of its forms, as pure functions: what an Envoy has, and
 * what must be sent next.
 *
 * For each type of resource at most one response is under way; the next one waits until it is
 * accepted or refused. Clusters and endpoints are sent before the listeners that use them, and a
 * cluster is removed after the listeners that used it.
 *
 * Envoy may refuse a whole response for one resource. Its resources are then sent in ever smaller
 * groups, until each is accepted or refused by itself. One that was refused is sent again when
 * resources of its type have changed, and alone, so that it holds up no other. Envoy keeps the former
 * version meanwhile, so a refused listener is removed if that version has other intentions.
 *
 * An Envoy asks for listeners once its clusters are ready. It never does if a cluster that is not
 * ready is replaced by one that finds its endpoints in another way, so such a change waits.
 */

import { accessVersionOf } from '../../src/mesh/xds/access-version.ts';
import type { EncodedResource, ResourceSet, ResourcesOfType } from '../../src/mesh/xds/encoded.ts';
import {
  CLUSTER_TYPE,
  ENDPOINT_TYPE,
  LISTENER_TYPE,
  ROUTE_TYPE,
  SECRET_TYPE,
} from '../../src/mesh/xds/envoy.ts';
import type { ExchangeForm, ProxyRequest, ProxyResponse } from '../../src/mesh/xds/protocol.ts';
import { shortReason } from '../../src/mesh/xds/refusal-reason.ts';

/** The name that subscribes to all resources of a type. */
const EVERYTHING = '*';

type Versions = ReadonlyMap<string, string>;

interface TypeState {
  /** Whether Envoy subscribes to all resources of the type. */
  readonly everything: boolean;
  readonly names: ReadonlySet<string>;
  /** The versions that Envoy has accepted. */
  readonly accepted: Versions;
  /** The response under way, and the versions that Envoy has once it accepts it. */
  readonly pending: {
    readonly nonce: string;
    readonly accepted: Versions;
    readonly names: readonly string[];
    readonly among: ResourcesOfType;
  } | null;
  /** Sent regardless of Envoy's version: Envoy requested them by name, or has dropped them. */
  readonly due: ReadonlySet<string>;
  /** The nonce of the last response; clients repeat it when they change their names. */
  readonly nonce: string;
  /** By name. */
  readonly refused: ReadonlyMap<string, Refused>;
  /** Were refused as a group. A response has at most `suspectsMax` of them. */
  readonly suspects: ReadonlySet<string>;
  readonly suspectsMax: number;
}

interface Refused {
  readonly reason: string;
  /** The resources of the type when it was sent. */
  readonly among: ResourcesOfType;
}

/** Resources that Envoy has refused; it keeps the previous ones. */
export interface Refusal {
  /** `Cluster`, `Listener`, … */
  readonly type: string;
  readonly resources: readonly string[];
  readonly reason: string;
}

export interface ExchangeState {
  readonly form: ExchangeForm;
  readonly types: ReadonlyMap<string, TypeState>;
  /** Responses sent so far; numbers the next one. */
  readonly sent: number;
  /** The resources at the last response about clusters, until Envoy asks for listeners. */
  readonly starting: ResourceSet | null;
}

export interface Step {
  readonly state: ExchangeState;
  readonly responses: readonly ProxyResponse[];
}

const NONE: ResourcesOfType = new Map();
const NOTHING_REFUSED: TypeState['refused'] = new Map();
const NO_SUSPECTS: TypeState['suspects'] = new Set();

/** Responses are sent in this order; each waits while one of a type in `needs` is under way. */
const ORDER: readonly {
  readonly type: string;
  readonly part: 'all' | 'changed' | 'removed';
  readonly needs: readonly string[];
}[] = [
  { type: SECRET_TYPE, part: 'all', needs: [] },
  { type: CLUSTER_TYPE, part: 'changed', needs: [] },
  { type: ENDPOINT_TYPE, part: 'changed', needs: [] },
  { type: LISTENER_TYPE, part: 'all', needs: [CLUSTER_TYPE, ENDPOINT_TYPE] },
  { type: ROUTE_TYPE, part: 'all', needs: [CLUSTER_TYPE, ENDPOINT_TYPE] },
  { type: CLUSTER_TYPE, part: 'removed', needs: [CLUSTER_TYPE, ENDPOINT_TYPE] },
];

/** When a resource is sent again, Envoy drops its dependent ones: they must follow. */
const FOLLOWED_BY: ReadonlyMap<string, string> = new Map([
  [CLUSTER_TYPE, ENDPOINT_TYPE],
  [LISTENER_TYPE, ROUTE_TYPE],
]);

export function startExchange(form: ExchangeForm): ExchangeState {
  return { form, types: new Map(), sent: 0, starting: null };
}

/** Updates the state with a request; `respond` then returns the responses. */
export function takeRequest(state: ExchangeState, request: ProxyRequest): ExchangeState {
  const before = state.types.get(request.type);
  const outdated = request.nonce !== '' && request.nonce !== before?.nonce;
  // Its names are outdated: the request that answers the response under way will have newer ones.
  if (outdated && state.form === 'whole state') return state;
  const settled = outdated || request.nonce === '' ? before : settle(before, request, state.form);
  const next = settled === undefined ? first(request) : subscribed(settled, request, state.form);
  const starting = request.type === LISTENER_TYPE ? null : state.starting;
  const types = new Map(state.types).set(request.type, next);
  return { form: state.form, types, sent: state.sent, starting };
}

function first({ names, known }: ProxyRequest): TypeState {
  const asked = names.filter((name) => name !== EVERYTHING);
  const everything = names.length === 0 || asked.length < names.length;
  const versions = new Map(Object.entries(known));
  return {
    everything,
    names: new Set(everything ? asked : [...asked, ...versions.keys()]),
    accepted: versions,
    pending: null,
    due: new Set(asked),
    nonce: '',
    refused: NOTHING_REFUSED,
    suspects: NO_SUSPECTS,
    suspectsMax: 0,
  };
}

/** Ends the response under way: it was accepted or refused. */
function settle(
  state: TypeState | undefined,
  { refusal }: ProxyRequest,
  form: ExchangeForm,
): TypeState | undefined {
  if (state === undefined || state.pending === null) return state;
  const { names, among } = state.pending;
  if (refusal === '') {
    const taken = { ...state, pending: null, accepted: state.pending.accepted };
    if (!hasTrouble(state)) return taken;
    const suspectsMax = Math.max(state.suspectsMax, names.length * 2);
    return { ...cleared(taken, new Set(names)), suspectsMax };
  }
  // Envoy may have taken some of these resources, and dropped earlier versions of others.
  const accepted = new Map(state.accepted);
  for (const name of names) accepted.set(name, accessVersionOf(accepted.get(name)));
  if (isDivided(form, names)) {
    const [suspects, suspectsMax] = [union(state.suspects, names), Math.ceil(names.length / 2)];
    return { ...state, pending: null, accepted, suspects, suspectsMax };
  }
  const refused = new Map(state.refused);
  const reason = shortReason(refusal);
  for (const name of names) refused.set(name, { reason, among });
  const suspects = without(state.suspects, new Set(names));
  return { ...state, pending: null, accepted, refused, suspects };
}

/** A response with the whole state cannot be divided: what it lacks is removed. */
function isDivided(form: ExchangeForm, names: readonly string[]): boolean {
  return form === 'changes' && names.length > 1;
}

/** What a request refuses; `null` while it is not known which resources are at fault. */
export function refusalIn(
  { types, form }: ExchangeState,
  { type, nonce, refusal }: ProxyRequest,
): Refusal | null {
  const pending = types.get(type)?.pending;
  if (refusal === '' || pending?.nonce !== nonce || isDivided(form, pending.names)) return null;
  return { type: typeName(type), resources: pending.names, reason: shortReason(refusal) };
}

/** What Envoy has refused and still needs. Resources with the same reason are listed together. */
export function standingRefusals({ types }: ExchangeState): readonly Refusal[] {
  return [...types].flatMap(([url, { refused }]) => {
    const names = new Map<string, string[]>();
    for (const [name, { reason }] of refused) {
      const known = names.get(reason) ?? [];
      known.push(name);
      names.set(reason, known);
    }
    return Array.from(names, ([reason, resources]) => ({ type: typeName(url), resources, reason }));
  });
}

function typeName(url: string): string {
  return url.slice(url.lastIndexOf('.') + 1);
}

function subscribed(state: TypeState, request: ProxyRequest, form: ExchangeForm): TypeState {
  if (form === 'whole state') {
    if (state.everything) return state;
    const due = request.names.filter((name) => !state.names.has(name));
    return { ...state, names: new Set(request.names), due: union(state.due, due) };
  }
  const { names, unsubscribed } = request;
  if (names.length === 0 && unsubscribed.length === 0) return state;
  const asked = names.filter((name) => name !== EVERYTHING);
  const everything =
    (state.everything || asked.length < names.length) && !unsubscribed.includes(EVERYTHING);
  const gone = new Set(unsubscribed);
  return {
    ...state,
    everything,
    names: without(union(state.names, asked), gone),
    due: without(union(state.due, asked), gone),
    accepted: everything ? state.accepted : withoutKeys(state.accepted, gone),
  };
}

/** Returns the responses to send now. */
export function respond(state: ExchangeState, current: ResourceSet): Step {
  const resources = state.starting === null ? current : safeAtStart(state.starting, current);
  const types = new Map(state.types);
  let hasForgotten = false;
  for (const [type, known] of state.types) {
    const next = withoutGone(known, resources.get(type) ?? NONE);
    if (next !== known) types.set(type, next);
    hasForgotten ||= next !== known;
  }
  const responses: ProxyResponse[] = [];
  let { sent, starting } = state;
  for (const { type, part, needs } of ORDER) {
    const known = types.get(type);
    if (known === undefined || known.pending !== null) continue;
    if (needs.some((needed) => types.get(needed)?.pending)) continue;
    const available = resources.get(type) ?? NONE;
    const next =
      state.form === 'changes'
        ? withoutOutdated(known, available, nextGroup(known, changes(known, available, part)))
        : whole(known, available, part);
    const isFirst =
      known.nonce === '' && (type === CLUSTER_TYPE || wanted(known, available).size > 0);
    if (next.resources.length === 0 && next.removed.length === 0 && !isFirst) continue;
    sent += 1;
    const nonce = nonceOf(sent);
    responses.push({ type, nonce, resources: next.resources, removed: next.removed });
    if (type === CLUSTER_TYPE && !types.has(LISTENER_TYPE)) starting = resources;
    types.set(type, {
      ...known,
      nonce,
      due: without(known.due, new Set(next.resources.map(({ name }) => name))),
      pending: {
        nonce,
        accepted: acceptedAfter(state.form, known, next),
        names: next.resources.map(({ name }) => name),
        among: available,
      },
    });
    const follower = FOLLOWED_BY.get(type);
    const following = follower === undefined ? undefined : types.get(follower);
    if (follower !== undefined && following !== undefined) {
      const again = next.resources.map(({ name }) => name).filter((name) => wants(following, name));
      types.set(follower, { ...following, due: union(following.due, again) });
    }
  }
  const isSame = responses.length === 0 && !hasForgotten;
  return { state: isSame ? state : { ...state, types, sent, starting }, responses };
}

/** The last response of a stream: it removes every listener that Envoy has, or is about to get. */
export function removeListeners({ types, sent }: ExchangeState): ProxyResponse {
  const { accepted, pending } = types.get(LISTENER_TYPE) ?? {};
  const removed = new Set([...(accepted?.keys() ?? []), ...(pending?.accepted.keys() ?? [])]);
  return { type: LISTENER_TYPE, nonce: nonceOf(sent + 1), resources: [], removed: [...removed] };
}

const nonceOf = (count: number): string => count.toString(16).padStart(8, '0');

/** A refusal ends when Envoy no longer needs the resource. */
function withoutGone(known: TypeState, available: ResourcesOfType): TypeState {
  if (!hasTrouble(known)) return known;
  const isGone = (name: string): boolean => !available.has(name) || !wants(known, name);
  const gone = new Set([...known.refused.keys(), ...known.suspects].filter(isGone));
  return gone.size === 0 ? known : cleared(known, gone);
}

function hasTrouble({ refused, suspects }: TypeState): boolean {
  return refused.size > 0 || suspects.size > 0;
}

function cleared(known: TypeState, names: ReadonlySet<string>): TypeState {
  const [refused, suspects] = [withoutKeys(known.refused, names), without(known.suspects, names)];
  return { ...known, refused, suspects };
}

/** First what was never refused, then a group of suspects, then one refused resource. */
function nextGroup(known: TypeState, content: Content): Content {
  if (!hasTrouble(known)) return content;
  const { resources, removed } = content;
  const unrefused = resources.filter(({ name }) => !known.refused.has(name));
  const plain = unrefused.filter(({ name }) => !known.suspects.has(name));
  if (plain.length > 0) return { resources: plain, removed };
  const group = unrefused.slice(0, known.suspectsMax);
  return { resources: group.length > 0 ? group : resources.slice(0, 1), removed };
}

/** Adds the removal of refused listeners that would go on admitting callers by former intentions. */
function withoutOutdated(known: TypeState, available: ResourcesOfType, content: Content): Content {
  if (known.refused.size === 0) return content;
  const outdated = [...known.refused.keys()].filter((name) => {
    const [held, due] = [known.accepted.get(name), accessVersionOf(available.get(name)?.version)];
    const isUntried = known.due.has(name) || known.refused.get(name)?.among !== available;
    return !isUntried && due !== '' && held !== undefined && accessVersionOf(held) !== due;
  });
  return { resources: content.resources, removed: [...content.removed, ...outdated] };
}

/** The resources that Envoy has begun with, as long as the current ones would stop its start. */
function safeAtStart(begun: ResourceSet, current: ResourceSet): ResourceSet {
  if (begun === current) return current;
  const clusters = current.get(CLUSTER_TYPE) ?? NONE;
  for (const { name, discovery } of begun.get(CLUSTER_TYPE)?.values() ?? []) {
    if (clusters.has(name) && clusters.get(name)?.discovery !== discovery) return begun;
  }
  return current;
}

type Content = Pick<ProxyResponse, 'resources' | 'removed'>;

const NOTHING: Content = { resources: [], removed: [] };

/** Refused resources wait for a change; those requested by name since then are sent at once. */
function changes(
  known: TypeState,
  available: ResourcesOfType,
  part: 'all' | 'changed' | 'removed',
): Content {
  const changed = ({ name, version, isPlaceholder }: EncodedResource): boolean => {
    const held = known.accepted.get(name);
    if (isPlaceholder && held && held !== version) return false;
    return (
      known.due.has(name) || (held !== version && known.refused.get(name)?.among !== available)
    );
  };
  const gone = (name: string): boolean => known.everything && !available.has(name);
  return {
    resources: part === 'removed' ? [] : [...wanted(known, available).values()].filter(changed),
    removed: part === 'changed' ? [] : [...known.accepted.keys()].filter(gone),
  };
}

function whole(
  known: TypeState,
  available: ResourcesOfType,
  part: 'all' | 'changed' | 'removed',
): Content {
  const all = wanted(known, available);
  const { resources, removed } = changes(known, available, part);
  if (resources.length === 0 && removed.length === 0) return NOTHING;
  return { resources: [...all.values()], removed };
}

function acceptedAfter(
  form: ExchangeForm,
  known: TypeState,
  { resources, removed }: Content,
): Versions {
  const accepted = form === 'changes' ? new Map(known.accepted) : new Map<string, string>();
  for (const name of removed) accepted.delete(name);
  for (const { name, version } of resources) accepted.set(name, version);
  return accepted;
}

function wants(state: TypeState, name: string): boolean {
  return state.everything || state.names.has(name);
}

function wanted(state: TypeState, available: ResourcesOfType): ResourcesOfType {
  if (state.everything) return available;
  const found = new Map<string, EncodedResource>();
  for (const name of state.names) {
    const resource = available.get(name);
    if (resource !== undefined) found.set(name, resource);
  }
  return found;
}

function union(set: ReadonlySet<string>, more: readonly string[]): ReadonlySet<string> {
  return more.every((name) => set.has(name)) ? set : new Set([...set, ...more]);
}

function without(set: ReadonlySet<string>, gone: ReadonlySet<string>): ReadonlySet<string> {
  return gone.size === 0 || set.size === 0
    ? set
    : new Set([...set].filter((name) => !gone.has(name)));
}

function withoutKeys<Value>(
  map: ReadonlyMap<string, Value>,
  gone: ReadonlySet<string>,
): ReadonlyMap<string, Value> {
  return gone.size === 0 ? map : new Map([...map].filter(([name]) => !gone.has(name)));
}
