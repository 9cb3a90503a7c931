/**
 * The command line's part of `start -restore`: reads its flags, runs the chart of the restore
 * (`machines/server/restore.ts`), and prints the result. The usual start follows.
 */

import { createBus } from '../../../actors/bus.ts';
import type { Inspector } from '../../../actors/inspector.ts';
import { runRestore } from '../../../actors/server/restore.ts';
import { textOf } from '../../base/errors/text.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { JoinRefusal } from '../../federation/joining/invitation.ts';
import { hasGateway, ManagedNode, NodeFolder } from '../../federation/joining/node-folder.ts';
import { createCommandLogin, withProxy } from '../../federation/paths/far-dial.ts';
import { hubIn } from '../../federation/sites/records.ts';
import { chooseSuccessorName, lostSidecars } from '../../mesh/own/restored.ts';
import { isPlain } from '../../server/restoring/contents.ts';
import { datacenterIn, type RestoreOrder } from '../../server/restoring/datacenter.ts';
import type { Draft } from '../../server/restoring/draft.ts';
import { ticketsOfInvitation } from '../../server/restoring/finding/invited.ts';
import { RestoreRefusal } from '../../server/restoring/refusal.ts';
import { lostServers } from '../../server/restoring/servers.ts';
import type { RestoreRisk } from '../../server/restoring/unconfirmed.ts';
import { nodesTable } from '../../state/store/tables.ts';
import { silentLog } from '../../world/log/log.ts';
import type { StartSurroundings } from '../agent-process.ts';
import { originText, timeAndAge } from '../backup-origin.ts';
import { backupAt } from '../backup-source.ts';
import { CommandError } from '../command.ts';
import { agrees } from '../effect/question.ts';
import { inspectAddress } from '../inspect-flags.ts';
import { FEDERATION_FLAGS } from './flags.ts';
import { placeGateway } from './gateway-place.ts';
import { checkedOptions, invitationOf, placeOf, type StartOrder } from './prepare.ts';

/** The level of a JSON log line. The log is not open yet, but lines in a pipe must have its form. */
const PINO_INFO = 30;

/** With `-inspect`, it resolves with what the inspector has recorded, for the agent's inspector. */
export async function restoreFrom(
  source: string,
  surroundings: StartSurroundings,
  order: StartOrder,
) {
  const { disk } = surroundings.world;
  const { flags, folder } = order;
  if (source === '' || flags.bool('print-config')) {
    throw new CommandError('-restore needs a backup, and cannot be used with -print-config.');
  }
  const existed = await disk.exists(folder);
  const giveBack = await surroundings.lockFolder(folder);
  let inspector: Inspector | undefined;
  try {
    inspector = await openInspector(surroundings, order);
    await restore(surroundings, order, source, inspector);
    return inspector?.recorder;
  } catch (error) {
    if (error instanceof CommandError) throw error;
    const isRefusal = error instanceof RestoreRefusal || error instanceof JoinRefusal;
    const next = isRefusal ? '' : ' Remove that cause, and run the same command again.';
    throw new CommandError(`Cannot restore: ${textOf(error)}.${next}`, { cause: error });
  } finally {
    await inspector?.close();
    await giveBack();
    if (!existed && (await disk.list(folder)).length === 0) await disk.remove(folder);
  }
}

function tell({ output, world }: StartSurroundings, { terminal, flags }: StartOrder, text: string) {
  const line = { level: PINO_INFO, time: Math.floor(world.clock.now()), msg: text };
  const isJson = flags.has('log-json') ? flags.bool('log-json') : output === 'pipe';
  terminal.out(isJson ? `${JSON.stringify(line)}\n` : `${printable(text)}.\n`);
}

/**
 * Opens the inspector of a restore. It listens where the agent's inspector will, so an open page
 * goes on when the agent starts.
 */
async function openInspector(surroundings: StartSurroundings, order: StartOrder) {
  const { world, hostname: name, pid } = surroundings;
  const at = inspectAddress(order.flags, 'agent');
  if (at === undefined) return undefined;
  // This loads all charts, which only the inspector needs.
  const { startInspector } = await import('../../../actors/inspector.ts');
  const bus = createBus({ clock: world.clock, log: silentLog });
  const inspector = await startInspector({ world, log: silentLog, bus, name, pid, at });
  tell(surroundings, order, `The inspector at ${inspector.url} shows the phases of the restore`);
  return inspector;
}

async function restore(
  surroundings: StartSurroundings,
  order: StartOrder,
  source: string,
  inspector: Inspector | undefined,
): Promise<void> {
  const { flags, folder } = order;
  const say = (text: string): void => tell(surroundings, order, text);
  const world = flags.has('wan-address')
    ? surroundings.world
    : withProxy(surroundings.world, createCommandLogin());
  const reach = flags.has('wan-address') ? 'directly' : 'by proxy';
  let isLoneSite = false;
  const report = await runRestore(world, {
    folder,
    source,
    address: flags.string('address') ?? '',
    find: async () => {
      const invitation = await invitationOf(world, order);
      const files = new NodeFolder(world.disk, folder);
      const invited = invitation ? await ticketsOfInvitation(files, invitation) : [];
      return backupAt(surroundings.world, flags, source, { reach, invited });
    },
    orderFor: async (draft) => {
      const datacenter = datacenterIn(draft);
      isLoneSite = isSiteOfOneHost(draft);
      if (datacenter) return federationOrder(surroundings, order, datacenter, draft);
      refuseUnlessPlain(draft, flags);
      return undefined;
    },
    agreeTo: (risk) =>
      agreeTo({ ...risk, needsConsent: risk.needsConsent || !isLoneSite }, order, say),
    inspect: inspector?.inspect,
  });
  if (report === undefined) return say(`${folder} was restored before, and goes on with its data`);
  const { datacenter, found, atMs, notes } = report;
  const time = atMs === undefined ? '' : `, as it was at ${timeAndAge(atMs, world.clock.now())}`;
  say(`Restored ${datacenter} from ${found.name}${time}`);
  say(`The backup is ${originText(found, flags)}`);
  for (const note of [...found.notes, ...notes]) say(note);
}

/** Its restore can take back no expulsion, and its hub decides whether it is still a member. */
function isSiteOfOneHost({ store }: Draft): boolean {
  return hubIn(store.view()) !== null && store.view().count(nodesTable) <= 1;
}

/** A script cannot be asked, so it needs -force wherever the restore may undo a withdrawal. */
async function agreeTo(
  { text, needsConsent }: RestoreRisk,
  { flags, terminal }: StartOrder,
  say: (text: string) => void,
): Promise<void> {
  if (flags.bool('force') || (terminal.ask === undefined && !needsConsent)) return say(text);
  if (terminal.ask === undefined) {
    throw new RestoreRefusal(`${printable(text)}. Take a newer backup, or add -force to agree`);
  }
  terminal.err(`${printable(text)}.\n`);
  if (!(await agrees(terminal, 'Restore it?'))) throw new CommandError('Nothing was changed.');
}

async function federationOrder(
  { world, hostname }: StartSurroundings,
  order: StartOrder,
  datacenter: string,
  draft: Draft,
): Promise<RestoreOrder> {
  const { store } = draft;
  const { flags, folder } = order;
  const invitation = await invitationOf(world, order);
  const named = flags.string('datacenter')?.toLowerCase() ?? datacenter;
  if (named !== datacenter)
    throw new RestoreRefusal(`the backup is of ${datacenter}, not of ${named}`);
  const kind = hubIn(store.view()) === null ? 'datacenter' : 'site';
  // A site may also come back as a trusted datacenter.
  if (
    invitation &&
    (![kind, 'datacenter'].includes(invitation.kind) || invitation.name !== datacenter)
  ) {
    throw new RestoreRefusal(
      `the backup is of the ${kind} ${datacenter}, and the invitation is for the ${invitation.kind} ${invitation.name}`,
    );
  }
  // A directory without raft, such as a copy of "federation", supplies what the flags leave out.
  const kept = (await ManagedNode.open(new NodeFolder(world.disk, folder)))?.record;
  if (kept !== undefined && kept.datacenter !== datacenter) {
    throw new RestoreRefusal(
      `${folder} holds a node of ${kept.datacenter}. Name an empty directory with -data-dir`,
    );
  }
  const servers = lostServers(draft).map(({ Node }) => Node);
  const node = kept?.node ?? chooseSuccessorName(lostSidecars(store.view(), servers), hostname);
  const given = placeOf(flags, node, invitation);
  const options = await checkedOptions(world, flags, kept ?? given);
  if (!hasGateway(options)) {
    throw new RestoreRefusal(
      `${datacenter} needs -wan-address: the HOST:PORT at which other datacenters reach this host, or -dial-out`,
    );
  }
  const place = { ...given, ...options, datacenter };
  const bind = place.address || '0.0.0.0';
  const listenAt = async () =>
    (await placeGateway(world, { addresses: { bind, advertiseLan: bind } }, place)).listenAt;
  const silence = flags.bool('force') ? 'force' : 'refuse';
  const names = flags.list('removed-sites').flatMap((one) => one.toLowerCase().split(','));
  const removedSites = names.length === 0 ? undefined : names.map((name) => name.trim());
  return { place, invitation, listenAt, silence, removedSites };
}

/** Without a federation, `start` runs `dc1` without ACLs. */
function refuseUnlessPlain(draft: Draft, flags: Flags): void {
  const names = [...FEDERATION_FLAGS.map(({ name }) => name), 'removed-sites'];
  const stray = names.find((name) => name !== 'datacenter' && flags.has(name));
  if (!isPlain(draft)) {
    throw new RestoreRefusal(
      'the snapshot is of a datacenter that was set up by hand. Start its servers with "mobius agent" and their settings, and run "mobius snapshot restore"',
    );
  }
  if (stray === undefined) return;
  throw new RestoreRefusal(`the snapshot is of a server without a federation: leave out -${stray}`);
}
