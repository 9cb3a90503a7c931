/** Another hub gets a site and a file of its own, whose service has the same name as that of the first hub. */

import { isInFile } from '../fleets.ts';
import type { Operation } from '../operation.ts';
import { addDatacenter, NODES_MAX } from './join.ts';
import { promote } from './promote.ts';
import { grantCall } from './suspend.ts';

export const secondHub: Operation = (scene, places) => {
  const site = scene.pick(places.all);
  const first = site?.partner;
  const others = scene.members.filter((one) => one.kind === 'hub' && one !== first);
  if (!site || !first || others.some((one) => scene.fleets.get(one)?.grants.length))
    return undefined;
  if (scene.nodes.length + (others.length === 0 ? 2 : 1) > NODES_MAX) return undefined;
  return {
    text: `sets up a second hub beside ${first.name}, with its own site and file`,
    async run() {
      if (!isInFile(scene, site)) await grantCall(scene, site, first, `stock${scene.number()}`);
      const grant = scene.fleets.get(first)?.grants.find((one) => one.site === site.name);
      const second = scene.pick(others) ?? (await addDatacenter(scene, 'hub'));
      // The primary becomes the hub of a new site.
      await promote(scene, { kind: 'hub', all: [second] })?.run();
      await grantCall(scene, await addDatacenter(scene, 'site'), second, grant?.service ?? '');
    },
  };
};
