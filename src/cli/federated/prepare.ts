/**
 * Gets the node that `start` is to run. It opens the one in the data directory or, if there is
 * none, founds a federation or joins one as the flags say. It then stores the flags that later
 * starts remember.
 */

import type { AddressMove } from '../../agent/host-address.ts';
import { fileErrorText } from '../../base/errors/file.ts';
import { textOf } from '../../base/errors/text.ts';
import { textOfFile } from '../../base/text/file.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { CERTIFICATE_LIFE_MS } from '../../federation/joining/authority.ts';
import {
  type Invitation,
  JoinRefusal,
  looksLikeInvitation,
  nameViolation,
  readInvitation,
} from '../../federation/joining/invitation.ts';
import {
  hasGateway,
  ManagedNode,
  NodeFolder,
  writeNodeRecord,
} from '../../federation/joining/node-folder.ts';
import { OtherAnswer } from '../../federation/joining/other-answer.ts';
import { found, foundAgainIfEmpty, join, type Place } from '../../federation/joining/setup.ts';
import { createCommandLogin, withProxy } from '../../federation/paths/far-dial.ts';
import { isForNode } from '../../model/federation/invitation.ts';
import { codeOf } from '../../world/errors.ts';
import type { World } from '../../world/world.ts';
import type { StartSurroundings } from '../agent-process.ts';
import { CommandError, type Terminal } from '../command.ts';
import { PROXY_SENDERS_FLAG, proxySendersOf } from '../proxy-senders.ts';
import { addressOf, certificateLifeOf, gatewayAddressOf, wanAddressOf } from './flags.ts';
import { formerAddressesAfter } from './former-addresses.ts';
import { type AddressOptions, awaitAddress, checkAddresses } from './gateway-place.ts';
import { moveAtStart } from './new-address.ts';
import { mayRetreat, withoutLackingAddresses } from './site-address.ts';

const GATEWAY_FLAGS = ['wan-address', 'dial-out', 'gateway-address', PROXY_SENDERS_FLAG.name];

export interface StartOrder {
  readonly flags: Flags;
  readonly terminal: Terminal;
  readonly folder: string;
}

interface JoinOrder {
  readonly flags: Flags;
  readonly terminal: Pick<Terminal, 'readInput' | 'err'>;
}

export interface Prepared {
  readonly node: ManagedNode;
  readonly data: 'new' | 'continued';
  /** Set if the node has followed its host to a new address. */
  readonly move?: AddressMove | undefined;
}

export async function prepareNode(
  surroundings: StartSurroundings,
  order: StartOrder,
): Promise<Prepared> {
  const { disk } = surroundings.world;
  const { flags, folder } = order;
  const files = new NodeFolder(disk, folder);
  const existed = await disk.exists(folder);
  const giveBack = await surroundings.lockFolder(folder);
  try {
    const kept = await ManagedNode.open(files);
    const invitation = await invitationFor(surroundings.world, order, kept);
    const opened = kept ?? (await newNode(surroundings, flags, files, invitation));
    if (kept !== undefined) refuseOtherNode(kept, flags, invitation);
    const move = kept && (await awaitedMove(surroundings.world, kept, order));
    const flagged = await applyFlags(surroundings.world, files, opened, flags, move?.to);
    const node = await foundAgainIfEmpty(surroundings.world, files, flagged);
    return { node, data: kept === undefined ? 'new' : 'continued', move };
  } catch (error) {
    if (!(error instanceof JoinRefusal)) throw error;
    throw new CommandError(`Cannot join: ${error.message}.`, { cause: error });
  } finally {
    await giveBack();
    if (!existed && (await disk.list(folder)).length === 0) await disk.remove(folder);
  }
}

/** Waits for the address that the node remembers. If the host has another instead, the node may move. */
async function awaitedMove(world: World, { record }: ManagedNode, { flags, terminal }: StartOrder) {
  const { address } = record;
  if ((addressOf(flags) ?? address) !== address) return undefined;
  const outcome = await awaitAddress(world, address, terminal);
  const move = outcome === 'missing' && !flags.has('address') && moveAtStart(world, record);
  if (!move) return undefined;
  terminal.err(`This host now has ${move.to} in the same network. The node moves there.\n`);
  return move;
}

/**
 * Throws if the next start of `node` would refuse these flags. It changes nothing, and leaves out the
 * ports, which the running node has.
 */
export async function checkFlags(world: World, order: StartOrder, node: ManagedNode) {
  const { flags, terminal } = order;
  // A note about the invitation would stand before the cause of a refusal.
  const quiet = { readInput: () => terminal.readInput(), err: () => {} };
  refuseOtherNode(node, flags, await invitationFor(world, { flags, terminal: quiet }, node));
  refuseForRole(node.record.role, flags);
  const { address } = optionsOf(flags, node.record);
  if (flags.has('address') && !mayRetreat(node.record))
    await checkAddresses(world.network, { address, wanAddress: '' });
}

/**
 * A node that has joined needs its invitation no more. The used secret may be deleted while a service
 * manager still names its file, and that must not keep the node down.
 */
async function invitationFor(world: World, order: JoinOrder, kept: ManagedNode | undefined) {
  // A restore has read the invitation already, and standard input can be read only once.
  if (order.flags.has('restore')) return undefined;
  return invitationOf(world, order).catch((error: unknown) => {
    if (kept === undefined || !(error instanceof JoinRefusal)) throw error;
    const { node, datacenter } = kept.record;
    order.terminal.err(
      `The node ${node} of ${datacenter} has joined already, and goes on without -join: ${error.message}.\n`,
    );
    return undefined;
  });
}

export async function invitationOf(
  { disk }: World,
  { flags, terminal }: JoinOrder,
): Promise<Invitation | undefined> {
  const given = flags.string('join');
  if (given === undefined) return undefined;
  if (given === '' || looksLikeInvitation(given)) return readInvitation(given);
  const path = given.replace(/^@/, '');
  const bytes = await (given === '-' ? terminal.readInput() : disk.readFile(path)).catch(
    (cause: unknown) => {
      // Without the @, the value is more likely a piece of an invitation than a path, and must not
      // be printed.
      if (path === given) return Buffer.from(given);
      throw new JoinRefusal(fileErrorText('open', path, cause), { cause });
    },
  );
  const read = textOfFile(bytes);
  return readInvitation(read.ok ? read.text : '');
}

async function newNode(
  { world, hostname }: StartSurroundings,
  flags: Flags,
  files: NodeFolder,
  invitation: Invitation | undefined,
): Promise<ManagedNode> {
  const { folder } = files;
  if ((await world.disk.exists(`${folder}/raft`)) || (await world.disk.exists(`${folder}/serf`))) {
    throw new CommandError(
      `${folder} holds a node that was set up by hand, or by "start" without -wan-address, and is left ` +
        'as it is. "start" cannot take it over: it needs a certificate authority, a gossip key and tokens ' +
        'that it has made itself.\nRun that node as before; a federation of "agent" grows by hand too. For ' +
        'a new federation, name an empty directory with -data-dir; "kv export" and "kv import" move keys there.',
    );
  }
  const place = placeOf(flags, hostname, invitation);
  const lifeMs = certificateLifeOf(flags) ?? CERTIFICATE_LIFE_MS;
  refuseForRole(invitation?.kind ?? 'server', flags);
  if (invitation?.kind === 'site' && place.wanAddress !== '') {
    throw new CommandError(
      'An untrusted site only dials out, and is never dialed: leave out -wan-address.',
    );
  }
  await checkedOptions(world, flags, place);
  if (invitation === undefined && place.wanAddress === '') {
    throw new CommandError('The first datacenter needs -wan-address: the others dial it.');
  }
  if (invitation === undefined) return found(world, files, place, lifeMs);
  // A node ID in the directory may be that of the node which this one replaces, and the other nodes
  // refuse that ID from now on.
  if (isForNode(invitation.kind)) await world.disk.remove(`${folder}/node-id`);
  const isFar = !isForNode(invitation.kind) && place.dialsOut;
  return join(
    isFar ? withProxy(world, createCommandLogin()) : world,
    files,
    place,
    invitation,
  ).catch((error: unknown) => {
    if (error instanceof JoinRefusal || codeOf(error) !== undefined) throw error;
    const step =
      error instanceof OtherAnswer ? 'Then' : 'Check that this host reaches that address, then';
    const text = `Cannot join: ${textOf(error)}.\n${step} run the same command again.`;
    throw new CommandError(text, { cause: error });
  });
}

export function placeOf(flags: Flags, hostname: string, invitation: Invitation | undefined): Place {
  const isNode = invitation !== undefined && isForNode(invitation.kind);
  const bound = {
    datacenter: isNode ? invitation.host : invitation?.name,
    node: isNode ? invitation.name : undefined,
  };
  const fallback = { datacenter: 'dc1', node: hostname.split('.')[0] ?? '' };
  const name = (what: 'datacenter' | 'node'): string => {
    const chosen = (flags.string(what) ?? bound[what] ?? fallback[what]).toLowerCase();
    if (chosen !== (bound[what] ?? chosen)) {
      throw new JoinRefusal(`the invitation is for the ${what} ${bound[what]}, not for ${chosen}`);
    }
    const violation = nameViolation(what, chosen);
    if (violation === undefined) return chosen;
    throw new CommandError(`Choose another name with -${what}: ${violation}.`);
  };
  return {
    datacenter: name('datacenter'),
    node: name('node'),
    address: addressOf(flags) ?? '',
    wanAddress: wanAddressOf(flags) ?? '',
    ...(invitation !== undefined && !isNode && !flags.has('wan-address') && { dialsOut: true }),
  };
}

/** The addresses of the flags, or else those of the last start. Throws if they cannot be used. */
export async function checkedOptions({ network }: World, flags: Flags, before: AddressOptions) {
  const options = optionsOf(flags, before);
  await checkAddresses(network, options);
  return options;
}

function optionsOf(flags: Flags, before: AddressOptions) {
  if (flags.bool('dial-out') && flags.has('wan-address')) {
    throw new CommandError('A gateway with -dial-out has no -wan-address: leave one of them out.');
  }
  const wanAddress = flags.bool('dial-out') ? '' : (wanAddressOf(flags) ?? before.wanAddress);
  const dialsOut = flags.has('dial-out') ? flags.bool('dial-out') : before.dialsOut;
  const options = {
    address: addressOf(flags) ?? before.address,
    wanAddress,
    dialsOut: (wanAddress === '' && dialsOut) || undefined,
    gatewayAddress: gatewayAddressOf(flags) ?? before.gatewayAddress,
    proxyProtocolFrom: proxySendersOf(flags) ?? before.proxyProtocolFrom,
  };
  const stray = GATEWAY_FLAGS.find((name) => name !== 'dial-out' && flags.has(name));
  if (!hasGateway(options) && stray !== undefined) {
    throw new CommandError(`-${stray} is for a gateway, and this node has none: add -wan-address.`);
  }
  return options;
}

export function refuseForRole(role: string, flags: Flags): void {
  const stray = [...GATEWAY_FLAGS, 'certificate-ttl'].find((name) => flags.has(name));
  if (role !== 'client' || stray === undefined) return;
  throw new CommandError(`-${stray} is for servers, and this node is a client agent.`);
}

/**
 * Throws if the flags describe another node than the directory holds. The command that has set up
 * the node may be repeated, also with its used invitation.
 */
export function refuseOtherNode(
  { record, files }: ManagedNode,
  flags: Flags,
  invitation: Invitation | undefined,
): void {
  const differs = (what: 'datacenter' | 'node') =>
    (flags.string(what)?.toLowerCase() ?? record[what]) !== record[what];
  const isOther =
    invitation !== undefined && invitation.id !== (record.site?.invitation ?? record.invitation);
  if (!isOther && !differs('datacenter') && !differs('node')) return;
  throw new CommandError(
    `${files.folder} holds the node ${record.node} of ${record.datacenter}, which cannot take ` +
      `another ${isOther ? 'invitation' : 'name'}. Start it without that flag, or name an empty directory with -data-dir.`,
  );
}

async function applyFlags(
  world: World,
  files: NodeFolder,
  node: ManagedNode,
  flags: Flags,
  address = node.record.address,
): Promise<ManagedNode> {
  const { record } = node;
  refuseForRole(record.role, flags);
  const { network } = world;
  const options = optionsOf(flags, { ...record, address });
  const used = mayRetreat(record) ? await withoutLackingAddresses(network, options) : options;
  await checkAddresses(network, used);
  return writeNodeRecord(files, node, {
    ...options,
    ...formerAddressesAfter(record, options.wanAddress, world.clock.now()),
    certificateLifeMs: certificateLifeOf(flags) ?? record.certificateLifeMs,
  });
}
