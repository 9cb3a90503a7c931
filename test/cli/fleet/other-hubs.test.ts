/** Goal: the files of two hubs share the intentions of a service, and neither touches the other's callers. */

import { expect, test } from 'vitest';
import type { LiveFleet, StoredIntentions } from '../../../src/cli/fleet/live.ts';
import { nameSource, withoutCallers } from '../../../src/cli/fleet/other-hubs.ts';
import { needsOtherFiles, planFleet } from '../../../src/cli/fleet/plan.ts';
import { parseFleetSource } from '../../../src/cli/fleet/source.ts';
import { INVENTORY_KEY, type Inventory } from '../../../src/model/fleet/keys.ts';
import { parseCaller } from '../../../src/model/intention/caller.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { EMPTY_HUB } from './live-fleets.ts';

const SITES = { hq: 'shop', west: 'kiosk' };
type Hub = keyof typeof SITES;

/** The intentions of `db` and the inventories, without the exports and lists that each hub has alone. */
class Federation {
  sources: StoredIntentions['Sources'] = [];
  readonly inventories = new Map<Hub, Inventory>();
  joined = new Map(Object.entries(SITES).map(([hub, site]) => [site, hub]));
  isCut = false;

  get allowed(): readonly string[] {
    return this.sources.flatMap((one) => (one.Action === 'allow' ? nameSource(one) : [])).sort();
  }

  /** Without `allow`, the file has no service. */
  plan(hub: Hub, allow: readonly string[] | undefined) {
    const file = {
      hub,
      group: { all: { sites: [SITES[hub]] } },
      service: allow && { db: { allow } },
    };
    const source = parseFleetSource('f', Buffer.from(JSON.stringify(file)));
    const own = this.inventories.get(hub);
    const Intentions = this.sources.map(({ Name, Peer = '', Action = '' }) => ({
      SourceName: Name,
      SourcePeer: Peer,
      DestinationName: 'db',
      Action,
    }));
    const live: LiveFleet = {
      ...EMPTY_HUB,
      access: { ...EMPTY_HUB.access, Intentions },
      intentions: new Map([['db', { Name: 'db', ModifyIndex: 1, Sources: this.sources }]]),
      keys: new Map(own && [[INVENTORY_KEY, { text: JSON.stringify(own), index: 1 }]]),
      joined: this.joined,
    };
    const read = this.isCut
      ? { unread: [hub === 'hq' ? 'west' : 'hq'] }
      : { otherFiles: new Map([...this.inventories].filter(([name]) => name !== hub)) };
    const plan = planFleet(source, needsOtherFiles(source, live) ? { ...live, ...read } : live);
    return { ...plan, conflicts: plan.conflicts.filter((text) => text.includes('intentions')) };
  }

  /** Makes the first `writes` of the three writes of a run. */
  apply(hub: Hub, allow: readonly string[] | undefined, writes = 3) {
    const plan = this.plan(hub, allow);
    expect(plan.conflicts).toEqual([]);
    this.inventories.set(hub, writes < 3 ? plan.pending : plan.final);
    const change = plan.changes.find(({ kind }) => kind === 'intentions');
    if (change === undefined || writes < 2) return plan;
    this.sources = [
      ...change.after.map((caller) => ({ ...parseCaller(caller), Action: 'allow' })),
      ...(change.division?.spared ?? []).filter((one) => !change.after.includes(nameSource(one))),
    ];
    return plan;
  }
}

test.each([1, 2, 3, 4, 5, 6])('seed %i: each caller is allowed while a file has it', (seed) => {
  const random = createSeededRandom(seed);
  const federation = new Federation();
  if (seed % 2 === 0) federation.joined = new Map();
  const files = new Map<Hub, readonly string[] | undefined>();
  for (let round = 0; round < 60; round += 1) {
    const hub = random.chance(0.5) ? 'hq' : 'west';
    const callers = [`till@${SITES[hub]}`, 'reports', 'audit', 'mail'];
    const draw = () => (random.chance(0.9) ? callers.filter(() => random.chance(0.5)) : undefined);
    while (random.chance(0.3)) federation.apply(hub, draw(), random.chance(0.5) ? 1 : 2);
    files.set(hub, draw());
    const before = federation.allowed;
    const { effect } = federation.apply(hub, files.get(hub));
    const wanted = [...new Set([...files.values()].flatMap((one) => one ?? []))].sort();
    expect(federation.allowed).toEqual(wanted);
    expect(effect.losses.map(({ caller }) => nameSource(caller)).sort()).toEqual(
      before.filter((caller) => !wanted.includes(caller) && !caller.includes('@')),
    );
    for (const [name, allow] of files) {
      const { changes } = federation.plan(name, allow);
      expect(changes.filter(({ kind }) => kind === 'intentions')).toEqual([]);
    }
  }
});

test('a file that 1.0.0 has applied keeps its callers', () => {
  const federation = new Federation();
  const { final } = federation.apply('hq', ['till@shop', 'reports']);
  federation.inventories.set('hq', withoutCallers(final));
  federation.apply('west', ['till@kiosk', 'audit']);
  federation.apply('west', ['till@kiosk', 'reports']);
  expect(federation.apply('west', []).warnings).toContain(
    'The intention reports => db stays, since it also belongs to hq.',
  );
  expect(federation.allowed).toEqual(['reports', 'till@shop']);
  federation.apply('west', ['audit']);
  federation.apply('hq', ['till@shop']);
  expect(federation.allowed).toEqual(['audit', 'till@shop']);
});

test('a hub that does not answer delays no withdrawal, and keeps its callers', () => {
  const federation = new Federation();
  federation.apply('hq', ['till@shop', 'reports']);
  federation.apply('west', ['till@kiosk', 'audit', 'mail']);
  federation.isCut = true;
  expect(federation.apply('hq', ['mail']).warnings).toEqual([
    expect.stringContaining('for audit stay: they were made by hand, or by the file of west'),
    expect.stringContaining('db may also be allowed to reports by the file of west'),
  ]);
  expect(federation.allowed).toEqual(['audit', 'mail', 'till@kiosk']);
});

test('a change by hand is a conflict only for the files that have its caller', () => {
  const federation = new Federation();
  federation.apply('hq', ['till@shop', 'reports']);
  federation.sources = federation.sources.map((one) => ({ ...one, Action: 'deny' }));
  federation.apply('west', ['till@kiosk']);
  expect(federation.sources.filter(({ Action }) => Action === 'deny')).toHaveLength(2);
  expect(federation.plan('hq', ['till@shop', 'reports']).conflicts).toHaveLength(1);
  expect(federation.plan('west', ['till@kiosk', 'reports']).conflicts).toHaveLength(1);
});
