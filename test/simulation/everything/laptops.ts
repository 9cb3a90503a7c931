/** The laptops of people and guests. A laptop is a node that is never started, since it runs no agent. */

import { targetOf } from './calling.ts';
import { Node } from './node.ts';
import { insist } from './operator.ts';
import type { Datacenter, Route, Scene } from './scene.ts';

/** Its `datacenter` is the hub at which it logs in. It is no member of that. */
export function addLaptop(scene: Scene, datacenter: Datacenter, number: number): Node {
  const name = `laptop-${number}`;
  return new Node(scene, { name, datacenter, role: 'client', wanName: undefined });
}

export function laptopsAt({ routes }: Scene, hub: Datacenter): readonly Node[] {
  return routes.flatMap(({ form, from }) =>
    form === 'laptop' && from.datacenter === hub ? from : [],
  );
}

/** Resolves with the words of the command that logs the guest in. */
export async function inviteGuest(
  scene: Scene,
  hub: Datacenter,
  name: string,
  flags: readonly string[],
): Promise<readonly string[]> {
  const { stdout } = await insist(scene, hub, ['people invite', ...flags, name]);
  return stdout.trim().split(' ').slice(1);
}

/** Repeats a command until it succeeds. */
export function runOnLaptop(scene: Scene, { host }: Node, words: readonly string[]): Promise<void> {
  scene.say(`${host.name}$ mobius ${words[0]}`);
  return scene.until(`"mobius ${words[0]}" on ${host.name}`, async () => {
    const { exit, stderr } = await host.run(words);
    return exit === 0 ? undefined : stderr;
  });
}

/** Waits until the person may call the service, and then leaves `reach` running. */
export async function openPort(
  scene: Scene,
  route: Pick<Route, 'from' | 'to' | 'service' | 'port'>,
): Promise<void> {
  const { host } = route.from;
  await scene.until(`The first call on ${host.name}`, async () => {
    const { stdout, stderr } = await host.run(['reach', '-stdio', targetOf(route)]);
    return stdout.trim() === route.to.host.name ? undefined : stderr;
  });
  const { ended } = host.begin(['reach', targetOf(route), `${route.port}`]);
  void ended.then(({ stderr }) => scene.say(`"mobius reach" ends on ${host.name}: ${stderr}`));
}
