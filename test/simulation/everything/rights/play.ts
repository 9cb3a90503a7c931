/**
 * One seed of rights. Each act grants a right of every form, withdraws them all at the worst moment of
 * an operation, and lets faults strike the rest of it. The neighbours keep their rights through all later acts.
 */

import { createSeededRandom } from '../../../../src/world/simulated/random.ts';
import { Callers } from '../checks/calls.ts';
import { untilHealed } from '../checks/healing.ts';
import { checkRecords } from '../checks/records.ts';
import { checkWithdrawals, holdCalls, withdraw } from '../checks/withdrawn.ts';
import { keepWriting } from '../checks/writes.ts';
import { FAULTS } from '../faults/all.ts';
import { buildWithSpares } from '../lasting/build.ts';
import { drawLayout, drawRound, playRound } from '../lasting/play.ts';
import { isAmong } from '../lasting/work.ts';
import type { Operation } from '../operation.ts';
import { OPERATIONS, type OperationName } from '../operations/all.ts';
import { backUpNow, sendCopies } from '../operations/back-up.ts';
import { addDatacenter, addNode, found } from '../operations/join.ts';
import { TRIES } from '../pairs.ts';
import { carryOut, playAct } from '../play.ts';
import { type Datacenter, type Route, type Scene, Violation } from '../scene.ts';
import { ACTS, type Act, type Place, ROLES, splitAct } from './acts.ts';
import { logInGlobally } from './logins.ts';
import {
  grantGuest,
  grantLogin,
  grantPerson,
  grantShortVisit,
  inviteAgain,
  inviteLateGuest,
} from './people.ts';
import { type Grant, homeOf, type Right } from './right.ts';
import { grantDevice, grantPort, grantToken } from './services.ts';
import { checkSpellings } from './spellings.ts';

const DRAWN_ACTS = 2;
/** In the other acts, no fault can excuse a right that is back for a moment. */
const FAULTS_CHANCE = 0.7;

const GRANTS: readonly Grant[] = [
  (scene) => grantPort(scene),
  (scene) => grantPort(scene, 'udp'),
  grantDevice,
  grantToken,
  grantGuest,
  grantPerson,
  grantLogin,
];

export interface RightsOptions {
  /** Plays a round of faults that stay, in which the rights are withdrawn, in place of the drawn acts. */
  readonly isLasting: boolean;
  /** If there are any, they are played in place of the drawn acts. */
  readonly acts: readonly Act[];
}

/** The flags with which `npm run sim:everything` plays the same. */
export function rightsFlags({ isLasting, acts }: RightsOptions): readonly string[] {
  return ['--rights', ...(isLasting ? ['--lasting'] : []), ...acts.map((act) => `--act='${act}'`)];
}

/** Rejects with a `Violation`, or with an error of the test itself. */
export function playRights(scene: Scene, options: RightsOptions): Promise<void> {
  return Promise.race([playActs(scene, options), scene.violated]);
}

async function playActs(scene: Scene, { isLasting, acts }: RightsOptions): Promise<void> {
  // With a source of its own, a seed keeps its acts when the timing of the product changes.
  const random = createSeededRandom(`${scene.seed} acts`);
  const drawn = Array.from({ length: isLasting ? 0 : DRAWN_ACTS }, () => scene.pick(ACTS, random));
  const played = acts.length > 0 ? acts : (drawn as readonly Act[]);
  await (isLasting ? buildWithSpares(scene, drawLayout(scene)) : build(scene));
  const callers = new Callers(scene);
  scene.beside(keepWriting(scene));
  scene.beside(callers.keepCalling());
  if (isLasting) await withdrawInCore(scene);
  for (const [at, act] of played.entries()) {
    const hasFaults = random.chance(FAULTS_CHANCE) || act === 'withdraw';
    const suffer = (work: () => Promise<void>) =>
      playAct(scene, callers, { number: at + 1, faults: hasFaults ? FAULTS : [], work });
    if (act === 'withdraw') await withdrawAmongFaults(scene, suffer);
    else await withdrawInOperation(scene, act, { hasFaults, suffer });
    await checkRecords(scene);
  }
}

/** Every third seed has a second site, whose devices have the same names, and every second one a client agent. */
async function build(scene: Scene): Promise<void> {
  const hub = await found(scene, { name: 'east', kind: 'hub', token: '', nodes: [] });
  await addDatacenter(scene, 'hub');
  await addDatacenter(scene, 'site');
  if (scene.seed % 3 === 0) await addDatacenter(scene, 'site');
  if (scene.seed % 2 === 0) await addNode(scene, hub, 'client');
}

async function grantAll(scene: Scene): Promise<readonly Right[]> {
  const rights: Right[] = [];
  for (const grant of GRANTS) rights.push(await grant(scene));
  await untilHealed(scene);
  await checkSpellings(
    scene,
    rights.flatMap(({ routes }) => routes),
  );
  return rights;
}

function listWorking({ routes }: Scene): readonly Route[] {
  return routes.filter(({ state }) => state === 'works');
}

/** Withdraws the rights while some hosts stay broken. The calls between the healthy hosts must end in time. */
async function withdrawInCore(scene: Scene): Promise<void> {
  const rights = await grantAll(scene);
  await playRound(scene, await drawRound(scene, 1), async (core) => {
    scene.avoided = scene.nodes.filter((node) => !core.includes(node));
    const judged = listWorking(scene).filter((route) => isAmong(route, core));
    await checkWithdrawals(scene, rights, judged);
    scene.avoided = [];
  });
  await untilHealed(scene);
  await checkRecords(scene);
}

/** Runs the operator's work among the faults of an act, and then demands that all heals. */
type Suffer = (work: () => Promise<void>) => Promise<void>;

async function withdrawAmongFaults(scene: Scene, suffer: Suffer): Promise<void> {
  const rights = await grantAll(scene);
  const open = await holdCalls(rights.flatMap(({ routes }) => routes));
  scene.played.push('withdraw');
  await suffer(async () => {
    for (const right of rights) await withdraw(scene, right, open);
  });
}

async function withdrawInOperation(
  scene: Scene,
  act: Exclude<Act, 'withdraw'>,
  { hasFaults, suffer }: { readonly hasFaults: boolean; readonly suffer: Suffer },
): Promise<void> {
  const [name, place] = splitAct(act);
  await prepare(scene, name, place);
  const granted = await grantAll(scene);
  const logInLate = await inviteLateGuest(scene);
  const rights = [...granted, await grantShortVisit(scene)];
  let sessions: readonly Route[] = [];
  const withdrawAll = async (restored?: Datacenter): Promise<void> => {
    await logInLate();
    await checkWithdrawals(scene, rights, listWorking(scene));
    if (restored !== undefined) await chooseOlderBackup(scene, restored);
    for (const right of rights) {
      if (!mayReturn(right, restored, hasFaults)) continue;
      for (const route of right.routes) route.state = 'closing';
    }
    sessions = listWorking(scene).filter(
      ({ form, from }) => form === 'laptop' && from.datacenter === restored,
    );
    for (const route of sessions) route.state = 'changing';
  };
  if (ROLES[name] === 'other') {
    await withdrawAll();
    const withdrawGlobalLogins = await logInGlobally(scene);
    await suffer(() => operate(scene, name, place));
    await withdrawGlobalLogins();
    return;
  }
  const withdrawn = Promise.withResolvers<void>();
  scene.afterBackup = async (owner) => {
    scene.afterBackup = undefined;
    await withdrawAll(ROLES[name] === 'restore' ? owner : undefined);
    withdrawn.resolve();
  };
  const operated = operate(scene, name, place).then(() => {
    for (const route of sessions) route.state = 'denied';
  });
  await Promise.race([withdrawn.promise, operated]);
  await suffer(() => operated);
  await inviteAgain(scene, sessions);
}

/**
 * A withdrawal causes a backup, so the restore names the one from before all withdrawals. No other place has
 * the ledger of a site, whose restore can learn of them only from a later backup.
 */
async function chooseOlderBackup(scene: Scene, restored: Datacenter): Promise<void> {
  restored.olderBackup = restored.newestBackup;
  if (restored.kind === 'site') await backUpNow(scene, restored);
}

/**
 * Whether the manual lets a withdrawn right work again until all has healed. A restored site admits the
 * former callers of its devices until it has its hub's list. A restore asks the other datacenters for
 * their withdrawals, which a fault can prevent. And a fault can turn a clock back.
 */
function mayReturn(right: Right, restored: Datacenter | undefined, hasFaults: boolean): boolean {
  if (right.endsByClock) return hasFaults;
  if (restored === undefined || right.endsSession) return false;
  if (restored.kind !== 'site') return hasFaults;
  return right.routes.some(({ form, to }) => form === 'device' && to.datacenter === restored);
}

/** Gives the federation what the operation needs, which an earlier act may have taken. */
async function prepare(scene: Scene, name: OperationName, place: Place): Promise<void> {
  const count = (kind: Datacenter['kind']) =>
    scene.members.filter((one) => one.kind === kind).length;
  // The second hub is the witness of the first one's withdrawals, and its successor.
  if (count('hub') < 2) await addDatacenter(scene, 'hub');
  if (place === 'spoke' && count('spoke') === 0) await addDatacenter(scene, 'spoke');
  const isHomePrimary = homeOf(scene) === scene.primary;
  // Only a hub without sites can be lost for good, and only the primary invites a site again.
  if (name === 'promoteByForce' ? isHomePrimary : name === 'theft' && !isHomePrimary) {
    await untilHealed(scene);
    await operate(scene, 'promote', 'hub');
  }
  for (const owner of scene.datacenters.filter(({ copies }) => copies === undefined)) {
    const keeper = owner.partner ?? scene.members.find((one) => one !== owner);
    if (keeper !== undefined) await sendCopies(scene, owner, keeper);
  }
}

async function operate(scene: Scene, name: OperationName, place: Place): Promise<void> {
  const before = scene.played.filter((one) => one === name).length;
  const [[, operation]] = OPERATIONS.filter(([one]) => one === name) as [
    (typeof OPERATIONS)[number],
  ];
  const atHome: Operation = (_, places) => operation(scene, { ...places, all: [homeOf(scene)] });
  const choice =
    place === 'home' ? ([name, atHome, 'hub'] as const) : ([name, operation, place] as const);
  await carryOut(
    scene,
    Array.from({ length: TRIES }, () => choice),
  );
  if (scene.played.filter((one) => one === name).length > before) return;
  throw new Violation(`${name} does not apply to a ${place} of this federation.`);
}
