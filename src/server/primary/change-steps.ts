/**
 * Does the work of each phase of a promotion or a removal of a datacenter. The order of the phases
 * is in `machines/leader/federation-change.ts`. Every step can be repeated, by this leader or by
 * the next.
 */

import { type Change, changeIn, departureIn, type Phase } from '../../federation/charter/change.ts';
import { charterIn, storedCharter } from '../../federation/charter/charter.ts';
import { sharedDigest } from '../../federation/charter/digest.ts';
import { isNewer, isSameMove } from '../../federation/charter/order.ts';
import { REPLICATED_TOKENS } from '../../federation/replication/acl.ts';
import {
  FederationState,
  FederationStateRequest,
} from '../../model/federation/federation-state.ts';
import type { Standing } from '../../model/federation/standing.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import type { RaftApply } from '../../state/fsm/raft-apply.ts';
import { caRoots, federationStates } from '../../state/store/read/small-tables.ts';
import { isNotYetValid } from '../../wire/tls/pki/x509.ts';
import type { Log } from '../../world/log/log.ts';
import { pauseUnless } from '../../world/pause.ts';
import { comingRoot } from '../ca/handover.ts';
import type { PhaseAttempt } from '../phase-attempt.ts';
import { clockObstacles, clockReadings } from './clock-obstacles.ts';
import type { PlanDeps } from './promotion-plan.ts';
import { askStanding, consider, ownStanding } from './standing.ts';
import { listed, survey } from './survey.ts';

/** The time that proxies are given to receive a new root after their servers have it. */
const PROXIES_MS = 2000;

export interface StepDeps extends PlanDeps {
  readonly raftApply: RaftApply;
  readonly log: Log;
  /** Merges the withdrawals of another datacenter into the ledger, within a few seconds. */
  readonly exchangeLedger?: (datacenter: string) => Promise<void>;
}

interface Attempt extends PhaseAttempt<Phase> {
  readonly change: Change;
  readonly signal: AbortSignal;
}

/** Resolves with the fields of the change to replace. It names a phase only if the change fails. */
type Step = (deps: StepDeps, attempt: Attempt) => Promise<Partial<Change>>;

const STEPS: Readonly<Record<Attempt['phase'], Step>> = {
  preparing,
  draining,
  released: awaitTakeOver,
  taking,
  removing,
  spreading,
  trusting,
  revoking,
};

/** Makes one attempt at a phase. Rejects with what the phase is waiting for. */
export async function runStep(
  deps: StepDeps,
  attempt: PhaseAttempt<Phase>,
  signal: AbortSignal,
): Promise<void> {
  const { id, phase, next } = attempt;
  const change = changeIn(deps.store.view());
  if (change?.id !== id || change.phase !== phase) return;
  const outcome = await STEPS[phase](deps, { ...attempt, change, signal });
  await deps.changeCharter('advance-change', {
    change: { ...change, phase: next, ...outcome },
    from: phase,
  });
}

const failed = (error: string): Partial<Change> => ({ phase: 'failed', error });

function superseded({ role }: StepDeps): Partial<Change> {
  return failed(`another move has made ${role.primaryDatacenter} the primary`);
}

function calledOff({ role }: StepDeps, { waiting }: Attempt): Partial<Change> {
  return failed(`${role.datacenter} is still the primary, and takes writes: ${waiting}`);
}

/**
 * Asks the future primary to fetch this datacenter's standing and act on it. Resolves with its own
 * standing afterwards.
 */
async function nudge(deps: StepDeps, { change, signal }: Attempt): Promise<Standing> {
  const request = { Datacenter: change.name, From: deps.role.datacenter };
  const target = await askStanding(deps, request, signal);
  if (target.Trouble !== '') throw new Error(`${change.name}: ${target.Trouble}`);
  return target;
}

async function preparing(deps: StepDeps, attempt: Attempt): Promise<Partial<Change>> {
  if (departureIn(deps.store.view()) === null) return superseded(deps);
  if (attempt.last) return calledOff(deps, attempt);
  requireUsableRoot(deps, await nudge(deps, attempt));
  return {};
}

/** A clock may have jumped since the plan. The target makes another root when it is corrected. */
function requireUsableRoot({ mesh, clock, role }: StepDeps, target: Standing): void {
  const { Datacenter: name, ComingRoot } = target;
  if (!mesh) return;
  if (ComingRoot === '') throw new Error(`${name} has no CA yet`);
  if (!isNotYetValid(ComingRoot, clock.now())) return;
  throw new Error(
    `the new root of ${name} is not valid yet in ${role.datacenter}: correct the clock that is wrong`,
  );
}

async function draining(deps: StepDeps, attempt: Attempt): Promise<Partial<Change>> {
  const { store, barrier } = deps;
  const { change, signal } = attempt;
  if (departureIn(store.view()) === null) return superseded(deps);
  if (attempt.last) return calledOff(deps, attempt);
  // After this barrier the store has all global writes that were accepted before they were stopped.
  await barrier();
  const target = await askStanding(deps, { Datacenter: change.name, WithDigest: true }, signal);
  if (target.Digest !== sharedDigest(store.view())) {
    const error = target.Copies.find(({ Error: text }) => text !== '')?.Error;
    throw new Error(`${change.name} has not replicated all writes${error ? `: ${error}` : ''}`);
  }
  requireUsableRoot(deps, target);
  const crossSigned = deps.mesh
    ? await deps.changeCa('cross-sign-root', { certPem: target.ComingRoot })
    : [];
  return { crossSigned };
}

/**
 * Waits until the future primary has taken over. The move cannot be called off now, since the offer
 * may have been taken although no answer arrived.
 */
async function awaitTakeOver(deps: StepDeps, attempt: Attempt): Promise<Partial<Change>> {
  const { store } = deps;
  if (departureIn(store.view()) !== null) await consider(deps, await nudge(deps, attempt));
  if (departureIn(store.view()) !== null)
    throw new Error(`${attempt.change.name} has not taken over`);
  return isMade(deps, attempt.change) ? {} : superseded(deps);
}

function isMade({ store }: StepDeps, { move }: Change): boolean {
  return charterIn(store.view()).Moves.some((made) => isSameMove(made, move));
}

async function taking(deps: StepDeps, { change, signal }: Attempt): Promise<Partial<Change>> {
  if (change.move !== undefined && !isMade(deps, change)) {
    const refusal = await clockRefusal(deps, signal);
    if (refusal !== undefined) return failed(`the primary has not moved. ${refusal}`);
    const { From } = change.move;
    // A secondary that does not answer now brings its withdrawals when it follows the new primary.
    const others = deps.known().filter((name) => name !== From && deps.isReachable(name));
    await Promise.allSettled(others.map((name) => deps.exchangeLedger?.(name)));
    await deps.changeCharter('force', change.move);
  }
  return isMade(deps, change) ? {} : superseded(deps);
}

/**
 * Compares the clocks just before a forced move makes its root. Since the plan, the clock may have
 * jumped, or a server with another clock may have become the leader.
 */
async function clockRefusal(deps: StepDeps, signal: AbortSignal): Promise<string | undefined> {
  const { role, clock } = deps;
  if (!deps.mesh || role.isPrimary) return undefined;
  const beganMs = clock.monotonic();
  const known = () =>
    deps.known().filter((name) => name !== role.datacenter && deps.isReachable(name));
  const { answers } = await survey({ ...deps, known }, { except: role.primaryDatacenter }, signal);
  const standings = [...answers.values(), ownStanding(deps)].filter(({ Mesh }) => Mesh);
  return clockObstacles(clockReadings(clock, beganMs, standings), role.datacenter).Refusals[0];
}

async function removing(deps: StepDeps, { change }: Attempt): Promise<Partial<Change>> {
  const { role, store, raftApply } = deps;
  if (!role.isPrimary) return superseded(deps);
  await deps.changeCharter('remove', { name: change.name });
  // After this barrier the store has any federation state that was accepted just before the
  // removal.
  await deps.barrier();
  for (const { Datacenter } of federationStates(store.view()).result) {
    if (Datacenter.toLowerCase() !== change.name) continue;
    const request = { Op: 'delete', State: FederationState.of({ Datacenter }) };
    await raftApply(
      COMMAND_TYPES.FederationState,
      FederationStateRequest,
      FederationStateRequest.of(request),
    );
  }
  return {};
}

/**
 * Asks all datacenters except the lost or removed one for their standing. Rejects while `holds` is
 * false for some, unless this is the last attempt.
 */
async function confirmed(
  deps: StepDeps,
  { change, last, signal }: Attempt,
  holds: (standing: Standing) => boolean,
): Promise<Pick<Change, 'unanswered' | 'asking'>> {
  const { move, name } = change;
  const { datacenter: From } = deps.role;
  const gone = move === undefined ? name : move.Forced && move.From !== From ? move.From : '';
  const { answers, silent } = await survey(deps, { From, except: gone }, signal);
  const all = [...answers.values()];
  const late = all.filter((one) => !holds(one)).map(({ Datacenter }) => Datacenter);
  const unanswered = [...late, ...silent.keys()].sort();
  if (unanswered.length > 0 && !last) throw new Error(`waiting for ${listed(unanswered)}`);
  const asking = all.filter(({ Asks }) => move && Asks).map(({ Datacenter }) => Datacenter);
  return { unanswered, asking };
}

async function spreading(deps: StepDeps, attempt: Attempt): Promise<Partial<Change>> {
  const { move } = attempt.change;
  const { charter } = storedCharter(deps.store.view());
  const copies = ({ Datacenter, Primary, Asks, Copies }: Standing): boolean =>
    Datacenter === Primary ||
    Asks ||
    (Copies.length > 0 && Copies.every(({ State }) => State === 'current'));
  return confirmed(
    deps,
    attempt,
    (one) => !isNewer(charter, one.Charter) && (move === undefined || (one.Settled && copies(one))),
  );
}

async function trusting(deps: StepDeps, attempt: Attempt): Promise<Partial<Change>> {
  const { role, store, clock } = deps;
  if (!role.isPrimary) return superseded(deps);
  if (comingRoot(store.view()) === '') return {};
  const ours = caRoots(store.view()).result;
  const { unanswered = [] } = attempt.change;
  await confirmed(
    { ...deps, known: () => deps.known().filter((name) => !unanswered.includes(name)) },
    attempt,
    ({ Mesh, RootIDs }) => !Mesh || ours.every(({ ID }) => RootIDs.includes(ID)),
  );
  await pauseUnless(attempt.signal, clock, PROXIES_MS);
  attempt.signal.throwIfAborted();
  await deps.changeCa('activate-root', { crossSigned: [] });
  return {};
}

async function revoking(deps: StepDeps, { change }: Attempt): Promise<Partial<Change>> {
  if (!deps.role.isPrimary) return superseded(deps);
  if (change.tokens?.length) {
    const { type, codec, request } = REPLICATED_TOKENS.removal(change.tokens);
    await deps.raftApply(type, codec, request);
  }
  return {};
}
