/** `People.…` on a server. `src/server/people/README.md` leads through the whole. */

import { ACL_DISABLED } from '../../acl/errors.ts';
import { isExpired } from '../../acl/expiry.ts';
import { toPersonName } from '../../acl/login/groups.ts';
import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { WorkQueue } from '../../base/work-queue.ts';
import { type ACLToken, ACLTokenBatchDeleteRequest } from '../../model/acl/acl.ts';
import { identityUri } from '../../model/ca/identity.ts';
import { intentionsDefault } from '../../model/intention/default.ts';
import { type ACLPerson, callerNameOf } from '../../model/people/person.ts';
import {
  type ListedPerson,
  type RemovedPerson,
  RemovePersonRequest,
} from '../../model/people/rpc.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/people.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { tokenBySecret } from '../../state/store/read/acl.ts';
import { aclTokensTable, systemMetadataTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import { within } from '../../world/within.ts';
import { CLOCK_TOLERANCE_MS } from '../autopilot/better-leader.ts';
import { readAgreedNow } from '../autopilot/clock-check.ts';
import { serveWrite } from '../history/authors.ts';
import type { JoinDeps } from '../joining/host.ts';
import { type CallableDeps, listPersonCallables } from '../people/callable.ts';
import { personSigner } from '../people/certificates.ts';
import {
  closeInvitation,
  type Invited,
  inviteGuest,
  listInvitations,
  listUnusedInvitations,
  redeemInvitation,
  requireInvitation,
} from '../people/guests.ts';
import {
  describePerson,
  endOfSession,
  identityOfSession,
  listSessions,
  requireSession,
} from '../people/sessions.ts';
import { storesOwnRows } from '../withdrawals/support.ts';
import type { CaDeps } from './connect-ca.ts';
import type { Needs } from './deps.ts';
import { answerRead, readable } from './read.ts';
import { answerRightsRead, viewOfRights } from './rights-read.ts';

type PeopleDeps = CaDeps &
  CallableDeps &
  Needs<'acls' | 'intentionPolicy' | 'clockCheck' | 'datacenters' | 'rpc'> &
  Pick<JoinDeps, 'inviting'>;

const ANSWER_LIMIT_MS = 5 * SECOND_MS;
const CONSISTENT = { AllowStale: false, RequireConsistent: true };
/** There, an Envoy admits every certificate that none of its rules names. */
const OPEN_BY_DEFAULT =
  'people get no certificate while calls are allowed by default: set default_intention_policy = "deny"';
/** With a wrong clock, a certificate would get wrong dates, and a valid invitation would seem expired. */
const WRONG_CLOCK = "the leader's clock differs from those of most servers: try again";

export function peopleEndpoints(deps: PeopleDeps): readonly ServedMethod[] {
  const sign = personSigner(deps);
  const changes = new WorkQueue();
  /** One at a time, so that an invitation is redeemed once, and not while its guest is removed. */
  const oneAtATime = <T>(change: () => Promise<T>): Promise<T> => {
    requireSupport(deps);
    return changes.run(async () => {
      await readable(deps, CONSISTENT);
      return change();
    });
  };
  return [
    serve(method.PEOPLE_SESSION, (request, origin) =>
      answerRightsRead(deps, request, origin, (reader) => {
        const session = requireSession(deps, reader, request.Token);
        const Session = {
          ...describePerson(session.Person, endOfSession(session), deps.clock.now()),
          Datacenter: deps.datacenter,
          URI: identityUri(identityOfSession(reader, session)),
        };
        return { index: session.ModifyIndex, result: { Session } };
      }),
    ),
    serve(method.PEOPLE_SIGN, async (request) => {
      requireSupport(deps);
      if (intentionsDefault(deps) === 'allow') throw new RpcError(OPEN_BY_DEFAULT);
      if (await deps.clockCheck?.isWrong()) throw new RpcError(WRONG_CLOCK);
      return sign(request);
    }),
    serve(method.PEOPLE_CALLABLE, ({ Service: service, Place: place, Token }) => {
      const session = requireSession(deps, viewOfRights(deps), Token);
      return listPersonCallables(deps, session, { service, place });
    }),
    serve(method.PEOPLE_LIST, (request, origin) =>
      answerRead(deps, request, origin, (reader) => ({
        index: maxIndex(reader, aclTokensTable.name, systemMetadataTable.name),
        result: { People: listPeople(deps, reader) },
      })),
    ),
    serveWrite(deps, method.PEOPLE_INVITE, (deps, request) =>
      oneAtATime(async () => {
        await requireAgreedClock(deps);
        return inviteGuest(deps, request);
      }),
    ),
    serveWrite(deps, method.PEOPLE_REDEEM, async (deps, { Secret }) => {
      // A wrong secret takes no place in the queue.
      await readable(deps, { AllowStale: false, RequireConsistent: false });
      if (await deps.clockCheck?.isWrong()) throw new RpcError(WRONG_CLOCK);
      requireInvitation(deps, Secret);
      return oneAtATime(() => redeemInvitation(deps, Secret));
    }),
    serveWrite(deps, method.PEOPLE_REMOVE, async (deps, request): Promise<RemovedPerson> => {
      // Callers may remove themselves.
      const isLocal = tokenBySecret(deps.store.view(), request.Token).result?.Local;
      const removed = await oneAtATime(() => removePerson(deps, request));
      const EmptyDatacenters = isLocal ? await listEmptyDatacenters(deps, request.Name) : [];
      return { ...removed, EmptyDatacenters };
    }),
    serve(method.PEOPLE_PRESENT, async ({ Name }) => {
      await readable(deps, CONSISTENT);
      const { sessions, invited } = findPerson(deps, Name);
      return sessions.length + invited.length > 0;
    }),
  ];
}

function requireSupport(deps: PeopleDeps): void {
  if (deps.acls === null) throw new RpcError(ACL_DISABLED);
  if (!storesOwnRows(deps))
    throw new RpcError('a server of Consul 1.8 cannot store what people need: upgrade it first');
}

/** A leader that is ahead would admit the guest for too long, and delete the invitations of others. */
async function requireAgreedClock(deps: PeopleDeps): Promise<void> {
  const nowMs = deps.clock.now();
  const isAhead = nowMs - (await readAgreedNow(deps)) > CLOCK_TOLERANCE_MS;
  if (isAhead || (await deps.clockCheck?.isWrong())) throw new RpcError(WRONG_CLOCK);
}

function personOfInvitation({ name, groups, reads }: Invited) {
  return { Name: name, Method: '', Groups: groups, Reads: reads };
}

function listPeople({ clock, datacenter }: PeopleDeps, reader: StoreReader): ListedPerson[] {
  const nowMs = clock.now();
  const sessions = listSessions(reader)
    .filter((one) => one.Person.Datacenter === datacenter && !isExpired(one, clock))
    .map((one) => ({
      ...describePerson(one.Person, endOfSession(one), nowMs),
      AccessorID: one.AccessorID,
      Since: one.CreateTime,
    }));
  const invited = listInvitations(reader, nowMs).map((one) => ({
    ...describePerson(personOfInvitation(one), one.untilMs, nowMs),
    AccessorID: '',
    Since: goTimeFromUnixMs(one.sinceMs),
  }));
  const keyOf = ({ Name, Since }: ListedPerson): string => `${Name} ${Since.unixSeconds}`;
  return [...sessions, ...invited].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}

/** A login by `jwt` that is in no group is no session, but may have any rights, and need not expire. */
function findOwner({ Person, LoggedIn, AuthMethod: Method }: ACLToken) {
  return Person ?? (LoggedIn && Method ? { Name: toPersonName(LoggedIn), Method } : undefined);
}

/** Those that this datacenter can delete. */
function* listLogins({ replication }: PeopleDeps, reader: StoreReader) {
  const isPrimary = replication() === undefined;
  for (const token of reader.scan(aclTokensTable, '')) {
    const Person = findOwner(token);
    if (Person && (token.Local || isPrimary)) yield { Person, AccessorID: token.AccessorID };
  }
}

/**
 * A name without its kind means the person and the guest of that name, in any letter case. Records of calls
 * add `@DATACENTER` to a name.
 */
function findPerson(deps: PeopleDeps, Name: string) {
  const view = deps.store.view();
  const isMeant = (person: Pick<ACLPerson, 'Name' | 'Method'>): boolean =>
    [person.Name, callerNameOf(person), `${callerNameOf(person)}@${deps.datacenter}`].some(
      (one) => one.toLowerCase() === Name.toLowerCase(),
    );
  const sessions = [...listLogins(deps, view)].filter(({ Person }) => isMeant(Person));
  const invited = listUnusedInvitations(view).filter((one) => isMeant(personOfInvitation(one)));
  return { sessions, invited };
}

async function removePerson(deps: PeopleDeps, { Name }: RemovePersonRequest) {
  const { sessions, invited } = findPerson(deps, Name);
  if (sessions.length > 0) {
    const TokenIDs = sessions.map(({ AccessorID }) => AccessorID);
    await deps.raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs });
  }
  await Promise.all(invited.map((one) => closeInvitation(deps, one)));
  const people = [...sessions.map(({ Person }) => Person), ...invited.map(personOfInvitation)];
  return {
    Callers: [...new Set(people.map(callerNameOf))],
    Sessions: sessions.length,
    Invitations: invited.length,
  };
}

/** Only servers of `start` have a token with which to ask. */
async function listEmptyDatacenters(deps: PeopleDeps, Name: string): Promise<string[]> {
  const Token = deps.inviting?.replicationToken();
  if (!Token) return [];
  const others = deps.datacenters().filter((name) => name !== deps.datacenter);
  const isEmpty = (Datacenter: string): Promise<boolean> =>
    within(deps.clock, ANSWER_LIMIT_MS, (signal) =>
      deps.rpc.call(
        method.PEOPLE_PRESENT,
        RemovePersonRequest.of({ Datacenter, Name, Token }),
        signal,
      ),
    ).then(
      (isPresent) => !isPresent,
      // Nobody logs in at a datacenter that does not know people.
      (error: unknown) => isUnknownMethod(textOf(error)),
    );
  const answers = await Promise.all(others.map(isEmpty));
  return others.filter((_, at) => answers[at]);
}
