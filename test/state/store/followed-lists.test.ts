/**
 * Lists that are kept up to date equal those that are built from nothing, byte for byte and with
 * their indexes, after random writes. The seeds are fixed.
 */

import { describe, expect, it } from 'vitest';
import { PolicyAuthorizer } from '../../../src/acl/authorizer.ts';
import { parseRules } from '../../../src/acl/parse.ts';
import { itemMemoOf } from '../../../src/base/item-memo.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import {
  ConnectProxyConfig,
  NodeService,
  ServiceDumpRequest,
  ServiceSpecificRequest,
} from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import { CATALOG_LIST_SERVICES } from '../../../src/rpc/methods/catalog.ts';
import { HEALTH_SERVICE_NODES } from '../../../src/rpc/methods/health.ts';
import { INTERNAL_SERVICE_DUMP } from '../../../src/rpc/methods/internal.ts';
import { followedLists } from '../../../src/state/store/followed-lists.ts';
import { JOURNAL_BYTES_MAX } from '../../../src/state/store/journal.ts';
import { partedByNode } from '../../../src/state/store/parts.ts';
import { checkServiceNodes, serviceInstances } from '../../../src/state/store/read/health.ts';
import { FEW_INSTANCES_MAX, listServices } from '../../../src/state/store/read/service-names.ts';
import { same } from '../../../src/state/store/same.ts';
import type { StoreSource } from '../../../src/state/store/store.ts';
import { importedServicesTable, servicesTable } from '../../../src/state/store/tables.ts';
import { deleteService } from '../../../src/state/store/write/service.ts';
import { cacheBytesMax } from '../../../src/world/cache-limits.ts';
import { createSeededRandom, type SeededRandom } from '../../../src/world/simulated/random.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { pick } from '../../support/choices.ts';
import { CatalogReaders } from '../../support/store/catalog-readers.ts';
import { once, StoreHarness, sessionId } from '../../support/store/store-harness.ts';

const READ_ALL = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
const RIGHTS = new Map(
  Object.entries({
    all: READ_ALL,
    nodes: 'node_prefix "n1" { policy = "read" } service_prefix "" { policy = "read" }',
    web: 'node_prefix "" { policy = "read" } service "web" { policy = "read" }',
    none: '',
  }).map(([token, policy]) => [token, new PolicyAuthorizer([parseRules(policy)], 'deny')]),
);
const TOKENS = ['all', 'all', ...RIGHTS.keys()];

const NODES = Array.from({ length: 24 }, (_, at) => `n${at}`);
/** Another spelling, names that contain the separator of keys, and names at both ends. */
const ODD_NODES = ['N3', 'n1\0x', 'a', 'zü'];
const NAMES = ['web', 'web', 'Web', 'db', 'web\0n2', 'web-proxy'];
const IDS = ['web', 'web-proxy', 'other'];

const TARGETS = [
  ...['', 'passing', 'tag=a', 'node-meta=rack:1', 'filter=Service.Port==1', 'near=n1'].map(
    (query) => `health/service/web?${query}`,
  ),
  'health/service/web?filter=Checks.Status==critical',
  'health/connect/web?',
  'health/checks/web?',
  'health/checks/web?node-meta=rack:1',
  'health/state/any?',
  'health/state/passing?node-meta=rack:0',
  'catalog/nodes?',
  'catalog/nodes?filter=Meta.rack==1',
  'catalog/service/web?tag=b',
  'catalog/connect/web?',
  'catalog/services?',
  'catalog/services?node-meta=rack:1',
  'catalog/services?filter=ServicePort==1',
  'internal/ui/services?index=1',
  'internal/ui/services?index=1&filter=Service.Port==1',
].flatMap((path) => [`/v1/${path}`, `/v1/${path}&peer=east`]);

type Question = (readers: CatalogReaders, token: string) => Promise<string>;

const WEB = ServiceSpecificRequest.of({ ServiceName: 'web' });
const PROXIES = ServiceDumpRequest.of({ UseServiceKind: true, ServiceKind: 'connect-proxy' });
const QUESTIONS: readonly (readonly [string, Question])[] = [
  ...TARGETS.map((target): [string, Question] => [target, (r, token) => r.http(target, token)]),
  ['instances', (r, Token) => r.rpc(HEALTH_SERVICE_NODES, { ...WEB, Token })],
  ['proxies', (r, Token) => r.rpc(INTERNAL_SERVICE_DUMP, { ...PROXIES, Token })],
  ['names', (r, Token) => r.rpc(CATALOG_LIST_SERVICES, DCSpecificRequest.of({ Token }))],
  ['A', (r, token) => r.dns({ name: 'web.service.consul', type: 'A' }, token)],
  ['SRV', (r, token) => r.dns({ name: 'web.service.consul', type: 'SRV' }, token)],
  ['node at', (r, token) => r.dns({ name: '1.0.2.10.in-addr.arpa', type: 'PTR' }, token)],
  ['service at', (r, token) => r.dns({ name: '1.0.1.10.in-addr.arpa', type: 'PTR' }, token)],
  ['SRV by tag', (r, token) => r.dns({ name: 'a.web.service.consul', type: 'SRV' }, token)],
];

function proxy(DestinationServiceName: string): Partial<NodeService> {
  return { Kind: 'connect-proxy', Proxy: ConnectProxyConfig.of({ DestinationServiceName }) };
}

/** A service with a check and a proxy on each node. */
function filled(peers: readonly string[]): StoreHarness {
  const store = new StoreHarness();
  for (const PeerName of peers) {
    for (const [at, Node] of NODES.entries()) {
      const node = { PeerName, Address: `10.0.0.${at}`, NodeMeta: { rack: `${at % 2}` } };
      const Service = NodeService.of({ ID: 'web', Service: 'web', Tags: ['a'], Port: at % 2 });
      const Check = HealthCheck.of({ Node, CheckID: 'c', ServiceID: 'web', Status: 'passing' });
      store.node(Node, { ...node, Service, Check });
      const sidecar = NodeService.of({ ID: 'web-proxy', Service: 'web-proxy', ...proxy('web') });
      store.node(Node, { ...node, Service: sidecar });
    }
  }
  return store;
}

/** Some of them are refused, such as a check of a missing instance. */
function randomWrite(store: StoreHarness, random: SeededRandom, PeerName: string): void {
  const any = <T>(...choices: T[]): T => pick(random, choices);
  const Node = pick(random, any(NODES, NODES, NODES, ODD_NODES));
  const kept = { PeerName, SkipNodeUpdate: true };
  const service = () => {
    const Connect = { ...NodeService.zero().Connect, Native: true };
    const Service = NodeService.of({
      ID: any(...IDS),
      Service: any(...NAMES),
      Tags: any(null, ['a'], ['B', 'a']),
      Port: any(0, 1),
      Weights: { Passing: any(1, 5), Warning: 2 },
      Address: any('', '10.1.0.1', 'n2.node.consul'),
      ...any({}, {}, { Connect }, proxy('web'), proxy('db')),
    });
    store.node(Node, { ...kept, Service });
  };
  const check = () => {
    const Status = any('passing', 'warning', 'critical');
    const ServiceID = any('', 'web', ...IDS);
    store.node(Node, {
      ...kept,
      Check: HealthCheck.of({ Node, CheckID: any('c', 'd'), ServiceID, Status }),
    });
  };
  const node = () => {
    // A known ID renames its node.
    const ID = any('', '', sessionId(1));
    store.node(Node, {
      PeerName,
      ID,
      Address: any('10.2.0.1', '10.2.0.2'),
      NodeMeta: { rack: any('0', '1') },
    });
  };
  const removal = () =>
    store.deregister({ Node, PeerName, ...any({}, { ServiceID: any(...IDS) }, { CheckID: 'c' }) });
  any<() => unknown>(service, service, check, check, node, removal)();
}

/** The same store, for which nothing is kept yet. */
function unkept(store: StoreSource): StoreSource {
  const nothing = () => () => {};
  return { view: () => store.view(), watch: nothing, keep: nothing, follow: nothing };
}

/** A seed takes a second, and many times that on a busy machine. */
const LIMIT = { timeout: 120_000 };

it.each([1, 2, 3])('answers equal those built from nothing (seed %i)', LIMIT, async (seed) => {
  const random = createSeededRandom(seed);
  const harness = filled(['', 'east']);
  const snapshot = harness.state();
  const keeping = new CatalogReaders(harness.store, RIGHTS);
  for (let round = 0; round < 16; round++) {
    const fresh = new CatalogReaders(unkept(harness.store), RIGHTS);
    for (const [name, ask] of QUESTIONS) {
      // Lists fall behind by different numbers of writes.
      if (round > 0 && random.float() < 0.3) continue;
      const token = pick(random, TOKENS);
      const made = await ask(fresh, token);
      if (name.startsWith('/')) expect(made, name).toMatch(/^200 /);
      expect(await ask(keeping, token), `${name} as ${token} in round ${round}`).toBe(made);
    }
    expect(followedLists(harness.store).bytes).toBeGreaterThan(0);
    if (round === 8) await harness.fsm.restore(once(snapshot), harness.index);
    for (let left = 5; left > 0; left--)
      randomWrite(harness, random, pick(random, ['', '', 'east']));
  }
});

it('filtered names follow the tags of a large service, also through a restore', LIMIT, async () => {
  const random = createSeededRandom(6);
  const any = <T>(...choices: T[]): T => pick(random, choices);
  const harness = new StoreHarness();
  for (const PeerName of ['', 'east']) {
    // With the random instances, it crosses the limit in both directions.
    for (let at = 1; at < FEW_INSTANCES_MAX; at++) {
      const Service = NodeService.of({ ID: 'web', Service: 'web', Tags: ['usual'] });
      harness.node(`usual-${at}`, { PeerName, Service });
    }
  }
  const keeping = new CatalogReaders(harness.store, RIGHTS);
  for (let round = 0; round < 120; round++) {
    if (round === 60) await harness.fsm.restore(once(harness.state()), harness.index);
    const [Node, PeerName] = [any('a', 'n1', 'N1', 'zü'), any('', 'east')];
    const Tags = any(null, ['a'], ['a', 'a'], ['B', 'a'], ['usual']);
    const name = round % 20 === 0 ? any(...NAMES) : 'web';
    const Service = NodeService.of({ ID: 'web', Service: name, Tags, Port: any(0, 1) });
    const node = { PeerName, NodeMeta: { rack: any('0', '1') } };
    if (round % 7 === 0) harness.deregister({ Node, PeerName });
    else harness.node(Node, { ...node, Service: any(Service, Service, null) });
    const fresh = new CatalogReaders(unkept(harness.store), RIGHTS);
    for (const query of ['node-meta=rack:1', 'filter=ServicePort==0', 'filter=ServicePort==1']) {
      const [path, token] = [`/v1/catalog/services?${query}&peer=${PeerName}`, any(...TOKENS)];
      const made = await fresh.http(path, token);
      expect(made).toMatch(/^200 /);
      expect(await keeping.http(path, token), `${path} in round ${round}`).toBe(made);
    }
  }
});

it('the groups of instances equal a count of the rows, also after undone writes and a restore', async () => {
  const random = createSeededRandom(5);
  const harness = filled(['', 'east']);
  for (let round = 1; round <= 200; round++) {
    if (round === 100) await harness.fsm.restore(once(harness.state()), harness.index);
    harness.store.dryRun((tx) => deleteService(tx, pick(random, NODES), pick(random, IDS)));
    randomWrite(harness, random, pick(random, ['', 'east']));
    if (round % 10 > 0) continue;
    for (const table of [servicesTable, importedServicesTable]) {
      for (const grouping of table.groupings) {
        const counted: Record<string, number> = {};
        for (const { key } of harness.view
          .scan(table, '')
          .flatMap((row) => grouping.groupOf(row) ?? [])) {
          counted[key] = (counted[key] ?? 0) + 1;
        }
        const kept = harness.view.scan(grouping, '').map(({ key, rows }) => [key, rows]);
        expect(Object.fromEntries(kept), `${grouping.name}, round ${round}`).toEqual(counted);
      }
    }
    // A filter makes it read each instance.
    const names = (passes: (() => true) | null) =>
      new Map(atOnce(listServices(harness.view, { passes }).result.all()));
    expect(names(null)).toEqual(names(() => true));
  }
});

function readWeb({ store, view }: StoreHarness, question = 'web') {
  const { result } = serviceInstances(view, { service: 'web' });
  const list = partedByNode(result, ({ Node }) => Node?.Node ?? '');
  return followedLists(store).read({
    question,
    peer: '',
    view,
    list: list as NonNullable<typeof list>,
  });
}

it('reads that overlap with writes, restores and each other show the view that they began with', async () => {
  const random = createSeededRandom(4);
  const harness = filled(['']);
  const snapshot = harness.state();
  const running = new Map<ReturnType<typeof readWeb>, readonly unknown[]>();
  let ended = 0;
  for (let round = 1; round <= 400; round++) {
    if (round % 100 === 0) await harness.fsm.restore(once(snapshot), harness.index);
    randomWrite(harness, random, '');
    running.set(readWeb(harness), checkServiceNodes(harness.view, { service: 'web' }).result);
    for (const [steps, expected] of running) {
      const step = random.float() < 0.5 ? steps.next() : undefined;
      if (step?.done !== true) continue;
      expect(same(step.value, expected), `round ${round}`).toBe(true);
      running.delete(steps);
      ended += 1;
    }
  }
  expect(ended).toBeGreaterThan(300);
});

describe('memory', () => {
  const weighing = (bytes: number) => ({
    maker: {},
    key: '',
    derive: () => 1,
    bytesOf: () => bytes,
  });

  it('is not taken for a short list', () => {
    const harness = new StoreHarness();
    harness.service('n1', { Service: 'web' });
    expect(atOnce(readWeb(harness))).toHaveLength(1);
    expect(followedLists(harness.store).bytes).toBe(0);
  });

  it('stays within its limit, with what is derived from items', () => {
    const bytesMax = cacheBytesMax('lists');
    const harness = filled(['']);
    const lists = followedLists(harness.store);
    for (let at = 0; at < 10; at++) {
      atOnce(readWeb(harness, `question ${at}`));
      const items = atOnce(readWeb(harness, `question ${at}`));
      const derive = itemMemoOf(items)?.deriving(weighing(bytesMax / 20));
      for (const item of items) expect(derive?.(item)).toBe(1);
      expect(lists.bytes).toBeGreaterThan(bytesMax / 4);
      expect(lists.bytes).toBeLessThanOrEqual(bytesMax);
    }
  });

  it('does not grow while items are replaced', () => {
    const harness = filled(['']);
    const how = weighing(1000);
    atOnce(readWeb(harness));
    const sizes = Array.from({ length: 20 }, (_, Port) => {
      harness.service('n1', { Service: 'web', Port });
      const items = atOnce(readWeb(harness));
      for (const item of items) itemMemoOf(items)?.deriving(how)(item);
      return followedLists(harness.store).bytes;
    });
    expect(new Set(sizes).size).toBe(1);
  });

  it('is freed when the journal no longer reaches a list, which is then read again', () => {
    const harness = filled(['']);
    atOnce(readWeb(harness));
    harness.deregister({ Node: 'n1' });
    for (let at = 0; at < 9; at++) harness.node(`${at}`.repeat(JOURNAL_BYTES_MAX / 8));
    expect(followedLists(harness.store).bytes).toBe(0);
    expect(atOnce(readWeb(harness))).toHaveLength(NODES.length - 1);
  });
});
