/** Gives people their rights on laptops, and withdraws them in each of the declared ways. */

import { MINUTE_MS } from '../../../src/base/time.ts';
import { addLaptop, inviteGuest, openPort, runOnLaptop } from '../everything/laptops.ts';
import { insist } from '../everything/operator.ts';
import { callerAt, expose, type Holder, type Service, type Setting } from './setting.ts';
import type { Grant } from './ways.ts';

type How = 'remove' | 'expire' | 'logout' | 'deny' | 'delete';

/** A guest in a group, who has logged in on a new laptop and has opened a port there. */
async function addGuest(setting: Setting, group: string, service: Service, lasting: string) {
  const { scene, from } = setting;
  const number = scene.number();
  const name = `guest${number}`;
  const login = await inviteGuest(scene, from, name, [`-for=${lasting}`, `-group=${group}`]);
  const invitedAtMs = scene.stage.nowMs();
  const node = addLaptop(scene, from, number);
  const run = (words: readonly string[]) => runOnLaptop(scene, node, words);
  await run(login);
  const holder: Holder = { name, node, service, port: 15_000 + number, token: undefined };
  await openPort(scene, { from: node, to: service.node, service: service.name, port: holder.port });
  return { holder, run, invitedAtMs };
}

/** People log in at a datacenter with a public address, and call its federation and the sites of that. */
export async function byPerson(setting: Setting, how: How): Promise<Grant | undefined> {
  const { scene, to, server, position } = setting;
  if (!['local', 'datacenter', 'hub', 'far-datacenter'].includes(position)) return undefined;
  const group = `team${scene.number()}`;
  const source = callerAt(setting, `people:${group}`);
  const service = await expose(scene, server, [source]);
  const neighbour = await addGuest(setting, group, service, '2h');
  const { holder, run, invitedAtMs } = await addGuest(
    setting,
    group,
    service,
    how === 'expire' ? '2m' : '2h',
  );
  const own = callerAt(setting, `guest:${holder.name}`);
  const withdraw = {
    remove: () => insist(scene, scene.primary, ['people remove', holder.name]),
    expire: () => scene.stage.pause(invitedAtMs + 2 * MINUTE_MS - scene.stage.nowMs()),
    logout: () => run(['logout']),
    deny: () => insist(scene, to, ['intention create', '-deny', own, service.name]),
    delete: () => insist(scene, to, ['intention delete', source, service.name]),
  }[how];
  return { holder, neighbours: how === 'delete' ? [] : [neighbour.holder], withdraw };
}
