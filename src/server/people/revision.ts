/**
 * Keeps the groups of sessions up to date: after a change of the binding rules by the claims that a session has
 * stored, and after an answer of the provider by the new ones. The review of holders then withdraws the
 * certificates that name a lost group.
 */

import { LoginError, type LoginIdentity } from '../../acl/login/auth-method.ts';
import { personOf, readStoredIdentity } from '../../acl/login/groups.ts';
import { writeAll } from '../../federation/withdrawals/ledger.ts';
import {
  type ACLToken,
  ACLTokenBatchDeleteRequest,
  ACLTokenBatchSetRequest,
} from '../../model/acl/acl.ts';
import { tokenHash } from '../../model/acl/hash.ts';
import { type ACLPerson, describeRights, hasRightsOfPerson } from '../../model/people/person.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { bindingRules, tokenByAccessor } from '../../state/store/read/acl.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { aclBindingRulesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Steps } from '../../world/turns.ts';
import type { RaftApply } from '../endpoints/deps.ts';
import { isSession, listSessions, type Session } from './sessions.ts';

const TRIES_MAX = 5;

export interface Revision {
  readonly session: Session;
  /** `null` ends the session: a new login would be refused. */
  readonly person: ACLPerson | null;
}

/** The index of the binding rules with which a session was found to agree. Rows are immutable. */
const AGREED = new WeakMap<Session, number>();

function findRevision(
  reader: StoreReader,
  session: Session,
  identity: Omit<LoginIdentity, 'person'> | undefined,
): Revision | undefined {
  const known = session.Person;
  try {
    const person = identity && personOf(bindingRules(reader, known.Method).result, known, identity);
    if (
      person &&
      describeRights(person) === describeRights(known) &&
      person.Claims === known.Claims
    )
      return undefined;
    return {
      session,
      person: person && (hasRightsOfPerson(person) || hasLinks(session)) ? person : null,
    };
  } catch (error) {
    if (!(error instanceof LoginError)) throw error;
    return { session, person: null };
  }
}

function hasLinks(token: ACLToken): boolean {
  const { Policies, Roles, ServiceIdentities, NodeIdentities, TemplatedPolicies } = token;
  return [Policies, Roles, ServiceIdentities, NodeIdentities, TemplatedPolicies].some(
    (some) => some?.length,
  );
}

/**
 * The sessions of this datacenter that differ from what the binding rules give now. No rule decides on a guest.
 * The global sessions of a former primary end: it can no longer change them, and the new one has neither their
 * rules nor the grants with which to ask their provider.
 */
export function* listRevisions(
  reader: StoreReader,
  { datacenter, isPrimary }: { readonly datacenter: string; isPrimary(): boolean },
): Steps<readonly Revision[]> {
  const index = maxIndex(reader, aclBindingRulesTable.name);
  const revisions: Revision[] = [];
  for (const session of listSessions(reader)) {
    const { Person, Local } = session;
    if (!Local && !isPrimary()) continue;
    if (Person.Datacenter !== datacenter) {
      if (!Local) revisions.push({ session, person: null });
      continue;
    }
    if (Person.Method === '' || AGREED.get(session) === index) continue;
    const revision = findRevision(reader, session, readStoredIdentity(Person));
    if (revision === undefined) AGREED.set(session, index);
    else revisions.push(revision);
    yield;
  }
  return revisions;
}

export function writeRevisions(
  raftApply: RaftApply,
  revisions: readonly Revision[],
): Promise<unknown> {
  return writeAll(revisions, async ({ session, person: Person }) => {
    if (Person === null) {
      await raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, {
        TokenIDs: [session.AccessorID],
      });
      return;
    }
    const token = { ...session, Person };
    // With `CAS`, a session that was ended meanwhile stays ended.
    const how = {
      CAS: true,
      AllowMissingLinks: true,
      Tokens: [{ ...token, Hash: tokenHash(token) }],
    };
    await raftApply(
      COMMAND_TYPES.ACLTokenSet,
      ACLTokenBatchSetRequest,
      ACLTokenBatchSetRequest.of(how),
    );
  });
}

/** Applies what the provider has just said. It writes nothing if that is what it said before. */
export async function reviseSession(
  {
    store,
    raftApply,
  }: { readonly store: Pick<StoreSource, 'view'>; readonly raftApply: RaftApply },
  accessorId: string,
  identity: LoginIdentity,
): Promise<void> {
  // A write that has met another one is skipped without an error.
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const session = tokenByAccessor(store.view(), accessorId).result;
    const revision = isSession(session) && findRevision(store.view(), session, identity);
    if (!revision) return;
    await writeRevisions(raftApply, [revision]);
  }
}
