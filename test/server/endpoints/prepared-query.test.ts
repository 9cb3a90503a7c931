// biome-ignore-all lint/suspicious/noTemplateCurlyInString: templates of another language
/** Goal: how a prepared query is executed: health, filters, distance, limit, failover, names. */

import { beforeEach, describe, expect, it } from 'vitest';
import { ConnectProxyConfig } from '../../../src/model/catalog/catalog.ts';
import { Coordinates } from '../../../src/model/catalog/coordinate.ts';
import {
  PreparedQuery,
  PreparedQueryExecuteRequest,
  type PreparedQueryExecuteResponse,
  PreparedQueryRequest,
  ServiceQuery,
} from '../../../src/model/prepared-query/prepared-query.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { RpcError, type RpcMethod } from '../../../src/rpc/method.ts';
import * as method from '../../../src/rpc/methods/prepared-query.ts';
import { preparedQueryEndpoints } from '../../../src/server/endpoints/prepared-query.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { serviceInstances } from '../../../src/state/store/index.ts';
import { simulatedServer } from '../../support/store/simulated-server.ts';
import { StoreHarness, sessionId } from '../../support/store/store-harness.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const ORIGIN = { remote: null, signal: new AbortController().signal };

const CUT_OFF = 'the link is down';

let store: StoreHarness;
/** Responses of other datacenters; a string is the error of an unreachable one. */
let remotes: Readonly<Record<string, readonly string[] | string>>;
let asked: string[];
let chance: number;
let drawn = 0;

beforeEach(() => {
  store = new StoreHarness();
  remotes = {};
  asked = [];
  chance = 0.999;
  for (const name of ['a', 'b', 'c']) {
    store.node(name, { Address: `10.0.0.${name.charCodeAt(0)}`, NodeMeta: { rack: name } });
    store.service(name, { Service: 'db', Tags: ['Primary', name], Meta: { v: name } });
  }
});

function deps() {
  return simulatedServer({
    state: store,
    clock: new ManualClock(),
    random: { float: () => chance, uint32: () => 0, bytes: (n) => new Uint8Array(n).fill(++drawn) },
    datacenters: () => ['dc1', ...Object.keys(remotes)],
    isCutOff: (name: string) => remotes[name] === CUT_OFF,
    rpc: {
      call: async (_: unknown, request: { readonly Datacenter: string }) => {
        asked.push(request.Datacenter);
        const answer = remotes[request.Datacenter] ?? [];
        if (typeof answer === 'string') throw new RpcError(answer);
        const Nodes = answer.map((name) => ({ Node: { Node: name }, Service: null, Checks: null }));
        return { Nodes, Datacenter: request.Datacenter };
      },
    } as RpcCaller,
  });
}

function call<Request, Reply>(to: RpcMethod<Request, Reply>, request: Request): Promise<Reply> {
  const served = preparedQueryEndpoints(deps()).find((one) => one.method.name === to.name);
  return served?.handle(request, ORIGIN) as Promise<Reply>;
}

function create(service: Partial<ServiceQuery>, more: Partial<PreparedQuery> = {}) {
  const Service = ServiceQuery.of({ Service: 'db', ...service });
  const Query = PreparedQuery.of({ Name: 'q', Service, ...more });
  return call(method.PREPARED_QUERY_APPLY, PreparedQueryRequest.of({ Op: 'create', Query }));
}

function execute(
  name: string,
  more: Partial<PreparedQueryExecuteRequest> = {},
): Promise<PreparedQueryExecuteResponse> {
  const Agent = { Datacenter: 'dc1', Segment: '', Node: 'b', Ip: '', DisableNode: false };
  const request = PreparedQueryExecuteRequest.of({ QueryIDOrName: name, Agent, ...more });
  return call(method.PREPARED_QUERY_EXECUTE, request);
}

const names = ({ Nodes }: PreparedQueryExecuteResponse): readonly string[] =>
  (Nodes ?? []).map((one) => one.Node?.Node ?? '');
const sorted = async (reply: Promise<PreparedQueryExecuteResponse>) =>
  [...names(await reply)].sort();

/** Places nodes on a line. */
function place(places: Readonly<Record<string, number>>): void {
  const batch = Object.entries(places).map(([Node, at]) => ({
    Node,
    Segment: '',
    Coord: { Vec: [at, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height: 0 },
  }));
  store.apply(COMMAND_TYPES.CoordinateBatchUpdate, Coordinates, batch);
}

describe('many instances of a node with many checks', () => {
  beforeEach(async () => {
    const Output = 'x'.repeat(65_536);
    for (let at = 0; at < 100; at++) store.check('a', { CheckID: `n${at}`, Output });
    for (let at = 0; at < 1_000; at++) store.service('a', { Service: 'web', ID: `web${at}` });
    store.check('a', { CheckID: 'own', ServiceID: 'web0' });
    await create({ Service: 'web' });
  });

  it('keep no list of those checks each', () => {
    const [first] = serviceInstances(store.view, { service: 'web' }).result;
    expect(first?.Checks).toHaveLength(101);
    expect(first?.Checks?.at(-1)?.CheckID).toBe('own');
    expect(first?.Checks).not.toBe(first?.Checks);
  });

  it('are refused in one answer, and served with a limit', async () => {
    await expect(execute('q')).rejects.toThrow('the answer of this query is too large');
    expect(names(await execute('q', { Limit: 5 }))).toHaveLength(5);
  });
});

describe('which instances', () => {
  it('are not critical, or only passing ones, without the ignored checks', async () => {
    store.check('a', { CheckID: 'x', Status: 'critical' });
    store.check('b', { CheckID: 'y', Status: 'warning' });
    await create({});
    expect(await sorted(execute('q'))).toEqual(['b', 'c']);
    await create({ OnlyPassing: true }, { Name: 'passing' });
    expect(await sorted(execute('passing'))).toEqual(['c']);
    await create({ OnlyPassing: true, IgnoreCheckIDs: ['x', 'y'] }, { Name: 'ignoring' });
    expect(await sorted(execute('ignoring'))).toEqual(['a', 'b', 'c']);
  });

  it('have the tags and metadata, and none of the tags with !', async () => {
    await create({ Tags: ['PRIMARY', '!A'] });
    expect(await sorted(execute('q'))).toEqual(['b', 'c']);
    await create({ NodeMeta: { rack: 'a' } }, { Name: 'node' });
    expect(await sorted(execute('node'))).toEqual(['a']);
    await create({ ServiceMeta: { v: 'c' } }, { Name: 'service' });
    expect(await sorted(execute('service'))).toEqual(['c']);
  });

  it('are the proxies when Connect is requested', async () => {
    store.service('c', {
      Service: 'db-proxy',
      Kind: 'connect-proxy',
      Proxy: ConnectProxyConfig.of({ DestinationServiceName: 'db' }),
    });
    await create({});
    const { Nodes } = await execute('q', { Connect: true });
    expect(Nodes?.map((one) => one.Service?.Service)).toEqual(['db-proxy']);
  });
});

describe('in which order', () => {
  it('is shuffled by the given random source', async () => {
    await create({});
    expect(names(await execute('q'))).toEqual(['a', 'b', 'c']);
    chance = 0;
    expect(names(await execute('q'))).toEqual(['b', 'c', 'a']);
  });

  it('is by distance, the requesting node first, up to the limit', async () => {
    place({ a: 0, b: 1, c: 3 });
    await create({ Near: '_agent' });
    expect(names(await execute('q'))).toEqual(['b', 'a', 'c']);
    const from = (Node: string, Ip = '') => ({
      Source: { Datacenter: '', Segment: '', Node, Ip, DisableNode: false },
    });
    expect(names(await execute('q', from('c')))).toEqual(['c', 'b', 'a']);
    expect(names(await execute('q', { ...from('c'), Limit: 2 }))).toEqual(['c', 'b']);
    expect(names(await execute('q', from('_ip', '10.0.0.97')))).toEqual(['a', 'b', 'c']);
    expect(names(await execute('q', from('_ip', '10.9.9.9')))).toEqual(['a', 'b', 'c']);
  });
});

describe('failover', () => {
  it('tries the nearest datacenters, then the listed ones, until one has instances', async () => {
    remotes = { dc2: [], dc3: 'No path to datacenter', dc4: ['far'], dc5: ['never'] };
    await create({
      Service: 'none',
      Failover: {
        NearestN: 1,
        Datacenters: ['nowhere', 'dc3', 'dc2', 'dc4', 'dc5'],
        Targets: null,
      },
    });
    const reply = await execute('q');
    expect(asked).toEqual(['dc2', 'dc3', 'dc4']);
    expect([names(reply), reply.Datacenter, reply.Failovers]).toEqual([['far'], 'dc4', 3]);
  });

  it('skips a datacenter whose link is down, and gives its place to the next nearest', async () => {
    remotes = { dc2: CUT_OFF, dc3: ['far'] };
    await create({
      Service: 'none',
      Failover: { NearestN: 1, Datacenters: ['dc2'], Targets: null },
    });
    const reply = await execute('q');
    expect(asked).toEqual(['dc3']);
    expect([names(reply), reply.Datacenter, reply.Failovers]).toEqual([['far'], 'dc3', 1]);
  });

  it('is not used if there are local instances', async () => {
    remotes = { dc2: ['far'] };
    await create({ Failover: { NearestN: 3, Datacenters: null, Targets: null } });
    expect((await execute('q')).Failovers).toBe(0);
    expect(asked).toEqual([]);
  });
});

describe('which query', () => {
  const Template = { Type: 'name_prefix_match', Regexp: '', RemoveEmptyTags: false };
  const explain = async (name: string): Promise<string> => {
    const request = PreparedQueryExecuteRequest.of({ QueryIDOrName: name });
    const { Query } = await call(method.PREPARED_QUERY_EXPLAIN, request);
    return Query.Service.Service;
  };

  it('is the one with this name, else the template with the longest matching prefix', async () => {
    await create({ Service: 'any-${name.full}' }, { Name: '', Template });
    await create({ Service: 'geo-${name.suffix}' }, { Name: 'geo-', Template });
    await create({ Service: 'exact' }, { Name: 'geo-db' });
    expect(await explain('geo-web')).toBe('geo-web');
    expect(await explain('GEO-DB')).toBe('exact');
    expect(await explain('other')).toBe('any-other');
  });

  it('is rejected by its ID if it is a template, and a second one without a name', async () => {
    const id = await create({ Service: '${name.full}' }, { Name: 't', Template });
    await expect(execute(id)).rejects.toThrow('templates can only be resolved up by name');
    await expect(execute('none')).rejects.toThrow('Query not found');
    await expect(execute('')).rejects.toThrow('Missing Query ID');
  });

  it('is deleted with its session', async () => {
    const session = sessionId(1);
    store.session('create', { ID: session, Node: 'a', Behavior: 'release' });
    const id = await create({}, { Name: '', Session: session });
    expect(names(await execute(id))).toHaveLength(3);
    store.session('destroy', { ID: session });
    await expect(execute(id)).rejects.toThrow('Query not found');
  });

  it.each([
    [
      { Failover: { NearestN: -1, Datacenters: null, Targets: null } },
      {},
      "Bad NearestN '-1', must be >= 0",
    ],
    [{ NodeMeta: { 'a b': '' } }, {}, 'Key contains invalid characters'],
    [{}, { DNS: { TTL: '-1s' } }, "DNS TTL '-1000000000', must be >=0"],
    [{}, { Token: '<hidden>' }, 'a query definition with a redacted token was submitted'],
    [{}, { Name: '', Session: sessionId(9) }, `invalid session "${sessionId(9)}"`],
    [
      { Service: '${x}' },
      { Template },
      "failed compiling template: Bad evaluation for '${x}' in Service.Service: 1:3: unknown variable accessed: x",
    ],
  ])('is rejected: %j %j', async (service, more, text) => {
    await expect(create(service, more)).rejects.toThrow(text);
  });
});
