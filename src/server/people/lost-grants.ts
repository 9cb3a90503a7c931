/**
 * Finds the devices that a guest was invited to, and that their site no longer allows. The intention is stored
 * in the site, so it is lost when that is replaced or restored. The hub does not write it again by itself,
 * since it cannot tell such a loss from a withdrawal in the site.
 */

import { MINUTE_MS } from '../../base/time.ts';
import type { SiteLinksView } from '../../federation/sites/view.ts';
import { type Warning, warning } from '../../federation/status/warnings.ts';
import { PEOPLE_META, TOO_MANY } from '../../model/catalog/callable.ts';
import { GUEST } from '../../model/people/names.ts';
import { callerNameOf } from '../../model/people/person.ts';
import { ROWS } from '../../state/rows/table.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { listSidecars } from '../../state/store/read/callable.ts';
import { checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { type Invited, listInvitations } from './guests.ts';
import { endOfSession, listSessions } from './sessions.ts';

/** Within this time after an invitation or a new link, the site has reported its intentions. */
const SETTLED_MS = MINUTE_MS;

export function lostGrantWarnings(
  reader: StoreReader,
  links: SiteLinksView,
  datacenter: string,
  nowMs: number,
): readonly Warning[] {
  const isSettled = ({ sinceMs }: { readonly sinceMs: number }) => nowMs - sinceMs > SETTLED_MS;
  const warnOf = ({ name, untilMs }: Invited, device: string): readonly Warning[] => {
    const [[service = '', site = ''], guest] = [device.split('.'), GUEST + name];
    const link = links.get(site);
    if (!link?.isOnline || !isSettled(link)) return [];
    const [sidecar] = listSidecars(catalogReader(reader, site), service);
    const named = sidecar?.service.Meta?.[PEOPLE_META]?.split(',') ?? [];
    // A denial of the guest is a decision, and no loss.
    if ([guest, `!${guest}`, TOO_MANY].some((entry) => named.includes(entry))) return [];
    const minutes = Math.max(1, Math.floor((untilMs - nowMs) / MINUTE_MS));
    const fields = { datacenter, guest, service, site, minutes, isExported: sidecar !== undefined };
    return [warning('guest.not-allowed', fields)];
  };
  return listPresentGuests(reader, nowMs)
    .filter(isSettled)
    .flatMap((one) => (one.devices ?? []).flatMap((device) => warnOf(one, device)));
}

/** The row of a replaced or removed guest stays until its time ends. */
function listPresentGuests(reader: StoreReader, nowMs: number): readonly Invited[] {
  const all = checkedRecordsIn(reader, ROWS.guests).filter(
    ({ devices, untilMs }) => devices?.length && untilMs > nowMs,
  );
  if (all.length === 0) return [];
  const open = new Set(listInvitations(reader, nowMs).map(({ id }) => id));
  const sessions = new Set(
    listSessions(reader).map((one) => `${callerNameOf(one.Person)} ${endOfSession(one)}`),
  );
  return all.filter(
    ({ id, name, untilMs }) => open.has(id) || sessions.has(`${GUEST}${name} ${untilMs}`),
  );
}
