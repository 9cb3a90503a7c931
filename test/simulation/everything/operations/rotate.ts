/** The secrets of the federation are replaced. No host may keep or accept the old ones. */

import type { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { insist, nodeAt } from '../operator.ts';
import type { Scene } from '../scene.ts';

const FILES = {
  '-gossip-key': 'serf/local.keyring',
  '-tokens': 'federation/gateway.token',
  '-agent-ca': 'federation/ca.pem',
  '-mesh-ca': undefined,
} as const;

const read = async ({ host, dataDir }: Node, file: string): Promise<string> =>
  String((await host.files.read(`${dataDir}/${file}`)) ?? '').trim();

export const rotate: Operation = (scene) => {
  const parts = Object.entries(FILES).filter(() => scene.random.chance(0.6));
  if (parts.length === 0) return undefined;
  const flags = parts.map(([flag]) => flag);
  return {
    text: `rotates ${flags.join(' ')}`,
    async run() {
      const files = parts.flatMap(([, file]) => file ?? []);
      const before = await secretsIn(scene, files);
      const place = scene.pick(scene.members) ?? scene.primary;
      await insist(scene, place, ['federation rotate', '-yes', ...flags]);
      scene.claims.set(`rotation ${scene.number()}`, {
        text: `the secrets of ${flags.join(' ')} are replaced`,
        doubt: () => stillInUse(scene, files, before),
      });
    },
  };
};

interface Secret {
  readonly holder: string;
  readonly file: string;
  readonly value: string;
}

async function secretsIn(scene: Scene, files: readonly string[]): Promise<readonly Secret[]> {
  const nodes = scene.members.flatMap((datacenter) => datacenter.nodes);
  const all = nodes.flatMap((node) =>
    files.map(async (file) => {
      const text = await read(node, file);
      const values = file === FILES['-gossip-key'] ? (text.match(/[\w+/]{43}=/g) ?? []) : [text];
      return values.filter(Boolean).map((value) => ({ holder: node.name, file, value }));
    }),
  );
  return (await Promise.all(all)).flat();
}

async function stillInUse(scene: Scene, files: readonly string[], before: readonly Secret[]) {
  const now = await secretsIn(scene, files);
  const kept = now.find(({ value }) => before.some((old) => old.value === value));
  if (kept !== undefined) return `${kept.holder} has the old secret in ${kept.file}`;
  const tokens = before.filter(({ file }) => file === FILES['-tokens']).map(({ value }) => value);
  for (const token of new Set(tokens)) {
    const { host, name } = nodeAt(scene, scene.pick(scene.members) ?? scene.primary);
    const { status } = await host.request({ token, method: 'GET', path: '/v1/acl/token/self' });
    if (status === 200) return `${name} accepts the old token of a gateway`;
  }
  return undefined;
}
