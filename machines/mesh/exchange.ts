/**
 * The xDS protocol for one stream, in both of its forms, as pure functions: what an Envoy has, and
 * what must be sent next.
 *
 * For each type of resource at most one response is under way; the next one waits until it is
 * accepted or refused. Clusters and endpoints are sent before the listeners that use them, and a
 * cluster is removed after the listeners that used it. Resources that Envoy has refused are sent
 * again when resources of that type have changed, not before.
 *
 * An Envoy asks for listeners once its clusters are ready. It never does if a cluster that is not
 * ready is replaced by one that finds its endpoints in another way, so such a change waits.
 */

import type { EncodedResource, ResourceSet, ResourcesOfType } from '../../src/mesh/xds/encoded.ts';
import {
  CLUSTER_TYPE,
  ENDPOINT_TYPE,
  LISTENER_TYPE,
  ROUTE_TYPE,
  SECRET_TYPE,
} from '../../src/mesh/xds/envoy.ts';
import type { ExchangeForm, ProxyRequest, ProxyResponse } from '../../src/mesh/xds/protocol.ts';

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
  } | null;
  /** Sent regardless of Envoy's version: Envoy requested them by name, or has dropped them. */
  readonly due: ReadonlySet<string>;
  /** The nonce of the last response; clients repeat it when they change their names. */
  readonly nonce: string;
  /** The resources at the time when a response was refused. */
  readonly refused: ResourcesOfType | null;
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
export function takeRequest(
  state: ExchangeState,
  request: ProxyRequest,
  resources: ResourceSet,
): ExchangeState {
  const before = state.types.get(request.type);
  const outdated = request.nonce !== '' && request.nonce !== before?.nonce;
  // Its names are outdated: the request that answers the response under way will have newer ones.
  if (outdated && state.form === 'whole state') return state;
  const settled = outdated || request.nonce === '' ? before : settle(before, request, resources);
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
    refused: null,
  };
}

/** Ends the response under way: it was accepted or refused. */
function settle(
  state: TypeState | undefined,
  { refusal, type }: ProxyRequest,
  resources: ResourceSet,
): TypeState | undefined {
  if (state === undefined || state.pending === null) return state;
  if (refusal === '') return { ...state, pending: null, accepted: state.pending.accepted };
  // Envoy may have dropped earlier versions of these resources: all are sent again with the next
  // change.
  const accepted = new Map(state.accepted);
  for (const name of state.pending.names) if (accepted.has(name)) accepted.set(name, '');
  return { ...state, pending: null, accepted, refused: resources.get(type) ?? NONE };
}

/** The resources that a request refuses: those that its reason names, else all of the response. */
export function refusedResources(
  state: ExchangeState,
  { type, nonce, refusal }: ProxyRequest,
): readonly string[] {
  const pending = state.types.get(type)?.pending;
  const sent = pending?.nonce === nonce ? pending.names : [];
  const named = sent.filter((name) => refusal.includes(name));
  return named.length > 0 ? named : sent;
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
  const responses: ProxyResponse[] = [];
  let { sent, starting } = state;
  for (const { type, part, needs } of ORDER) {
    const known = types.get(type);
    const waits = needs.some((needed) => types.get(needed)?.pending);
    if (known === undefined || known.pending !== null || waits) continue;
    const available = resources.get(type) ?? NONE;
    const next =
      state.form === 'changes' ? changes(known, available, part) : whole(known, available, part);
    const isFirst =
      known.nonce === '' && (type === CLUSTER_TYPE || wanted(known, available).size > 0);
    if (next.resources.length === 0 && next.removed.length === 0 && !isFirst) continue;
    sent += 1;
    const nonce = sent.toString(16).padStart(8, '0');
    responses.push({ type, nonce, resources: next.resources, removed: next.removed });
    if (type === CLUSTER_TYPE && !types.has(LISTENER_TYPE)) starting = resources;
    types.set(type, {
      ...known,
      nonce,
      due: without(known.due, new Set(next.resources.map(({ name }) => name))),
      refused: known.refused === available ? available : null,
      pending: {
        nonce,
        accepted: acceptedAfter(state.form, known, next),
        names: next.resources.map(({ name }) => name),
      },
    });
    const follower = FOLLOWED_BY.get(type);
    const following = follower === undefined ? undefined : types.get(follower);
    if (follower !== undefined && following !== undefined) {
      const again = next.resources.map(({ name }) => name).filter((name) => wants(following, name));
      types.set(follower, { ...following, due: union(following.due, again) });
    }
  }
  return { state: responses.length === 0 ? state : { ...state, types, sent, starting }, responses };
}

/** The resources that Envoy has begun with, as long as the current ones would stop its start. */
function safeAtStart(begun: ResourceSet, current: ResourceSet): ResourceSet {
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
    return known.due.has(name) || (known.refused !== available && held !== version);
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
  return gone.size === 0 ? set : new Set([...set].filter((name) => !gone.has(name)));
}

function withoutKeys(versions: Versions, gone: ReadonlySet<string>): Versions {
  return gone.size === 0 ? versions : new Map([...versions].filter(([name]) => !gone.has(name)));
}
