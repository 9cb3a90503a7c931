/** A site follows a fleet's file, which opens a port there, suspends the site, and withdraws the port. */

import { applyFleet, type Blocks, changeSuspension, isInFile } from '../fleets.ts';
import type { Operation } from '../operation.ts';
import { ask, insist } from '../operator.ts';
import { type Route, serversOf } from '../scene.ts';
import { exposeEnd, reachEnd } from './expose.ts';

export const applyFile: Operation = (scene, places) => {
  const site = scene.pick(places.all.filter((one) => !isInFile(scene, one)));
  const hub = site?.partner;
  const from = site && scene.pick(serversOf(site));
  const to = hub && scene.pick(serversOf(hub));
  if (!site || !hub || !from || !to) return undefined;
  const number = scene.number();
  const route: Route = {
    caller: `till${number}`,
    service: `stock${number}`,
    port: 15_000 + number,
    from,
    to,
    state: 'changing',
  };
  const { caller, service, port } = route;
  const configure = async (blocks: object) => {
    const settings = JSON.stringify({ ...scene.stage.settings, ...blocks });
    await scene.until('Writing settings.json', () =>
      from.host.files
        .write(`${from.host.home}/settings.json`, settings)
        .then(() => undefined, String),
    );
    await insist(scene, from, ['reload']);
  };
  const apply = (blocks: Blocks) => applyFleet(scene, hub, blocks);
  const awaitAnswer = (wanted: string) =>
    scene.until(`The call of ${caller} as the file says`, async () => {
      const answer = await from.host.call(port);
      return answer === wanted ? undefined : `the answer is "${answer}"`;
    });
  return {
    text: `runs ${site.name} by a fleet's file`,
    async run() {
      const shops = {
        sites: [site.name],
        reach: { [`${service}.${hub.name}`]: { as: caller, port } },
      };
      const allowed = { [service]: { allow: [`${caller}@*`] } };
      await exposeEnd(scene, route);
      await configure({ follow: { shops: { ports: port } } });
      await apply({ group: { shops }, service: allowed });
      await awaitAnswer(to.host.name);
      await changeSuspension(scene, site, async () => {
        await apply({ group: { shops: { ...shops, suspended: [site.name] } }, service: allowed });
        await awaitAnswer('');
        await apply({ group: { shops: { sites: [site.name] } } });
      });
      await scene.until(`Closing port ${port}`, async () => {
        const { status, text } = await ask(from, 'GET', '/v1/agent/sidecars');
        return status === 200 && !text.includes(`reach-${port}`) ? undefined : text;
      });
      await configure({});
      // The route stays for later operations, now with a port that a command has made.
      await apply({});
      scene.routes = [...scene.routes, route];
      await exposeEnd(scene, route, caller);
      await reachEnd(scene, route);
      route.state = 'works';
    },
  };
};
