/**
 * Invites guests, and exchanges an invitation for a session. The servers store only the digest of its secret.
 *
 * An invitation works only while the token that has made it may invite. Otherwise an operator could use one
 * after leaving the company. The session of a guest does not end with that token.
 *
 * Intentions know a guest by name, so a name has one holder at a time. An invitation that has put intentions
 * into sites is kept for as long as those last, and tells the next invitation of that name where they are.
 */

import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { isExpired } from '../../acl/expiry.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { DAY_MS, MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { digestOf } from '../../federation/members/digest.ts';
import { isWithdrawn } from '../../federation/withdrawals/ledger.ts';
import { ACLToken } from '../../model/acl/acl.ts';
import { GROUPS_MAX } from '../../model/ca/identity.ts';
import { isPlainName } from '../../model/catalog/own-sidecar.ts';
import {
  GUEST,
  groupNameViolation,
  personNameViolation,
  sitePatternViolation,
} from '../../model/people/names.ts';
import { ACLPerson, callerNameOf, toPersonCaller } from '../../model/people/person.ts';
import type { Guest, GuestInvitation, InviteGuestRequest } from '../../model/people/rpc.ts';
import { RpcError } from '../../rpc/method.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { tokenByAccessor } from '../../state/store/read/acl.ts';
import { listImportedCallables } from '../../state/store/read/callable.ts';
import { checkedRecordIn, checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import { newToken, storedToken } from '../endpoints/acl/tokens.ts';
import type { Needs, WriteDeps } from '../endpoints/deps.ts';
import { findEndOfMaker, isMaker, requireToken, toMakerToken } from '../joining/maker.ts';
import { listSessions } from './sessions.ts';

export type Invited = RecordOf<typeof ROWS.guests>;

type GuestDeps = WriteDeps & Needs<'acls'>;

const ACCESS_MS = { least: MINUTE_MS, most: 90 * DAY_MS };
const INVITATIONS_MAX = 1_000;
const SITES_MAX = 1_000;
const SECRET_BYTES = 24;
/** The intentions of a guest are written after the invitation, and so end a little later. */
const LATER_MS = 10 * MINUTE_MS;

function guestViolation({ Name, Groups, Reads, Sites, Devices, ForMs }: Guest): string | undefined {
  if (ForMs < ACCESS_MS.least || ForMs > ACCESS_MS.most)
    return 'a guest is admitted for at least a minute, and at most 90 days';
  if (Math.max(Groups.length, Reads.length) > GROUPS_MAX)
    return `a guest has at most ${GROUPS_MAX} groups, and as many patterns of sites`;
  if (Sites.length > SITES_MAX || !Sites.every(isPlainName))
    return `Sites takes up to ${SITES_MAX} names of sites`;
  if (Devices.length > SITES_MAX || !Devices.every((one) => isDeviceIn(Sites, one)))
    return `Devices takes up to ${SITES_MAX} names such as SERVICE.SITE, in the sites of Sites`;
  const violations = [...Groups.map(groupNameViolation), ...Reads.map(sitePatternViolation)];
  return personNameViolation(Name) ?? violations.find(Boolean);
}

function isDeviceIn(sites: readonly string[], device: string): boolean {
  const [service = '', site = '', ...rest] = device.split('.');
  return isPlainName(service) && sites.includes(site) && rest.length === 0;
}

export async function inviteGuest(
  deps: GuestDeps,
  { Guest: guest, Token }: InviteGuestRequest,
): Promise<GuestInvitation> {
  const violation = guestViolation(guest);
  if (violation !== undefined) throw new RpcError(violation);
  const maker = toMakerToken(await requireToken(deps, Token));
  refuseSecondHolder(deps, GUEST + guest.Name);
  const [view, nowMs] = [deps.store.view(), Math.floor(deps.clock.now())];
  const others = listInvitations(view, nowMs).filter(({ name }) => name !== guest.Name);
  if (others.length >= INVITATIONS_MAX)
    throw new RpcError(
      `${INVITATIONS_MAX} invitations are open: remove some, or wait until they end`,
    );
  const known = checkedRecordsIn(view, ROWS.guests);
  const isOver = ({ untilMs }: Invited): boolean => untilMs + LATER_MS <= nowMs;
  const former = known.filter((one) => one.name === guest.Name && !isOver(one));
  await Promise.all([
    ...known.filter(isOver).map(({ id }) => writeRecord(deps.raftApply, ROWS.guests.at(id), null)),
    // A line that went astray must not stay valid beside its replacement.
    ...former.filter(({ isOpen }) => isOpen).map((one) => closeInvitation(deps, one)),
  ]);
  const Secret = Buffer.from(deps.random.bytes(SECRET_BYTES)).toString('base64url');
  const untilMs = Math.ceil((nowMs + guest.ForMs) / SECOND_MS) * SECOND_MS;
  const id = digestOf(Secret);
  await writeRecord(deps.raftApply, ROWS.guests.at(id), {
    id,
    name: guest.Name,
    groups: [...new Set(guest.Groups)].sort(),
    reads: [...new Set(guest.Reads)].sort(),
    sites: [...new Set(guest.Sites)].sort(),
    devices: [...new Set(guest.Devices)].sort(),
    isOpen: true,
    maker,
    sinceMs: nowMs,
    untilMs,
  });
  const sites = [...former.flatMap((one) => one.sites), ...listAllowingSites(deps, guest.Name)];
  const FormerSites = [...new Set(sites)].sort();
  return { Secret, EndsAt: goTimeFromUnixMs(untilMs), FormerSites };
}

/** The sites whose exports say that an intention there allows this guest. */
function listAllowingSites(
  { store, clock, datacenter }: WriteDeps,
  name: string,
): readonly string[] {
  const caller = toPersonCaller(GUEST + name, []);
  const asked = { datacenter, caller, service: '', byDefault: 'deny', nowMs: clock.now() } as const;
  return listImportedCallables(store.view(), asked).flatMap((one) =>
    one.IsAllowed ? one.Place : [],
  );
}

/** A removal ignores the letter case, so two guests whose names differ only in that would be removed together. */
function refuseSecondHolder({ store, clock }: WriteDeps, caller: string): void {
  const isAlike = (other: string): boolean => other.toLowerCase() === caller.toLowerCase();
  const loggedIn = listSessions(store.view())
    .flatMap((one) => (isExpired(one, clock) ? [] : callerNameOf(one.Person)))
    .find(isAlike);
  const invited = listInvitations(store.view(), clock.now())
    .map(({ name }) => GUEST + name)
    .find((other) => other !== caller && isAlike(other));
  const holder = loggedIn ?? invited;
  if (holder === undefined) return;
  const remove = inSentence(mobius('people remove', {}, holder));
  throw new RpcError(
    `Bad request: ${holder} is ${loggedIn ? 'logged in' : 'invited'}, and two guests of one name would have each other's rights. Choose another name, or first run ${remove}`,
  );
}

/** The row of an old image is still open, but other datacenters tell it the entries of the ledger. */
function isUnused(reader: StoreReader, { id, isOpen }: Invited): boolean {
  return isOpen && !isWithdrawn(reader, 'invitation', id);
}

/** Includes those whose time is over, or whose maker is gone. A restore can revive that token. */
export function listUnusedInvitations(reader: StoreReader): readonly Invited[] {
  return checkedRecordsIn(reader, ROWS.guests).filter((one) => isUnused(reader, one));
}

/** Those that can still be redeemed, if their maker has the right to invite. */
export function listInvitations(reader: StoreReader, nowMs: number): readonly Invited[] {
  return listUnusedInvitations(reader).filter(
    ({ untilMs, maker }) =>
      untilMs > nowMs && isMaker(tokenByAccessor(reader, maker.accessorId).result, maker),
  );
}

export function closeInvitation({ raftApply }: WriteDeps, invited: Invited): Promise<void> {
  const kept = invited.sites.length === 0 ? null : { ...invited, isOpen: false };
  return writeRecord(raftApply, ROWS.guests.at(invited.id), kept);
}

/** Throws a refusal unless the secret is that of an open invitation. */
export function requireInvitation({ store, clock }: WriteDeps, secret: string): Invited {
  const view = store.view();
  const invited = checkedRecordIn(view, ROWS.guests.at(digestOf(secret)));
  if (invited && isUnused(view, invited) && invited.untilMs > clock.now()) return invited;
  throw new RpcError(
    `${PERMISSION_DENIED}: this invitation was used or withdrawn, or its time is over: ask for a new one`,
  );
}

async function requireMaker(deps: GuestDeps, { maker }: Invited): Promise<void> {
  const token = tokenByAccessor(deps.store.view(), maker.accessorId).result;
  const end = await findEndOfMaker(deps, maker, token, ['acl:write']);
  if (end === undefined) return;
  throw new RpcError(`${PERMISSION_DENIED}: this invitation has ended ${end}: ask for a new one`);
}

/** The invitation ends first, so that no failure lets it work twice. */
export async function redeemInvitation(deps: GuestDeps, secret: string): Promise<ACLToken> {
  const invited = requireInvitation(deps, secret);
  await requireMaker(deps, invited);
  await closeInvitation(deps, invited);
  const { name: Name, groups: Groups, reads: Reads, untilMs } = invited;
  const Person = ACLPerson.of({ Name, Groups, Reads, Datacenter: deps.datacenter });
  const given = ACLToken.of({ Description: 'token of a guest', Local: true, Person });
  const token = newToken(deps, deps.store.view(), given);
  return storedToken(deps, { ...token, ExpirationTime: goTimeFromUnixMs(untilMs) });
}
