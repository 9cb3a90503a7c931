/** The open connections of untrusted sites must outlive an election in their hub, and in the site itself. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { holdCall } from '../calling.ts';
import { listWorkingRoutes } from '../fleets.ts';
import { findLeader } from '../lasting/core.ts';
import { ask } from '../operator.ts';
import { type Datacenter, type Route, type Scene, serversOf, Violation } from '../scene.ts';
import { textOfRoute } from './calls.ts';
import { untilHealed } from './healing.ts';

/** Each takes its own path through the gateways. */
const CONNECTIONS = 3;
/** A connection that waits for a lost link is reset within this time. */
const AFTERMATH_MS = 50 * SECOND_MS;

/** All must be well before. Does nothing on a stage whose hosts cannot hold a connection. */
export async function checkElections(scene: Scene): Promise<void> {
  const routes = listWorkingRoutes(scene).filter((route) =>
    listPlaces(route).some(({ kind }) => kind === 'site'),
  );
  const electing = [...new Set(routes.flatMap(listPlaces))].filter(
    (place) => serversOf(place).length >= 3,
  );
  if (electing.length === 0 || routes[0]?.from.host.hold === undefined) return;
  const held = await Promise.all(
    routes.flatMap((route) =>
      Array.from({ length: CONNECTIONS }, async () => ({
        route,
        call: await holdCall(route),
      })),
    ),
  );
  for (const place of electing) await elect(scene, place);
  await scene.stage.pause(AFTERMATH_MS);
  const ended = held.find(({ call }) => !call?.isOpen());
  if (ended) throw new Violation(`An election has ended ${textOfRoute(ended.route)}.`);
  for (const { call } of held) call?.close();
  scene.say(`${held.length} connections of sites have outlived ${electing.length} elections.`);
  scene.played.push('elections');
  await untilHealed(scene);
}

/** The places that a call passes. Between two sites, that includes their hub. */
function listPlaces({ from, to }: Route): readonly Datacenter[] {
  const ends = [from.datacenter, to.datacenter];
  return ends[0] === ends[1] ? [] : [...ends, ...ends.flatMap(({ partner }) => partner ?? [])];
}

async function elect(scene: Scene, place: Datacenter): Promise<void> {
  const before = await findLeader(scene, place);
  scene.say(`${before.name} hands its leadership over.`);
  await scene.until(`The election in ${place.name}`, async () => {
    if ((await findLeader(scene, place)) !== before) return undefined;
    const { text } = await ask(before, 'POST', '/v1/operator/raft/transfer-leader');
    return `${before.name} still leads: ${text}`;
  });
}
