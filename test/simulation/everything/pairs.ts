/**
 * Plays one operation for one kind of place, without faults. An ordinary seed seldom builds what a rare
 * pair needs, such as a site with three servers. Here the federation grows until the operation applies.
 */

import { Callers } from './checks/calls.ts';
import { untilHealed } from './checks/healing.ts';
import { withOutageCheck } from './checks/outage.ts';
import { keepWriting } from './checks/writes.ts';
import { applies, checkRefusals, KINDS } from './kinds.ts';
import type { Operation } from './operation.ts';
import { OPERATIONS, type OperationName } from './operations/all.ts';
import { sendCopies } from './operations/back-up.ts';
import { connect } from './operations/expose.ts';
import { addDatacenter, addNode, found } from './operations/join.ts';
import { addPeer } from './operations/peer.ts';
import { nodeAt } from './operator.ts';
import { carryOut, placesOf } from './play.ts';
import { type Datacenter, type Scene, Violation } from './scene.ts';

type Kind = Datacenter['kind'];
/** `refusals` stands for all pairs that do not apply. */
export type Pair = 'refusals' | `${OperationName} ${Kind}`;

/** The seed of a pair is its position, so pairs that are added go to the end. */
const LAST: readonly Pair[] = ['applyFile site', 'secondHub site', 'suspend site'];

export const PAIRS: readonly Pair[] = [
  'refusals',
  ...KINDS.flatMap((kind) =>
    OPERATIONS.flatMap(([name]) => (applies(name, kind) ? [`${name} ${kind}` as const] : [])),
  ).sort((a, b) => LAST.indexOf(a) - LAST.indexOf(b)),
];

/** How often an operation is offered, since each time it may draw that it does nothing. */
export const TRIES = 20;

export function playPair(scene: Scene, pair: Pair): Promise<void> {
  return Promise.race([pair === 'refusals' ? refuse(scene) : operate(scene, pair), scene.violated]);
}

function add(scene: Scene, kind: Kind): Promise<Datacenter> {
  return kind === 'peer' ? addPeer(scene) : addDatacenter(scene, kind);
}

function foundHub(scene: Scene): Promise<Datacenter> {
  return found(scene, { name: 'east', kind: 'hub', token: '', nodes: [] });
}

async function refuse(scene: Scene): Promise<void> {
  await foundHub(scene);
  for (const kind of KINDS) await add(scene, kind);
  await untilHealed(scene);
  await checkRefusals(scene);
  await untilHealed(scene);
}

/** Yields after each step by which the federation has grown. */
async function* growth(scene: Scene, name: string, kind: Kind): AsyncGenerator<void> {
  const hub = await foundHub(scene);
  if (name === 'peer') yield;
  const place = await add(scene, kind);
  const call = (to: Datacenter) => connect(scene, nodeAt(scene, place), nodeAt(scene, to), 'works');
  await call(hub);
  if (kind !== 'peer') await sendCopies(scene, place, hub);
  yield;
  if (place.partner === undefined) {
    await call(await addDatacenter(scene, 'spoke'));
    yield;
  }
  for (const large of [place, hub]) {
    for (let more = 0; more < 2; more += 1) await addNode(scene, large, 'server');
    yield;
  }
}

async function operate(scene: Scene, pair: Pair): Promise<void> {
  const [[name, operation]] = OPERATIONS.filter(([one]) => pair.startsWith(`${one} `)) as [
    (typeof OPERATIONS)[number],
  ];
  const kind = pair.slice(name.length + 1) as Kind;
  const checked: Operation = (_, places) => {
    const planned = operation(scene, places);
    return planned && withOutageCheck(scene, planned);
  };
  const tries = Array.from({ length: TRIES }, () => [name, checked, kind] as const);
  for await (const _ of growth(scene, name, kind)) {
    // Some operations apply only after healing, which takes too long to do after each step.
    scene.isAsHealed = true;
    if (!tries.some(() => operation(scene, placesOf(scene, kind)))) continue;
    scene.beside(keepWriting(scene));
    scene.beside(new Callers(scene).keepCalling());
    await untilHealed(scene);
    await carryOut(scene, tries);
    await untilHealed(scene);
    if (scene.played.includes(name)) return;
  }
  throw new Violation(`${name} never applies to a ${kind}. Mend it, or list the pair in kinds.ts.`);
}
