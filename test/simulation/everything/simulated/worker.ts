/** A process that plays the seeds which it is sent in the simulator, and reports each. */

import { DAY_MS, HOUR_MS } from '../../../../src/base/time.ts';
import { type Docket, playWithdrawals } from '../../withdrawals/play.ts';
import { playSituation, type Situation } from '../../withdrawals/situations.ts';
import { playImages } from '../images/play.ts';
import { playFailures } from '../lasting/failure-table.ts';
import { type LastingOptions, playLasting } from '../lasting/play.ts';
import { type Pair, playPair } from '../pairs.ts';
import { play } from '../play.ts';
import type { Played } from '../report.ts';
import { playRights, type RightsOptions } from '../rights/play.ts';
import { playRotations, type Rotations } from '../rotations.ts';
import { Scene, Violation } from '../scene.ts';
import { parseOnce } from './parse-once.ts';
import { makeRepeatable } from './repeatable.ts';
import { SimulatedStage } from './stage.ts';

export interface Order {
  readonly seed: number;
  /** Plays only this operation for this kind of place. */
  readonly pair?: Pair;
  /** Plays only these rotations, under calls and without faults. */
  readonly rotations?: Rotations | undefined;
  /** Plays faults that stay. */
  readonly lasting?: LastingOptions | undefined;
  /** Plays rights that are granted and withdrawn. */
  readonly rights?: RightsOptions | undefined;
  /** Plays only these rows of the manual's table of what still works after a failure. */
  readonly failures?: readonly string[];
  /** Plays only this one of the plays with old images. */
  readonly images?: string | undefined;
  /** Plays only these cases of the judge of withdrawals. */
  readonly withdrawals?: Docket;
  /** Plays only this situation of a place that is behind or alone. */
  readonly situation?: Situation;
  readonly withLogs: boolean;
}

/** It has logs only if they were ordered. */
export interface Result extends Played {
  readonly simulatedMs: number;
  /** Of all packets. Two plays of a seed have the same. */
  readonly hash: string;
}

/** In a real process, an error that nothing catches ends the node. */
let uncaught = (_: unknown): void => {};
process.on('unhandledRejection', (error) => uncaught(error));
process.on('uncaughtException', (error) => uncaught(error));

function playOrder(scene: Scene, order: Order): Promise<void> {
  const { pair, rotations, lasting, failures, images, withdrawals } = order;
  if (order.situation !== undefined) return playSituation(scene, order.situation);
  if (withdrawals !== undefined) return playWithdrawals(scene, withdrawals);
  if (order.rights !== undefined) return playRights(scene, order.rights);
  if (pair !== undefined) return playPair(scene, pair);
  if (rotations !== undefined) return playRotations(scene, rotations);
  if (lasting !== undefined) return playLasting(scene, lasting);
  if (failures !== undefined) return playFailures(scene, failures);
  if (images !== undefined) return playImages(scene, images);
  return play(scene);
}

async function resultOf(order: Order): Promise<Result> {
  const { seed, withLogs } = order;
  const began = process.cpuUsage();
  makeRepeatable(seed);
  parseOnce();
  const stage = new SimulatedStage(seed);
  const scene = new Scene(stage, seed);
  uncaught = (error) => scene.beside(Promise.reject(error));
  const playing = playOrder(scene, order);
  const violation = await stage.simulation
    .settle(playing, order.situation ? 30 * DAY_MS : 2 * HOUR_MS)
    .then(
      () => undefined,
      (error: Error) => (error instanceof Violation ? error.message : (error.stack ?? `${error}`)),
    );
  const { user, system } = process.cpuUsage(began);
  const logged = withLogs ? stage.hosts : [];
  return {
    ...{ seed, violation, story: scene.story, played: scene.played, writes: scene.writes.length },
    ...{ simulatedMs: stage.nowMs(), cpuMs: (user + system) / 1000 },
    hash: stage.simulation.trace.hash,
    logs: Object.fromEntries(logged.map(({ name, log }) => [name, log.join('')])),
  };
}

process.on('message', (order: Order) => void resultOf(order).then((one) => process.send?.(one)));
