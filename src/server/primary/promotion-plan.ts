/**
 * Computes the plan that `federation promote` shows, for a planned or a forced move of the primary:
 * its steps and warnings, or the reasons why it cannot be done. Nothing is written here.
 */

import { type Change, departureIn } from '../../federation/charter/change.ts';
import { charterIn, generationOf } from '../../federation/charter/charter.ts';
import { isNewer } from '../../federation/charter/order.ts';
import { tokenDescription } from '../../federation/joining/access.ts';
import { timeText } from '../../federation/links/faults.ts';
import { promotionRefusals } from '../../federation/paths/stored.ts';
import { REPLICATED_TOKENS } from '../../federation/replication/acl.ts';
import { identityConflict } from '../../federation/replication/conflict.ts';
import { knownPrimary } from '../../federation/replication/identity.ts';
import { purposeOf } from '../../model/acl/token-purpose.ts';
import { crossSigns, readProviderConfig } from '../../model/ca/provider-config.ts';
import type { Move } from '../../model/federation/charter.ts';
import type { ChangePlan, CopyPosition } from '../../model/federation/federation-change.ts';
import type { Standing } from '../../model/federation/standing.ts';
import { randomUuid } from '../../model/uuid.ts';
import { hasJoined } from '../../state/fsm/primary-join.ts';
import { authMethods, tokenByAccessor } from '../../state/store/read/acl.ts';
import { caConfiguration } from '../../state/store/read/small-tables.ts';
import type { Random } from '../../world/world.ts';
import { lacksRootKey, NO_ROOT_KEY } from '../ca/authority.ts';
import { stayingSitesWarnings } from '../sites/plans.ts';
import { clockObstacles, clockReadings, NO_CLOCK_OBSTACLES } from './clock-obstacles.ts';
import { stepsAfterMove, stepsOfLostPrimary, stepsToPromoteByHand } from './consul-steps.ts';
import { ownStanding } from './standing.ts';
import { listed, type Survey, type SurveyDeps, survey, unknownText } from './survey.ts';

export interface PlanDeps extends SurveyDeps {
  readonly random: Random;
}

export interface Proposal extends Partial<ChangePlan> {
  /** The record that begins the change. It is absent if there is nothing to do. */
  readonly change?: Omit<Change, 'id'>;
}

/** Plans a move in which the present primary takes part. It runs on the leader of that primary. */
export async function planMove(deps: PlanDeps, to: string, signal: AbortSignal): Promise<Proposal> {
  const { datacenter: from } = deps.role;
  if (to === from) return {};
  if (!deps.known().includes(to)) return { Refusals: [unknownText(deps, to)] };
  const mixed = [from, to].filter((name) => deps.foreign().includes(name));
  if (mixed.length > 0) {
    return { Refusals: mixed.map(foreignText), ConsulSteps: stepsToPromoteByHand(deps, to) };
  }
  const { found, clocks } = await surveyWithClocks(deps, {}, signal);
  const target = found.answers.get(to);
  if (target === undefined) return { Refusals: [`${to} does not answer: ${found.silent.get(to)}`] };
  const move = moveTo(deps, target, { Forced: false, Behind: [] });
  // The target makes the new root, and the present primary cross-signs it.
  const [ofTarget, ofPrimary] = [
    clockObstacles(clocks, to, from),
    clockObstacles(clocks, from, to),
  ];
  return {
    change: { name: to, phase: 'preparing', move },
    Refusals: [
      ...targetRefusals(deps, target),
      ...authorityRefusals(deps),
      ...ofTarget.Refusals,
      ...ofPrimary.Refusals,
      ...promotionRefusals(deps.store.view(), to),
    ],
    Steps: [
      ...(deps.mesh ? [`${to} makes a new CA root, and ${from} cross-signs it.`] : []),
      `${from} holds global writes until ${to} has replicated all of them.`,
      `${to} becomes the primary, and gets the writes that were held.`,
      `${listed(deps.known().filter((name) => name !== to && !found.foreign.includes(name)))}: replicate from ${to} from then on.`,
      ...(move.Tokens.length > 0 ? [`${to} makes a replication token for ${from}.`] : []),
    ],
    Warnings: [
      ...leftBehind(deps, to),
      ...stayingSitesWarnings(deps.store.view(), from, to),
      ...followerWarnings(deps, found, move),
      ...ofTarget.Warnings,
    ],
    ConsulSteps: stepsAfterMove(deps, move),
  };
}

/**
 * Plans a forced move, without the present primary. It runs on the leader of the datacenter that is
 * to become the primary.
 */
export async function planTakeover(deps: PlanDeps, signal: AbortSignal): Promise<Proposal> {
  const { role, store } = deps;
  const { datacenter: to, primaryDatacenter: from } = role;
  const stuck = departureIn(store.view());
  if (role.isPrimary && stuck?.phase !== 'released') return {};
  if (deps.foreign().includes(to)) return { Refusals: [foreignText(to)] };
  const { found, clocks } = await surveyWithClocks(deps, { WithDigest: true }, signal);
  // A primary that stays keeps its root.
  const ofClocks = role.isPrimary ? NO_CLOCK_OBSTACLES : clockObstacles(clocks, to);
  const own = found.answers.get(to) ?? ownStanding(deps);
  const others = deps.known().filter((name) => name !== from || name === to);
  const Positions = others.map((name) => positionOf(name, found.answers.get(name), own));
  const Behind = Positions.filter(({ Relation }) => ['behind', 'same'].includes(Relation)).map(
    ({ Datacenter }) => Datacenter,
  );
  const move = moveTo(deps, own, { Forced: true, Behind });
  const lost = stuck?.name ?? from;
  // A primary that has reported no generation may run Consul, which does not read the charter.
  const mayBeConsul = !role.isPrimary && knownPrimary(store.view(), role)?.generation === 0;
  return {
    change: { name: to, phase: 'taking', move },
    Positions,
    Refusals: [...takeoverRefusals(deps, found, own), ...ofClocks.Refusals],
    Steps: [
      `${to} ${role.isPrimary ? 'stays' : 'becomes'} the primary, with what it has now.`,
      `The other datacenters replicate from ${to}. One that may have more asks before it loses that.`,
      ...(deps.mesh && !role.isPrimary
        ? [`${to} publishes a new CA root, and signs with it when the others have it.`]
        : []),
    ],
    Warnings: [
      `Writes that ${to} has not replicated from ${lost} are lost. Deleted tokens and intentions stay withdrawn if any secondary has heard of that. Make the other changes again in ${to}.`,
      ...aheadWarnings(Positions, to),
      ...(role.isPrimary ? [] : stayingSitesWarnings(store.view(), from, to)),
      // A conflict with the federation's topology is only a warning here, since the topology cannot
      // be changed without a primary.
      ...promotionRefusals(store.view(), to).map((text) =>
        text.replace(/ first\.$/, ' afterwards.'),
      ),
      `If ${lost} still runs, it takes global writes until it reaches another datacenter. It then steps down, and asks before it gives them up.`,
      ...(deps.mesh && !role.isPrimary
        ? [`A datacenter refuses certificates under the new root until it has reached ${to}.`]
        : []),
      ...followerWarnings(deps, found, move),
      ...ofClocks.Warnings,
    ],
    ConsulSteps: [
      ...stepsAfterMove(deps, move),
      ...(mayBeConsul ? [stepsOfLostPrimary(deps, from, to)] : []),
    ],
  };
}

/** Without a mesh, a move makes no certificate, and no clock counts. */
async function surveyWithClocks(
  deps: PlanDeps,
  asked: { readonly WithDigest?: boolean },
  signal: AbortSignal,
) {
  const beganMs = deps.clock.monotonic();
  const found = await survey(deps, asked, signal);
  const withMesh = [...found.answers.values()].filter(({ Mesh }) => Mesh);
  return { found, clocks: clockReadings(deps.clock, beganMs, withMesh) };
}

function foreignText(name: string): string {
  return `${name} has servers of Consul, which change their role only by their files. If a server has just joined or started, try again: gossip shows its kind after a few seconds.`;
}

function moveTo(deps: PlanDeps, target: Standing, how: Pick<Move, 'Forced' | 'Behind'>): Move {
  const { role, store, clock, random } = deps;
  const view = store.view();
  const charter = charterIn(view);
  const From = role.primaryDatacenter;
  const earlier = charter.Moves.findLast((move) => move.From === From)?.Tokens[0] ?? '';
  const granted = tokenByAccessor(view, earlier).result?.AccessorID ?? randomUuid(random);
  const hasOwn = role.isPrimary
    ? deps.token() !== role.grantedToken
    : REPLICATED_TOKENS.local(view).some(
        (one) => purposeOf(one) === tokenDescription(From, 'replication'),
      );
  const needsToken = deps.acls && From !== target.Datacenter && !hasOwn;
  const known = Math.max(1, generationOf(charter), knownPrimary(view, role)?.generation ?? 0);
  return {
    ...how,
    From,
    To: target.Datacenter,
    Generation: known + 1,
    AtMs: Math.floor(clock.now()),
    Digest: '',
    // The target's own token is named as a fallback, since the former primary needs some token to
    // replicate the one that it is granted.
    Tokens: needsToken ? [granted, target.Token].filter((accessor) => accessor !== '') : [],
  };
}

function tokenCopyRefusal({ Datacenter, Acls, CopiesTokens }: Standing): readonly string[] {
  if (!Acls || CopiesTokens) return [];
  return [
    `${Datacenter} does not replicate tokens, so all of them would be lost. Set acl.enable_token_replication on its servers, and restart them.`,
  ];
}

function targetRefusals(deps: PlanDeps, target: Standing): readonly string[] {
  const { Datacenter: to, Primary, Acls, Mesh, Token, Copies } = target;
  const { datacenter: from } = deps.role;
  if (Primary !== from) return [`${to} has ${Primary} as its primary, not ${from}.`];
  if (Acls !== deps.acls) return [`ACLs are enabled in only one of ${from} and ${to}.`];
  if (Mesh !== deps.mesh)
    return [`The mesh (connect.enabled) is on in only one of ${from} and ${to}.`];
  const stopped = Copies.find(({ State }) => State === 'stopped' || State === 'failing');
  if (stopped) return [`${to} does not replicate the ${stopped.Kind} of ${from}: ${stopped.Error}`];
  const refusals = tokenCopyRefusal(target);
  return refusals.length === 0 && Acls && Token === '' ? [localTokenText(to, to)] : refusals;
}

function localTokenText(name: string, primary: string): string {
  return `The replication token of ${name} is no global token that has been replicated, so it is not valid in ${primary}. Set a global one with "mobius acl set-agent-token replication".`;
}

function authorityRefusals({ store, mesh, role }: PlanDeps): readonly string[] {
  const config = caConfiguration(store.view()).result;
  if (!mesh || config === null) return [];
  if (lacksRootKey(store)) return [`${role.datacenter} cannot cross-sign: ${NO_ROOT_KEY}.`];
  if (crossSigns(config.Config)) return [];
  return [
    `The CA of ${role.datacenter} has DisableCrossSigning, so services would refuse each other.`,
  ];
}

function takeoverRefusals(deps: PlanDeps, found: Survey, own: Standing): readonly string[] {
  const { role, store } = deps;
  const { datacenter: to, primaryDatacenter: from } = role;
  const view = store.view();
  const newer = [...found.answers.values()].find(({ Charter }) => isNewer(Charter, own.Charter));
  if (newer !== undefined && newer.ClusterID === own.ClusterID) {
    return [`${newer.Datacenter} knows of a change that ${to} has not taken yet. Try again.`];
  }
  if (role.isPrimary) return [];
  if (!hasJoined(view, from)) return [`${to} is no replica of ${from}: it has not joined it.`];
  const primary = found.answers.get(from);
  const runs = primary !== undefined || (found.foreign.includes(from) && deps.isReachable(from));
  const isStuck = primary?.Offer && !found.answers.has(primary.MovingTo);
  if (!runs || isStuck || identityConflict(view, role) !== null) return tokenCopyRefusal(own);
  return [
    primary === undefined
      ? `${from} answers, and its servers cannot be made to step down. Stop them first.`
      : `${from} answers. Without -force the primary moves, and no write is lost.`,
  ];
}

function positionOf(Datacenter: string, theirs: Standing | undefined, own: Standing): CopyPosition {
  const { Index = 0, AtMs = 0 } = theirs ?? {};
  const CopiedAt = AtMs === 0 ? '' : timeText(AtMs);
  return { Datacenter, Relation: relationOf(theirs, own), Index, CopiedAt };
}

function relationOf(theirs: Standing | undefined, own: Standing): string {
  if (theirs === undefined || theirs.Primary !== own.Primary) return 'unknown';
  if (theirs.Datacenter === own.Datacenter) return 'target';
  if (theirs.Digest === own.Digest) return 'same';
  if (theirs.Index > own.Index) return 'ahead';
  // Each kind of data is replicated separately, so the datacenters are compared kind by kind.
  const leads = theirs.Copies.map(({ Kind, Index }) => {
    const ours = own.Copies.find((copy) => copy.Kind === Kind)?.Index ?? 0;
    return Index > 0 && ours > 0 ? Index - ours : Number.NaN;
  });
  if (leads.some((lead) => lead > 0)) return 'ahead';
  const isKnown = leads.length > 0 && !leads.some(Number.isNaN);
  return isKnown || theirs.Index < own.Index ? 'behind' : 'unknown';
}

function aheadWarnings(positions: readonly CopyPosition[], to: string): readonly string[] {
  const [best] = positions
    .filter(({ Relation }) => Relation === 'ahead')
    .sort((a, b) => b.Index - a.Index);
  if (best === undefined) return [];
  return [`${best.Datacenter} has writes that ${to} lacks. Promoting it instead loses less.`];
}

/**
 * Warnings about the data that only the present primary has, and that does not move with the role.
 */
function leftBehind({ store, role, mesh }: PlanDeps, to: string): readonly string[] {
  const view = store.view();
  const methods = authMethods(view).result.filter((one) => one.TokenLocality === 'global');
  const config = caConfiguration(view).result;
  const isOwnRoot = mesh && config !== null && readProviderConfig(config.Config).privateKey !== '';
  return [
    ...methods.map(
      ({ Name }) =>
        `The auth method ${Name} makes global tokens, which only a primary can. Its people are logged out. Create it and its binding rules in ${to}.`,
    ),
    ...(isOwnRoot
      ? [
          `The CA key that was configured in ${role.datacenter} stays there. To go on with it, run "mobius connect ca set-config" in ${to}.`,
        ]
      : []),
  ];
}

function followerWarnings(deps: PlanDeps, found: Survey, { From, To }: Move): readonly string[] {
  const silent = [...found.silent.keys()].filter((name) => name !== From);
  const tokenless = [...found.answers.values()].filter(
    (one) => ![From, To].includes(one.Datacenter) && one.CopiesTokens && one.Token === '',
  );
  const hasUnusable = deps.role.isPrimary && deps.token() !== '' && ownStanding(deps).Token === '';
  return [
    ...(deps.acls && hasUnusable && From !== To ? [localTokenText(From, To)] : []),
    ...silent.map((name) => `${name} does not answer. It follows ${To} when it is back.`),
    ...(deps.acls ? tokenless.map(({ Datacenter }) => localTokenText(Datacenter, To)) : []),
  ];
}
