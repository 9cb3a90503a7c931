/**
 * Our store compared with a real Consul: both get the same random writes, at the same log indexes.
 * In the end both states are compared, record by record and index row by index row. Then our state
 * is saved as an archive, restored into the real server and saved there again.
 */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Node, NodeService, RegisterRequest, Upstream } from '../../src/model/catalog.ts';
import { HealthCheck } from '../../src/model/health-check.ts';
import { DirEntry } from '../../src/model/kv.ts';
import { TxnOp, TxnRequest, type TxnResponse } from '../../src/model/txn.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import { MsgpackReader } from '../../src/wire/msgpack/reader.ts';
import { packed, unpacked } from '../support/archives.ts';
import { once, StoreHarness } from '../support/store-harness.ts';

const CONSUL = process.env['CONSUL_BIN'] ?? 'consul';
const installed = spawnSync(CONSUL, ['version']).status === 0;
if (!installed) process.stderr.write('SKIPPED: no consul on the PATH or in CONSUL_BIN\n');

const HTTP = 'http://127.0.0.1:18510';
const WAIT_MS = 40_000;
const STEPS = Number(process.env['STORE_STEPS'] ?? 250);
const SEEDS = (process.env['STORE_SEEDS'] ?? '1,2,3').split(',').map(Number);
/** 1.9.1 miscounts its usage metrics, and then rejects valid writes: these are not compared. */
const MISCOUNTED = 'delta will cause a negative count';
const FAULTS = new RegExp(`${MISCOUNTED}|failed generating events from changes`);
const folder = mkdtempSync(join(tmpdir(), 'mobius-consul-store-'));
const processes: ChildProcess[] = [];

async function put(path: string, body: unknown = ''): Promise<{ status: number; text: string }> {
  const response = await fetch(`${HTTP}${path}`, {
    method: 'PUT',
    body: typeof body === 'string' ? body : JSON.stringify(body),
  });
  return { status: response.status, text: await response.text() };
}

async function lastLogIndex(): Promise<number> {
  const response = await fetch(`${HTTP}/v1/agent/self`);
  const self = (await response.json()) as {
    readonly Stats: { readonly raft: { readonly last_log_index: string } };
  };
  return Number(self.Stats.raft.last_log_index);
}

async function savedState(): Promise<Uint8Array> {
  const response = await fetch(`${HTTP}/v1/snapshot`);
  return (await unpacked(new Uint8Array(await response.arrayBuffer()))).state;
}

/** Records without those that the real server writes by itself meanwhile. */
function recordsOf(state: Uint8Array): readonly unknown[] {
  const reader = new MsgpackReader(state);
  reader.skip();
  const records: unknown[] = [];
  while (!reader.atEnd) {
    const type = reader.bytes[reader.offset] ?? 0;
    reader.offset += 1;
    records.push({ type, body: reader.any() });
  }
  return records;
}

/** A small random number generator: the seed decides the whole test. */
function numbers(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
    return (state >>> 8) % below;
  };
}

/** One write to both stores; `real` is the response of the real server. */
type Write = () => Promise<{ readonly real: string; readonly ours: () => unknown }>;

class Pair {
  readonly ours: StoreHarness;
  readonly #pick: (below: number) => number;
  readonly #sessions: string[] = [];

  constructor(ours: StoreHarness, seed: number) {
    this.ours = ours;
    this.#pick = numbers(seed);
  }

  #of<T>(items: readonly T[]): T {
    return items[this.#pick(items.length)] as T;
  }

  next(): Write {
    const writes = [
      this.#node,
      this.#service,
      this.#service,
      this.#check,
      this.#check,
      this.#deregister,
      this.#key,
      this.#key,
      this.#key,
      this.#session,
      this.#lock,
      this.#txn,
      this.#txn,
    ];
    return this.#of(writes).call(this);
  }

  #register(request: Partial<RegisterRequest> & { Node: string }): Write {
    return async () => {
      const { status, text } = await put('/v1/catalog/register', request);
      const whole = RegisterRequest.of({ Datacenter: 'dc1', Address: '10.0.0.1', ...request });
      return { real: status === 200 ? '' : text, ours: () => this.ours.node(request.Node, whole) };
    };
  }

  #node(): Write {
    const ID = this.#of(['', '', 'a', 'b', 'c']);
    return this.#register({
      Node: this.#of(['n1', 'n2', 'n3', 'n4']),
      Address: `10.0.0.${this.#pick(3)}`,
      ID: ID === '' ? '' : `${ID.repeat(8)}-1111-4111-8111-111111111111`,
      NodeMeta: this.#of([null, { k: 'v' }]),
    });
  }

  #service(): Write {
    const Kind = this.#of(['', '', 'mesh-gateway', 'connect-proxy']);
    const Service = this.#of(['web', 'db', 'API']);
    const service = NodeService.of({
      Kind,
      Service: Kind === '' ? Service : `${Service}-${Kind}`,
      // 1.9.1 miscounts names when an instance is renamed, and rejects writes later.
      ID: `${Service}-${Kind}`,
      Port: 1 + this.#pick(2),
      Tags: this.#of([null, ['a', 'b']]),
      Weights: { Passing: 1, Warning: 1 },
    });
    const Upstreams = this.#of([
      null,
      [Upstream.of({ DestinationName: 'db', LocalBindPort: 1, DestinationType: 'service' })],
    ]);
    const proxied = Kind === 'connect-proxy' ? { DestinationServiceName: Service, Upstreams } : {};
    return this.#register({
      Node: this.#of(['n1', 'n2', 'n3']),
      Address: '10.0.0.1',
      SkipNodeUpdate: this.#pick(2) === 0,
      Service: { ...service, Proxy: { ...service.Proxy, ...proxied } },
    });
  }

  #check(): Write {
    const Node = this.#of(['n1', 'n2', 'n3']);
    return this.#register({
      Node,
      Address: '10.0.0.1',
      SkipNodeUpdate: true,
      Check: HealthCheck.of({
        Node,
        CheckID: this.#of(['serfHealth', 'c1', 'c2']),
        Name: 'check',
        Status: this.#of(['passing', 'warning', 'critical']),
        ServiceID: this.#of(['', 'web-', 'db-']),
      }),
    });
  }

  #deregister(): Write {
    const request = {
      Node: this.#of(['n1', 'n2', 'n3', 'none']),
      ...this.#of([{}, { ServiceID: 'web-' }, { ServiceID: 'db-' }, { CheckID: 'c1' }]),
    };
    return async () => {
      const { status, text } = await put('/v1/catalog/deregister', request);
      const node = await (await fetch(`${HTTP}/v1/catalog/node/${request.Node}`)).json();
      const left = node as { Services: Readonly<Record<string, unknown>> } | null;
      // 1.9.1 returns success for this even when its store has rejected it.
      const refused =
        'ServiceID' in request
          ? left !== null && request.ServiceID in left.Services
          : !('CheckID' in request) && left !== null;
      const real = refused ? MISCOUNTED : status === 200 ? '' : text;
      return { real, ours: () => this.ours.deregister(request) };
    };
  }

  #key(): Write {
    const key = this.#of(['a', 'a/1', 'a/2', 'b']);
    const text = this.#of(['x', 'y']);
    const cas = this.#pick(2) === 0 ? 0 : this.ours.index - this.#pick(4);
    return this.#of<Write>([
      async () => {
        const { text: real } = await put(`/v1/kv/${key}?flags=7`, text);
        return { real, ours: () => this.ours.kv('set', key, { text, Flags: 7n }) };
      },
      async () => {
        const { text: real } = await put(`/v1/kv/${key}?cas=${cas}`, text);
        return { real, ours: () => this.ours.kv('cas', key, { text, ModifyIndex: cas }) };
      },
      async () => {
        const response = await fetch(`${HTTP}/v1/kv/${key}`, { method: 'DELETE' });
        return { real: await response.text(), ours: () => this.ours.kv('delete', key) };
      },
      async () => {
        const response = await fetch(`${HTTP}/v1/kv/${key}?recurse`, { method: 'DELETE' });
        return { real: await response.text(), ours: () => this.ours.kv('delete-tree', key) };
      },
    ]);
  }

  /**
   * Some operations on keys and one on the catalog; some fail, and the whole transaction with them.
   * Not two on the catalog: 1.9.1 rejects some pairs while it counts its usage metrics.
   */
  #txn(): Write {
    const keys = Array.from({ length: this.#pick(3) }, () => this.#txnKey());
    const ops = [...keys, this.#txnCatalog()];
    return async () => {
      const { status, text } = await put(
        '/v1/txn',
        ops.map((op) => op.json),
      );
      const request = TxnRequest.of({ Datacenter: 'dc1', Ops: ops.map((op) => op.ours) });
      return {
        real: text,
        ours: () => {
          const response = this.ours.apply(COMMAND_TYPES.Txn, TxnRequest, request) as TxnResponse;
          const errors = (JSON.parse(text) as { Errors: unknown }).Errors ?? null;
          expect([200, 409]).toContain(status);
          expect(response.Errors, JSON.stringify(ops.map((op) => op.json))).toEqual(errors);
          return true;
        },
      };
    };
  }

  #txnKey(): { readonly json: unknown; readonly ours: TxnOp } {
    const index = this.#of([0, this.ours.index - this.#pick(3)]);
    const Key = this.#of(['a', 'a/1', 'b']);
    const verbs = ['set', 'cas', 'delete', 'delete-cas', 'delete-tree', 'check-index', 'get'];
    const Verb = this.#of([...verbs, 'check-not-exists', 'get-tree']);
    const DirEnt = DirEntry.of({ Key, Value: Buffer.from('t'), ModifyIndex: index });
    const json = { KV: { Verb, Key, Value: 'dA==', Index: index } };
    return { json, ours: TxnOp.of({ KV: { Verb, DirEnt } }) };
  }

  #txnCatalog(): { readonly json: unknown; readonly ours: TxnOp } {
    const index = this.#of([0, this.ours.index - this.#pick(3)]);
    const node = this.#of(['n1', 'n2']);
    const ID = this.#of(['t1', 't2']);
    return this.#of([
      () => {
        const Verb = this.#of(['set', 'cas', 'delete', 'delete-cas', 'get']);
        const changed = { Node: node, Address: `10.9.0.${this.#pick(2)}`, Datacenter: 'dc1' };
        const Node_ = Node.of({ ...changed, ModifyIndex: index });
        return {
          json: { Node: { Verb, Node: { ...changed, ModifyIndex: index } } },
          ours: TxnOp.of({ Node: { Verb, Node: Node_ } }),
        };
      },
      () => {
        const Verb = this.#of(['set', 'cas', 'delete', 'delete-cas', 'get']);
        const changed = { ID, Service: 'txn', Port: 1 + this.#pick(2), ModifyIndex: index };
        const weights = { Passing: 1, Warning: 1 };
        const Service = NodeService.of({ ...changed, Weights: weights });
        return {
          json: { Service: { Verb, Node: node, Service: { ...changed, Weights: weights } } },
          ours: TxnOp.of({ Service: { Verb, Node: node, Service } }),
        };
      },
      () => {
        const Verb = this.#of(['set', 'cas', 'delete', 'delete-cas', 'get']);
        const status = this.#of(['passing', 'critical']);
        const changed = { Node: node, CheckID: 'c1', Name: 'c1', Status: status };
        const Check = HealthCheck.of({ ...changed, ModifyIndex: index });
        return {
          json: { Check: { Verb, Check: { ...changed, ModifyIndex: index } } },
          ours: TxnOp.of({ Check: { Verb, Check } }),
        };
      },
    ])();
  }

  #session(): Write {
    const old = this.#of(['', ...this.#sessions]);
    if (old !== '') {
      return async () => {
        const { text } = await put(`/v1/session/destroy/${old}`);
        return { real: text, ours: () => this.ours.session('destroy', { ID: old }) };
      };
    }
    const Node = this.#of(['n1', 'n2', 'n3']);
    const Checks = this.#of([[], ['c1'], ['serfHealth']]);
    const Behavior = this.#of(['release', 'delete']);
    return async () => {
      const wish = { Node, NodeChecks: Checks, Behavior, LockDelay: '0s' };
      const { status, text } = await put('/v1/session/create', wish);
      const ID = status === 200 ? (JSON.parse(text) as { ID: string }).ID : 'refused';
      if (status === 200) this.#sessions.push(ID);
      const session = { ID, Node, Behavior, NodeChecks: Checks, Checks: null, LockDelay: 0 };
      return { real: text, ours: () => this.ours.session('create', session) };
    };
  }

  #lock(): Write {
    const key = this.#of(['a', 'b', 'l']);
    const Session = this.#of(['', ...this.#sessions]);
    if (Session === '') return this.#key();
    const op = this.#of(['lock', 'unlock'] as const);
    const query = op === 'lock' ? 'acquire' : 'release';
    return async () => {
      const { text: real } = await put(`/v1/kv/${key}?${query}=${Session}`, 'held');
      return { real, ours: () => this.ours.kv(op, key, { text: 'held', Session }) };
    };
  }
}

beforeAll(async () => {
  if (!installed) return;
  const file = join(folder, 'config.json');
  const ports = { dns: -1, grpc: -1, https: -1, serf_wan: -1, server: 18_310, serf_lan: 18_311 };
  const config = {
    node_name: 'real',
    data_dir: join(folder, 'data'),
    server: true,
    bootstrap_expect: 1,
    bind_addr: '127.0.0.1',
    disable_coordinates: true,
    connect: { enabled: false },
    ports: { ...ports, http: 18_510 },
  };
  writeFileSync(file, JSON.stringify(config));
  processes.push(spawn(CONSUL, ['agent', `-config-file=${file}`], { stdio: 'ignore' }));
  const end = Date.now() + WAIT_MS;
  // The registration of the server itself is the last write that it makes on its own.
  const ready = async (): Promise<boolean> => {
    const response = await fetch(`${HTTP}/v1/health/service/consul?passing`);
    const kept = await fetch(`${HTTP}/v1/internal/federation-states`);
    const found = [await response.json(), await kept.json()] as readonly (readonly unknown[])[];
    return found.every((list) => list.length > 0);
  };
  while (!(await ready().catch(() => false))) {
    if (Date.now() > end) throw new Error('the real server is not ready');
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  await new Promise((resolve) => setTimeout(resolve, 3000));
});

afterAll(() => {
  for (const child of processes) child.kill('SIGKILL');
  rmSync(folder, { recursive: true, force: true });
});

describe.skipIf(!installed)('the store of a real server', () => {
  it.each(SEEDS)('holds what ours holds after the same writes (seed %i)', async (seed) => {
    const ours = new StoreHarness();
    ours.index = await lastLogIndex();
    await ours.fsm.restore(once(await savedState()), ours.index);
    const pair = new Pair(ours, seed);
    let written = 0;
    for (let step = 0; step < STEPS; step++) {
      const before = await lastLogIndex();
      const { real, ours: write } = await pair.next()();
      const after = await lastLogIndex();
      // Rejected by the endpoint, or the real server made a write of its own in between.
      if (after === before) continue;
      if (after !== before + 1) throw new Error(`the real server wrote by itself: ${real}`);
      if (FAULTS.test(real)) continue;
      ours.index = before;
      const response = write();
      if (response instanceof Error) expect(real).toContain(response.message);
      else if (real.startsWith('{')) expect(response).toBeTruthy();
      else if (typeof response === 'boolean') expect(real.trim()).toBe(String(response));
      else expect(real, JSON.stringify(response)).not.toMatch(/fail|invalid|missing/i);
      written += 1;
    }
    expect(written).toBeGreaterThan(STEPS / 3);
    expect(recordsOf(ours.state())).toEqual(recordsOf(await savedState()));
  });

  it('restores our archive and returns the same state', async () => {
    const ours = new StoreHarness();
    ours.node('m1', { ID: 'dddddddd-1111-4111-8111-111111111111' });
    ours.service('m1', { Service: 'mesh-gateway', Kind: 'mesh-gateway', Port: 8443 });
    ours.check('m1', { CheckID: 'serfHealth' });
    ours.kv('set', 'gone', { text: 'x' });
    ours.kv('delete', 'gone');
    ours.kv('set', 'there', { text: 'x', Flags: 2n ** 63n });
    ours.federationState('upsert', 'dc2');
    const state = ours.state();
    const meta = {
      Version: 1,
      ID: '2-8-1',
      Index: ours.index,
      Term: 2,
      Peers: '',
      Configuration: { Servers: [] },
      ConfigurationIndex: 1,
      Size: state.length,
    };
    const archive = await packed({ meta, state }, 1_700_000_000);
    const response = await fetch(`${HTTP}/v1/snapshot`, {
      method: 'PUT',
      body: archive,
    });
    expect([response.status, await response.text()]).toEqual([200, '']);
    const back = new StoreHarness();
    await back.fsm.restore(once(await savedState()), 1);
    // The leader registers itself again at once; all records of our archive must be there.
    const saved = recordsOf(back.state()).map((record) => JSON.stringify(record, bigints));
    const mine = recordsOf(state).filter((record) => (record as { type: number }).type !== 16);
    for (const record of mine) expect(saved).toContain(JSON.stringify(record, bigints));
  });
});

function bigints(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? `${value}n` : value;
}
