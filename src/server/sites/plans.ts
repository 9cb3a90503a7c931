/** What the plans for a datacenter say about the untrusted sites whose hub it is. */

import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { sitesOf } from '../../federation/sites/places.ts';
import type { StoreReader } from '../../state/store/view.ts';

const NAMED_MAX = 20;

function siteNames(reader: StoreReader, hub: string): string | undefined {
  const names = sitesOf(reader, hub).map(({ name }) => name);
  const more = names.length > NAMED_MAX ? `, and ${names.length - NAMED_MAX} more` : '';
  return names.length === 0 ? undefined : names.slice(0, NAMED_MAX).join(', ') + more;
}

/** For the removal of `hub`, whose sites move to the primary. */
export function movedSitesWarnings(reader: StoreReader, hub: string, primary: string): string[] {
  const names = siteNames(reader, hub);
  if (names === undefined) return [];
  const site = blank('SITE');
  const [fetch, choose, stop] = [
    mobius('backup fetch', { datacenter: hub }, site),
    mobius('backup to', { datacenter: site }, primary),
    mobius('backup to', { stop: true, datacenter: site }, hub),
  ].map(inSentence);
  return [
    `${hub} is the hub of these untrusted sites, which move to ${primary} once ${hub} no longer answers them: ${names}. Their calls to the services of ${hub} end, and so do the shares of ${hub} with them.`,
    `The backups that ${hub} keeps of its sites do not move. First get the newest: ${fetch}. After the move, run ${choose} and ${stop}.`,
    `If ${hub} joins again, the sites that have moved lose their link. Each then needs a new invitation, with which it can restore its data.`,
  ];
}

/** For a move of the primary role away from `hub`. */
export function stayingSitesWarnings(reader: StoreReader, hub: string, to: string): string[] {
  const names = siteNames(reader, hub);
  if (names === undefined) return [];
  return [
    `${hub} stays the hub of these untrusted sites, which have no link while ${hub} is down: ${names}. They move to ${to} only if ${hub} is removed.`,
    `New sites get ${to} as their hub. So no site of ${hub} can be added, or get a new computer, until ${hub} is the primary again.`,
  ];
}
