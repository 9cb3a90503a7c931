/** `reach` names a service with its place, as in `db.west`. Other commands must understand that, or refuse it. */

import { textOfRoute } from '../checks/calls.ts';
import { attempt, insist } from '../operator.ts';
import { type Route, type Scene, Violation } from '../scene.ts';

/** All must be well before, and each of the routes must have carried a call. */
export async function checkSpellings(scene: Scene, routes: readonly Route[]): Promise<void> {
  for (const route of routes) {
    const [home, name] = [route.from.datacenter, `${route.service}.${route.to.datacenter.name}`];
    const fail = (what: string) => new Violation(`${what}, although ${textOfRoute(route)} works.`);
    const checked = await attempt(scene, home, ['intention check', route.caller, name]);
    if (checked.stdout.includes('Denied') && !checked.stderr.includes(name))
      throw fail(`The check of ${name} says only "Denied"`);
    const removal = ['intention delete', '-if-exists', route.caller, name] as const;
    if ((await attempt(scene, home, removal)).exit === 0)
      throw fail(`The intention for ${name} is reported as gone`);
    if (route.form !== 'laptop') continue;
    const calls = await insist(scene, home, ['calls', '-json', `-service=${name}`]);
    if (JSON.parse(calls.stdout).length === 0) throw fail(`No call of ${name} is listed`);
    if (scene.members.includes(route.to.datacenter)) await checkInvitation(scene, route, name);
  }
}

/** An invitation to the service of one datacenter must not open its namesakes. */
async function checkInvitation(scene: Scene, { from, to, service }: Route, name: string) {
  const guest = `stray${scene.number()}`;
  const invitation = ['people invite', '-for=1h', `-allow=${name}`, guest] as const;
  if ((await attempt(scene, from.datacenter, invitation)).exit !== 0) return;
  for (const other of scene.members.filter((one) => one !== to.datacenter)) {
    const check = ['intention check', `guest:${guest}`, service] as const;
    if ((await attempt(scene, other, check)).exit === 0)
      throw new Violation(`The invitation to ${name} also allows ${service} in ${other.name}.`);
  }
}
