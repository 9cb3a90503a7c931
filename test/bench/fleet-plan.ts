/**
 * The time of a plan of `mobius apply` for 20 services, from the text of the file to the printed lines.
 * The hub has the previous file, and the new one suspends a site. A plan for 500 sites should take at
 * most ten times as long as one for 50.
 *
 *     npm run bench -- fleet-plan
 *
 * It measures the whole command against a real hub, and the computation alone.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { planFleet } from '../../src/cli/fleet/plan.ts';
import { describePlan } from '../../src/cli/fleet/plan-text.ts';
import { parseFleetSource } from '../../src/cli/fleet/source.ts';
import { buildAppliedHub } from '../cli/fleet/live-fleets.ts';
import { setup as build } from '../interop/build.ts';
import { NETWORK, temporaryFolder } from '../interop/program.ts';
import { Hosts } from '../interop/started-nodes.ts';

const SERVICES = Array.from({ length: 20 }, (_, index) => `service-${index}`);
const hosts = new Hosts();
const folder = temporaryFolder();

function buildFile(length: number, suspended: readonly string[]): Buffer {
  const sites = Array.from({ length }, (_, index) => `shop-${index}`);
  const reach = SERVICES.map((name, index) => ({
    [`${name}.hq`]: { as: 'till', port: 15_000 + index },
  }));
  const service = SERVICES.map((name) => ({ [name]: { allow: ['till@shop-*'] } }));
  return Buffer.from(
    JSON.stringify({
      hub: 'hq',
      group: { shops: { sites, suspended, keys: ['prices/'], reach } },
      service,
    }),
  );
}

async function measureBestMs(runs: number, work: () => unknown): Promise<string> {
  const times: number[] = [];
  while (times.length < runs) {
    const beganMs = performance.now();
    await work();
    times.push(performance.now() - beganMs);
  }
  return Math.min(...times).toFixed(0);
}

build();
try {
  const hub = hosts.host('hq-1');
  const path = join(folder.path, 'fleet.json');
  await hub.start(`-datacenter=hq -address=${NETWORK}.1.1 -wan-address=${NETWORK}.1.1:8443`);
  console.log('| Sites | `apply -plan`, ms | The computation alone, ms |\n| ---: | ---: | ---: |');
  for (const sites of [50, 500]) {
    const applied = buildFile(sites, []);
    const edited = buildFile(sites, ['shop-3']);
    writeFileSync(path, applied);
    await hub.output(`apply -yes ${path}`);
    writeFileSync(path, edited);
    const command = await measureBestMs(3, async () => {
      const { stdout, stderr } = await hub.run(`apply -plan ${path}`);
      if (!stdout.includes('till in shop-3 loses service-19')) throw new Error(stdout + stderr);
    });
    const live = buildAppliedHub(parseFleetSource(path, applied));
    const alone = await measureBestMs(7, () =>
      describePlan(planFleet(parseFleetSource(path, edited), live), []),
    );
    console.log(`| ${sites} | ${command} | ${alone} |`);
  }
} finally {
  await hosts.close();
  folder.remove();
}
