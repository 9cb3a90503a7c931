/** Plays changes of a site's devices that its server hears of before its host has followed them. */

import { SECOND_MS } from '../../../src/base/time.ts';
import { addDatacenter, found } from '../everything/operations/join.ts';
import { ask, insist } from '../everything/operator.ts';
import type { Scene } from '../everything/scene.ts';
import { firstServer, startProgram } from './setting.ts';
import { demand, probeCalls, reloadWith } from './situations.ts';

/** A site follows two groups, and its disk fills while the device of the first is being called. */
async function fillSite(scene: Scene) {
  await found(scene, { name: 'east', kind: 'hub', token: '', nodes: [] });
  const hub = firstServer(scene.primary);
  const node = firstServer(await addDatacenter(scene, 'site'));
  const service = startProgram(scene, node);
  const offers = [`127.0.0.1:${service.port}`];
  await reloadWith(scene, node, { follow: { first: { offers }, second: { offers } } });
  const placeIn = async (owner: 'first' | 'second' | 'none') => {
    const expose = { [service.name]: { to: `${service.port}`, allow: ['till@east'] } };
    const sites = [node.datacenter.name];
    const groupOf = (name: string) => ({ sites, ...(name === owner && { expose }) });
    const group = { first: groupOf('first'), second: groupOf('second') };
    const path = `${hub.host.home}/fleet.json`;
    await hub.host.files.write(path, JSON.stringify({ hub: 'east', group }));
    await insist(scene, hub, ['apply', '-yes', path]);
    await scene.stage.pause(10 * SECOND_MS);
  };
  await placeIn('first');
  const { token } = scene.primary;
  const calls = await probeCalls(scene, { name: 'till', node: hub, service, token });
  return { node, calls, placeIn, repair: node.host.fillDisk() };
}

export async function moveDevice(scene: Scene): Promise<void> {
  const { calls, placeIn } = await fillSite(scene);
  await placeIn('second');
  await demand('work', 'After the move', calls);
  await placeIn('none');
  await demand('fail', 'After the removal', calls);
}

export async function removeDevice(scene: Scene): Promise<void> {
  const { node, calls, placeIn, repair } = await fillSite(scene);
  await placeIn('none');
  await demand('fail', 'After the removal', calls);
  repair();
  await scene.until('The end of its intentions', async () => {
    const { text } = await ask(node, 'GET', '/v1/connect/intentions');
    return text.trim() === '[]' ? undefined : text;
  });
}
