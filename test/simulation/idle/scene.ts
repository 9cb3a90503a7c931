/**
 * A place in which nothing happens: a site or a spoke named `shop`, with a port to the hub, a share of keys
 * and an open but silent session. Its hub has two gateways, and takes writes that do not concern it.
 */

import { expect } from 'vitest';
import { DAY_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { LinkSettings } from '../../../src/world/simulated/links.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { SiteScene } from '../sites/scene.ts';
import { LineMeter } from './line-meter.ts';

/** `.ci/before-release` plays the whole day, and other runs extrapolate. */
export const IDLE_MS = process.env['MOBIUS_FIXED_SEEDS'] === 'all' ? DAY_MS : 30 * MINUTE_MS;
/** What the line of each kind of place may carry in a day. */
const DAILY_BYTES_MAX = { site: 3e6, spoke: 30e6 };
/** A NAT may forget a flow that has been unused for this long. */
const NAT_MS = MINUTE_MS;
const SETTLING_MS = 3 * MINUTE_MS;
const WRITE_EVERY_MS = 30 * SECOND_MS;

export interface IdleOptions {
  readonly kind: 'site' | 'spoke';
  readonly seed?: number;
  /** The line between the shop and the hub. */
  readonly line?: Partial<LinkSettings>;
  /** Called before the shop starts, for its settings. */
  readonly prepare?: (shop: InvitedHost) => void;
}

export interface IdlePlace {
  readonly scene: SiteScene;
  readonly shop: InvitedHost;
  /** The hub's second server with a gateway. */
  readonly second: InvitedHost;
  /** It counts from the moment at which the place has settled. */
  readonly meter: LineMeter;
  readonly session: { readonly isOpen: boolean };
}

export async function openIdlePlace(options: IdleOptions): Promise<IdlePlace> {
  const { kind, seed = 1, line, prepare } = options;
  // Gossip between datacenters crosses the line, so it has its default pace.
  const gossip = ['gossip_wan.gossip_interval', '500ms'] as const;
  const scene = await SiteScene.of(seed, Object.fromEntries([gossip]));
  const { hub, simulation } = scene;
  const [second, shop] = [scene.host('hub-2', 'gateway'), scene.host('shop-1', 'dials out')];
  for (const host of [second, shop]) host.settings.set(...gossip);
  prepare?.(shop);
  const meter = new LineMeter(simulation, [shop.name]);
  if (line) simulation.network.link(shop.name, [hub.name, second.name], line);
  await scene.add(second, 'kind=server&name=hub-2');
  await (kind === 'site' ? scene.site('shop', shop) : scene.add(shop, 'kind=datacenter&name=shop'));
  const token = kind === 'site' ? await scene.tokenOf(shop) : scene.token;
  const Allow = [kind === 'site' ? 'till@shop' : 'till'];
  await scene.serve(hub, 5432);
  await scene.json(hub, 'PUT', '/v1/agent/expose/stock', { Port: 5432, Allow });
  const port = { As: 'till', Service: 'stock', Datacenter: 'hub' };
  await scene.eventually(() => scene.json(shop, 'PUT', '/v1/agent/reach/15432', port, token));
  await scene.json(hub, 'PUT', '/v1/kv/prices/milk', '1');
  await scene.eventually(() =>
    scene.json(hub, 'PUT', '/v1/operator/kv-shares?prefix=prices/&to=shop'),
  );
  await scene.eventually(() => scene.json(shop, 'GET', '/v1/kv/prices/milk', undefined, token));
  await scene.reaches(shop, 15_432, hub);
  await simulation.run(SETTLING_MS / 2);
  const session = await scene.connect(shop, 15_432);
  expect(session.answer).toBe(hub.name);
  await simulation.run(SETTLING_MS / 2);
  meter.reset();
  return { scene, shop, second, meter, session };
}

/** Lets time pass, in which the hub gets keys that nobody shares, and services that nobody calls. */
export async function stayIdle({ scene }: IdlePlace, durationMs = IDLE_MS): Promise<void> {
  const { hub, simulation } = scene;
  const endMs = simulation.nowMs + durationMs;
  for (let turn = 0; simulation.nowMs < endMs; turn += 1) {
    await scene.json(hub, 'PUT', `/v1/kv/orders/${turn % 10}`, `${simulation.nowMs}`);
    const service = { Name: `job-${turn % 10}`, Port: 1 + turn };
    await scene.json(hub, 'PUT', '/v1/agent/service/register', service);
    await simulation.run(WRITE_EVERY_MS);
  }
}

/** The line has carried no more than its budget, on connections that a NAT keeps and that have lasted. */
export function expectWithinBudget({ meter, session }: IdlePlace, kind: IdleOptions['kind']): void {
  expect(meter.dailyBytes, meter.describe()).toBeLessThanOrEqual(DAILY_BYTES_MAX[kind]);
  expect(meter.longestPauseMs).toBeLessThan(NAT_MS);
  if (kind === 'site') expect(meter.dials).toBe(0);
  expect(session.isOpen).toBe(true);
}
