/**
 * Keeps the tokens that `mobius start` manages, those of agents, gateways, replication and
 * management. The leader creates the ones that are missing or that a rotation replaces, and deletes
 * the replaced ones.
 */

import { charterIn } from '../../federation/charter/charter.ts';
import { authorityPolicy, tokenDescription } from '../../federation/joining/access.ts';
import { forgetKeptTokens, keepToken, membersIn } from '../../federation/members/records.ts';
import { MANAGEMENT_DESCRIPTION, ManagedTokens } from '../../federation/secrets/managed-tokens.ts';
import { sharedSecretsIn } from '../../federation/secrets/shared-secrets.ts';
import { type ACLToken, ACLTokenBatchDeleteRequest } from '../../model/acl/acl.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { policyByName } from '../../state/store/read/acl.ts';
import { createManagedToken, usualRights } from '../joining/access-writes.ts';
import type { ChangesMembers } from '../members/changes.ts';
import { publishTokens } from './delivering.ts';
import { type SecretsDeps, writesGlobally } from './keeping.ts';

/** The most tokens that one raft entry deletes. */
const DELETIONS_MAX = 1000;

interface Wanted {
  readonly description: string;
  readonly rights: () => Promise<Partial<ACLToken>>;
  readonly Local: boolean;
}

/** The tokens that this datacenter has to create. */
export function dueTokens(deps: SecretsDeps, tokens: ManagedTokens): readonly Wanted[] {
  const { datacenter, store } = deps;
  const view = store.view();
  const wanted = (owner: string, use: Parameters<typeof usualRights>[2]): Wanted => ({
    description: tokenDescription(owner, use),
    rights: () => usualRights(deps, owner, use),
    Local: use.startsWith('agent '),
  });
  // A new secondary creates no agent tokens before it has replicated the global ones, since its
  // first server's token is among them.
  const hasReplicated = tokens.present(tokenDescription(datacenter, 'replication')) !== undefined;
  const nodes = deps.role.isPrimary || hasReplicated ? membersIn(view) : [];
  const { Removed } = charterIn(view);
  const datacenters = (writesGlobally(deps) ? sharedSecretsIn(view).datacenters : [])
    .map(([name]) => name)
    .filter((name) => !Removed.includes(name))
    .filter((name) => policyByName(view, authorityPolicy(name, '').Name).result !== null);
  // A management token that an operator has deleted stays deleted.
  const manages = writesGlobally(deps) && tokens.present(MANAGEMENT_DESCRIPTION) !== undefined;
  return [
    ...datacenters.flatMap((name) => [wanted(name, 'gateway'), wanted(name, 'replication')]),
    ...nodes.map(({ name }) => wanted(datacenter, `agent ${name}`)),
    ...(manages
      ? [{ description: MANAGEMENT_DESCRIPTION, rights: async () => ({}), Local: false }]
      : []),
  ].filter(({ description }) => tokens.marked(description) === undefined);
}

/**
 * Creates the managed tokens that are missing or that a rotation replaces, publishes them for the
 * nodes to fetch, and resolves with all managed tokens.
 */
export async function createDueTokens(deps: SecretsDeps & ChangesMembers): Promise<ManagedTokens> {
  let tokens = new ManagedTokens(deps.store.view());
  if (dueTokens(deps, tokens).length > 0) {
    await deps.changeMembers('create-tokens', {});
    tokens = new ManagedTokens(deps.store.view());
  }
  await publishTokens(deps, tokens);
  return tokens;
}

/**
 * Creates the managed tokens that are missing or that a rotation replaces. It runs in the actor
 * `member-record`, so that no invitation or expulsion comes between its writes.
 */
export async function createTokens(deps: SecretsDeps): Promise<void> {
  const before = new ManagedTokens(deps.store.view());
  for (const due of dueTokens(deps, before)) await create(deps, due, before);
}

/**
 * Creates one token. It gets the rights of the token that it replaces, which an operator may have
 * adapted.
 */
async function create(deps: SecretsDeps, due: Wanted, tokens: ManagedTokens): Promise<void> {
  const { description: Description, Local } = due;
  const old = tokens.present(Description);
  const rights = old === undefined ? await due.rights() : old;
  const content = { ...rights, Description, Type: '', Local, SecretID: '', ExpirationTime: null };
  const { AccessorID } = await createManagedToken(deps, content);
  if (Description === MANAGEMENT_DESCRIPTION) await keepToken(deps.raftApply, AccessorID);
  if (old === undefined) deps.log.warn('a deleted token was replaced', { token: Description });
}

/** The replaced tokens that this datacenter may delete. */
export function deletableTokens(deps: SecretsDeps, tokens: ManagedTokens): readonly ACLToken[] {
  return tokens.replaced().filter(({ Local }) => Local || writesGlobally(deps));
}

/**
 * Deletes tokens that a rotation has replaced. No list of them is kept: a restore recognises them
 * because their accessor IDs lack the prefix that the latest rotation gave to new tokens.
 */
export async function deleteTokens(deps: SecretsDeps, tokens: readonly ACLToken[]): Promise<void> {
  const { raftApply, store } = deps;
  for (let at = 0; at < tokens.length; at += DELETIONS_MAX) {
    const TokenIDs = tokens.slice(at, at + DELETIONS_MAX).map(({ AccessorID }) => AccessorID);
    await forgetKeptTokens(raftApply, store.view(), TokenIDs);
    await raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs });
  }
}
