/** Images from before a change of who has access. A restore of a later snapshot must bring that change back. */

import { untilHealed } from '../checks/healing.ts';
import type { Node } from '../node.ts';
import { addDatacenter } from '../operations/join.ts';
import { answerOf, demand, insist, nodeAt } from '../operator.ts';
import type { Datacenter, Scene } from '../scene.ts';
import { demandRevert } from './checks.ts';
import { COMPARED_MS, CONNECTED_MS } from './go-back.ts';
import { type Image, powerOff, takeImage, writeImage } from './image.ts';

const SECRET_FILES = [
  'management.token',
  'federation/gateway.token',
  'federation/ca.pem',
  'serf/local.keyring',
];

/** A hub that was alone goes back to before a site, a change of permits and shares, and new tokens and gossip keys. */
export async function playAccess(scene: Scene, east: Datacenter): Promise<void> {
  const hub = nodeAt(scene, east);
  const permit = async (name: string): Promise<void> => {
    await insist(scene, hub, ['permit', hub.name, name]);
    await insist(scene, hub, ['kv put', `${name}/key`, '1']);
    await insist(scene, hub, ['kv share', `${name}/`, 'shop*']);
  };
  const revoke = async (name: string): Promise<void> => {
    await insist(scene, hub, ['permit', '-remove', hub.name, name]);
    await insist(scene, hub, ['kv unshare', `${name}/`]);
  };
  for (const name of ['untouched', 'revoked-before', 'revoked-after']) await permit(name);
  await untilHealed(scene);
  await scene.stage.pause(COMPARED_MS);
  const image = await takeImage(hub);
  if (scene.seed % 2 === 0) powerOff([hub])();
  const site = await addDatacenter(scene, 'site');
  await revoke('revoked-before');
  await permit('given-before');
  await rotateAndRemember(scene, hub, ['-tokens', '-gossip-key']);
  const snapshot = await saveAndRevert(scene, hub, image);
  await demandRevert(scene, hub, new RegExp(`east may have gone back .*${site.name}`));
  await revoke('revoked-after');
  await permit('given-after');
  const restoreAndDemand = async (wanted: string): Promise<void> => {
    await insist(scene, hub, ['snapshot restore', snapshot]);
    for (const command of ['permit', 'kv shares']) {
      const { stdout } = await insist(scene, hub, [command]);
      const listed = [...new Set(stdout.match(/untouched|(given|revoked)-(before|after)/g))]
        .sort()
        .join(' ');
      demand(listed === wanted, `after the restore, ${command} lists ${listed}`);
    }
    await untilHealed(scene);
  };
  await restoreAndDemand('given-after given-before untouched');
  // From now on the snapshot is an earlier one, which undoes no revocation.
  await revoke('given-before');
  await restoreAndDemand('given-after untouched');
}

/** By the seed, a spoke, the primary or another hub goes back to before the rotation of all secrets. */
export async function playRotated(scene: Scene, east: Datacenter): Promise<void> {
  const other = await addDatacenter(scene, scene.seed % 3 === 0 ? 'hub' : 'spoke');
  const [place, witness] = scene.seed % 3 === 2 ? [east, other] : [other, east];
  const server = nodeAt(scene, place);
  await untilHealed(scene);
  const image = await takeImage(server);
  await rotateAndRemember(scene, server, []);
  const snapshot = await saveAndRevert(scene, server, image);
  const pattern = new RegExp(`${place.name} may have gone back in time, to before a rotation`);
  await demandRevert(scene, nodeAt(scene, witness), pattern);
  await insist(scene, server, ['snapshot restore', snapshot]);
  await untilHealed(scene);
}

/** Whenever all is well from now on, the server must have the new secrets, and the same tokens must exist. */
async function rotateAndRemember(scene: Scene, server: Node, flags: readonly string[]) {
  await insist(scene, scene.primary, ['federation rotate', '-yes', ...flags]);
  await untilHealed(scene);
  await scene.stage.pause(COMPARED_MS);
  const rotated = await readSecrets(scene, server);
  scene.claims.set('rotation', {
    text: `${server.name} has the secrets of the rotation`,
    doubt: async () => {
      const present = await readSecrets(scene, server);
      const changed = [...rotated].find(([name, value]) => present.get(name) !== value);
      return changed && `${changed[0]} differs`;
    },
  });
}

async function readSecrets(scene: Scene, server: Node): Promise<ReadonlyMap<string, string>> {
  const { text } = await answerOf(scene, server, { path: '/v1/acl/tokens' });
  const tokens: readonly { AccessorID: string; Description: string }[] = JSON.parse(text);
  const lasting = tokens.filter(({ Description }) => !/given-|revoked-after/.test(Description));
  const secrets = new Map([
    [
      'the list of tokens',
      lasting
        .map((one) => one.AccessorID)
        .sort()
        .join(),
    ],
  ]);
  for (const file of SECRET_FILES) {
    secrets.set(file, String(await server.host.files.read(`${server.dataDir}/${file}`)));
  }
  return secrets;
}

/** Resolves with the path of a snapshot from just before the revert. */
export async function saveAndRevert(scene: Scene, server: Node, image: Image): Promise<string> {
  const snapshot = `${server.host.home}/later.snap`;
  await insist(scene, server, ['snapshot save', snapshot]);
  const start = powerOff([server]);
  await writeImage(server, image);
  start();
  await scene.stage.pause(CONNECTED_MS);
  return snapshot;
}
