/**
 * Updates the state of a backup with the answers of the other datacenters: expulsions, rotated
 * secrets, moves of the primary, tokens and gateways. Otherwise a restore would undo those changes.
 */

import { checkedJson } from '../../base/json/checked.ts';
import { charterIn, storedCharter, writeCharter } from '../../federation/charter/charter.ts';
import { isNewer, isSameMove } from '../../federation/charter/order.ts';
import { datacenterOfToken } from '../../federation/joining/access.ts';
import { expulsionsIn, newExpulsions, writeExpulsion } from '../../federation/members/records.ts';
import {
  type AclKind,
  REPLICATED_POLICIES,
  REPLICATED_TOKENS,
} from '../../federation/replication/acl.ts';
import { replicationWrites } from '../../federation/replication/acl-writes.ts';
import {
  merged,
  sharedSecretsIn,
  writeSharedSecrets,
} from '../../federation/secrets/shared-secrets.ts';
import { retireSecrets } from '../../federation/withdrawals/secrets.ts';
import type { ACLPolicy, ACLToken } from '../../model/acl/acl.ts';
import { hostUseOf } from '../../model/acl/host-access.ts';
import { purposeOf } from '../../model/acl/token-purpose.ts';
import { FederationStateRequest } from '../../model/federation/federation-state.ts';
import type { PresentFederation } from '../../model/federation/restore.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { ROWS } from '../../state/rows/table.ts';
import { policies, policyById, roleById } from '../../state/store/read/acl.ts';
import { allTokens } from '../joining/access-writes.ts';
import { hasAllRights, isManagedToken } from './access.ts';
import type { Draft } from './draft.ts';

/** Takes from the answers, which begin with the newest, whatever is newer than the backup. */
export async function takePresent(
  draft: Draft,
  datacenter: string,
  answers: readonly PresentFederation[],
): Promise<void> {
  const { store, raftApply } = draft;
  for (const { Expulsions, Facts: json } of answers) {
    // The state of the federation's secrets is merged in. With only the backup's version, the
    // leader would mistake newer secrets for replaced ones.
    await writeSharedSecrets(
      raftApply,
      store.view(),
      merged(
        sharedSecretsIn(store.view()),
        checkedJson(ROWS.sharedSecrets.shape, json, 'the facts of another server'),
      ),
    );
    for (const expulsion of newExpulsions(expulsionsIn(store.view()), Expulsions)) {
      await writeExpulsion(raftApply, expulsion);
    }
  }
  const [newest] = answers;
  if (newest === undefined || !isAhead(draft, datacenter, newest)) return;
  await takeCharter(draft, newest);
  // Tokens and policies are taken from the newest answer that has any. Servers that were not set up
  // by `mobius start` send none.
  const access = answers.find((one) => one.Tokens.length > 0 && isAhead(draft, datacenter, one));
  if (access !== undefined) await takeAccess(draft, access);
  for (const state of newest.States.filter((one) => one.Datacenter !== datacenter)) {
    const State = { ...state, PrimaryModifyIndex: 0 };
    const request = FederationStateRequest.of({ Op: 'upsert', State });
    await raftApply(COMMAND_TYPES.FederationState, FederationStateRequest, request);
  }
}

/**
 * Whether an answer is newer than the backup. A secondary that was cut off may know less than its
 * primary's backup.
 */
function isAhead({ store, meta }: Draft, datacenter: string, present: PresentFederation): boolean {
  const charter = charterIn(store.view());
  if (isNewer(charter, present.Charter)) return false;
  return (
    present.Primary !== datacenter ||
    isNewer(present.Charter, charter) ||
    present.Index > meta.Index
  );
}

/**
 * Stores the answer's charter (the record of the primary's moves and of removed datacenters) if it
 * is newer than the backup's. If the primary has moved, the first leader then takes up its new
 * role.
 */
async function takeCharter({ store, raftApply }: Draft, present: PresentFederation) {
  const { Charter: charter, ClusterID: clusterId } = present;
  const stored = storedCharter(store.view());
  if (!isNewer(charter, stored.charter)) return;
  const hasMoved = !isSameMove(charter.Moves.at(-1), stored.charter.Moves.at(-1));
  const arrival = { clusterId, crossSigned: [] };
  await writeCharter(raftApply, hasMoved ? { charter, arrival } : { ...stored, charter });
}

async function takeAccess(draft: Draft, { Policies, Tokens, Charter }: PresentFederation) {
  const { store } = draft;
  const isReplaced = ({ ID, Name }: ACLPolicy): boolean =>
    Policies.some((one) => one.Name === Name && one.ID !== ID);
  const isRevoked = ({ Name, Description }: ACLPolicy): boolean =>
    hostUseOf(Description) !== undefined && !Policies.some((one) => one.Name === Name);
  const oldPolicies = policies(store.view()).result.filter(
    (one) => isReplaced(one) || isRevoked(one),
  );
  await write(draft, REPLICATED_POLICIES, oldPolicies, Policies);

  const view = store.view();
  const [accessors, holders] = [
    new Set(Tokens.map(({ AccessorID }) => AccessorID)),
    new Set(Tokens.map(purposeOf)),
  ];
  const expelled = new Set(expulsionsIn(view).flatMap((one) => one.Tokens));
  const hasEnded = (token: ACLToken): boolean =>
    hasAllRights(token) ||
    hostUseOf(purposeOf(token)) !== undefined ||
    holders.has(purposeOf(token)) ||
    expelled.has(token.AccessorID) ||
    Charter.Removed.includes(datacenterOfToken(token) ?? '');
  const gone = allTokens(view).filter(
    (token) => isManagedToken(token) && !accessors.has(token.AccessorID) && hasEnded(token),
  );
  const linked = Tokens.map((token) => ({
    ...token,
    Policies: token.Policies?.filter(({ ID }) => policyById(view, ID).result !== null) ?? null,
    Roles: token.Roles?.filter(({ ID }) => roleById(view, ID).result !== null) ?? null,
  }));
  await write(draft, REPLICATED_TOKENS, gone, linked);
  await retireSecrets(
    draft,
    gone.map(({ SecretID }) => SecretID),
  );
}

type Version = { readonly ModifyIndex: number; readonly Hash: Uint8Array | null };

async function write<Listed extends Version, Row extends Listed>(
  { store, raftApply }: Draft,
  kind: AclKind<Listed, Row>,
  gone: readonly Row[],
  changed: readonly Row[],
): Promise<void> {
  const writes = replicationWrites(kind, { gone, changed, local: kind.local(store.view()) });
  for (const { type, codec, request } of writes) await raftApply(type, codec, request);
}
