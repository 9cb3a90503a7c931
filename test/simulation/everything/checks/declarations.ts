/**
 * No remedy undoes what the operator has declared: no denied or suspended call works, no acknowledged
 * write is gone without consent, and `apply` finds no change by hand.
 */

import { writeFile } from '../fleets.ts';
import { run } from '../operator.ts';
import { type Datacenter, type Scene, serversOf, Violation } from '../scene.ts';
import { wrongCall } from './calls.ts';
import { checkWrites, checkWritesIfReadable } from './writes.ts';

/** A datacenter may still need another remedy before it answers. `checkHealed` then makes up for that. */
export async function checkAfterRemedy(scene: Scene): Promise<void> {
  try {
    for (const route of scene.routes)
      if (route.state === 'denied') await wrongCall(scene, route, 1);
    for (const datacenter of scene.datacenters) await checkWritesIfReadable(scene, datacenter);
    for (const hub of listHubsWithFile(scene)) await checkFile(scene, hub);
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    throw new Violation(`After a printed remedy: ${error.message}`, { cause: error });
  }
}

export async function checkHealed(scene: Scene): Promise<void> {
  for (const datacenter of scene.datacenters) await checkWrites(scene, datacenter);
  for (const hub of listHubsWithFile(scene)) {
    await scene.until(`The plan for the file of ${hub.name}`, () => checkFile(scene, hub));
  }
}

function listHubsWithFile({ members, fleets }: Scene): readonly Datacenter[] {
  return members.filter((one) => fleets.has(one));
}

/** Resolves with the reason if there is no plan. */
async function checkFile(scene: Scene, hub: Datacenter): Promise<string | undefined> {
  const node = serversOf(hub).find(({ isReady }) => isReady);
  if (node === undefined) return 'no server is ready';
  const line = ['apply', '-plan', '-json', await writeFile(scene, node)] as const;
  const { stdout, stderr } = await run(scene, node, line);
  if (stdout === '') return stderr;
  const { Conflicts, Writes } = JSON.parse(stdout);
  if (Conflicts.length + Writes.length === 0) return undefined;
  const found = Conflicts.join(' ') || JSON.stringify(Writes);
  throw new Violation(`${hub.name} is no longer as its file says: ${found}`);
}
