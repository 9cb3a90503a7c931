/**
 * One seed of faults that stay. An ordinary act ends every fault before it demands that all works, so
 * it cannot see a federation that waits for a broken host although it has a healthy one. Here only
 * a core of the hosts is healed, and that core must work without an operator.
 */

import { MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { createSeededRandom, type SeededRandom } from '../../../../src/world/simulated/random.ts';
import { Callers } from '../checks/calls.ts';
import { checkElections } from '../checks/elections.ts';
import { untilHealed } from '../checks/healing.ts';
import { keepWriting } from '../checks/writes.ts';
import { FAULTS } from '../faults/all.ts';
import type { Node } from '../node.ts';
import { OPERATIONS, type OperationName } from '../operations/all.ts';
import { answerOf } from '../operator.ts';
import { operate, playAct } from '../play.ts';
import { type Scene, serversOf, Violation } from '../scene.ts';
import { buildWithSpares, type Layout } from './build.ts';
import { buildByHand } from './build-by-hand.ts';
import { chooseVictims, findLeader } from './core.ts';
import { beginFault, LASTING_FAULT_NAMES, type LastingFaultName } from './faults.ts';
import { demandWork, listWork, type Share, shareWithAll } from './work.ts';

/** The promise: the core works again so soon after the last fault has begun or its own has ended. */
export const RECOVERY_MS = MINUTE_MS;

/** Every fourth seed sets its federation up by hand. */
const BY_HAND_EVERY = 4;
const OPERATIONS_BY_HAND: readonly OperationName[] = ['restart', 'share', 'undo'];
const FAULTS_ONLY_OF_START = ['clone', 'damagedFile', 'damagedRegistration'];

/** These operations take any server of a hub for a gateway. */
const NEED_THREE_GATEWAYS: readonly OperationName[] = [
  'expel',
  'loseMajority',
  'restore',
  'restoreTwice',
  'restoreWithoutKeeperServer',
  'theft',
];

export interface LastingOptions {
  /** If there are any, only these faults are played, one after the other, on the primary's leader. */
  readonly leaderFaults: readonly LastingFaultName[];
}

/** The flags with which `npm run sim:everything` plays the same. */
export function lastingFlags(options: LastingOptions | undefined): readonly string[] {
  if (options === undefined) return [];
  return ['--lasting', ...options.leaderFaults.map((name) => `--leader=${name}`)];
}

/** Rejects with a `Violation`, or with an error of the test itself. */
export function playLasting(scene: Scene, { leaderFaults }: LastingOptions): Promise<void> {
  const playing =
    leaderFaults.length > 0 ? playLeaderFaults(scene, leaderFaults) : playDrawn(scene);
  return Promise.race([playing, scene.violated]);
}

/** Plays a round of lasting faults, an ordinary act, and another round in what the act has left. */
async function playDrawn(scene: Scene): Promise<void> {
  const layout = drawLayout(scene);
  const callers = await begin(scene, layout);
  await playRound(scene, await drawRound(scene, 1));
  await untilHealed(scene);
  const operations = OPERATIONS.filter(([name]) => {
    if (isByHand(scene.seed)) return OPERATIONS_BY_HAND.includes(name);
    return layout.gateways === 3 || !NEED_THREE_GATEWAYS.includes(name);
  });
  await playAct(scene, callers, {
    number: 1,
    faults: FAULTS.filter(
      ([name]) => !isByHand(scene.seed) || !FAULTS_ONLY_OF_START.includes(name),
    ),
    work: () => operate(scene, 1, operations),
  });
  await playRound(scene, await drawRound(scene, 2));
  await untilHealed(scene);
  await checkElections(scene);
}

async function playLeaderFaults(scene: Scene, names: readonly LastingFaultName[]): Promise<void> {
  await begin(scene, { gateways: 2, others: ['spoke', 'site'], large: undefined });
  const shares = await shareWithAll(scene);
  // A fault that stops the core must not hide what the later ones do.
  const findings: string[] = [];
  for (const name of names) {
    const lasting = new Map([[await electServerWithGateway(scene), name]]);
    const round = { lasting, passing: new Map(), shares, random: scene.random };
    await playRound(scene, round).catch((error: unknown) => {
      if (!(error instanceof Violation)) throw error;
      findings.push(`With ${name}: ${error.message}`);
      scene.say(error.message);
    });
    await untilHealed(scene);
  }
  if (findings.length > 0) throw new Violation(findings.join('\n'));
  await checkElections(scene);
}

/** A leader that is also a gateway is the worst host to lose. */
async function electServerWithGateway(scene: Scene): Promise<Node> {
  for (;;) {
    const leader = await findLeader(scene, scene.primary);
    if (leader.wanName !== undefined) return leader;
    await answerOf(scene, leader, { method: 'POST', path: '/v1/operator/raft/transfer-leader' });
    await untilHealed(scene);
  }
}

export function isByHand(seed: number): boolean {
  return seed % BY_HAND_EVERY === 0;
}

export function drawLayout(scene: Scene): Layout {
  const large = scene.pick(['hub', 'spoke', 'site', undefined] as const);
  const hasSecondHub = large === 'hub' || large === undefined;
  return {
    gateways: scene.random.chance(0.7) ? 2 : 3,
    others: hasSecondHub ? ['spoke', 'hub', 'site'] : ['spoke', 'site'],
    large,
  };
}

async function begin(scene: Scene, layout: Layout): Promise<Callers> {
  await (isByHand(scene.seed) ? buildByHand(scene) : buildWithSpares(scene, layout));
  const callers = new Callers(scene);
  scene.beside(keepWriting(scene));
  scene.beside(callers.keepCalling());
  await untilHealed(scene);
  return callers;
}

interface Round {
  /** The hosts outside the core, each with its fault. */
  readonly lasting: ReadonlyMap<Node, LastingFaultName>;
  /** Hosts of the core that are down when those faults begin, and return afterwards. */
  readonly passing: ReadonlyMap<Node, LastingFaultName>;
  readonly shares: readonly Share[];
  readonly random: SeededRandom;
}

export async function drawRound(scene: Scene, number: number): Promise<Round> {
  // With a source of its own, a seed keeps its faults when the timing of the product changes.
  const random = createSeededRandom(`${scene.seed} round ${number}`);
  const shares = await shareWithAll(scene);
  const victims = await chooseVictims(scene, random.fork('victims'));
  const core = scene.nodes.filter((node) => !victims.includes(node));
  const rebooting = [
    random.chance(0.3) &&
      scene.pick(
        serversOf(scene.primary).filter((node) => core.includes(node)),
        random,
      ),
    random.chance(0.3) && scene.pick(core, random),
  ].flatMap((node) => node || []);
  const drawFaults = (nodes: readonly Node[], names: readonly LastingFaultName[]) =>
    new Map(nodes.map((node) => [node, scene.pick(names, random) as LastingFaultName]));
  return {
    lasting: drawFaults(victims, LASTING_FAULT_NAMES),
    passing: drawFaults(rebooting, ['off', 'stopped']),
    shares,
    random,
  };
}

/** Begins the faults, heals the core, demands its work a minute later, and only then ends the other faults. */
export async function playRound(
  scene: Scene,
  { lasting, passing, shares, random }: Round,
  afterWork?: (core: readonly Node[]) => Promise<void>,
): Promise<void> {
  const { stage } = scene;
  const beginAll = (faults: Round['lasting']) =>
    [...faults].map(([node, name]) => beginFault(scene, node, name, random));
  const core = scene.nodes.filter((node) => !lasting.has(node));
  scene.say(`The core is ${core.map(({ name }) => name).join(', ')}.`);
  scene.played.push(...[...lasting.values()].map((name) => `lasting ${name}`));

  const passingEnds = beginAll(passing);
  if (passing.size > 0) await stage.pause(random.between(5, 60) * SECOND_MS);
  const lastingEnds = beginAll(lasting);
  if (passing.size > 0) await stage.pause(random.between(1, 20) * SECOND_MS);
  for (const end of passingEnds) end();

  await stage.pause(RECOVERY_MS);
  try {
    await demandWork(scene, listWork(scene, core, shares));
    if (afterWork) await afterWork(core);
  } finally {
    for (const end of lastingEnds) end();
  }
}
