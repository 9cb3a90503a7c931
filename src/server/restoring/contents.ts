/**
 * Describes a loaded backup for `backup verify`: what it holds, and which command would restore it.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { counted } from '../../base/text/counted.ts';
import { configEntries, kvList, listNodes, policies } from '../../state/store/index.ts';
import { servicesTable } from '../../state/store/tables.ts';
import { allTokens } from '../joining/access-writes.ts';
import { storedAuthority } from '../joining/records.ts';
import { datacenterIn } from './datacenter.ts';
import type { Draft } from './draft.ts';
import { lostServers } from './servers.ts';
import { secretFor } from './succession.ts';

/** The name of the datacenter that `mobius start` runs when it is not part of a federation. */
export const PLAIN_DATACENTER = 'dc1';

/** Whether `start` can run this state without a federation: as `dc1`, and without ACLs. */
export function isPlain(draft: Draft): boolean {
  return (
    policies(draft.store.view()).result.length === 0 &&
    lostServers(draft).every(({ Datacenter }) => ['', PLAIN_DATACENTER].includes(Datacenter))
  );
}

/**
 * Describes what a loaded backup holds, and the command that restores it. Throws a `RestoreRefusal`
 * if it lacks a token that a restored server needs.
 */
export function contentsOf(draft: Draft): { holds: string; restoredBy: string } {
  const view = draft.store.view();
  const counts = [
    countRows(kvList(view, '').result, 'key', 'keys'),
    countRows(listNodes(view).result, 'node', 'nodes'),
    countRows(view.scan(servicesTable, ''), 'service instance', 'service instances'),
    countRows(configEntries(view).result, 'config entry', 'config entries'),
    countRows(allTokens(view), 'ACL token', 'ACL tokens'),
  ];
  const holds = `${counts.join(', ')}, up to raft index ${draft.meta.Index}`;
  return { holds, restoredBy: restoredBy(draft) };
}

function restoredBy(draft: Draft): string {
  const start = inSentence(mobius('start', { restore: true }));
  const datacenter = datacenterIn(draft);
  if (datacenter === undefined) {
    if (isPlain(draft)) return `with ${start}, as ${PLAIN_DATACENTER} without a federation`;
    return `with ${inSentence(mobius('snapshot restore'))}, into servers that were set up by hand`;
  }
  for (const use of ['gateway', 'replication'] as const) secretFor(draft, datacenter, use);
  const hasKey = Boolean(storedAuthority(draft.store.view(), 'agent-ca')?.keyPem);
  const lack = ' and a new invitation: it lacks the key of the certificate authority';
  return `as the datacenter ${datacenter}, with ${start}${hasKey ? '' : lack}`;
}

function countRows(rows: Iterable<unknown>, one: string, many: string): string {
  let count = 0;
  for (const _ of rows) count += 1;
  return counted(count, one, many);
}
