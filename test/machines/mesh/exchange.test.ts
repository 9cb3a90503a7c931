/**
 * The rules of xDS for one stream. Single rules first; then an Envoy that subscribes, accepts,
 * rejects and drops resources at random moments while the configuration changes: in the end it must
 * have exactly the current resources.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type ExchangeState,
  respond,
  standingRefusals,
  startExchange,
  takeRequest,
} from '../../../machines/mesh/exchange.ts';
import type { EncodedResource, ResourceSet } from '../../../src/mesh/xds/encoded.ts';
import { CLUSTER_TYPE, ENDPOINT_TYPE, LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import type { ExchangeForm, ProxyRequest, ProxyResponse } from '../../../src/mesh/xds/protocol.ts';

const NO_BYTES = new Uint8Array();

/** Resources from texts such as `a1`: the name `a` in version 1. */
function ofType(...texts: readonly string[]): ReadonlyMap<string, EncodedResource> {
  return new Map(
    texts.map((text) => {
      const [name, version] = [text.slice(0, 1), text.slice(1)];
      return [name, { name, version, bytes: NO_BYTES }];
    }),
  );
}

interface Content {
  readonly clusters?: readonly string[];
  readonly endpoints?: readonly string[];
  readonly listeners?: readonly string[];
}

function setOf({ clusters = [], endpoints = [], listeners = [] }: Content): ResourceSet {
  return new Map([
    [CLUSTER_TYPE, ofType(...clusters)],
    [ENDPOINT_TYPE, ofType(...endpoints)],
    [LISTENER_TYPE, ofType(...listeners)],
  ]);
}

const SHORT: Readonly<Record<string, string>> = {
  [CLUSTER_TYPE]: 'clusters',
  [ENDPOINT_TYPE]: 'endpoints',
  [LISTENER_TYPE]: 'listeners',
};

function told({ type, resources, removed }: ProxyResponse): string {
  const sent = resources.map(({ name, version }) => `${name}${version}`);
  return [SHORT[type], ...sent, ...removed.map((name) => `-${name}`)].join(' ');
}

/** One stream, driven by the test. */
class Stream {
  #state: ExchangeState;
  resources: ResourceSet;
  readonly sent: ProxyResponse[] = [];

  constructor(resources: ResourceSet, form: ExchangeForm = 'changes') {
    this.#state = startExchange(form);
    this.resources = resources;
  }

  request(type: string, request: Partial<ProxyRequest> = {}): readonly string[] {
    const whole = { type, nonce: '', refusal: '', names: [], unsubscribed: [], known: {} };
    this.#state = takeRequest(this.#state, { ...whole, ...request });
    return this.#respond();
  }

  change(resources: ResourceSet): readonly string[] {
    this.resources = resources;
    return this.#respond();
  }

  accept(type: string, more: Partial<ProxyRequest> = {}): readonly string[] {
    return this.request(type, { nonce: this.nonce(type), ...more });
  }

  refuse(type: string): readonly string[] {
    return this.request(type, { nonce: this.nonce(type), refusal: 'no such filter' });
  }

  refused(): readonly string[] {
    return standingRefusals(this.#state).flatMap(({ resources }) => resources);
  }

  nonce(type: string): string {
    return this.sent.filter((one) => one.type === type).at(-1)?.nonce ?? '';
  }

  #respond(): readonly string[] {
    const { state, responses } = respond(this.#state, this.resources);
    this.#state = state;
    this.sent.push(...responses);
    return responses.map(told);
  }
}

describe('an Envoy that connects', () => {
  it('receives clusters, their endpoints, and then listeners once it has accepted both', () => {
    const stream = new Stream(
      setOf({ clusters: ['a1', 'b1'], endpoints: ['a1', 'b1'], listeners: ['l1'] }),
    );
    expect(stream.request(CLUSTER_TYPE)).toEqual(['clusters a1 b1']);
    expect(stream.request(ENDPOINT_TYPE, { names: ['a', 'b'] })).toEqual(['endpoints a1 b1']);
    expect(stream.accept(CLUSTER_TYPE)).toEqual([]);
    expect(stream.request(LISTENER_TYPE)).toEqual([]);
    expect(stream.accept(ENDPOINT_TYPE)).toEqual(['listeners l1']);
    expect(stream.accept(LISTENER_TYPE)).toEqual([]);
  });

  it('gets a cluster with another kind of discovery only once it has asked for listeners', () => {
    const stream = new Stream(setOf({ clusters: ['a1'], endpoints: ['a1'] }));
    const byDns = { name: 'a', version: '2', bytes: NO_BYTES, discovery: 'STRICT_DNS' };
    stream.request(CLUSTER_TYPE);
    expect(stream.change(new Map([[CLUSTER_TYPE, new Map([['a', byDns]])]]))).toEqual([]);
    expect(stream.accept(CLUSTER_TYPE)).toEqual([]);
    expect(stream.request(ENDPOINT_TYPE, { names: ['a'] })).toEqual(['endpoints a1']);
    expect(stream.accept(ENDPOINT_TYPE)).toEqual([]);
    expect(stream.request(LISTENER_TYPE)).toEqual(['clusters a2']);
  });

  it('receives an answer about clusters even if there are none, since it waits for that', () => {
    const stream = new Stream(setOf({}));
    expect(stream.request(CLUSTER_TYPE)).toEqual(['clusters']);
    expect(stream.accept(CLUSTER_TYPE)).toEqual([]);
    expect(stream.request(LISTENER_TYPE)).toEqual([]);
    expect(stream.change(setOf({ listeners: ['l1'] }))).toEqual(['listeners l1']);
  });

  it('is sent only changes after a reconnect, and what it requests by name', () => {
    const stream = new Stream(setOf({ clusters: ['a1'], endpoints: ['a1'], listeners: ['l2'] }));
    const known = { a: '1' };
    expect(stream.request(CLUSTER_TYPE, { known })).toEqual(['clusters']);
    expect(stream.request(ENDPOINT_TYPE, { names: ['a'], known })).toEqual(['endpoints a1']);
    stream.accept(CLUSTER_TYPE);
    expect(stream.accept(ENDPOINT_TYPE)).toEqual([]);
    expect(stream.request(LISTENER_TYPE, { known: { l: '1', m: '1' } })).toEqual([
      'listeners l2 -m',
    ]);
  });
});

/** A stream on which all types were requested and accepted. */
function settled(resources: ResourceSet): Stream {
  const stream = new Stream(resources);
  stream.request(CLUSTER_TYPE);
  stream.request(ENDPOINT_TYPE, { names: [...(resources.get(ENDPOINT_TYPE)?.keys() ?? [])] });
  stream.accept(CLUSTER_TYPE);
  stream.accept(ENDPOINT_TYPE);
  stream.request(LISTENER_TYPE);
  stream.accept(LISTENER_TYPE);
  return stream;
}

describe('a change', () => {
  const before = { clusters: ['a1', 'b1'], endpoints: ['a1', 'b1'], listeners: ['l1'] };

  it('is sent without unchanged resources', () => {
    const stream = settled(setOf(before));
    expect(stream.change(setOf({ ...before, endpoints: ['a2', 'b1'] }))).toEqual(['endpoints a2']);
  });

  it('of a cluster sends its endpoints again, because Envoy has dropped them', () => {
    const stream = settled(setOf(before));
    expect(stream.change(setOf({ ...before, clusters: ['a2', 'b1'] }))).toEqual([
      'clusters a2',
      'endpoints a1',
    ]);
  });

  it('removes a cluster after the listener that used it has changed', () => {
    const stream = settled(setOf(before));
    const after = { clusters: ['b1'], endpoints: ['b1'], listeners: ['l2'] };
    expect(stream.change(setOf(after))).toEqual(['listeners l2', 'clusters -a']);
  });

  it('waits until the response before it was accepted', () => {
    const stream = settled(setOf(before));
    stream.change(setOf({ ...before, endpoints: ['a2', 'b1'] }));
    expect(stream.change(setOf({ ...before, endpoints: ['a3', 'b1'] }))).toEqual([]);
    expect(stream.accept(ENDPOINT_TYPE)).toEqual(['endpoints a3']);
  });
});

describe('a rejected response', () => {
  const before = { clusters: ['a1'], endpoints: ['a1'], listeners: ['l1', 'm1'] };

  it('is divided until the resource at fault is alone, and that waits for a change', () => {
    const stream = settled(setOf(before));
    stream.change(setOf({ ...before, listeners: ['l2', 'm2'] }));
    expect(stream.refuse(LISTENER_TYPE)).toEqual(['listeners l2']);
    expect(stream.refuse(LISTENER_TYPE)).toEqual(['listeners m2']);
    expect(stream.accept(LISTENER_TYPE)).toEqual([]);
    expect(stream.refused()).toEqual(['l']);
    expect(stream.change(new Map(stream.resources))).toEqual([]);
    expect(stream.change(setOf({ ...before, listeners: ['l2', 'm3'] }))).toEqual(['listeners m3']);
    expect(stream.accept(LISTENER_TYPE)).toEqual(['listeners l2']);
    expect(stream.refused()).toEqual(['l']);
    expect(stream.accept(LISTENER_TYPE)).toEqual([]);
    expect(stream.refused()).toEqual([]);
  });

  it('is followed by a change that came while it was under way', () => {
    const stream = settled(setOf(before));
    stream.change(setOf({ ...before, listeners: ['l2', 'm1'] }));
    stream.change(setOf({ ...before, listeners: ['l3', 'm1'] }));
    expect(stream.refuse(LISTENER_TYPE)).toEqual(['listeners l3']);
  });

  it('is forgotten with its resource, which Envoy may have taken and must remove', () => {
    const stream = settled(setOf(before));
    stream.change(setOf({ ...before, listeners: ['l1', 'm1', 'n1'] }));
    stream.refuse(LISTENER_TYPE);
    expect(stream.change(setOf(before))).toEqual(['listeners -n']);
    expect(stream.refused()).toEqual([]);
  });

  it('does not delay the other types', () => {
    const stream = settled(setOf(before));
    stream.change(setOf({ ...before, clusters: ['a2'] }));
    stream.refuse(CLUSTER_TYPE);
    expect(stream.accept(ENDPOINT_TYPE)).toEqual([]);
    const clusters = stream.resources.get(CLUSTER_TYPE) ?? new Map();
    const next = new Map(setOf({ ...before, listeners: ['l2', 'm1'] })).set(CLUSTER_TYPE, clusters);
    expect(stream.change(next)).toEqual(['listeners l2']);
  });
});

describe('in the state-of-the-world protocol', () => {
  it('a change sends all resources of its type, and new names are answered at once', () => {
    const resources = { clusters: ['a1', 'b1'], endpoints: ['a1', 'b1', 'c1'] };
    const stream = new Stream(setOf(resources), 'whole state');
    expect(stream.request(CLUSTER_TYPE)).toEqual(['clusters a1 b1']);
    expect(stream.accept(CLUSTER_TYPE)).toEqual([]);
    expect(stream.request(ENDPOINT_TYPE, { names: ['a'] })).toEqual(['endpoints a1']);
    expect(stream.accept(ENDPOINT_TYPE, { names: ['a', 'b'] })).toEqual(['endpoints a1 b1']);
    expect(stream.accept(ENDPOINT_TYPE, { names: ['a', 'b'] })).toEqual([]);
    const changed = setOf({ ...resources, endpoints: ['a1', 'b2', 'c2'] });
    expect(stream.change(changed)).toEqual(['endpoints a1 b2']);
  });

  it('a client that repeats the last nonce later gets the names that it adds', () => {
    const stream = new Stream(setOf({ endpoints: ['a1', 'b1'] }), 'whole state');
    stream.request(ENDPOINT_TYPE, { names: ['a'] });
    const nonce = stream.nonce(ENDPOINT_TYPE);
    expect(stream.accept(ENDPOINT_TYPE, { names: ['a'] })).toEqual([]);
    expect(stream.request(ENDPOINT_TYPE, { nonce, names: ['a', 'b'] })).toEqual([
      'endpoints a1 b1',
    ]);
  });

  it('a request with the nonce of an older response is ignored', () => {
    const stream = new Stream(setOf({ endpoints: ['a1', 'b1'] }), 'whole state');
    stream.request(ENDPOINT_TYPE, { names: ['a'] });
    const old = stream.nonce(ENDPOINT_TYPE);
    stream.accept(ENDPOINT_TYPE, { names: ['a', 'b'] });
    expect(stream.request(ENDPOINT_TYPE, { nonce: old, names: ['a'] })).toEqual([]);
    expect(stream.accept(ENDPOINT_TYPE, { names: ['a', 'b'] })).toEqual([]);
  });
});

/** A minimal Envoy: it accepts endpoints only for clusters that it has. */
class Envoy {
  readonly clusters = new Map<string, string>();
  readonly endpoints = new Map<string, string>();
  readonly listeners = new Map<string, string>();
  readonly #stream: Stream;
  #taken = 0;

  constructor(stream: Stream) {
    this.#stream = stream;
    stream.request(CLUSTER_TYPE);
    stream.request(LISTENER_TYPE);
  }

  /** Handles the next response. Returns whether there was one. */
  take(verdict: 'accept' | 'refuse'): boolean {
    const response = this.#stream.sent[this.#taken];
    if (response === undefined) return false;
    this.#taken += 1;
    const { type, nonce, resources, removed } = response;
    if (verdict === 'refuse') {
      this.#stream.request(type, { nonce, refusal: 'refused' });
      return true;
    }
    const mine = this.#of(type);
    for (const name of removed) mine.delete(name);
    for (const { name, version } of resources) {
      if (type !== ENDPOINT_TYPE || this.#watched.has(name)) mine.set(name, version);
    }
    if (type === CLUSTER_TYPE) this.#follow(resources, removed);
    this.#stream.request(type, { nonce });
    return true;
  }

  #of(type: string): Map<string, string> {
    if (type === CLUSTER_TYPE) return this.clusters;
    return type === ENDPOINT_TYPE ? this.endpoints : this.listeners;
  }

  /** A cluster that was added again starts without endpoints; each subscription is sent once. */
  #follow(resources: readonly EncodedResource[], removed: readonly string[]): void {
    const names = resources.map(({ name }) => name).filter((name) => !this.#watched.has(name));
    for (const { name } of resources) this.endpoints.delete(name);
    for (const name of removed) this.endpoints.delete(name);
    const unsubscribed = removed.filter((name) => this.#watched.delete(name));
    for (const name of names) this.#watched.add(name);
    if (names.length > 0 || unsubscribed.length > 0) {
      this.#stream.request(ENDPOINT_TYPE, { names, unsubscribed });
    }
  }

  readonly #watched = new Set<string>();
}

const versions = (map: ReadonlyMap<string, EncodedResource> | undefined) =>
  Object.fromEntries([...(map ?? [])].map(([name, { version }]) => [name, version]));

describe('an Envoy that answers slowly', () => {
  const names = fc.subarray(['a', 'b', 'c', 'd']);
  const content = fc
    .tuple(names, fc.nat(2), fc.nat(2), fc.nat(2))
    .map(([list, cluster, endpoint, listener]) =>
      setOf({
        clusters: list.map((name) => `${name}${cluster}`),
        endpoints: list.map((name) => `${name}${endpoint}`),
        listeners: [`l${listener}`],
      }),
    );
  const move = fc.oneof(
    { weight: 4, arbitrary: fc.constant('accept' as const) },
    { weight: 1, arbitrary: fc.constant('refuse' as const) },
    { weight: 2, arbitrary: content },
  );

  it('has the current resources in the end, in any order of events', async () => {
    await fc.assert(
      fc.property(content, fc.array(move, { maxLength: 40 }), content, (start, moves, last) => {
        const stream = new Stream(start);
        const envoy = new Envoy(stream);
        for (const one of moves) {
          if (typeof one === 'string') envoy.take(one);
          else stream.change(one);
        }
        stream.change(last);
        while (envoy.take('accept'));
        expect(Object.fromEntries(envoy.clusters)).toEqual(versions(last.get(CLUSTER_TYPE)));
        expect(Object.fromEntries(envoy.endpoints)).toEqual(versions(last.get(ENDPOINT_TYPE)));
        expect(Object.fromEntries(envoy.listeners)).toEqual(versions(last.get(LISTENER_TYPE)));
        expect(stream.sent.length).toBeLessThan(200);
      }),
      { numRuns: 500 },
    );
  });
});

it.each([
  ['has none', {}, 1],
  ['has the same', { a: '0' }, 1],
  ['has endpoints from before a restart', { a: '1' }, 0],
])('a placeholder for an Envoy that %s', (_, known, sent) => {
  const placeholder = { name: 'a', version: '0', bytes: NO_BYTES, isPlaceholder: true };
  const resources: ResourceSet = new Map([[ENDPOINT_TYPE, new Map([['a', placeholder]])]]);
  const request = {
    type: ENDPOINT_TYPE,
    nonce: '',
    refusal: '',
    names: ['a'],
    unsubscribed: [],
    known,
  };
  const state = takeRequest(startExchange('changes'), request);
  expect(respond(state, resources).responses.flatMap((one) => one.resources)).toHaveLength(sent);
});

it('removes a refused listener only if Envoy would keep it with former intentions', () => {
  const stream = new Stream(setOf({ listeners: ['p1.a'] }));
  expect(stream.request(LISTENER_TYPE)).toEqual(['listeners p1.a']);
  stream.accept(LISTENER_TYPE);
  const refuse = (listener: string) => {
    expect(stream.change(setOf({ listeners: [listener] }))).toEqual([`listeners ${listener}`]);
    return stream.refuse(LISTENER_TYPE);
  };
  expect([refuse('p2.a'), refuse('p3.a'), refuse('p4.b')]).toEqual([[], [], ['listeners -p']]);
  expect([stream.accept(LISTENER_TYPE), stream.refused()]).toEqual([[], ['p']]);
  expect(stream.change(setOf({ listeners: ['p5.b'] }))).toEqual(['listeners p5.b']);
  expect([stream.accept(LISTENER_TYPE), stream.refused()]).toEqual([[], []]);
});
