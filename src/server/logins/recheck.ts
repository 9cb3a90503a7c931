/**
 * The leader asks the provider about every session of an `oidc` method again and again, with the
 * session's refresh token. It does not wait for the person's machine to renew anything, since a leaver's
 * machine would not do so. Deleting the token ends its certificates and calls, like any withdrawal.
 *
 * Only an answer ends a session. While the provider is down, or refuses the servers' own client secret,
 * sessions last until their tokens expire.
 */

import { isExpired } from '../../acl/expiry.ts';
import { type AuthMethod, LoginError, type LoginIdentity } from '../../acl/login/auth-method.ts';
import { bindingsOf } from '../../acl/login/bindings.ts';
import { UnusableClaims } from '../../acl/login/oidc/identity.ts';
import { OidcMethod } from '../../acl/login/oidc/method.ts';
import { ProviderRefusal } from '../../acl/login/oidc/provider.ts';
import { clientFor } from '../../acl/login/oidc/settings.ts';
import { namesOfToken } from '../../acl/token-names.ts';
import {
  type ACLAuthMethod,
  type ACLToken,
  ACLTokenBatchDeleteRequest,
} from '../../model/acl/acl.ts';
import { bindsPeople } from '../../model/people/person.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import type { StoredGrant } from '../../state/rows/login-shapes.ts';
import { ROWS } from '../../state/rows/table.ts';
import {
  authMethods,
  bindingRules,
  selectTokens,
  tokenByAccessor,
} from '../../state/store/index.ts';
import { checkedRecordIn, checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Log } from '../../world/log/log.ts';
import type { Clock } from '../../world/world.ts';
import type { OpenMethods } from '../endpoints/acl/auth-methods.ts';
import type { ConsensusAccess, Needs, RaftApply } from '../endpoints/deps.ts';
import { reviseSession } from '../people/revision.ts';

/** Somebody whom the provider has disabled keeps access for at most so long. */
export const UNCONFIRMED_MS_MAX = 15 * 60_000;
/** The rest of that time is for elections, failed requests, and sessions that are due together. */
const RECHECK_AFTER_MS = 10 * 60_000;
/** For each method. At half a second for a question, a thousand sessions take a minute. */
const QUESTIONS_MAX = 8;

/**
 * The refusals that are about the servers' client. Any other ends the session, since not every provider
 * says `invalid_grant`: Dex answers a revoked token with `invalid_request`.
 */
const ABOUT_CLIENT = ['invalid_client', 'unauthorized_client', 'slow_down'];

export interface RecheckDeps extends Needs<'clockCheck'> {
  readonly store: StoreSource;
  readonly raftApply: RaftApply;
  readonly consensus: Pick<ConsensusAccess, 'verifyLeader'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly open: OpenMethods;
  /** False in a secondary datacenter, whose global tokens are copies. */
  readonly ownsGlobalTokens: boolean;
}

/** When a question has last failed, by the accessor ID. Such a session waits behind the others. */
export type FailedQuestions = ReadonlyMap<string, number>;

/** What the binding rules give an identity, and its name. Throws a `LoginError`. */
export function heldBy(
  view: StoreReader,
  { Name }: ACLAuthMethod,
  method: AuthMethod,
  identity: LoginIdentity,
): readonly string[] {
  // Groups change within a session, by `reviseSession`.
  const rules = bindingRules(view, Name).result.filter(({ BindType }) => !bindsPeople(BindType));
  const bindings = bindingsOf(rules, method, identity);
  return [
    `name ${identity.person}`,
    ...bindings.map(({ type, name, variables }) =>
      `${type} ${name} ${variables?.Name ?? ''}`.trim(),
    ),
  ];
}

/** One run of the leader's duty. Providers are asked side by side, so one that hangs delays no other. */
export async function recheckSessions(
  deps: RecheckDeps,
  before: FailedQuestions,
  signal: AbortSignal,
): Promise<FailedQuestions> {
  const view = deps.store.view();
  const methods = [...authMethods(view).result].filter(({ Type }) => Type === 'oidc');
  const failed = await Promise.all(methods.map((row) => recheckMethod(deps, row, before, signal)));
  for (const { AccessorID } of checkedRecordsIn(view, ROWS.grants)) {
    if (signal.aborted || tokenByAccessor(deps.store.view(), AccessorID).result !== null) continue;
    await writeRecord(deps.raftApply, ROWS.grants.at(AccessorID), null);
  }
  return new Map(failed.flat());
}

async function recheckMethod(
  deps: RecheckDeps,
  row: ACLAuthMethod,
  before: FailedQuestions,
  signal: AbortSignal,
): Promise<readonly (readonly [string, number])[]> {
  const due = dueSessions(deps, row);
  const failed = new Map(
    due.flatMap(({ AccessorID: id }) => (before.has(id) ? [[id, before.get(id) ?? 0]] : [])),
  );
  const wasFailing = failed.size > 0;
  due.sort((a, b) => (failed.get(b.AccessorID) ?? 0) - (failed.get(a.AccessorID) ?? 0));
  let lastError: LoginError | undefined;
  // A provider that is down gets few requests, and single failures delay no other session.
  let failuresInRow = 0;
  const askInTurn = async (): Promise<void> => {
    for (let token = due.pop(); token !== undefined && !signal.aborted; token = due.pop()) {
      try {
        await recheckSession(deps, row, token);
        failed.delete(token.AccessorID);
        failuresInRow = 0;
      } catch (error) {
        if (!(error instanceof LoginError)) throw error;
        failed.set(token.AccessorID, deps.clock.now());
        lastError = error;
        failuresInRow += 1;
        if (failuresInRow >= QUESTIONS_MAX) return;
      }
    }
  };
  await Promise.all(Array.from({ length: QUESTIONS_MAX }, askInTurn));
  if (lastError !== undefined && !wasFailing) {
    const text = 'cannot ask the provider about its sessions, which go on until they expire';
    deps.log.warn(text, { method: row.Name, error: lastError });
  }
  return [...failed];
}

function dueSessions({ store, clock, ownsGlobalTokens }: RecheckDeps, row: ACLAuthMethod) {
  const view = store.view();
  const which = { local: true, global: ownsGlobalTokens, policy: '', role: '', method: row.Name };
  return [...selectTokens(view, which).result].filter((token) => {
    if (isExpired(token, clock) || !(token.Local || ownsGlobalTokens)) return false;
    const grant = checkedRecordIn(view, ROWS.grants.at(token.AccessorID));
    if (grant === null)
      return clock.now() - token.CreateTime.unixSeconds * 1000 > UNCONFIRMED_MS_MAX;
    // A time in the future is from a clock that has been set back since.
    return Math.abs(clock.now() - grant.ConfirmedAtMs) >= RECHECK_AFTER_MS;
  });
}

/** Rejects with a `LoginError` if the provider has given no usable answer. */
async function recheckSession(deps: RecheckDeps, row: ACLAuthMethod, token: ACLToken) {
  const grant = checkedRecordIn(deps.store.view(), ROWS.grants.at(token.AccessorID));
  // Only its age ends a session without a grant.
  if (grant === null && (await deps.clockCheck?.isWrong())) return;
  const reason =
    grant === null
      ? 'the servers have no refresh token to ask the provider with'
      : await reasonToEnd(deps, row, grant);
  if (reason === undefined) return;
  await deps.raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, {
    TokenIDs: [token.AccessorID],
  });
  const { Token, TokenName } = namesOfToken(token);
  deps.log.info('ended a session', { method: row.Name, accessor: Token, name: TokenName, reason });
}

async function reasonToEnd(
  deps: RecheckDeps,
  row: ACLAuthMethod,
  grant: StoredGrant,
): Promise<string | undefined> {
  const oidc = await deps.open(row);
  const isSameClient =
    oidc instanceof OidcMethod &&
    oidc.settings.OIDCDiscoveryURL === grant.Issuer &&
    clientFor(oidc.settings, grant.Flow).id === grant.ClientID;
  if (!isSameClient) return 'the auth method has another provider or client now';
  const keep = (changes: Partial<StoredGrant>) =>
    writeRecord(deps.raftApply, ROWS.grants.at(grant.AccessorID), { ...grant, ...changes });
  // After a pause, another leader may have used this token, and a provider may take its second use for theft.
  await deps.consensus.verifyLeader();
  let { RefreshToken, Empty } = grant;
  try {
    const refreshed = await oidc.refresh(grant.Flow, grant.Subject, grant.RefreshToken);
    RefreshToken = refreshed.refreshToken;
    const { identity, empty } = await refreshed.identify(Empty);
    Empty = empty;
    const lost = lostBy(deps, row, oidc, grant, identity);
    if (lost !== undefined) return lost;
    await reviseSession(deps, grant.AccessorID, identity);
  } catch (error) {
    if (error instanceof UnusableClaims) return error.message;
    if (error instanceof ProviderRefusal && !ABOUT_CLIENT.includes(error.code))
      return error.message;
    if (RefreshToken !== grant.RefreshToken) await keep({ RefreshToken });
    throw error;
  }
  await keep({ RefreshToken, Empty, ConfirmedAtMs: deps.clock.now() });
  return undefined;
}

function lostBy(
  { store }: RecheckDeps,
  row: ACLAuthMethod,
  oidc: OidcMethod,
  { Held }: StoredGrant,
  identity: LoginIdentity,
): string | undefined {
  try {
    const held = heldBy(store.view(), row, oidc, identity);
    const lost = Held.filter((one) => !held.includes(one));
    return lost.length === 0 ? undefined : `the claims no longer give ${lost.join(', ')}`;
  } catch (error) {
    // A new login would be refused with the same error.
    if (error instanceof LoginError) return error.message;
    throw error;
  }
}
