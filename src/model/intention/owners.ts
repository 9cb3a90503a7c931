/**
 * Says who owns an intention that `expose` has written, so that it ends with its last owner. The
 * owners are named in its description, which is replicated and restored together with the rule:
 *
 *     Allowed by expose -allow, the block of east/db-1, the block of west/db-2
 *
 * An intention with any other description was written by an operator, and lasts until it is deleted.
 */

import { type Caller, callerText, isSameCaller } from './caller.ts';
import { SourceIntention } from './intention.ts';

const PREFIX = 'Allowed by ';
const BLOCK = 'the block of ';
const SEPARATOR = ', ';

/** All runs of `expose` and `permit` are one owner, since `-allow` on one host is meant for all instances. */
export const COMMAND_OWNER = 'expose -allow';

/** The `expose` block in the configuration of one host. */
export function blockOwner(datacenter: string, node: string): string {
  return `${BLOCK}${datacenter}/${encodeURIComponent(node.toLowerCase())}`;
}

/** The blocks of all hosts that own one of these intentions. */
export function listBlockOwners(sources: readonly Described[]): readonly string[] {
  return sources.flatMap(listOwners).filter((one) => one.startsWith(BLOCK));
}

interface Described {
  readonly Action?: string | undefined;
  readonly Description?: string | undefined;
}

/** Empty for an intention that lasts. */
export function listOwners({ Action, Description = '' }: Described): readonly string[] {
  if (Action !== 'allow' || !Description.startsWith(PREFIX)) return [];
  const owners = Description.slice(PREFIX.length).split(SEPARATOR);
  return owners.every((one) => one === COMMAND_OWNER || one.startsWith(BLOCK)) ? owners : [];
}

function ownedBy(source: SourceIntention, owners: readonly string[]): SourceIntention {
  const names = [...new Set(owners)].sort().join(SEPARATOR);
  return { ...source, Description: names && PREFIX + names };
}

/** A new intention that allows `caller`. Without an `owner` it lasts. */
export function allowingSource({ Name, Peer }: Caller, owner: string | undefined): SourceIntention {
  const source = SourceIntention.of({ Name, Peer, Action: 'allow', Type: 'consul' });
  return ownedBy(source, owner === undefined ? [] : [owner]);
}

/** `source` after `owner` has allowed its caller too. It is the same object if nothing changes. */
export function addOwner(source: SourceIntention, owner: string | undefined): SourceIntention {
  const owners = listOwners(source);
  if (owners.length === 0) return source;
  if (owner === undefined) return ownedBy(source, []);
  return owners.includes(owner) ? source : ownedBy(source, [...owners, owner]);
}

/** Takes `owners` off all sources but those of `kept`. `ended` has the callers that no owner is left for. */
export function removeOwners(
  sources: readonly SourceIntention[],
  owners: readonly string[],
  kept: readonly Caller[] = [],
) {
  const ended: string[] = [];
  const left = sources.flatMap((source) => {
    const before = listOwners(source);
    const after = before.filter((one) => !owners.includes(one));
    if (after.length === before.length || kept.some((one) => isSameCaller(one, source)))
      return source;
    if (after.length > 0) return ownedBy(source, after);
    ended.push(callerText(source));
    return [];
  });
  return { left, ended };
}
