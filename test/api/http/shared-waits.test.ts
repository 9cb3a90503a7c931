// Clients that wait for the same change share one blocking query.

import { describe, expect, it } from 'vitest';
import type { Authorizer } from '../../../src/acl/authorizer.ts';
import type { HttpRequest } from '../../../src/api/http/message.ts';
import { SharedWaits } from '../../../src/api/http/shared-waits.ts';
import { KeyRequest } from '../../../src/model/kv/kv.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { KVS_GET } from '../../../src/rpc/methods/kvs.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const TIME_MS_MAX = 600_000;
const QUESTION = {
  method: KVS_GET,
  request: KeyRequest.of({ Datacenter: 'dc1', Key: 'a', MinQueryIndex: 5 }),
};

/** A client that waits, and what it has received. */
interface Client {
  readonly gone: AbortController;
  got: unknown;
}

interface ClientOptions {
  /** Closes the listener that the client is connected to. */
  readonly closing?: AbortController;
  readonly rights?: Authorizer | null;
}

/** A server with one value, whose blocking queries end when a test says so. */
class Fixture {
  readonly clock = new ManualClock();
  readonly closing = new AbortController();
  index = 5;
  read = (): unknown => ({ Index: this.index });
  /** The blocking queries that were sent. */
  readonly sent: {
    readonly over: AbortSignal;
    readonly end: (index: number) => void;
    readonly fail: (error: Error) => void;
  }[] = [];
  readonly #rpc = {
    call: (_method: unknown, _request: unknown, over: AbortSignal) =>
      new Promise((resolve, reject) => {
        over.addEventListener('abort', () => reject(over.reason));
        this.sent.push({ over, end: (Index) => resolve({ Index }), fail: reject });
      }),
    ask: () => this.read(),
  } as unknown as RpcCaller;
  readonly waits = new SharedWaits({
    rpc: this.#rpc,
    clock: this.clock,
    timeMsMax: TIME_MS_MAX,
  });

  client(timeMs = 60_000, { closing = this.closing, rights = null }: ClientOptions = {}): Client {
    const gone = new AbortController();
    const http = { signal: gone.signal, closing: closing.signal } as HttpRequest;
    const client: Client = { gone, got: undefined };
    this.waits.ask(http, { ...QUESTION, rights }, timeMs).then(
      ({ Index }) => {
        client.got = Index;
      },
      (error: Error) => {
        client.got = error.message;
      },
    );
    return client;
  }

  async change(index: number): Promise<void> {
    this.index = index;
    this.sent.at(-1)?.end(index);
    await this.clock.advance(0);
  }
}

const clientsOf = (fixture: Fixture, count: number) =>
  Array.from({ length: count }, () => fixture.client());

describe('clients that wait for the same change', () => {
  it('share one query, and are all answered after the change', async () => {
    const fixture = new Fixture();
    const clients = clientsOf(fixture, 250);
    await fixture.clock.advance(1_000);
    expect(fixture.sent.length).toBe(1);
    await fixture.change(6);
    expect(clients.map(({ got }) => got)).toEqual(clients.map(() => 6));
    expect([fixture.waits.size, fixture.clock.armed]).toEqual([0, 0]);
  });

  it('may disconnect before their turn, even if its read then fails', async () => {
    const fixture = new Fixture();
    const clients = clientsOf(fixture, 3);
    fixture.read = () => {
      clients.at(-1)?.gone.abort();
      return Promise.reject(new Error('no leader'));
    };
    await fixture.change(6);
    expect(clients.slice(-2).map(({ got }) => got)).toEqual(['no leader', 'client disconnected']);
    expect(fixture.clock.armed).toBe(0);
  });

  it('see everything that was written before their request', async () => {
    const fixture = new Fixture();
    const first = fixture.client();
    // The reply was read at index 6. It is on its way while the second client writes and asks.
    fixture.index = 7;
    const second = fixture.client();
    fixture.sent[0]?.end(6);
    await fixture.clock.advance(0);
    expect([first.got, second.got]).toEqual([6, 7]);
  });

  it('wait for their own time, even beyond that of the query', async () => {
    const fixture = new Fixture();
    const brief = fixture.client(10_000);
    const late = fixture.client(TIME_MS_MAX);
    await fixture.clock.advance(10_000);
    expect([brief.got, late.got]).toEqual([5, undefined]);
    await fixture.clock.advance(TIME_MS_MAX - 20_000);
    const latest = fixture.client(60_000);
    await fixture.clock.advance(9_990);
    fixture.sent[0]?.end(5);
    await fixture.clock.advance(0);
    expect([late.got, latest.got, fixture.sent.length]).toEqual([undefined, undefined, 2]);
    await fixture.clock.advance(60_000);
    expect([late.got, latest.got, fixture.waits.size]).toEqual([5, 5, 0]);
    expect(fixture.sent[1]?.over.aborted).toBe(true);
  });

  it('all get the current state at once when the store was replaced', async () => {
    const fixture = new Fixture();
    const clients = clientsOf(fixture, 3);
    await fixture.clock.advance(1_000);
    await fixture.change(2);
    expect(clients.map(({ got }) => got)).toEqual([2, 2, 2]);
  });

  it('get a lower index even if the time of the query is over', async () => {
    const fixture = new Fixture();
    const client = fixture.client(TIME_MS_MAX + 30_000);
    await fixture.clock.advance(TIME_MS_MAX);
    await fixture.change(2);
    expect([client.got, fixture.sent.length]).toEqual([2, 1]);
  });

  it('do not wait together with clients that have other rights', async () => {
    const fixture = new Fixture();
    const [before, now] = [{} as Authorizer, {} as Authorizer];
    for (const rights of [before, now, now]) fixture.client(60_000, { rights });
    await fixture.clock.advance(1_000);
    expect(fixture.sent.length).toBe(2);
  });

  it('end the query when the last of them has disconnected', async () => {
    const fixture = new Fixture();
    const [first, second] = clientsOf(fixture, 2);
    first?.gone.abort();
    await fixture.clock.advance(0);
    expect([first?.got, second?.got]).toEqual(['client disconnected', undefined]);
    expect(fixture.sent[0]?.over.aborted).toBe(false);
    second?.gone.abort();
    expect(fixture.sent[0]?.over.aborted).toBe(true);
    // The next client does not join the query that has just been ended.
    const third = fixture.client();
    await fixture.clock.advance(1_000);
    expect([third.got, fixture.sent.length]).toEqual([undefined, 2]);
  });

  it('get the current state when the server is about to close', async () => {
    const fixture = new Fixture();
    const clients = clientsOf(fixture, 30);
    fixture.closing.abort();
    clients.push(fixture.client());
    await fixture.clock.advance(0);
    expect(clients.map(({ got }) => got)).toEqual(clients.map(() => 5));
    expect(fixture.clock.armed).toBe(0);
  });

  it('wait until their own listener closes', async () => {
    const fixture = new Fixture();
    const closing = new AbortController();
    const others = clientsOf(fixture, 2);
    const client = fixture.client(60_000, { closing });
    closing.abort();
    await fixture.clock.advance(0);
    expect([client.got, ...others.map(({ got }) => got)]).toEqual([5, undefined, undefined]);
  });

  it('read again when the query has failed, except for the one that sent it', async () => {
    const fixture = new Fixture();
    const clients = clientsOf(fixture, 3);
    fixture.sent[0]?.fail(new Error('No cluster leader'));
    await fixture.clock.advance(0);
    expect(clients.map(({ got }) => got)).toEqual(['No cluster leader', 5, 5]);
  });
});
