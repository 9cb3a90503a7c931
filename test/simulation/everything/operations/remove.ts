/** A datacenter or an untrusted site is removed. Its hosts go on running, and must stay out. */

import { laptopsAt } from '../laptops.ts';
import type { Operation } from '../operation.ts';
import { ask, insist, nodeAt } from '../operator.ts';
import type { Datacenter, Scene } from '../scene.ts';
import { disconnect } from './expose.ts';

export const remove: Operation = (scene, places) => {
  const removed = scene.pick(
    places.all.filter((one) => one !== scene.primary && isDispensable(scene, one)),
  );
  if (removed === undefined) return undefined;
  return { text: `removes ${removed.name}`, run: () => removeDatacenter(scene, removed) };
};

export function isDispensable({ datacenters }: Scene, datacenter: Datacenter): boolean {
  return datacenter.kind !== 'peer' && !datacenters.some(({ partner }) => partner === datacenter);
}

export async function removeDatacenter(scene: Scene, removed: Datacenter): Promise<void> {
  const { name, kind, nodes } = removed;
  // The manual promises that the calls of a site end with its removal.
  const ofSite = scene.routes.filter(
    ({ from, to }) => kind === 'site' && from.datacenter === removed && to.datacenter !== removed,
  );
  const working = ofSite.filter(({ state }) => state === 'works');
  for (const route of working) route.state = 'changing';
  await disconnect(scene, [...nodes, ...laptopsAt(scene, removed)], ofSite);
  scene.datacenters = scene.datacenters.filter((one) => one !== removed);
  const more = kind === 'site' ? [] : ['-delete-tokens'];
  await insist(scene, scene.primary, ['federation remove', '-yes', ...more, name]);
  for (const route of working) route.state = 'closing';
  const doubt = () => traceOf(scene, removed);
  scene.claims.set(`removed ${name}`, { text: `${name} is removed`, doubt });
  for (const owner of scene.datacenters.filter(({ copies }) => copies?.keeper === removed)) {
    await insist(scene, owner, ['backup to', '-stop', name], /keeps no backups of/);
    delete owner.copies;
  }
}

export async function traceOf(scene: Scene, removed: Datacenter): Promise<string | undefined> {
  const { name } = removed;
  const others = scene.members.filter((one) => one !== removed);
  const traces = others.map(async (member) => {
    const [into, from] = await Promise.all([
      ask(nodeAt(scene, member), 'GET', `/v1/catalog/nodes?dc=${name}`),
      ask(nodeAt(scene, removed), 'PUT', `/v1/kv/from-${name}?dc=${member.name}`),
    ]);
    if (into.status === 200) return `${member.name} reads its catalog`;
    return from.status === 200 ? `it writes to ${member.name}` : undefined;
  });
  return (await Promise.all(traces)).find(Boolean);
}
