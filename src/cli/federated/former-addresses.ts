/** Decides which addresses a node keeps when it is started with another `-wan-address`. */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { joinHostPort, splitHostPort } from '../../base/text/host-port.ts';
import type { NodeRecord } from '../../federation/joining/node-folder.ts';
import { FORMER_ADDRESSES_MAX } from '../../federation/moves/former-addresses.ts';
import type { Log } from '../../world/log/log.ts';
import { CommandError } from '../command.ts';
import { desiredListener, type GatewayPlace } from './gateway-place.ts';

type Changes = Pick<NodeRecord, 'formerAddresses' | 'isUnpublished'>;

/** A gateway that only dials out from now on keeps no port. One that returns to an address has not left it. */
export function formerAddressesAfter(record: NodeRecord, next: string, nowMs: number): Changes {
  if (next === record.wanAddress) return {};
  if (next === '') return { formerAddresses: undefined, isUnpublished: undefined };
  const earlier = record.formerAddresses ?? [];
  const wasPublished = record.wanAddress !== '' && !record.isUnpublished;
  // The time identifies the move, even if the clock was set back.
  const sinceMs = Math.max(Math.floor(nowMs), ...earlier.map((one) => one.sinceMs + 1));
  const kept = [
    ...earlier.filter(({ wanAddress }) => wanAddress !== next),
    ...(wasPublished ? [{ ...placeLeft(record), sinceMs }] : []),
  ];
  if (kept.length > FORMER_ADDRESSES_MAX) {
    const retire = mobius('federation retire-address', {}, earlier[0]?.wanAddress ?? '');
    throw new CommandError(
      `This gateway keeps ${FORMER_ADDRESSES_MAX} former addresses already. Start it without -wan-address, run ${inSentence(retire)}, and move it then.`,
    );
  }
  const isReturn = earlier.some(({ wanAddress }) => wanAddress === next);
  return {
    formerAddresses: kept.length === 0 ? undefined : kept,
    isUnpublished: isReturn ? undefined : true,
  };
}

/** An address of the host itself is bound as such, so that its loss is noticed. */
function placeLeft(record: NodeRecord) {
  const { host, port } = desiredListener(record);
  const isOwn = host === '' && splitHostPort(record.wanAddress).host === record.address;
  const gatewayAddress = isOwn ? joinHostPort(record.address, port) : (record.gatewayAddress ?? '');
  return { wanAddress: record.wanAddress, gatewayAddress };
}

export function warnOfClosedFormers(log: Log, datacenter: string, place?: GatewayPlace): void {
  for (const { address, error } of place?.former ?? []) {
    if (error === '') continue;
    const tell = mobius('federation set-address', {}, datacenter, place?.wanAddress ?? '');
    log.warn('the gateway cannot keep its former address open', {
      address,
      error,
      remedy: `Sites and spokes that know only that address stay offline, and "mobius status" names them. Free the port or let this node bind it, and restart the node. Or run ${inSentence(tell)} in each of them.`,
    });
  }
}
