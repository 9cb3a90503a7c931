/** Builds the federation that a seed begins with, by the same operations and without faults. */

import { sendCopies } from './operations/back-up.ts';
import { connect } from './operations/expose.ts';
import { addDatacenter, addNode, found } from './operations/join.ts';
import { addPeer } from './operations/peer.ts';
import type { Datacenter, Scene } from './scene.ts';

/** An earlier release has no untrusted sites and no peers of `start`. */
export async function build(scene: Scene, release: 'present' | 'earlier'): Promise<void> {
  const { random } = scene;
  const hub = await found(scene, { name: 'east', kind: 'hub', token: '', nodes: [] });
  const spoke = await addDatacenter(scene, 'spoke');
  const second = random.chance(0.7) ? await addDatacenter(scene, 'hub') : undefined;
  const isPresent = release === 'present';
  const site = random.chance(0.5) && isPresent ? await addDatacenter(scene, 'site') : undefined;
  const peer = random.chance(0.25) && isPresent ? await addPeer(scene) : undefined;
  const large = scene.pick([hub, hub, hub, second, spoke, undefined]);
  for (let more = 0; large && more < 2; more += 1) await addNode(scene, large, 'server');
  if (random.chance(0.5)) await addNode(scene, scene.pick([hub, spoke]) ?? hub, 'client');

  const connectAny = async (from?: Datacenter, to?: Datacenter, state?: 'denied') => {
    const [one, other] = [scene.pick(from?.nodes ?? []), scene.pick(to?.nodes ?? [])];
    if (one && other) await connect(scene, one, other, state ?? 'works');
  };
  await connectAny(hub, spoke);
  await connectAny(second ?? spoke, hub);
  await connectAny(spoke, second);
  await connectAny(spoke, hub, 'denied');
  for (const far of [site, peer]) {
    await (random.chance(0.5) ? connectAny(far, hub) : connectAny(hub, far));
  }
  await sendCopies(scene, spoke, hub);
  await sendCopies(scene, hub, second ?? spoke);
  if (second) await sendCopies(scene, second, hub);
  if (site) await sendCopies(scene, site, hub);
}
