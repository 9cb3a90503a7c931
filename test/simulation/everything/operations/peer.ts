/** Another federation becomes a cluster peer of the primary. */

import { TOKEN_SPENT } from '../../../../src/model/peering/peering.ts';
import { followRemedy } from '../checks/remedies.ts';
import { problemsAt } from '../checks/status.ts';
import type { Operation } from '../operation.ts';
import { answerOf, insist, nodeAt } from '../operator.ts';
import type { Datacenter, Scene } from '../scene.ts';
import { found } from './join.ts';

export const peer: Operation = (scene) => {
  const hasPeer = scene.datacenters.some(({ kind }) => kind === 'peer');
  if (hasPeer || scene.primary.kind !== 'hub') return undefined;
  return { text: 'adds a peer', run: async () => void (await addPeer(scene)) };
};

export async function addPeer(scene: Scene): Promise<Datacenter> {
  const partner = scene.primary;
  const acme = await found(scene, { name: 'acme', kind: 'peer', partner, token: '', nodes: [] });
  for (const end of [acme, partner]) await allowNames(scene, end);
  await establish(scene, partner, acme);
  return acme;
}

/**
 * Two errors ask for another token: an attempt that a fault has ended may have used it up, and a
 * clock that was ahead may have dated the peer's root in the future.
 */
async function establish(scene: Scene, partner: Datacenter, acme: Datacenter): Promise<void> {
  const made = await insist(scene, acme, ['peering generate-token', `-name=${partner.name}`]);
  const line = ['peering establish', '-name=acme', `-peering-token=${made.stdout.trim()}`] as const;
  const needsToken = new RegExp(`${TOKEN_SPENT}|Compare the clocks`);
  if ((await insist(scene, partner, line, needsToken)).exit === 0) return;
  for (const problem of await problemsAt(scene, nodeAt(scene, acme))) {
    if (problem.Kind.startsWith('certificate.')) await followRemedy(scene, problem);
  }
  await establish(scene, partner, acme);
}

/** Gateways forward to a peer's DNS name only if it is listed. */
async function allowNames(scene: Scene, datacenter: Datacenter): Promise<void> {
  const path = '/v1/config/proxy-defaults/global';
  const { status, text } = await answerOf(scene, datacenter, { path });
  const entry = status === 200 ? JSON.parse(text) : { Kind: 'proxy-defaults', Name: 'global' };
  const Config = { ...entry.Config, peer_destinations: ['*.example'] };
  const body = JSON.stringify({ ...entry, Config });
  await answerOf(scene, datacenter, { method: 'PUT', path: '/v1/config', body });
}
