/**
 * The data directory of the service. `service install` sets a new node up in its own process, as
 * root, and then gives the directory to the service's user. So an invitation, a backup and a recovery
 * key can come from files that only root may read, and a refusal appears on the terminal.
 */

import { dirname, resolve } from 'node:path';
import type { Flags } from '../../config/flag-syntax.ts';
import { JoinRefusal } from '../../federation/joining/invitation.ts';
import {
  ManagedNode,
  NodeFolder,
  type NodeRecord,
  writeNodeRecord,
} from '../../federation/joining/node-folder.ts';
import { restoreMarks } from '../../server/restoring/marks.ts';
import type { Disk } from '../../world/world.ts';
import type { StartSurroundings } from '../agent-process.ts';
import { CommandError } from '../command.ts';
import { isFederated } from '../federated/flags.ts';
import {
  invitationOf,
  prepareNode,
  refuseForRole,
  refuseOtherNode,
  type StartOrder,
} from '../federated/prepare.ts';
import { restoreIfAsked } from '../federated/restore-flags.ts';
import { storedByFlags } from './flags.ts';
import type { Remembered } from './remembered.ts';
import { runProgram } from './systemd.ts';
import { STATE_DIRECTORY, USER } from './unit.ts';

/** Where a unit that was written by hand has the data, by convention. */
const HAND_MADE_DIRECTORY = `${STATE_DIRECTORY}/mobius-data`;

export async function dataDirOf(disk: Disk, flags: Flags, earlier: Remembered | undefined) {
  const named = flags.string('data-dir');
  if (named === '') throw new CommandError('-data-dir must not be empty.');
  if (named !== undefined) return resolve(named);
  if (earlier !== undefined) return earlier.dataDir;
  return (await disk.exists(HAND_MADE_DIRECTORY)) ? HAND_MADE_DIRECTORY : STATE_DIRECTORY;
}

/**
 * Whether a node must be set up in the directory. Throws if the directory is not one to give to the
 * service's user, or if the flags are for another node than the one in it. It changes nothing.
 */
export async function needsSetUp(
  { world }: StartSurroundings,
  order: StartOrder,
  earlier: Remembered | undefined,
): Promise<boolean> {
  const { flags, folder } = order;
  const names = (await world.disk.exists(folder)) ? await world.disk.list(folder) : [];
  const isOurs = earlier?.dataDir === folder;
  const hasData = names.includes('raft') || names.includes('serf');
  const isRestoring = await world.disk.exists(restoreMarks(folder).begun);
  const isRestored = await world.disk.exists(restoreMarks(folder).done);
  const mayHoldFiles = isOurs || isRestoring || isRestored || names.includes('federation');
  const [stray] = names.filter((name) => !/^(lost\+found|\..*)$/.test(name));
  if (!mayHoldFiles && (folder === STATE_DIRECTORY ? hasData : stray !== undefined)) {
    throw new CommandError(
      `${folder} is not empty, and holds no node of a federation, so it is not given to the user ${USER}. Name an empty directory with -data-dir.`,
    );
  }
  if (isRestoring) return true;
  const node = await ManagedNode.open(new NodeFolder(world.disk, folder));
  // A client agent never has raft. A restore would refuse its directory, but only after its stop.
  if (flags.has('restore') && !names.includes('raft') && node?.record.role !== 'client')
    return true;
  if (node === undefined && !hasData) {
    const isBegun = flags.has('join') || flags.has('wan-address');
    if (isBegun || !(names.includes('federation') || (isOurs && earlier.isFederated))) return true;
    throw new CommandError(
      `${folder} no longer holds a whole node. Add -join, -restore or -wan-address to set one up.`,
    );
  }
  await refuseOtherOrder(world, order, node);
  return false;
}

/** The command that has installed a node can be run again, also with its used invitation. */
async function refuseOtherOrder(
  world: StartSurroundings['world'],
  order: StartOrder,
  node: ManagedNode | undefined,
): Promise<void> {
  const { flags, folder } = order;
  const { done } = restoreMarks(folder);
  const source = (await world.disk.exists(done)) ? await world.disk.readFile(done) : [];
  const isOtherBackup =
    flags.has('restore') && flags.string('restore') !== `${Buffer.from(source)}`;
  if (isOtherBackup || (node === undefined && (await isFederated(flags, world.disk, folder)))) {
    throw new CommandError(
      `${folder} holds the data of a node, and is left as it is. Leave out the flags that set a node up, or name an empty directory with -data-dir.`,
    );
  }
  if (node === undefined) return;
  const invitation = flags.has('restore')
    ? undefined
    : await invitationOf(world, order).catch(unjoined);
  refuseOtherNode(node, flags, invitation);
  refuseForRole(node.record.role, flags);
}

function unjoined(cause: unknown): never {
  if (!(cause instanceof JoinRefusal)) throw cause;
  const remedy = 'The node has joined already, so -join can be left out.';
  throw new CommandError(`Cannot read the invitation: ${cause.message}. ${remedy}`, { cause });
}

/** Joins, restores or founds, as the first steps of `start` do. The service must not run meanwhile. */
export async function setUp(surroundings: StartSurroundings, order: StartOrder): Promise<void> {
  const { world } = surroundings;
  const { flags, folder } = order;
  if (await world.disk.exists(folder)) await takeForRoot(surroundings, folder);
  await restoreIfAsked(surroundings, order);
  if (await isFederated(flags, world.disk, folder)) await prepareNode(surroundings, order);
}

/**
 * A start stores its flags, such as `-wan-address`, before it knows whether they work. This puts back
 * those of `earlier`. The service must not run meanwhile.
 */
export async function putBackFlags(
  surroundings: StartSurroundings,
  folder: string,
  earlier: NodeRecord,
): Promise<void> {
  const files = new NodeFolder(surroundings.world.disk, folder);
  try {
    await takeForRoot(surroundings, folder);
    const node = await ManagedNode.open(files);
    if (node !== undefined) await writeNodeRecord(files, node, storedByFlags(earlier));
  } finally {
    await giveToService(surroundings, folder);
  }
}

/** A link that the service's user has left in the directory would lead the writes of root elsewhere. */
async function takeForRoot(surroundings: StartSurroundings, folder: string): Promise<void> {
  await changeOwner(surroundings, folder, 'root:root');
  const { world } = surroundings;
  const link = await runProgram(world, 'find', `${folder}/`, '-type', 'l', '-print', '-quit');
  if (link !== '') throw new CommandError(`${link} is a link. Remove it, and run this again.`);
}

/** Rejects if an agent runs in the directory. */
export async function giveToService(surroundings: StartSurroundings, folder: string) {
  await changeOwner(surroundings, folder, `${USER}:${USER}`);
}

async function changeOwner(
  { world, lockFolder }: StartSurroundings,
  folder: string,
  owner: string,
) {
  await refuseLinkOfService(world, folder);
  await (await lockFolder(folder))();
  // The slash follows a link to the directory, and -P no link in it.
  await runProgram(world, 'chown', '-R', '-P', owner, `${folder}/`);
  await runProgram(world, 'chmod', '700', folder);
}

/**
 * The service's user can replace a data directory within its home by a link, and would then be given
 * whatever that leads to. Links that an operator has made are followed.
 */
async function refuseLinkOfService(world: StartSurroundings['world'], folder: string) {
  const steps: string[] = [];
  for (let path = folder; path !== dirname(path); path = dirname(path)) {
    if (await world.disk.exists(path)) steps.push(path);
  }
  if (steps.length === 0) return;
  const tests = ['-maxdepth', '0', '-type', 'l', '-user', USER];
  const link = await runProgram(world, 'find', ...steps, ...tests, '-print', '-quit');
  if (link === '') return;
  throw new CommandError(
    `${link} is a link of the user ${USER}, so it is not followed. If you have made it, give it to root with "chown -h", and run this again.`,
  );
}
