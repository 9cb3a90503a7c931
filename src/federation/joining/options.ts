/**
 * Validates a request for an invitation. The agent that takes the request and the leader that
 * creates the invitation use the same checks and error texts.
 */

import { goDurationText } from '../../base/go/duration.ts';
import { DAY_MS, NS_PER_MS } from '../../base/time.ts';
import {
  INVITATION_KINDS,
  type InviteRequest,
  isForNode,
} from '../../model/federation/invitation.ts';
import { nameViolation } from './invitation.ts';

const LIFE_MAX_MS = 30 * DAY_MS;

/**
 * An agent chooses its HTTP status by finding these texts in the leader's error. They must not
 * change, because they are part of the protocol.
 */
export const NO_SUCH_INVITATION = 'has no invitation with the ID';
export const CONFLICTS = {
  used: 'the invitation was used by',
  node: 'has a running node named',
  datacenter: 'the federation has a datacenter named',
  site: 'the federation has an untrusted site named',
  former: 'the federation has removed a datacenter named',
  peering: 'there is a peering named',
  formerPeer: 'there was a peering named',
  sitesFull: 'sites have joined',
  full: 'invitations are open',
} as const;

export function optionsViolation({
  Kind,
  Name,
  LifeMs,
}: Pick<InviteRequest, 'Kind' | 'Name' | 'LifeMs'>): string | undefined {
  if (!INVITATION_KINDS.some((kind) => kind === Kind)) {
    return `Kind must be datacenter, site, server or client, got ${JSON.stringify(Kind)}`;
  }
  if (LifeMs > LIFE_MAX_MS)
    return `an invitation lasts at most ${goDurationText(LIFE_MAX_MS * NS_PER_MS)}`;
  if (!isForNode(Kind) && Name.toLowerCase() === 'all')
    return 'the name "all" stands for every datacenter in commands; choose another one';
  return nameViolation(isForNode(Kind) ? 'node' : 'datacenter', Name.toLowerCase());
}
