/** The operator looks into a site, calls it as ssh would, and restarts it, with commands at its hub only. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { applyFleet, isInFile, listWorkingRoutes } from '../fleets.ts';
import type { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { attempt, begin, demand, insist, type Line, nodeAt, runFor } from '../operator.ts';
import { type Datacenter, type Route, type Scene, serversOf } from '../scene.ts';
import { connect } from './expose.ts';

/** A site sends its log once a second. */
const LOG_MS = 3 * SECOND_MS;
const CALL_MS = 40 * SECOND_MS;
const RESTART_TRIES = 3;
const RESTART_PAUSE_MS = 20 * SECOND_MS;

export const fromHub: Operation = (scene, places) => {
  const site = scene.pick(places.all);
  const hub = site?.partner;
  if (!site || !hub) return undefined;
  return {
    text: `looks into ${site.name} from ${hub.name}, and restarts it`,
    async run() {
      await listMembers(scene, hub, site);
      for (const server of serversOf(site)) await watchReload(scene, hub, server);
      await collectArchive(scene, hub, site);
      await troubleshoot(scene, hub, site);
      await callOverStdio(scene, hub, site);
      await restart(scene, hub, site, [`-datacenter=${site.name}`]);
      // The group of a file that stays in force has other sites too.
      if (isInFile(scene, site)) return;
      await applyFleet(scene, hub, { group: { shops: { sites: [site.name] } } });
      await restart(scene, hub, site, ['-group=shops', '-outdated=false']);
      await applyFleet(scene, hub);
    },
  };
};

async function listMembers(scene: Scene, hub: Datacenter, site: Datacenter): Promise<void> {
  const { stdout } = await insist(scene, hub, ['members', `-datacenter=${site.name}`]);
  const isListed = ({ name }: Node): boolean => stdout.includes(`\n${name} `);
  demand(
    site.nodes.some(isListed) && !hub.nodes.some(isListed),
    `these are not the members of ${site.name}: ${stdout}`,
  );
}

/** The reload of a server must show in the log that `monitor` gets from that server. */
function watchReload(scene: Scene, hub: Datacenter, { name, datacenter }: Node): Promise<void> {
  const named = [`-datacenter=${datacenter.name}`, `-node=${name}`];
  return scene.until(`The reload of ${name} in its log`, async () => {
    const monitor = begin(nodeAt(scene, hub), ['monitor', ...named]);
    await scene.stage.pause(LOG_MS);
    await insist(scene, hub, ['reload', ...named]);
    await scene.stage.pause(LOG_MS);
    const { stdout, stderr } = await monitor.stop();
    return stdout.includes('configuration read again') ? undefined : `${stdout}${stderr}`;
  });
}

function collectArchive(scene: Scene, hub: Datacenter, site: Datacenter): Promise<void> {
  return scene.until(`The archive of ${site.name}`, async () => {
    const desk = nodeAt(scene, hub);
    const folder = `${desk.host.home}/debug-${scene.number()}`;
    const flags = [`-datacenter=${site.name}`, '-archive=false', `-output=${folder}`];
    scene.commandBegins();
    const { exit, stdout, stderr } = await attempt(scene, desk, ['debug', ...flags]);
    // A fault of the desk may take a file that was not synced.
    const agent = exit === 0 && (await desk.host.files.read(`${folder}/agent.json`));
    const named = /"Datacenter": ?"([^"]*)"/.exec(`${agent}`)?.[1];
    if (named === undefined) return `${stdout}${stderr}`;
    demand(named === site.name, `the archive of ${site.name} describes an agent of ${named}`);
    return undefined;
  });
}

async function troubleshoot(scene: Scene, hub: Datacenter, site: Datacenter): Promise<void> {
  const route = listWorkingRoutes(scene).find(({ from }) => serversOf(site).includes(from));
  if (route === undefined) return;
  const { caller, from, service, port } = route;
  const flags = [`-datacenter=${site.name}`, `-node=${from.name}`];
  const { stdout } = await insist(scene, hub, ['troubleshoot call', ...flags, `${port}`]);
  demand(
    stdout.includes(`The call from ${caller} on ${from.name} to ${service}`),
    `another call was tried: ${stdout}`,
  );
}

/** Checks `reach -stdio`: an allowed caller reaches the right host, and a denied one receives nothing. */
async function callOverStdio(scene: Scene, hub: Datacenter, site: Datacenter): Promise<void> {
  const [from, to] = [nodeAt(scene, hub), scene.pick(site.nodes) as Node];
  await connect(scene, from, to, 'works');
  const route = scene.routes.at(-1) as Route;
  const callAs = (caller: string) => {
    const line: Line = ['reach', '-stdio', `-as=${caller}`, `${route.service}.${site.name}`];
    return runFor(scene, from, line, CALL_MS);
  };
  await scene.until(`The call of ${route.caller} over its standard output`, async () => {
    const { exit, stdout, stderr } = await callAs(route.caller);
    if (exit !== 0) return stderr;
    demand(stdout === `${to.host.name}\n`, `the call to ${to.name} has printed "${stdout}"`);
    return undefined;
  });
  const stranger = `stranger${scene.number()}`;
  scene.endedRoutes.push({ ...route, caller: stranger, state: 'denied' });
  const { exit, stdout } = await callAs(stranger);
  demand(exit !== 0 && stdout === '', `${stranger} has called ${to.name}, and got "${stdout}"`);
}

/** A fault may stop the command, which then leaves the other nodes as they are. The operator tries again. */
async function restart(scene: Scene, hub: Datacenter, site: Datacenter, flags: readonly string[]) {
  for (let tries = 0; tries < RESTART_TRIES; tries += 1) {
    if (await tryRestart(scene, hub, site, flags)) return;
    await scene.stage.pause(RESTART_PAUSE_MS);
  }
}

/** Resolves with whether the command has succeeded. */
async function tryRestart(
  scene: Scene,
  hub: Datacenter,
  site: Datacenter,
  flags: readonly string[],
) {
  const before = new Map(scene.nodes.map((node) => [node, node.starts]));
  const isKept = (node: Node): boolean => node.starts === before.get(node);
  const line: Line = ['operator restart', ...flags, '-yes', '-timeout=1m'];
  scene.commandBegins();
  const { exit, stderr } = await attempt(scene, hub, line);
  const kept = site.nodes.find(isKept);
  demand(exit !== 0 || kept === undefined, `${kept?.name} has not restarted`);
  if (scene.faults.open === 0 && scene.faults.endedMs === 0) {
    demand(exit === 0, `the restart fails without a fault: ${stderr}`);
    const other = scene.nodes.find((node) => node.datacenter !== site && !isKept(node));
    demand(other === undefined, `${other?.name} has restarted with ${site.name}`);
  }
  return exit === 0;
}
