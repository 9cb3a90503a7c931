/**
 * What a server needs to know when it makes an invitation or answers an invited host: its
 * certificate authority, the addresses at which a new host can join, and whether a name is free.
 */

import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { carriesServers, wanAddress } from '../../federation/gateway-addresses.ts';
import { CONFLICTS } from '../../federation/joining/options.ts';
import { isPresentGateway } from '../../federation/moves/former-addresses.ts';
import type { InvitationKind } from '../../model/federation/invitation.ts';
import { RpcError } from '../../rpc/method.ts';
import { federationState } from '../../state/store/read/small-tables.ts';
import type { Issued } from '../../wire/tls/pki/certificate.ts';
import type { TokenDeps } from '../endpoints/acl/tokens.ts';
import type { InvitingSetup, Needs } from '../endpoints/deps.ts';
import { siteObstacle } from '../sites/membership.ts';
import { storedAuthority } from './records.ts';

export interface JoinDeps
  extends TokenDeps,
    Needs<'replication' | 'rpc' | 'log' | 'datacenters' | 'lanMembers' | 'endShare'> {
  /** Absent on servers that were set up by hand, or by `start` without `-wan-address`. */
  readonly inviting?: InvitingSetup | undefined;
}

export interface Host extends InvitingSetup {
  readonly deps: JoinDeps;
  readonly authority: Issued;
}

/**
 * Returns this server with its certificate authority. Throws an `RpcError` if it has none, and so
 * cannot invite.
 */
export function hostOf(deps: JoinDeps): Host {
  const { inviting, datacenter } = deps;
  if (inviting === undefined) {
    throw new RpcError(
      `this server of ${datacenter} has no certificate authority with which to sign for a new ` +
        'host. If it runs "mobius start" without -wan-address, it cannot grow: begin again with ' +
        'that flag and an empty -data-dir, and move the keys with "kv export" and "kv import". ' +
        'If it was set up by hand, give the new host a certificate from your own authority ' +
        '("mobius tls cert create"), the gossip key and tokens, and run "mobius agent" there',
    );
  }
  const authority = storedAuthority(deps.store.view(), 'agent-ca');
  if (authority === undefined)
    throw new RpcError(`${datacenter} has not stored its CA yet: try again`);
  return { ...inviting, deps, authority };
}

export function primaryOf({ deps }: Host): string {
  return deps.replication()?.primary ?? deps.datacenter;
}

/**
 * The WAN addresses of the primary's gateways. This server's own address is added, since the stored
 * state lists a new gateway only after a delay.
 */
export function primaryGateways(host: Host): readonly string[] {
  const { deps, node } = host;
  const primary = primaryOf(host);
  const stored = (federationState(deps.store.view(), primary).result?.MeshGateways ?? [])
    .filter((one) => carriesServers(one) && isPresentGateway(one))
    .map(wanAddress);
  const own = primary === deps.datacenter ? [node.record.wanAddress] : [];
  const atJoin =
    stored.length === 0 && primary === node.record.primary ? node.record.primaryGateways : [];
  return [...new Set([...own, ...stored, ...atJoin])].filter((address) => address !== '');
}

/** Why a host cannot join under this name now; `undefined` if it can. */
export function obstacle(host: Host, kind: InvitationKind, name: string): string | undefined {
  const { deps } = host;
  if (kind === 'server' || kind === 'client') {
    const isTaken = [...(deps.lanMembers?.() ?? [])].some(
      (member) => member.name.toLowerCase() === name && member.status === 'alive',
    );
    return isTaken
      ? `${deps.datacenter} ${CONFLICTS.node} ${name}: choose another name`
      : undefined;
  }
  const primary = primaryOf(host);
  if (primary !== deps.datacenter) {
    return `${deps.datacenter} is not the primary datacenter: get an invitation from ${primary}, after a running move has ended`;
  }
  const ofSites = siteObstacle(deps.store.view(), kind, name);
  if (ofSites !== undefined) return ofSites;
  const isKnown =
    deps.datacenters().includes(name) || federationState(deps.store.view(), name).result !== null;
  if (!isKnown || charterIn(deps.store.view()).Removed.includes(name)) return undefined;
  const add = mobius('federation invite', { server: true, datacenter: name }, blank('NODE'));
  const remove = mobius('federation remove', {}, name);
  return `${CONFLICTS.datacenter} ${name}. Add a server to it with ${inSentence(add)}, or run ${inSentence(remove)} first`;
}
