/** The operator looks into a site and restarts it, with commands at its hub only. */

import type { Operation } from '../operation.ts';
import { attempt, demand, insist } from '../operator.ts';
import { serversOf } from '../scene.ts';

export const fromHub: Operation = (scene, places) => {
  const site = scene.pick(places.all);
  const hub = site?.partner;
  if (!site || !hub) return undefined;
  const named = `-datacenter=${site.name}`;
  return {
    text: `looks into ${site.name} from ${hub.name}, and restarts it`,
    async run() {
      const { stdout } = await insist(scene, hub, ['members', named]);
      demand(
        !hub.nodes.some(({ name }) => stdout.includes(`\n${name} `)),
        `these are of the hub: ${stdout}`,
      );
      for (const { name } of serversOf(site))
        await insist(scene, hub, ['reload', named, `-node=${name}`]);
      const route = scene.routes.find(
        ({ from, state }) => state === 'works' && serversOf(site).includes(from),
      );
      if (route)
        await insist(scene, hub, [
          'troubleshoot call',
          named,
          `-node=${route.from.name}`,
          `${route.port}`,
        ]);
      const before = site.nodes.map(({ starts }) => starts);
      // A fault may stop the command, which then leaves the other nodes as they are.
      const restart = await attempt(scene, hub, ['operator restart', named, '-yes', '-timeout=1m']);
      const isCalm = scene.faults.open === 0 && scene.faults.endedMs === 0;
      demand(restart.exit === 0 || !isCalm, `the restart fails without a fault: ${restart.stderr}`);
      const kept = site.nodes.filter(({ starts }, at) => starts === before[at]);
      demand(restart.exit !== 0 || kept.length === 0, `${kept[0]?.name} has not restarted`);
    },
  };
};
