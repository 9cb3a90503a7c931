/**
 * Begins a rotation of secrets, and does the work of each of its phases, on the leader of the
 * primary. Each phase stores what the datacenters must do in the record of secrets that they share,
 * and ends when all reachable ones have done it. The order of the phases is in
 * `machines/leader/rotation.ts`.
 */

import { SECOND_MS } from '../../base/time.ts';
import { charterIn, generationOf } from '../../federation/charter/charter.ts';
import { datacenterOfToken } from '../../federation/joining/access.ts';
import {
  createMark,
  MANAGEMENT_DESCRIPTION,
  ManagedTokens,
} from '../../federation/secrets/managed-tokens.ts';
import {
  after,
  type Phase,
  type Rotation,
  sharedSecretsIn,
} from '../../federation/secrets/shared-secrets.ts';
import { KeyringRequest } from '../../model/cluster/event.ts';
import { randomUuid } from '../../model/uuid.ts';
import { KEYRING_OPERATION_THERE } from '../../rpc/methods/internal.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { tokenByAccessor } from '../../state/store/read/acl.ts';
import { pause } from '../../world/pause.ts';
import { allTokens } from '../joining/access-writes.ts';
import type { PhaseAttempt } from '../phase-attempt.ts';
import { learn, type SecretsCaller, writesGlobally } from './keeping.ts';
import { datacenterOfDerived } from './readiness.ts';
import type { Proposal } from './rotation-plan.ts';
import { absentIn, awaited, type Standing, survey } from './survey.ts';
import { deleteTokens } from './token-upkeep.ts';

const GOSSIP_KEY_BYTES = 32;
/**
 * If no datacenter signs a certificate for this long, all services are taken to have renewed
 * theirs.
 */
const QUIET_MS = 3 * SECOND_MS;

export interface Attempt extends PhaseAttempt<Phase> {
  readonly signal: AbortSignal;
}

/** Stores the first phase of a new rotation. `by` is the accessor ID of the operator's token. */
export async function beginRotation(
  deps: SecretsCaller,
  { parts, datacenters, replacesManagement, NotReplaced: left }: Proposal,
  standings: readonly Standing[],
  by: string,
): Promise<void> {
  const { random, store } = deps;
  const id = randomUuid(random);
  const key = Buffer.from(random.bytes(GOSSIP_KEY_BYTES)).toString('base64');
  const gossipKey = parts.includes('gossip-key') ? key : '';
  const mark = createMark(random);
  const generation = generationOf(charterIn(store.view()));
  const rotation = { id, parts, datacenters, generation, by, gossipKey, left, absent: [] };
  await deps.changeSecrets('begin-rotation', { rotation, mark, replacesManagement });
  // The endorsing CA signs the CAs of new datacenters, and only datacenters of Consul rely on it.
  // If all datacenters take part in the rotation it is deleted, and the next invitation makes a new
  // one.
  const endsEndorser =
    parts.includes('agent-ca') && standings.every(({ kind }) => kind !== 'other');
  if (endsEndorser) await writeRecord(deps.raftApply, ROWS.endorser, null);
  deps.log.info('an operator has begun a rotation of secrets', { parts, datacenters });
}

/**
 * Makes one attempt at a phase of a rotation of secrets. If the phase cannot end yet, it rejects
 * with an error that says what it is waiting for.
 */
export async function runRotationStep(deps: SecretsCaller, attempt: Attempt): Promise<void> {
  const { id, phase, next, last, signal } = attempt;
  const rotation = sharedSecretsIn(deps.store.view()).rotation;
  if (rotation?.id !== id || rotation.phase !== phase) return;
  if (!writesGlobally(deps)) throw new Error('the primary has moved');
  const standings = await survey(deps, signal);
  const waiting = awaited(standings);
  if (waiting !== undefined && !last) throw new Error(waiting);
  const left = await changeKeysOfOthers(deps, rotation, standings, attempt);
  if (phase === 'retiring' && rotation.parts.includes('tokens'))
    await deleteDerived(deps, rotation);
  if (phase === 'distrusting') left.push(...(await distrustOldRoots(deps, standings, attempt)));
  signal.throwIfAborted();
  const outcome = { phase: next, absent: absentIn(standings), left: [...rotation.left, ...left] };
  await deps.changeSecrets('advance-rotation', { rotation, outcome });
  if (next === 'done') deps.log.info('the rotation of secrets is complete');
}

/**
 * Deletes the tokens that get no successor. This comes after the old agent tokens are gone, with
 * which they could be fetched again. When the primary's tokens are rotated, those left by removed
 * datacenters go too: every server knows them, and one may write ACLs.
 */
function deleteDerived(deps: SecretsCaller, { datacenters }: Rotation): Promise<void> {
  const view = deps.store.view();
  const removed = datacenters.includes(deps.datacenter) ? charterIn(view).Removed : [];
  const derived = allTokens(view).filter(
    (token) =>
      [...datacenters, ...removed].includes(datacenterOfDerived(token) ?? '') ||
      removed.includes(datacenterOfToken(token) ?? ''),
  );
  return deleteTokens(deps, derived);
}

/**
 * Changes the gossip key of nodes that cannot fetch secrets, as `keyring` would. Resolves with a
 * sentence about the pools in which that has failed.
 */
async function changeKeysOfOthers(
  deps: SecretsCaller,
  { gossipKey, by }: Rotation,
  standings: readonly Standing[],
  { phase, last, signal }: Attempt,
): Promise<string[]> {
  const names = standings.flatMap((one) =>
    one.kind === 'other' || (one.kind === 'answers' && one.readiness.Others.length > 0)
      ? one.name
      : [],
  );
  const Operation = { introducing: 'install', switching: 'use', retiring: 'remove' }[
    phase as string
  ];
  if (gossipKey === '' || names.length === 0 || Operation === undefined) return [];
  const view = deps.store.view();
  const token =
    tokenByAccessor(view, by).result ?? new ManagedTokens(view).present(MANAGEMENT_DESCRIPTION);
  const inPool = async (name: string | null, operation: string, Key: string) => {
    if (name === null) {
      const order = { key: Buffer.from(Key, 'base64'), relayFactor: 0 };
      const told = await deps.keys.wan?.({ ...order, operation: operation as 'list' });
      return { keys: Object.keys(told?.keys ?? {}), error: told?.error ?? '' };
    }
    const fields = { Datacenter: name, Forwarded: true, Token: token?.SecretID ?? '' };
    const request = KeyringRequest.of({ ...fields, Operation: operation, Key });
    const [told] = (await deps.rpc.call(KEYRING_OPERATION_THERE, request, signal)).Responses ?? [];
    return { keys: Object.keys(told?.Keys ?? {}), error: told?.Error ?? '' };
  };
  const change = async (name: string | null): Promise<void> => {
    const old = async () =>
      (await inPool(name, 'list', '')).keys.filter((key) => key !== gossipKey);
    for (const key of Operation === 'remove' ? await old() : [gossipKey]) {
      const { error } = await inPool(name, Operation, key);
      if (error !== '') throw new Error(error);
    }
  };
  const pools = [null, ...names];
  const outcomes = await Promise.allSettled(pools.map(change));
  const failed = pools.filter((_, at) => outcomes[at]?.status === 'rejected');
  if (failed.length === 0) return [];
  const where = failed.map((name) => name ?? 'the WAN pool').join(', ');
  if (!last) throw new Error(`not all nodes of ${where} have confirmed the gossip key`);
  return [
    `The gossip key on some nodes of ${where}, which did not confirm "keyring -${Operation}". If they cannot fetch it, give them the key that "keyring -list" shows.`,
  ];
}

/**
 * Ends the trust in the old mesh roots once services have renewed their certificates. In doubt a
 * root stays, since its services would be refused; the result then says why.
 */
async function distrustOldRoots(
  deps: SecretsCaller,
  standings: readonly Standing[],
  { last, signal }: Attempt,
): Promise<readonly string[]> {
  const mesh = sharedSecretsIn(deps.store.view()).mesh;
  if (mesh === undefined || mesh.replaced.every((id) => mesh.distrusted.includes(id))) return [];
  const stays = (why: string) => [
    `The trust in the old root of the mesh, because ${why}. It ends after twice the lifetime of a service certificate, or with the next rotation.`,
  ];
  const unsure = standings.find((one) => one.kind !== 'answers' || one.readiness.Waiting !== '');
  if (unsure !== undefined) return stays(`${unsure.name} has not confirmed the new one`);
  if (last) return stays('services still ask for certificates');
  await pause(deps.clock, QUIET_MS);
  const signed = (all: readonly Standing[]): string =>
    all.map((one) => (one.kind === 'answers' ? one.readiness.Signed : '-')).join();
  if (signed(standings) !== signed(await survey(deps, signal)))
    throw new Error('services still renew their certificates');
  await learn(deps, { mesh: after(mesh, { ...mesh, distrusted: mesh.replaced }) });
  throw new Error('the datacenters drop the old root');
}
