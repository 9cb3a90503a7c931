/**
 * Faults of an ordinary week, and what `mobius status` says of each: it leaves green soon, names the
 * fault first and as one problem, and is green again when the fault is mended. The faults between two
 * datacenters that were set up by hand are in `table.ts`.
 */

import { expect } from 'vitest';
import type { ShownOverview } from '../../../src/cli/status-text.ts';
import { type HostName, PORTS, type StartedLab } from './started-lab.ts';

type Step = (lab: StartedLab) => Promise<unknown>;

export interface StatusRow {
  readonly name: string;
  /** Where `status` is run; hub-1 unless given. */
  readonly at?: HostName;
  readonly key: string | RegExp;
  readonly health: 'critical' | 'warning' | 'unknown';
  readonly cause: RegExp;
  /** The key of the critical problem that stands before it, because the fault has ended all calls to a service. */
  readonly outage?: string;
  /** Other problems that the fault truly causes, by their keys. */
  readonly also?: readonly RegExp[];
  /** It needs a build of an earlier release. */
  readonly needsEarlier?: true;
  readonly make: Step;
  /** What goes on during the fault, such as calls. It runs before each look. */
  readonly meanwhile?: Step;
  /** Further expectations of the overview that names the fault. */
  readonly shows?: (overview: ShownOverview) => void;
  readonly mend: Step;
}

const INTENTION = '/v1/connect/intentions/exact?source=orders&destination=stock';
const allow: Step = (lab) => lab.must('hub-1', 'PUT', INTENTION, { Action: 'allow' });
const callStock: Step = (lab) => lab.call('app-1', PORTS.toStock);
const agent =
  (host: HostName, path: string, body?: object): Step =>
  (lab) =>
    lab.must(host, 'PUT', `/v1/agent/${path}`, body);

function rowOf({ Sites }: ShownOverview, name: string) {
  return Sites.find(({ Name }) => Name === name);
}

function killed(host: HostName): Pick<StatusRow, 'make' | 'mend'> {
  return { make: (lab) => lab.kill(host), mend: (lab) => lab.start(host) };
}

function cut(host: HostName): Pick<StatusRow, 'make' | 'mend'> {
  return {
    make: (lab) => lab.setNetwork(host, 'cut'),
    mend: (lab) => lab.setNetwork(host, 'whole'),
  };
}

function stopped(host: HostName, port: number): Pick<StatusRow, 'make' | 'mend'> {
  return {
    make: (lab) => lab.setProgram(host, port, 'stopped'),
    mend: (lab) => lab.setProgram(host, port, 'running'),
  };
}

function nodeCheck(Status: string): Pick<StatusRow, 'make' | 'mend'> {
  return {
    make: agent('app-1', 'check/register', { Name: 'memory', TTL: '24h', Status }),
    mend: agent('app-1', 'check/deregister/memory'),
  };
}

const SERVICES: readonly StatusRow[] = [
  {
    name: 'a service in a spoke is stopped, and is still called',
    key: 'service.failing:shop:stock',
    health: 'critical',
    cause: /^The service stock fails on shop-1 in shop\. Nothing listens on port 9003\.$/,
    ...stopped('shop-1', PORTS.stock),
    meanwhile: callStock,
    shows: (all) =>
      expect(rowOf(all, 'shop')?.Services).toEqual({ Total: 1, Failing: 1, Unknown: 0 }),
  },
  {
    name: 'a service on a client agent is stopped, as a spoke sees it',
    at: 'shop-1',
    key: 'service.failing:hub:orders',
    health: 'critical',
    cause: /^The service orders fails on app-1 in hub\./,
    ...stopped('app-1', PORTS.orders),
  },
  {
    name: 'one of two instances fails',
    key: 'service.degraded:hub:cache',
    health: 'warning',
    cause: /^The service cache fails on hub-2 in hub\..* Other instances take its calls\.$/,
    async make(lab) {
      await lab.register('app-1', 'cache', 'passing');
      await lab.register('hub-2', 'cache', 'critical');
    },
    mend: agent('hub-2', 'check/pass/service:cache'),
  },
  {
    name: 'the check of a service warns',
    at: 'app-1',
    key: 'service.degraded:plant:press',
    health: 'warning',
    cause: /^The service press warns on plant-1 in plant\./,
    make: (lab) => lab.register('plant-1', 'press', 'warning'),
    mend: agent('plant-1', 'service/deregister/press'),
  },
  {
    name: 'a service is in maintenance',
    key: 'service.maintenance:shop:stock',
    health: 'warning',
    cause: /^The service stock is in maintenance on shop-1 in shop\.$/,
    make: agent('shop-1', 'service/maintenance/stock?enable=true'),
    mend: agent('shop-1', 'service/maintenance/stock?enable=false'),
  },
];

const CALLS: readonly StatusRow[] = [
  {
    name: 'an intention is deleted while nothing calls',
    key: 'calls.denied:orders:stock',
    outage: 'service.unreachable:hub:stock',
    health: 'warning',
    cause: /^orders may not call stock: no intention allows it\.$/,
    make: (lab) => lab.must('hub-1', 'DELETE', INTENTION),
    mend: allow,
  },
  {
    name: 'an intention denies calls that go on',
    key: 'calls.denied:orders:stock',
    outage: 'service.unreachable:hub:stock',
    health: 'warning',
    cause: /^orders may not call stock: the intention orders => stock denies it\.$/,
    make: (lab) => lab.must('hub-1', 'PUT', INTENTION, { Action: 'deny' }),
    meanwhile: callStock,
    shows: (all) => expect(rowOf(all, 'shop')?.Calls?.Refused).toBeGreaterThan(0),
    mend: allow,
  },
  {
    name: 'calls go to a service that runs nowhere',
    key: 'calls.no-instance:orders:ledger@hub',
    outage: 'service.unreachable:hub:ledger',
    health: 'warning',
    cause: /^orders in hub cannot call ledger: it has no healthy instance /,
    async make(lab) {
      await lab.must('hub-1', 'PUT', INTENTION.replace('stock', 'ledger'), { Action: 'allow' });
      await agent('app-1', `reach/${PORTS.toNowhere}`, { As: 'orders', Service: 'ledger' })(lab);
    },
    meanwhile: (lab) => lab.call('app-1', PORTS.toNowhere),
    mend: (lab) => lab.must('app-1', 'DELETE', `/v1/agent/reach/${PORTS.toNowhere}`),
  },
];

const NODES: readonly StatusRow[] = [
  {
    name: 'a client agent is dead',
    key: 'node.offline:hub:app-1',
    health: 'critical',
    cause: /^The node app-1 of hub is off or unreachable\. It runs .*orders/,
    ...killed('app-1'),
    shows: (all) => expect(rowOf(all, 'hub')?.Nodes).toEqual({ Total: 4, Failing: 1, Unknown: 0 }),
  },
  {
    name: 'a client agent was stopped',
    key: 'node.stopped:hub:app-1',
    health: 'warning',
    cause: /^The node app-1 of hub was stopped\.$/,
    make: (lab) => lab.stop('app-1'),
    mend: (lab) => lab.start('app-1'),
  },
  {
    name: 'a client agent is cut off, as it sees that itself',
    at: 'app-1',
    key: 'agent.cut-off:hub:app-1',
    health: 'critical',
    cause: /^No server of hub answers app-1: /,
    ...cut('app-1'),
  },
  {
    name: 'one of three servers is dead',
    key: 'node.offline:hub:hub-3',
    health: 'critical',
    cause: /^The server hub-3 of hub is off or unreachable\./,
    ...killed('hub-3'),
    shows: (all) => expect(rowOf(all, 'hub')?.Servers).toMatchObject({ Total: 3, Failing: 1 }),
  },
  {
    name: 'an operator has taken the vote of a dead server',
    key: 'node.offline:hub:hub-3',
    health: 'critical',
    cause: /^The server hub-3 of hub is off or unreachable\./,
    async make(lab) {
      await lab.kill('hub-3');
      await lab.eventually(async () => {
        await lab.must('hub-1', 'PUT', '/v1/agent/force-leave/hub-3');
        const path = '/v1/operator/raft/configuration';
        const { Servers } = await lab.must<{ Servers: object[] }>('hub-1', 'GET', path);
        expect(Servers).toHaveLength(2);
      });
    },
    mend: (lab) => lab.start('hub-3'),
  },
  {
    name: 'two of three servers are dead',
    key: 'leader.none:hub',
    health: 'critical',
    cause: /^hub has no leader\. Of its servers, hub-2 and hub-3 are off or unreachable\.$/,
    async make(lab) {
      for (const host of ['hub-2', 'hub-3'] as const) await lab.kill(host);
    },
    async mend(lab) {
      for (const host of ['hub-2', 'hub-3'] as const) await lab.start(host);
    },
  },
  {
    name: 'a node is in maintenance',
    key: 'node.maintenance:hub:app-1',
    health: 'warning',
    cause: /^The node app-1 of hub is in maintenance\. No call reaches .*orders/,
    make: agent('app-1', 'maintenance?enable=true'),
    mend: agent('app-1', 'maintenance?enable=false'),
  },
  {
    name: 'the check of a node fails',
    key: 'node.failing:hub:app-1',
    health: 'critical',
    cause: /^A check of the node app-1 of hub fails\. memory/,
    ...nodeCheck('critical'),
  },
  {
    name: 'the check of a node warns',
    key: 'node.degraded:hub:app-1',
    health: 'warning',
    cause: /^A check of the node app-1 of hub warns\./,
    ...nodeCheck('warning'),
  },
  {
    name: 'a node is too old',
    needsEarlier: true,
    key: 'release.too-old:hub',
    health: 'critical',
    cause: /^In hub, app-1 runs 1\.0\.0.* That is too old for \d/,
    make: async (lab) => lab.startEarlier?.('app-1'),
    mend: (lab) => lab.start('app-1'),
  },
];

const SITES: readonly StatusRow[] = [
  {
    name: 'a spoke is cut off',
    key: 'datacenter.offline:shop',
    health: 'critical',
    cause: /^shop is offline/,
    ...cut('shop-1'),
    meanwhile: callStock,
    shows(all) {
      const old = { State: 'offline', Report: 'old', LastSeen: expect.stringMatching(/Z$/) };
      expect(rowOf(all, 'shop')).toMatchObject({ ...old, Services: { Total: 1 } });
      for (const name of ['hub', 'plant']) {
        expect(rowOf(all, name)).toMatchObject({ Health: 'passing', Nodes: { Failing: 0 } });
      }
    },
  },
  {
    name: 'a spoke is cut off, as it sees that itself',
    at: 'shop-1',
    key: 'datacenter.cut-off:shop',
    health: 'critical',
    cause: /^shop is cut off from hub and plant\./,
    ...cut('shop-1'),
  },
  {
    name: 'a spoke is dead, as a third datacenter sees it',
    at: 'plant-1',
    key: 'datacenter.offline:shop',
    health: 'critical',
    cause: /^shop is offline: it has not connected to (hub|plant)\.$/,
    ...killed('shop-1'),
  },
  {
    name: 'a datacenter with a gateway is dead',
    key: 'datacenter.offline:plant',
    health: 'critical',
    cause: /^plant is offline\./,
    ...killed('plant-1'),
  },
  {
    name: 'a spoke is cloned',
    key: 'server.cloned:shop',
    health: 'critical',
    cause: /^Two hosts run as shop: /,
    make: (lab) => lab.startTwin(),
    mend: (lab) => lab.kill('twin'),
  },
  {
    name: 'a peer is dead',
    key: /^peering\.\w+:hub:acme$/,
    health: 'critical',
    cause: /acme/,
    ...killed('acme-1'),
    shows: (all) =>
      expect(rowOf(all, 'acme')).toMatchObject({ State: 'offline', Health: 'critical' }),
  },
  {
    name: 'the service of a peer fails',
    key: 'peering.service-failing:hub:acme',
    health: 'warning',
    cause: /^The peer acme has no healthy instance of payments\.$/,
    make: agent('acme-1', 'check/fail/service:payments'),
    mend: agent('acme-1', 'check/pass/service:payments'),
  },
  {
    name: 'a peer has ended the peering',
    key: 'peering.ended:hub:acme',
    health: 'warning',
    cause: /^The peer acme has ended its peering with hub\.$/,
    make: (lab) => lab.must('acme-1', 'DELETE', '/v1/peering/hub'),
    async mend(lab) {
      await lab.must('hub-1', 'DELETE', '/v1/peering/acme');
      await lab.peer();
    },
  },
];

const backUpPlant: Step = (lab) =>
  lab.eventually(() => lab.must('hub-1', 'PUT', '/v1/operator/backups?dc=plant'));

const STORES: readonly StatusRow[] = [
  {
    name: 'a store of backups fails',
    key: 'backup.failing:plant',
    health: 'warning',
    cause: /^Backups of plant in \S+ fail: /,
    async make(lab) {
      await lab.start('plant-1', { 'backup.directory': await lab.blockedPath('plant-1') });
      await backUpPlant(lab);
    },
    mend: (lab) => lab.start('plant-1'),
  },
  {
    name: 'backups are kept nowhere else',
    key: 'backup.no-copy:shop',
    health: 'warning',
    cause: /^shop has no copy of its backups elsewhere/,
    make: (lab) => lab.must('shop-1', 'PUT', '/v1/operator/backups?remove-keeper=hub'),
    shows: (all) => expect(rowOf(all, 'shop')?.Backup).toEqual({ Store: '', Time: '' }),
    mend: (lab) => lab.must('shop-1', 'PUT', '/v1/operator/backups?add-keeper=hub'),
  },
  {
    name: 'a disk is nearly full',
    key: 'disk.low:plant:plant-1',
    health: 'warning',
    cause: /^The disk of plant-1 in plant is nearly full\.$/,
    make: (lab) => lab.setDisk('plant-1', 'nearly full'),
    mend: (lab) => lab.setDisk('plant-1', 'roomy'),
  },
  {
    name: 'a disk is full',
    key: 'disk.unwritable:plant:plant-1',
    health: 'critical',
    cause: /^plant-1 in plant cannot write to \S+: ENOSPC\.$/,
    // It keeps the backups of hub.
    also: [/^backup\.failing:hub/],
    make: (lab) => lab.setDisk('plant-1', 'full'),
    mend: (lab) => lab.setDisk('plant-1', 'roomy'),
  },
  {
    name: 'the store of a datacenter is at its quota',
    key: /^store\.full:plant/,
    health: 'critical',
    cause: /^plant refuses writes that add data/,
    async make(lab) {
      for (let key = 0; key < 40; key += 1) {
        await lab.must('plant-1', 'PUT', `/v1/kv/large/${key}`, 'x'.repeat(500_000));
      }
      await lab.start('plant-1', { 'limits.store_max_bytes': 16 * 2 ** 20 });
    },
    mend: (lab) => lab.must('plant-1', 'DELETE', '/v1/kv/large?recurse'),
  },
];

export const STATUS_ROWS: readonly StatusRow[] = [
  ...SERVICES,
  ...CALLS,
  ...NODES,
  ...SITES,
  ...STORES,
];

/** In milliseconds, after the fault was made or mended. */
export interface Played {
  readonly leftGreenMs: number;
  readonly namedMs: number;
  readonly greenAgainMs: number;
}

/** Once the status names the fault, it must go on doing so for `stayMs`, before the fault is mended. */
export async function playStatusRow(lab: StartedLab, row: StatusRow, stayMs = 0): Promise<Played> {
  const { at = 'hub-1' } = row;
  const Key = typeof row.key === 'string' ? row.key : expect.stringMatching(row.key);
  await lab.untilWell(at);
  await row.make(lab);
  const madeMs = lab.now();
  let leftGreenMs: number | undefined;
  let namedMs: number | undefined;
  try {
    await lab.eventually(async () => {
      await row.meanwhile?.(lab);
      const overview = await lab.overview(at);
      if (overview.Health !== 'passing') leftGreenMs ??= lab.now() - madeMs;
      const [first, ...others] = overview.Problems.slice(row.outage ? 1 : 0);
      const all = overview.Problems.map(({ Key, Cause }) => `${Key}: ${Cause}`).join('\n');
      expect(first, all).toMatchObject({
        Key,
        Health: row.health,
        Cause: expect.stringMatching(row.cause),
      });
      expect(first?.Remedy).not.toBe('');
      namedMs ??= lab.now() - madeMs;
      expect(
        others.filter((one) => !row.also?.some((key) => key.test(one.Key))),
        all,
      ).toEqual([]);
      expect(overview.Problems[0]?.Key, all).toBe(row.outage ?? first?.Key);
      expect(overview.Health).toBe(row.outage ? 'critical' : row.health);
      row.shows?.(overview);
    }, 90_000);
    // Some causes are looked for only once a minute. They must be named in between, too.
    for (const endMs = lab.now() + stayMs; lab.now() < endMs; await lab.pause(5_000)) {
      await row.meanwhile?.(lab);
      expect((await lab.overview(at)).Problems.map((one) => one.Key)).toContainEqual(Key);
    }
  } finally {
    // The next rows share the federation.
    await row.mend(lab);
  }
  const greenAgainMs = await lab.untilWell(at);
  return { leftGreenMs: leftGreenMs ?? 0, namedMs: namedMs ?? 0, greenAgainMs };
}
