/**
 * Goal: the root certificate of the mesh is rotated repeatedly while leaders crash and the
 * secondary is cut off. Services of both datacenters accept each other's certificates at every
 * moment, and soon after the last fault all certificates are signed under the last root.
 */

import { test } from 'vitest';
import { CAConfiguration, CARequest } from '../../../src/model/ca/connect-ca.ts';
import { CONNECT_CA_CONFIGURATION_SET } from '../../../src/rpc/methods/connect-ca.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { seeds } from '../../support/seeds.ts';
import { callAt } from '../../support/whole/call.ts';
import {
  leaderCrashes,
  type Misfortune,
  partition,
  serverKilled,
} from '../../support/whole/faults.ts';
import { MeshService } from '../../support/whole/mesh-service.ts';
import { DATACENTERS } from '../../support/whole/plan.ts';
import { Run } from '../../support/whole/run.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const STEPS = 5;
const LOOK_EVERY_MS = 500;
const READY_LIMIT_MS = 60_000;
/** After an outage of the primary, polls resume within 30 s, and certificates follow 30 s later. */
const SETTLE_LIMIT_MS = 120_000;

test.each(seeds([7100]))('seed %i', { timeout: 600_000 }, async (seed) => {
  const run = new Run(seed, 'quick');
  const { federation, simulation, note } = run;
  const random = simulation.random.fork('roots');
  const { clock } = simulation.host({ name: 'services', addresses: [] }).world;
  await run.start();

  const services = DATACENTERS.flatMap((dc) =>
    ['web', 'api'].map((name) => {
      const own = { random: simulation.random.fork(`${name} ${dc}`), clock };
      return new MeshService(name, dc, federation, own);
    }),
  );
  const refusals = (): readonly string[] =>
    services.flatMap((from) =>
      services
        .filter((to) => !to.accepts(from))
        .map((to) => `${(simulation.nowMs / 1000).toFixed(1)} s: ${to.name} refuses ${from.name}`),
    );
  const watch = async (forMs: number): Promise<void> => {
    for (const until = simulation.nowMs + forMs; simulation.nowMs < until;) {
      await simulation.run(LOOK_EVERY_MS);
      run.expectNone(refusals());
    }
  };
  await simulation.runUntil(() => services.every(({ ready }) => ready), READY_LIMIT_MS);

  /** The root that was requested last; the store says whether the rotation took effect. */
  const rotate = async (): Promise<void> => {
    const PrivateKey = createKey(random).pem;
    const Config = CAConfiguration.of({ Provider: 'consul', Config: { PrivateKey } });
    const request = CARequest.of({ Datacenter: 'dc1', Config });
    const [server] = federation.serversOf('dc1').filter(({ up }) => up);
    if (server === undefined) return;
    const outcome = callAt(server, clock, ({ rpc }) =>
      rpc.call(CONNECT_CA_CONFIGURATION_SET, request),
    ).then(
      () => note('root replaced'),
      (error: unknown) => note(`root not replaced, or not known to be: ${error}`),
    );
    // A leader may crash at any point of the rotation.
    if (random.chance(0.5)) {
      await simulation.run(random.between(1, 60));
      struck.push(leaderCrashes(federation, random));
    }
    void outcome;
  };

  const struck: (Misfortune | undefined)[] = [];
  for (let step = 0; step < STEPS; step += 1) {
    if (random.chance(0.6)) await rotate();
    const fault = random.chance(0.6) ? partition : serverKilled;
    struck.push(fault(federation, random));
    note(struck.map((one) => one?.text).join('; '));
    await watch(random.between(2_000, 40_000));
    if (random.chance(0.6)) for (const one of struck.splice(0)) one?.end();
  }
  for (const one of struck.splice(0)) one?.end();
  simulation.network.heal();
  federation.startAll();
  note('healed');

  const settled = (): boolean =>
    new Set(services.map(({ rootId }) => rootId)).size === 1 &&
    services.every(({ isUpToDate }) => isUpToDate);
  const since = simulation.nowMs;
  while (!settled() && simulation.nowMs < since + SETTLE_LIMIT_MS) await watch(1_000);
  note(`settled after ${(simulation.nowMs - since) / 1000} s`);
  const late = services.map(({ name, rootId, isUpToDate }) => `${name}: ${rootId} ${isUpToDate}`);
  run.expectNone(settled() ? [] : late);
});
