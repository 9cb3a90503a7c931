/** The secrets of the federation are replaced. No host may keep or accept the old ones. */

import type { Node } from '../node.ts';
import type { Operation, Planned } from '../operation.ts';
import { insist, nodeAt } from '../operator.ts';
import type { Datacenter, Scene } from '../scene.ts';

const FILES = {
  '-gossip-key': 'serf/local.keyring',
  '-tokens': 'federation/gateway.token',
  '-agent-ca': 'federation/ca.pem',
  '-mesh-ca': undefined,
} as const;

export type Flag = keyof typeof FILES;
export const FLAGS = Object.keys(FILES) as readonly Flag[];

const read = async ({ host, dataDir }: Node, file: string): Promise<string> =>
  String((await host.files.read(`${dataDir}/${file}`)) ?? '').trim();

export const rotate: Operation = (scene) => {
  const flags = FLAGS.filter(() => scene.random.chance(0.6));
  return flags.length === 0 ? undefined : planRotation(scene, flags);
};

/** `only` is a member that the command names, or a site, in which it then runs. */
export function planRotation(scene: Scene, flags: readonly Flag[], only?: Datacenter): Planned {
  const places = () => (only ? [only] : scene.members);
  const named = only && only.partner === undefined ? [only.name] : [];
  const secrets = `${flags.join(' ')}${only ? ` in ${only.name}` : ''}`;
  return {
    text: `rotates ${secrets}`,
    isUndisturbing: true,
    async run() {
      const files = flags.flatMap((flag) => FILES[flag] ?? []);
      const before = await secretsIn(places(), files);
      const place = scene.pick(places()) ?? scene.primary;
      await insist(scene, place, ['federation rotate', '-yes', ...flags, ...named]);
      scene.claims.set(`rotation ${scene.number()}`, {
        text: `the secrets of ${secrets} are replaced`,
        doubt: () => stillInUse(scene, places, files, before),
      });
    },
  };
}

interface Secret {
  readonly holder: string;
  readonly file: string;
  readonly value: string;
}

async function secretsIn(
  places: readonly Datacenter[],
  files: readonly string[],
): Promise<readonly Secret[]> {
  const nodes = places.flatMap((datacenter) => datacenter.nodes);
  const all = nodes.flatMap((node) =>
    files.map(async (file) => {
      const text = await read(node, file);
      const values = file === FILES['-gossip-key'] ? (text.match(/[\w+/]{43}=/g) ?? []) : [text];
      return values.filter(Boolean).map((value) => ({ holder: node.name, file, value }));
    }),
  );
  return (await Promise.all(all)).flat();
}

async function stillInUse(
  scene: Scene,
  places: () => readonly Datacenter[],
  files: readonly string[],
  before: readonly Secret[],
) {
  const now = await secretsIn(places(), files);
  const kept = now.find(({ value }) => before.some((old) => old.value === value));
  if (kept !== undefined) return `${kept.holder} has the old secret in ${kept.file}`;
  const tokens = before.filter(({ file }) => file === FILES['-tokens']).map(({ value }) => value);
  for (const token of new Set(tokens)) {
    const { host, name } = nodeAt(scene, scene.pick(places()) ?? scene.primary);
    const { status } = await host.request({ token, method: 'GET', path: '/v1/acl/token/self' });
    if (status === 200) return `${name} accepts the old token of a gateway`;
  }
  return undefined;
}
